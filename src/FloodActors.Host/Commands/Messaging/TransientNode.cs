using FloodActors.Host.Configuration;

namespace FloodActors.Host.Commands;

/// <summary>A node that joins a flood for the duration of one command.</summary>
/// <param name="options">The command-line options for the node.</param>
/// <param name="peer">The node to connect to.</param>
/// <param name="callbacks">Callbacks that are registered before the node starts.</param>
internal sealed class TransientNode(NodeOptions options, string peer, FloodCallbacks? callbacks = null)
{
    /// <summary>
    /// Settings that make it safe to reuse another node's configuration file. They turn off clustering and discovery,
    /// and clear that node's public port.
    /// </summary>
    private const string IsolationHocon =
        "akka.actor.provider = remote\nflood.discovery.service-name = \"\"\nakka.remote.dot-netty.tcp.public-port = 0";

    /// <summary>
    /// The number of messages that the short-lived node can buffer before it is connected to the peer.
    /// </summary>
    public const int Capacity = 10_000;

    /// <summary>The lines that the node will send, if any. Its log must have room for their read-ahead.</summary>
    public ReadAheadQueue? Input { get; init; }

    /// <summary>
    /// The address that this node dials. An Akka peer accepts messages only for the address that it advertises as its
    /// own. If the user gave a DNS name and the peer advertises one of that name's IP addresses, the IP address
    /// therefore replaces the name here; see <see cref="PeerAliasResolver"/>.
    /// </summary>
    public string Peer { get; private set; } = peer;

    /// <summary>
    /// Why the peer is unreachable, in the form " (reason)"; empty if no reason is known. A command appends this text
    /// to its error message if it times out while waiting for the peer.
    /// </summary>
    public string Diagnosis { get; private set; } = "";

    /// <summary>
    /// Starts the node and connects it to the peer. Both must deduplicate messages in the same way, by content or by
    /// sequence number (<c>--message-id</c>). If they differ and the user did not choose a mode, this node restarts in
    /// the peer's mode. This node also restarts if an IP address replaces the DNS name in <see cref="Peer"/>.
    /// </summary>
    /// <param name="prepare">
    /// Called with the node's flood before the node connects. A restart of the node creates a new flood, so the
    /// function is then called again.
    /// </param>
    /// <param name="cancellation">Cancels the wait for the link.</param>
    /// <exception cref="HostException">A setting is invalid, or the peer refuses the link.</exception>
    public async Task<NodeActorSystem> JoinAsync(Func<Flood, Task> prepare, CancellationToken cancellation)
    {
        var mode = options.MessageId;
        while (true)
        {
            var (node, dialled) = (await StartAsync(mode), Peer);
            try
            {
                await prepare(node.Flood);
                var result = await ConnectAsync(node, cancellation);
                if (result is Connected) return node;
                if (result is ConnectRefused refused)
                {
                    if (refused.Cause != LinkEnd.MessageIdMode || mode is not null)
                        throw HostException.Failed($"no link with {Peer}: {refused.Reason}{HintOn(refused.Cause)}");
                    mode = node.Flood.Settings.MessageId == MessageIdMode.Content
                        ? MessageIdMode.Sequence
                        : MessageIdMode.Content;
                }
            }
            catch
            {
                await AbandonAsync(node, dialled);
                throw;
            }
            await AbandonAsync(node, dialled);
        }
    }

    /// <summary>
    /// Joins a flood, runs an action once the keyed values have arrived, and leaves when the peer has what the action
    /// appended.
    /// </summary>
    /// <param name="selector">A local node or any HOST:PORT. Null selects the only local node.</param>
    /// <param name="action">The action.</param>
    /// <param name="limit">The time for joining, and again for leaving; null for one minute.</param>
    /// <exception cref="HostException">The peer does not answer, or the action is refused.</exception>
    public static async Task<T> RunAsync<T>(string? selector, Func<Flood, Task<T>> action, TimeSpan? limit = null)
    {
        var wait = limit ?? TimeSpan.FromMinutes(1);
        var nodes = await LocalNodeFinder.FindAsync(selector);
        var isRemote =
            selector is not null && NodeOptions.ProblemWith(selector) is null && nodes.Matching(selector).Count == 0;
        var local = isRemote ? null : nodes.Select(selector) ?? throw HostException.Usage(
            "no node of this user runs on this machine. Name any node of the flood: --node HOST:PORT");
        var options = local is null
            ? new NodeOptions { Port = 0, ConfigFile = DefaultConfigFile.Find() }
            : new NodeOptions { Port = 0, ConfigFile = local.ConfigFile, Hocon = local.Settings };
        var peer = local?.Address ?? selector!;
        using var timeout = new CancellationTokenSource(wait);
        var transient = new TransientNode(options, peer);
        NodeActorSystem? node = null;
        try
        {
            node = await transient.JoinAsync(_ => Task.CompletedTask, timeout.Token);
            await node.Flood.WhenCaughtUpAsync(timeout.Token);
            timeout.CancelAfter(Timeout.Infinite);
            var result = await action(node.Flood);
            timeout.CancelAfter(wait);
            return (await node.Flood.FlushAsync(timeout.Token)).Peers.Any(one => one.Outcome == FlushOutcome.Taken)
                ? result : throw HostException.Failed($"{peer} did not confirm the command; run it again.");
        }
        catch (OperationCanceledException)
        {
            throw HostException.Failed(
                $"{peer} does not answer: timed out after {wait.TotalSeconds:0} s{transient.Diagnosis}.");
        }
        catch (Exception e) when (e is InvalidOperationException or FloodRejectedException)
        {
            throw HostException.Failed(e.Message);
        }
        finally
        {
            if (node is not null) await node.LeaveSilentlyAsync();
        }
    }

    /// <summary>
    /// Dials <see cref="Peer"/>. Returns null if the peer must be dialled at its IP address instead of its DNS name;
    /// <see cref="Peer"/> then holds the new address.
    /// </summary>
    private async Task<ConnectResult?> ConnectAsync(NodeActorSystem node, CancellationToken cancellation)
    {
        using var dialling = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var finding = FindAdvertisedAddressAsync(node, dialling.Token);
        var connecting = node.Flood.ConnectAsync(Peer, cancellation: dialling.Token);
        try
        {
            await Task.WhenAny(connecting, finding);
            if (connecting.IsCompleted || await finding is not { } advertised) return await connecting;
            (Peer, Diagnosis) = (advertised, "");
            return null;
        }
        finally
        {
            await dialling.CancelAsync();
        }
    }

    /// <summary>
    /// Watches the failed connection attempts. If one shows that the peer accepts messages only at an IP address, and
    /// the dialled DNS name resolves to that IP address, returns the address to dial instead. Returns null if this node
    /// stops first.
    /// </summary>
    private async Task<string?> FindAdvertisedAddressAsync(NodeActorSystem node, CancellationToken cancellation)
    {
        await foreach (var happened in node.Flood.ObserveEventsAsync(cancellation))
        {
            if (happened is not PeerUnreachable unreachable) continue;
            Diagnosis = unreachable.Hint is { } hint ? $" ({hint})" : "";
            if (await PeerAliasResolver.ResolveAsync(node.Dials, unreachable.Address, cancellation) is { } advertised)
                return advertised;
        }
        return null;
    }

    /// <summary>
    /// Stops a node that has no link. It must stop dialling first, or it would still try to hand over its messages.
    /// </summary>
    private static async Task AbandonAsync(NodeActorSystem node, string dialled)
    {
        if (!node.Flood.Completion.IsCompleted) await node.Flood.DisconnectAsync(dialled);
        await node.LeaveSilentlyAsync();
    }

    private static string HintOn(LinkEnd cause) =>
        cause == LinkEnd.MessageIdMode ? ". Omit --message-id to use the peer's mode" : "";

    /// <summary>
    /// Starts the node with the configuration file's transport settings. The file's node name, store and peers are
    /// ignored.
    /// </summary>
    private Task<NodeActorSystem> StartAsync(MessageIdMode? mode) => NodeActorSystem.Start(
        (options with { Hocon = $"{options.Hocon}\n{IsolationHocon}", IsTransient = true }).ToConfig(),
        callbacks ?? new FloodCallbacks(),
        settings => WithRoomForInput(settings with
        {
            NodeName = "",
            Peers = [],
            Seeds = [],
            StorePath = "",
            Capacity = Math.Max(settings.Capacity, Capacity),
            MessageId = mode ?? settings.MessageId,
            // With tracing on, each message carries the time at which it was sent, which receiving nodes display.
            Trace = true,
            // Apply backpressure when the input is faster than the peer.
            OnLag = LagPolicy.Wait,
        }));

    /// <summary>Enlarges the log for the input. Validates first, because enlarging can hide an invalid size.</summary>
    private FloodSettings WithRoomForInput(FloodSettings settings)
    {
        if (Input is null) return settings;
        settings.Validate();
        return settings with { CapacityBytes = Input.SizeFor(settings.CapacityBytes) };
    }
}
