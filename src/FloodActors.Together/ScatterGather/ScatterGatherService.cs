using System.Diagnostics;
using System.Runtime.CompilerServices;
using Akka.Actor;
using FloodActors.Together.Presence;

namespace FloodActors.Together.ScatterGather;

/// <summary>
/// Scatter-gather queries: sends a request to every node that advertises a responder for it, and collects the
/// responses. Also runs this node's responders.
/// </summary>
internal sealed class ScatterGatherService
{
    private const int MaxFailureLength = 4096;

    /// <summary>
    /// How long a query waits for some node to advertise that it answers the query, if no such node is known yet.
    /// </summary>
    private static readonly TimeSpan DiscoveryTimeout = TimeSpan.FromSeconds(1);

    private static readonly PerFloodServiceCache<ScatterGatherService> Services = new(StartAsync);

    private readonly Lock _gate = new();
    private readonly Flood _flood;
    private readonly PresenceService _presence;
    private readonly DirectMessageRouter _router;
    private readonly Dictionary<string, QueryResponder> _responders = [];
    private readonly ReplyTracker<string> _queries = new();
    private readonly StrongBox<long> _waitingBytes = new();

    private ScatterGatherService(Flood flood, PresenceService presence)
    {
        (_flood, _presence) = (flood, presence);
        _router = new DirectMessageRouter(flood, presence, OnMessage);
    }

    /// <summary>Returns the flood's service, and starts it on the first call.</summary>
    public static Task<ScatterGatherService> OfAsync(Flood flood) => Services.GetAsync(flood);

    /// <summary>
    /// Registers the handler that answers a named query on this node, and waits until the peers have acknowledged the
    /// advertisement that announces it.
    /// </summary>
    /// <exception cref="InvalidOperationException">The query already has a responder on this node.</exception>
    public async Task<IAsyncDisposable> RegisterAsync(string name, Func<DirectMessage, Task<EmbeddedValue>> answer)
    {
        var responder = new QueryResponder(_flood, answer, _waitingBytes);
        lock (_gate)
        {
            if (!_responders.TryAdd(name, responder))
                throw new InvalidOperationException(
                    $"This node already answers '{UntrustedTextSanitizer.Escape(name)}'. Dispose the existing "
                    + "responder first.");
        }
        await _presence.PublishAsync(WithCurrentResponders).ConfigureAwait(false);
        using var timeout = new CancellationTokenSource(_flood.Settings.PeerTimeout);
        try
        {
            await _flood.FlushAsync(timeout.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException)
        {
            // The handler is registered even if the wait fails. A slow peer receives this node's advertisement later,
            // and a node that has stopped has nothing to advertise.
        }
        return new ResponderRegistration(this, name, responder);
    }

    /// <summary>
    /// Sends a query to every node that answers it, or only to the node at the address <c>only</c>. Returns each node's
    /// response, or null for a node that did not respond in time.
    /// </summary>
    /// <exception cref="InvalidOperationException">The request cannot be sent.</exception>
    public async Task<(FloodNode[] Nodes, DirectMessage?[] Responses)> QueryAsync(
        string name, string? only, EmbeddedValue question, TimeSpan timeout, CancellationToken cancellation)
    {
        var start = Stopwatch.GetTimestamp();
        var nodes = KnownResponder(name, only) is { } known ? [known] : await FindRespondersAsync(
            name, only, timeout / 2 < DiscoveryTimeout ? timeout / 2 : DiscoveryTimeout, cancellation)
            .ConfigureAwait(false);
        if (nodes.Length == 0) return ([], []);
        var (self, asked) = (_presence.Address, Array.ConvertAll(nodes, node => node.Address));
        var request = new DirectMessage(DirectMessage.NewId(), self, Array.FindAll(asked, one => one != self), name)
        {
            TimeoutMs = (long)timeout.TotalMilliseconds, Body = question.Body, Type = question.Type,
        };
        using var query = _queries.Expect(request.Id, asked);
        try
        {
            if (request.To.Length < asked.Length) _ = RespondAsync(request, null, isLocal: true);
            if (request.To.Length > 0) _router.Send(request, null, failure => query.Done.TrySetException(failure));
            await WaitSilently(query.Done.Task, timeout - Stopwatch.GetElapsedTime(start), cancellation);
            if (query.Done.Task.IsCompleted) await query.Done.Task.ConfigureAwait(false);
            else cancellation.ThrowIfCancellationRequested();
        }
        finally
        {
            _router.StopSending(request.Id);
        }
        return (nodes, query.Responses);
    }

    private static async Task<ScatterGatherService> StartAsync(Flood flood)
    {
        var service = new ScatterGatherService(flood, await PresenceService.OfAsync(flood).ConfigureAwait(false));
        await service._router.StartAsync().ConfigureAwait(false);
        BackgroundWork.AfterEnd(flood, service.StopResponders);
        return service;
    }

    /// <summary>Waits for a task, the timeout or the cancellation, and throws for none of them.</summary>
    private static ConfiguredTaskAwaitable WaitSilently(Task task, TimeSpan timeout, CancellationToken cancellation) =>
        task.WaitAsync(timeout > TimeSpan.Zero ? timeout : TimeSpan.Zero, cancellation)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private NodeAdvertisement WithCurrentResponders(NodeAdvertisement own)
    {
        lock (_gate) return own with { Answers = [.. _responders.Keys] };
    }

    private void StopResponders()
    {
        QueryResponder[] responders;
        lock (_gate) responders = [.. _responders.Values];
        foreach (var responder in responders) responder.Stop();
    }

    /// <summary>
    /// Returns the node at an address if it is known to answer the query. An ended flood knows no node, because its
    /// list is no longer updated.
    /// </summary>
    private FloodNode? KnownResponder(string name, string? address)
    {
        if (address is null || _flood.Completion.IsCompleted) return null;
        foreach (var node in _presence.Nodes)
            if (node.Address == address && node.Answers.Contains(name)) return node;
        return null;
    }

    private async Task<FloodNode[]> FindRespondersAsync(
        string name, string? only, TimeSpan timeout, CancellationToken cancellation)
    {
        var start = Stopwatch.GetTimestamp();
        while (true)
        {
            var change = _presence.Changed;
            var nodes = _presence.Nodes.Where(IsAsked).ToDictionary(node => node.Address);
            // Also read the peers' advertisements directly from the key-value map. This node may have received and
            // acknowledged an advertisement that the presence service has not processed yet.
            var otherPeers = (await _flood.PeersAsync().ConfigureAwait(false)).Where(peer => peer.Connected
                && (only ?? peer.Address) == peer.Address && !nodes.ContainsKey(peer.Address)
                && ActorPath.TryParse(peer.Address, out _));
            var reads = otherPeers.Select(peer => _presence.ReadPeerAsync(peer.Address));
            foreach (var node in await Task.WhenAll(reads).ConfigureAwait(false))
                if (node is not null && IsAsked(node)) nodes[node.Address] = node;
            var remaining = timeout - Stopwatch.GetElapsedTime(start);
            if (nodes.Count > 0 || remaining <= TimeSpan.Zero) return [.. nodes.Values];
            await WaitSilently(change, remaining, cancellation);
            cancellation.ThrowIfCancellationRequested();
        }

        bool IsAsked(FloodNode node) => (only ?? node.Address) == node.Address && node.Answers.Contains(name);
    }

    private void OnMessage(DirectMessage message, ulong[]? replyPath)
    {
        if (message.RequestId is { } requestId) _queries.OnReply(requestId, message.From, message);
        else _ = RespondAsync(message, replyPath, isLocal: false);
    }

    /// <summary>Runs the responder, and replies unless the requester has stopped waiting before its turn.</summary>
    private async Task RespondAsync(DirectMessage request, ulong[]? replyPath, bool isLocal)
    {
        try
        {
            QueryResponder? responder;
            lock (_gate) responder = _responders.GetValueOrDefault(request.Name);
            if (responder is null) Reply(null, QueryResponder.Removed);
            else if (await responder.AnswerAsync(request).ConfigureAwait(false) is { } answer) Reply(answer, null);
            else if (!isLocal) _router.Release(request);
        }
        // The responder is application code and may throw any exception.
        catch (Exception e)
        {
            Reply(null, e.Message[..Math.Min(e.Message.Length, MaxFailureLength)]);
        }

        void Reply(EmbeddedValue? answer, string? failure)
        {
            var response = new DirectMessage(DirectMessage.NewId(), _presence.Address, [request.From], request.Name)
            {
                TimeoutMs = request.TimeoutMs, RequestId = request.Id, Body = answer?.Body, Type = answer?.Type,
                Failure = failure,
            };
            if (isLocal) OnMessage(response, null);
            else Send(response, replyPath);
        }
    }

    private void Send(DirectMessage response, ulong[]? replyPath) => _router.Send(response, replyPath, failure =>
    {
        // The response could not be sent, perhaps because it is too large, so send the error instead. If that fails
        // too, the node logs the rejected append and the requester lists this node as silent.
        if (response.Body is not null)
            Send(response with { Id = DirectMessage.NewId(), Body = null, Failure = failure.Message }, replyPath);
    });

    private sealed class ResponderRegistration(ScatterGatherService service, string name, QueryResponder responder)
        : IAsyncDisposable
    {
        private int _isDisposed;

        public ValueTask DisposeAsync()
        {
            if (Interlocked.Exchange(ref _isDisposed, 1) != 0) return default;
            lock (service._gate) service._responders.Remove(name);
            responder.Stop();
            service._presence.Describe(service.WithCurrentResponders);
            return default;
        }
    }
}
