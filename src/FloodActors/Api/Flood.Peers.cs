using Akka.Actor;
using Akka.Event;
using FloodActors.Actors;

namespace FloodActors;

/// <content>Connects, disconnects and lists peers.</content>
public sealed partial class Flood
{
    /// <summary>
    /// Connects to a peer and keeps the link up. If the link is lost or the peer is unreachable, the node redials until
    /// <see cref="DisconnectAsync(string)"/> is called.
    /// </summary>
    /// <param name="address"><c>HOST:PORT</c>, an Akka address, or the path of a flood's actor.</param>
    /// <param name="id">A unique id for the peer on this node; by default the peer's <c>node-name</c>.</param>
    /// <param name="cancellation">
    /// Cancels the wait but not the dialling. Without it, the call waits until the peer responds.
    /// </param>
    /// <returns>The first outcome: <see cref="Connected"/> or <see cref="ConnectRefused"/>.</returns>
    /// <exception cref="ArgumentException">The id is empty.</exception>
    public Task<ConnectResult> ConnectAsync(string address, string? id = null, CancellationToken cancellation = default)
    {
        if (id is not null) ArgumentException.ThrowIfNullOrWhiteSpace(id);
        return AwaitOutcomeAsync(
            Call<ConnectResult>((node, answer, now) => node.Connect(address, id, answer, now), cancellation));

        async Task<ConnectResult> AwaitOutcomeAsync(Task<ConnectResult> outcome)
        {
            // A long wait needs no log entry here, because the node reports an unreachable peer itself.
            await AwaitPeersAsync(outcome, $"ConnectAsync(\"{address}\")").ConfigureAwait(false);
            return await outcome.ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Connects to another node, given a reference to that node's actor in this or another actor system.
    /// </summary>
    /// <inheritdoc cref="ConnectAsync(string, string?, CancellationToken)"/>
    public Task<ConnectResult> ConnectAsync(
        IActorRef floodActor, string? id = null, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(floodActor);
        // The path of an actor in another system of this process has no address, so get it from that system.
        var address = floodActor is IInternalActorRef { IsLocal: true } local
            ? floodActor.Path.ToStringWithAddress(local.Provider.DefaultAddress)
            : floodActor.Path.ToString();
        return ConnectAsync(address, id, cancellation);
    }

    /// <summary>
    /// Connects a peer over a custom transport, which is any bidirectional stream of values. The node tracks the peer's
    /// log position, forwards messages to it and limits its lag as for any other peer. FloodActors.Streams uses this
    /// method for its Akka.Streams and TCP transports.
    /// </summary>
    /// <param name="peer">The peer's identity and the values that it carries.</param>
    /// <param name="endpoint">
    /// The local actor that owns the stream. It receives <see cref="StreamPeerOpened"/> or
    /// <see cref="StreamPeerEnded"/>, and then sends <see cref="StreamPeerRequest"/>, <see cref="StreamPeerOffer"/> and
    /// finally <see cref="StreamPeerEnd"/> to the sender of <see cref="StreamPeerOpened"/>. The peer is disconnected
    /// when the actor stops.
    /// </param>
    /// <exception cref="ArgumentException">The id is empty, or the actor is in another system.</exception>
    internal void OpenStreamPeer(StreamPeer peer, IActorRef endpoint)
    {
        ArgumentNullException.ThrowIfNull(peer);
        ArgumentException.ThrowIfNullOrWhiteSpace(peer.Id, "peer.Id");
        if (endpoint is not IInternalActorRef { IsLocal: true })
            throw new ArgumentException($"{endpoint} is not an actor of this system.", nameof(endpoint));
        Actor.Tell(new FloodCommand.ConnectStreamPeer(peer), endpoint);
    }

    /// <summary>
    /// Reports that a custom transport has refused a peer before connecting it to this flood. The refusal is logged and
    /// published to subscribers.
    /// </summary>
    internal void ReportRefused(PeerRefused refused)
    {
        ArgumentNullException.ThrowIfNull(refused);
        Tell((node, now) => node.ReportRefused(refused, now));
    }

    /// <summary>
    /// Closes the link to a peer on both sides and stops redialling. An unreachable peer is forgotten, and the messages
    /// retained for it are released.
    /// </summary>
    /// <param name="id">
    /// The peer's id, or its address in any form that <see cref="ConnectAsync(string, string?, CancellationToken)"/>
    /// accepts.
    /// </param>
    /// <returns>True if the peer was known.</returns>
    public Task<bool> DisconnectAsync(string id) => DisconnectAsync(id, "disconnected on request");

    /// <inheritdoc cref="DisconnectAsync(string)"/>
    /// <param name="id">The peer.</param>
    /// <param name="reason">
    /// A human-readable reason, shown on both sides in the log and in <see cref="PeerDisconnected.Reason"/>.
    /// </param>
    public Task<bool> DisconnectAsync(string id, string reason)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(id);
        ArgumentException.ThrowIfNullOrWhiteSpace(reason);
        return Call<bool>((node, answer, now) => answer.Complete(node.Disconnect(id, reason, now)));
    }

    /// <summary>
    /// Lists the peers that are connected, or that disconnected no longer ago than the setting <c>flood.peer-grace</c>.
    /// </summary>
    public Task<IReadOnlyList<PeerInfo>> PeersAsync() => Invoke(node => node.Peers());

    /// <summary>Completes when this node is connected to at least <paramref name="count"/> peers.</summary>
    /// <param name="count">The number of connected peers to wait for.</param>
    /// <param name="cancellation">Ends the wait.</param>
    /// <exception cref="ObjectDisposedException">The node has ended.</exception>
    /// <exception cref="OperationCanceledException">The token has fired, or the node's host is stopping.</exception>
    public Task WhenConnectedAsync(int count = 1, CancellationToken cancellation = default) => AwaitPeersAsync(
        Call<bool>((node, answer, now) => node.WhenConnected(count, answer, now), cancellation),
        nameof(WhenConnectedAsync),
        () => Log.Info(
            "Flood '{Flood}': WhenConnectedAsync({Count}) has waited {Seconds} s for peers. flood.alone-after does not "
                + "end this wait",
            Name, count, LongWait.TotalSeconds));

    /// <summary>
    /// Waits for the initial sync: completes when this node has the log messages and latest keyed values that its peers
    /// had when their links came up. A service that reads its configuration from keys should await this first.
    /// </summary>
    /// <remarks><para>The call waits for every peer that is connected at the time. A node with configured or dialled
    /// peers needs at least one link, and waits for as long as it is isolated. A node that has no peers and expects
    /// none completes immediately.</para>
    /// <para>
    /// When nodes start together, none has completed its own sync. They count as caught up after one second without new
    /// data from their peers, or after at most 30 seconds.
    /// </para>
    /// <para>The call does not wait for messages that are reported as skipped, not sent or refused.</para></remarks>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <exception cref="ObjectDisposedException">The node has ended.</exception>
    /// <exception cref="OperationCanceledException">The token has fired, or the node's host is stopping.</exception>
    public async Task WhenCaughtUpAsync(CancellationToken cancellation = default)
    {
        await WaitForInitialSyncAsync(nameof(WhenCaughtUpAsync), cancellation).ConfigureAwait(false);
        Tell((node, _) => node.OnSyncAwaited());
    }

    internal Task WaitForInitialSyncAsync(string waiter, CancellationToken cancellation) =>
        AwaitInitialSyncAsync(Call<bool>((node, answer, now) => node.WhenCaughtUp(answer, now), cancellation), waiter);

    /// <summary>
    /// Declares whether peers are expected. Intended for discovery code such as FloodActors.Cluster and
    /// FloodActors.Discovery. While peers are expected, <see cref="WhenCaughtUpAsync"/> does not complete on a node
    /// without links.
    /// </summary>
    internal void ExpectPeers(bool areExpected) => Tell((node, now) => node.ExpectPeers(areExpected, now));
}
