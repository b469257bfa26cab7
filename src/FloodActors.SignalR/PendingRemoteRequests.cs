using System.Collections.Concurrent;

namespace FloodActors.SignalR;

/// <summary>
/// The group changes and client invocations that await a reply from the server that has the connection.
/// </summary>
/// <remarks>
/// Every server receives a request, and only the one with the connection replies, so the usual cost is two messages. If
/// the reply is late, a scatter-gather query locates the connection. The request then ends if no reachable server has
/// the connection, or as soon as the server that has it disappears from the flood's list of live nodes. After a
/// loss notice, the same query checks whether a server is still working on the request.
/// </remarks>
/// <param name="flood">The node.</param>
/// <param name="queryName">The name under which the hub's servers answer whether they have an id.</param>
internal sealed class PendingRemoteRequests(Flood flood, string queryName)
{
    /// <summary>Limits the traffic that queries add when replies are late because the servers are overloaded.</summary>
    private const int MaxConcurrentQueries = 8;

    private const int DenialsOfLostRequest = 4;

    private static readonly TimeSpan LocateDelay = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(2);

    private readonly ConcurrentDictionary<string, PendingRequest> _pending = new();
    private readonly SemaphoreSlim _queries = new(MaxConcurrentQueries);

    /// <summary>The number of pending requests whose server is known.</summary>
    public int LocatedCount => _pending.Count(request => request.Value.Server is not null);

    /// <summary>Publishes a request. Returns the reply, or null if no reachable server has the connection.</summary>
    /// <exception cref="IOException">The server became unreachable, or messages were lost.</exception>
    public async Task<BackplaneEnvelope?> SendAsync(
        BackplaneEnvelope envelope, Func<BackplaneEnvelope, CancellationToken, Task> publish,
        CancellationToken cancellation)
    {
        var request = _pending[envelope.RequestId] = new(envelope.Targets[0]);
        try
        {
            await publish(envelope, cancellation).ConfigureAwait(false);
            Task reply = request.Reply.Task;
            while (!reply.IsCompleted && request.Server is null)
            {
                await reply.WaitAsync(LocateDelay, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (!reply.IsCompleted) await LocateAsync(request, cancellation).ConfigureAwait(false);
            }

            return await request.Reply.Task.WaitAsync(cancellation).ConfigureAwait(false);
        }
        finally
        {
            _pending.TryRemove(envelope.RequestId, out _);
            request.Reply.TrySetCanceled(CancellationToken.None);
        }
    }

    public bool IsPending(string requestId, string connectionId) =>
        _pending.GetValueOrDefault(requestId)?.ConnectionId == connectionId;

    public void OnReply(BackplaneEnvelope reply) =>
        _pending.GetValueOrDefault(reply.RequestId)?.Reply.TrySetResult(reply);

    /// <summary>Fails the requests whose server is no longer reachable.</summary>
    public async Task OnNodesChangedAsync()
    {
        foreach (var (_, request) in _pending) await FailIfServerIsLostAsync(request).ConfigureAwait(false);
    }

    public void FailAll(string reason)
    {
        foreach (var (_, request) in _pending) request.Fail(reason);
    }

    /// <summary>
    /// Fails the requests that a loss has affected. A loss notice names neither topics nor messages, so most pending
    /// requests are unaffected.
    /// </summary>
    public void OnMessagesLost(string reason)
    {
        foreach (var (id, request) in _pending)
            if (Interlocked.Increment(ref request.UncheckedLosses) == 1) _ = FailIfLostAsync(id, request, reason);
    }

    private async Task FailIfLostAsync(string id, PendingRequest request, string reason)
    {
        try
        {
            // A query can overtake the request or its reply, so only repeated denials count.
            var denials = 0;
            while (denials < DenialsOfLostRequest)
            {
                await Task.Delay(LocateDelay).ConfigureAwait(false);
                var losses = Volatile.Read(ref request.UncheckedLosses);
                if (await QueryAsync(id, request, CancellationToken.None).ConfigureAwait(false) is not { } result)
                    return;
                if (!result.Answers.Any(answer => answer.Value)) denials += result.IsComplete ? 1 : 0;
                else if (Interlocked.Add(ref request.UncheckedLosses, -losses) == 0) return;
            }

            request.Fail(reason);
        }
        catch (Exception e)
        {
            request.Fail($"{reason} ({e.Message})");
        }
    }

    /// <summary>Asks which servers have an id. Returns null if the request ended while the query was queued.</summary>
    private async Task<FloodAnswers<bool>?> QueryAsync(
        string id, PendingRequest request, CancellationToken cancellation)
    {
        await _queries.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            return request.Reply.Task.IsCompleted ? null
                : await flood.AskAllAsync(
                    queryName, id, QueryTimeout, QueryJson.Default.String, QueryJson.Default.Boolean, cancellation)
                    .ConfigureAwait(false);
        }
        finally
        {
            _queries.Release();
        }
    }

    private async Task LocateAsync(PendingRequest request, CancellationToken cancellation)
    {
        if (await QueryAsync(request.ConnectionId, request, cancellation).ConfigureAwait(false) is not { } result)
            return;
        request.Server = result.Answers.FirstOrDefault(answer => answer.Value).Key;
        if (request.Server is null && result.IsComplete) request.Reply.TrySetResult(null);
        await FailIfServerIsLostAsync(request).ConfigureAwait(false);
    }

    private async Task FailIfServerIsLostAsync(PendingRequest request)
    {
        // The list of live nodes is read after request.Server, so a server that has only just joined is in the list.
        if (request.Server is not { } server) return;
        var nodes = await flood.NodesAsync().ConfigureAwait(false);
        // The start time distinguishes a process that restarted at the same address.
        if (!nodes.Any(node => node.Address == server.Address && node.Since == server.Since))
            request.Fail($"its server {UntrustedTextSanitizer.Escape(server.Name)} is unreachable");
    }

    private sealed class PendingRequest(string connectionId)
    {
        /// <summary>The loss notices since a server last confirmed that it is working on the request.</summary>
        public int UncheckedLosses;

        private volatile FloodNode? _server;

        public string ConnectionId => connectionId;

        public TaskCompletionSource<BackplaneEnvelope?> Reply { get; } =
            new(TaskCreationOptions.RunContinuationsAsynchronously);

        public FloodNode? Server { get => _server; set => _server = value; }

        public void Fail(string reason) => Reply.TrySetException(new IOException(
            $"The request to connection '{UntrustedTextSanitizer.Escape(connectionId)}' failed: {reason}."));
    }
}
