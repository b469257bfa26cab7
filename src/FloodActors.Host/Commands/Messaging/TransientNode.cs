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
    /// Starts the node and connects it to the peer. Both must deduplicate messages in the same way, by content or by
    /// sequence number (<c>--message-id</c>). If they differ and the user did not choose a mode, the node restarts in
    /// the peer's mode.
    /// </summary>
    /// <param name="prepare">Called before connecting, and again if the node restarts in the peer's mode.</param>
    /// <param name="cancellation">Cancels the wait for the link.</param>
    /// <exception cref="HostException">A setting is invalid, or the peer refuses the link.</exception>
    public async Task<NodeActorSystem> JoinAsync(Func<Flood, Task> prepare, CancellationToken cancellation)
    {
        var mode = options.MessageId;
        while (true)
        {
            var node = await StartAsync(mode);
            try
            {
                await prepare(node.Flood);
                if (await node.Flood.ConnectAsync(peer, cancellation: cancellation) is not ConnectRefused refused)
                    return node;
                if (refused.Cause != LinkEnd.MessageIdMode || mode is not null)
                    throw HostException.Failed($"no link with {peer}: {refused.Reason}{HintOn(refused.Cause)}");
                mode = node.Flood.Settings.MessageId == MessageIdMode.Content
                    ? MessageIdMode.Sequence
                    : MessageIdMode.Content;
            }
            catch
            {
                await AbandonAsync(node);
                throw;
            }
            await AbandonAsync(node);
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
        NodeActorSystem? node = null;
        try
        {
            node = await new TransientNode(options, peer).JoinAsync(_ => Task.CompletedTask, timeout.Token);
            await node.Flood.WhenCaughtUpAsync(timeout.Token);
            timeout.CancelAfter(Timeout.Infinite);
            var result = await action(node.Flood);
            timeout.CancelAfter(wait);
            return (await node.Flood.FlushAsync(timeout.Token)).Peers.Any(one => one.Outcome == FlushOutcome.Taken)
                ? result : throw HostException.Failed($"{peer} did not confirm the command; run it again.");
        }
        catch (OperationCanceledException)
        {
            throw HostException.Failed($"{peer} does not answer: timed out after {wait.TotalSeconds:0} s.");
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
    /// Stops a node that has no link. It must stop dialling first, or it would still try to hand over its messages.
    /// </summary>
    private async Task AbandonAsync(NodeActorSystem node)
    {
        if (!node.Flood.Completion.IsCompleted) await node.Flood.DisconnectAsync(peer);
        await node.LeaveSilentlyAsync();
    }

    private static string HintOn(LinkEnd cause) =>
        cause == LinkEnd.MessageIdMode ? ". Omit --message-id to use the peer's mode" : "";

    /// <summary>
    /// Starts the node with the configuration file's transport settings. The file's node name, store and peers are
    /// ignored.
    /// </summary>
    private Task<NodeActorSystem> StartAsync(MessageIdMode? mode) => NodeActorSystem.Start(
        (options with { Hocon = $"{options.Hocon}\n{IsolationHocon}" }).ToConfig(),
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
