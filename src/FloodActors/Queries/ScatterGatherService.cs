using System.Diagnostics;
using System.Runtime.CompilerServices;
using Akka.Actor;
using FloodActors.Presence;

namespace FloodActors.Queries;

/// <summary>
/// Scatter-gather queries: sends a request to every node that advertises a responder for it, and collects the
/// responses.
/// </summary>
internal sealed class ScatterGatherService
{
    /// <summary>
    /// How long a query waits for some node to advertise that it answers the query, if no such node is known yet.
    /// </summary>
    private static readonly TimeSpan DiscoveryTimeout = TimeSpan.FromSeconds(1);

    private readonly Flood _flood;
    private readonly PresenceService _presence;
    private readonly DirectMessageRouter _router;
    private readonly ReplyTracker<string> _queries = new();

    private ScatterGatherService(Flood flood, PresenceService presence)
    {
        (_flood, _presence) = (flood, presence);
        _router = new DirectMessageRouter(flood, presence, OnMessage);
        Responders = new ResponderRegistry(flood, presence, _router);
    }

    public ResponderRegistry Responders { get; }

    /// <summary>
    /// Sends a query to every node that answers it, or only to the node at the address <c>only</c>. A built-in query
    /// names its <c>nodes</c> instead. Returns each node's response, or null for a node that did not respond in time.
    /// </summary>
    /// <exception cref="InvalidOperationException">The request cannot be sent.</exception>
    public async Task<(FloodNode[] Nodes, DirectMessage?[] Responses)> QueryAsync(
        string name, string? only, EmbeddedValue question, TimeSpan timeout, CancellationToken cancellation,
        FloodNode[]? nodes = null)
    {
        var (start, change) = (Stopwatch.GetTimestamp(), _presence.Changed);
        nodes ??= KnownResponder(name, only) is { } known ? [known] : await FindRespondersAsync(
            name, only, timeout / 2 < DiscoveryTimeout ? timeout / 2 : DiscoveryTimeout, cancellation)
            .ConfigureAwait(false);
        if (nodes.Length == 0) return ([], []);
        var (self, asked) = (_presence.Address, Array.ConvertAll(nodes, node => node.Address));
        var request = new DirectMessage(DirectMessage.NewId(), self, Array.FindAll(asked, one => one != self), name)
        {
            TimeoutMs = (long)timeout.TotalMilliseconds, Body = question.Body, Type = question.Type,
        };
        using var query = _queries.Expect(request, asked);
        // WatchDeparturesAsync has not seen this query if the nodes changed while it was prepared.
        if (change.IsCompleted) FailDepartedRecipients(request);
        try
        {
            if (request.To.Length < asked.Length) _ = AnswerLocallyAsync(request);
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

    public static async Task<ScatterGatherService> StartAsync(Flood flood)
    {
        var service = new ScatterGatherService(flood, await flood.Services.PresenceAsync().ConfigureAwait(false));
        await service._router.StartAsync().ConfigureAwait(false);
        flood.Services.Responders = service.Responders;
        BackgroundWork.AfterEnd(flood, service.Responders.StopAll);
        BackgroundWork.Start(flood, "end the queries to nodes that have left", service.WatchDeparturesAsync);
        return service;
    }

    /// <summary>Waits for a task, the timeout or the cancellation, and throws for none of them.</summary>
    private static ConfiguredTaskAwaitable WaitSilently(Task task, TimeSpan timeout, CancellationToken cancellation) =>
        task.WaitAsync(timeout > TimeSpan.Zero ? timeout : TimeSpan.Zero, cancellation)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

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

    private void OnMessage(DirectMessage message, ulong[]? replyPath, long arrivedAt)
    {
        if (message.RequestId is { } requestId) _queries.OnReply(requestId, message.From, message);
        else _ = Responders.RespondAsync(message, replyPath, arrivedAt);
    }

    private async Task AnswerLocallyAsync(DirectMessage request)
    {
        if (await Responders.AnswerAsync(request, Stopwatch.GetTimestamp()).ConfigureAwait(false) is { } response)
            _queries.OnReply(request.Id, response.From, response);
    }

    private async Task WatchDeparturesAsync()
    {
        while (true)
        {
            var (change, hasEnded) = (_presence.Changed, _flood.Completion.IsCompleted);
            foreach (var request in _queries.Messages) FailDepartedRecipients(request);
            if (hasEnded) return;
            await Task.WhenAny(change, _flood.Completion).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Stops waiting for the responses that can no longer arrive. A node that is merely unreachable is still awaited,
    /// because it may return within the timeout.
    /// </summary>
    private void FailDepartedRecipients(DirectMessage request)
    {
        foreach (var address in request.To)
        {
            var failure = _presence.HasLeft(address) ? "The node left the flood before it answered."
                : _flood.Completion.IsCompleted ? "The asking node has stopped." : null;
            if (failure is not null)
                _queries.OnReply(request.Id, address, request.CreateResponse(address, null, failure));
        }
    }
}
