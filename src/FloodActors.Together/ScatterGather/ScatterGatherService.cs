using System.Diagnostics;
using System.Text.Json;
using Akka.Actor;
using FloodActors.Together.Presence;

namespace FloodActors.Together.ScatterGather;

/// <summary>
/// Scatter-gather queries: sends a request to every node that advertises a responder for it, and collects the
/// responses. Also runs this node's responders.
/// </summary>
internal sealed class ScatterGatherService
{
    /// <summary>
    /// The maximum number of requests that this node answers at once. Further requests get a failure response.
    /// </summary>
    private const int MaxConcurrentRequests = 100;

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
    private readonly Dictionary<string, Func<JsonElement?, Task<JsonElement>>> _responders = [];
    private readonly ReplyTracker<string> _queries = new();
    private int _runningRequests;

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
    public async Task<IAsyncDisposable> RegisterAsync(string name, Func<JsonElement?, Task<JsonElement>> responder)
    {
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
        return new ResponderRegistration(this, name);
    }

    /// <summary>
    /// Sends a query to every node that answers it, or only to the node at the address <c>only</c>. Returns each node's
    /// response, or null for a node that did not respond in time.
    /// </summary>
    /// <exception cref="InvalidOperationException">The request cannot be sent.</exception>
    public async Task<IReadOnlyList<(FloodNode Node, DirectMessage? Response)>> QueryAsync(
        string name, string? only, JsonElement body, TimeSpan timeout, CancellationToken cancellation)
    {
        var start = Stopwatch.GetTimestamp();
        var nodes = await FindRespondersAsync(
            name, only, timeout / 2 < DiscoveryTimeout ? timeout / 2 : DiscoveryTimeout, cancellation)
            .ConfigureAwait(false);
        if (nodes.Count == 0) return [];
        var self = _presence.Address;
        var request = new DirectMessage(Guid.NewGuid(), self, [.. nodes.Keys.Where(address => address != self)], name)
        {
            TimeoutMs = (long)timeout.TotalMilliseconds, Body = body,
        };
        using var query = _queries.Expect(request.Id, nodes.Keys);
        using var retries = new CancellationTokenSource();
        try
        {
            if (nodes.ContainsKey(self)) BackgroundWork.Start(_flood, $"answer '{name}'", RespondLocallyAsync);
            if (request.To.Count > 0) BackgroundWork.Start(_flood, $"send the query '{name}'", SendAsync);
            await WaitAsync(query.Done.Task, timeout - Stopwatch.GetElapsedTime(start), cancellation)
                .ConfigureAwait(false);
        }
        finally
        {
            retries.Cancel();
        }
        return [.. nodes.Values.Select(node => (node, query.Received.GetValueOrDefault(node.Address)))];

        async Task RespondLocallyAsync() => OnMessage(await RunResponderAsync(request).ConfigureAwait(false), null);

        async Task SendAsync()
        {
            try
            {
                await _router.SendAsync(request, null, retries.Token).ConfigureAwait(false);
            }
            catch (InvalidOperationException e)
            {
                query.Done.TrySetException(e);
            }
        }
    }

    private static async Task<ScatterGatherService> StartAsync(Flood flood)
    {
        var service = new ScatterGatherService(flood, await PresenceService.OfAsync(flood).ConfigureAwait(false));
        await service._router.StartAsync().ConfigureAwait(false);
        return service;
    }

    /// <summary>Waits for a task, and returns without an exception at the timeout.</summary>
    private static async Task WaitAsync(Task task, TimeSpan timeout, CancellationToken cancellation)
    {
        await task.WaitAsync(timeout > TimeSpan.Zero ? timeout : TimeSpan.Zero, cancellation)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (task.IsCompleted) await task.ConfigureAwait(false);
        else cancellation.ThrowIfCancellationRequested();
    }

    private NodeAdvertisement WithCurrentResponders(NodeAdvertisement own)
    {
        lock (_gate) return own with { Answers = [.. _responders.Keys] };
    }

    private async Task<Dictionary<string, FloodNode>> FindRespondersAsync(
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
            if (nodes.Count > 0 || remaining <= TimeSpan.Zero) return nodes;
            await WaitAsync(change, remaining, cancellation).ConfigureAwait(false);
        }

        bool IsAsked(FloodNode node) => (only ?? node.Address) == node.Address && node.Answers.Contains(name);
    }

    private void OnMessage(DirectMessage message, ulong[]? replyPath)
    {
        if (message.RequestId is { } requestId) _queries.OnReply(requestId, message.From, message);
        else BackgroundWork.Start(_flood, "answer a query", () => RespondAsync(message, replyPath));
    }

    private async Task RespondAsync(DirectMessage request, ulong[]? replyPath)
    {
        var response = await RunResponderAsync(request).ConfigureAwait(false);
        var failure = await TrySendAsync(response, replyPath).ConfigureAwait(false);
        if (failure is null || response.Body is null) return;
        // The response could not be sent, perhaps because it is too large, so send the error instead. If that fails
        // too, the node logs the rejected append and the requester lists this node as silent.
        await TrySendAsync(response with { Id = Guid.NewGuid(), Body = null, Failure = failure }, replyPath)
            .ConfigureAwait(false);
    }

    /// <summary>Returns the reason why the response was not sent, or null.</summary>
    private async Task<string?> TrySendAsync(DirectMessage response, ulong[]? replyPath)
    {
        try
        {
            await _router.SendAsync(response, replyPath).ConfigureAwait(false);
            return null;
        }
        catch (InvalidOperationException e)
        {
            return e.Message;
        }
    }

    private async Task<DirectMessage> RunResponderAsync(DirectMessage request)
    {
        var response = new DirectMessage(Guid.NewGuid(), _presence.Address, [request.From], request.Name)
        {
            TimeoutMs = request.TimeoutMs, RequestId = request.Id,
        };
        Func<JsonElement?, Task<JsonElement>>? responder;
        lock (_gate) responder = _responders.GetValueOrDefault(request.Name);
        if (responder is null) return response with { Failure = "The node no longer answers this query." };
        try
        {
            if (Interlocked.Increment(ref _runningRequests) > MaxConcurrentRequests)
                return response with { Failure = $"The node is already answering {MaxConcurrentRequests} queries." };
            // Use Task.Run, so that a responder that blocks before its first await does not delay other messages.
            return response with { Body = await Task.Run(() => responder(request.Body)).ConfigureAwait(false) };
        }
        // The responder is application code and may throw any exception.
        catch (Exception e)
        {
            return response with { Failure = e.Message[..Math.Min(e.Message.Length, MaxFailureLength)] };
        }
        finally
        {
            Interlocked.Decrement(ref _runningRequests);
        }
    }

    private sealed class ResponderRegistration(ScatterGatherService service, string name) : IAsyncDisposable
    {
        private int _isDisposed;

        public ValueTask DisposeAsync()
        {
            if (Interlocked.Exchange(ref _isDisposed, 1) != 0) return default;
            lock (service._gate) service._responders.Remove(name);
            service._presence.Describe(service.WithCurrentResponders);
            return default;
        }
    }
}
