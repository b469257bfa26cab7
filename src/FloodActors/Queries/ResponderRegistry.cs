using System.Diagnostics;
using System.Runtime.CompilerServices;
using Akka.Event;
using FloodActors.Presence;

namespace FloodActors.Queries;

/// <summary>Advertises this node's responders, passes requests to them, and stops them when the node leaves.</summary>
/// <param name="flood">The flood.</param>
/// <param name="presence">Publishes the advertisement.</param>
/// <param name="router">Sends the responses.</param>
internal sealed class ResponderRegistry(Flood flood, PresenceService presence, DirectMessageRouter router)
{
    private const int MaxFailureLength = 4096;
    private const int StopPollMs = 10;

    /// <summary>How long a stop waits for the acknowledgements of its last responses. It allows one retry.</summary>
    private static readonly TimeSpan AcknowledgementTimeout = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly Dictionary<string, QueryResponder> _responders = [];
    private readonly Dictionary<string, QueryResponder> _builtIn = [];
    private readonly StrongBox<long> _waitingBytes = new();

    // The unanswered requests of other nodes, each with the Environment.TickCount64 until which a stop waits for it.
    private readonly Dictionary<Guid, (DirectMessage Request, long AwaitedUntil)> _unanswered = [];
    private bool _isWithdrawn;
    private bool _wasAdvertised;

    /// <summary>
    /// Registers the handler that answers a named query on this node, and waits until the peers have acknowledged the
    /// advertisement that announces it.
    /// </summary>
    /// <exception cref="InvalidOperationException">The query already has a responder on this node.</exception>
    public async Task<IAsyncDisposable> RegisterAsync(string name, Func<DirectMessage, Task<EmbeddedValue>> answer)
    {
        var responder = new QueryResponder(flood, answer, _waitingBytes);
        lock (_gate)
        {
            if (!_responders.TryAdd(name, responder))
                throw new InvalidOperationException(
                    $"This node already answers '{UntrustedTextSanitizer.Escape(name)}'. Dispose the existing "
                    + "responder first.");
            _wasAdvertised = true;
        }
        await presence.PublishAsync(WithCurrentResponders).ConfigureAwait(false);
        using var timeout = new CancellationTokenSource(flood.Settings.PeerTimeout);
        try
        {
            await flood.FlushAsync(timeout.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException)
        {
            // The handler is registered even if the wait fails. A slow peer receives this node's advertisement later,
            // and a node that has stopped has nothing to advertise.
        }
        return new Registration(this, name, responder);
    }

    /// <summary>
    /// Registers one of the library's own responders, unless it exists. It is not advertised, because applications
    /// read <see cref="FloodNode.Answers"/>.
    /// </summary>
    public void RegisterBuiltIn(string name, Func<DirectMessage, Task<EmbeddedValue>> answer)
    {
        lock (_gate) _builtIn.TryAdd(name, new QueryResponder(flood, answer, _waitingBytes));
    }

    /// <summary>Runs the responder. Returns null if the requester has stopped waiting before its turn.</summary>
    public async Task<DirectMessage?> AnswerAsync(DirectMessage request, long arrivedAt)
    {
        try
        {
            QueryResponder? responder;
            lock (_gate)
                responder = _responders.GetValueOrDefault(request.Name) ?? _builtIn.GetValueOrDefault(request.Name);
            if (responder is null) return request.CreateResponse(presence.Address, null, QueryResponder.Removed);
            return await responder.AnswerAsync(request, arrivedAt).ConfigureAwait(false) is { } answer
                ? request.CreateResponse(presence.Address, answer, failure: null) : null;
        }
        // The responder is application code and may throw any exception.
        catch (Exception e)
        {
            var failure = e.Message[..Math.Min(e.Message.Length, MaxFailureLength)];
            return request.CreateResponse(presence.Address, null, failure);
        }
    }

    /// <summary>Answers the request of another node.</summary>
    public async Task RespondAsync(DirectMessage request, ulong[]? replyPath, long arrivedAt)
    {
        // A call that begins during the stop gets less time, because it may await a service that has already stopped.
        var awaitedMs = flood.HostStopping.IsCancellationRequested
            ? Math.Min(request.LifetimeMs, flood.Settings.LeaveTimeoutMs) : request.LifetimeMs;
        lock (_gate) _unanswered[request.Id] = (request, Environment.TickCount64 + awaitedMs);
        if (await AnswerAsync(request, arrivedAt).ConfigureAwait(false) is { } response) Send(response, replyPath);
        else router.Release(request);
        lock (_gate) _unanswered.Remove(request.Id);
    }

    /// <summary>Tells the other nodes to send no further queries. Queries that still arrive are answered.</summary>
    public void Withdraw()
    {
        lock (_gate)
        {
            if (_isWithdrawn || !_wasAdvertised || flood.Completion.IsCompleted) return;
            _isWithdrawn = true;
        }
        BackgroundWork.Start(flood, "withdraw the responders", () => presence.PublishAsync(WithCurrentResponders));
    }

    /// <summary>Withdraws the responders, and waits until the callers on other nodes have their answers.</summary>
    /// <param name="deadline">When this token fires, the running calls are abandoned with a warning.</param>
    public async Task DrainAsync(CancellationToken deadline)
    {
        Withdraw();
        // A backlog would delay the stop until its last timeout, so only running calls outlast the leave timeout.
        using var queueTimeout = new CancellationTokenSource(flood.Settings.LeaveTimeout);
        queueTimeout.Token.Register(StopAll);
        while (!deadline.IsCancellationRequested
            && RequestsOfReachableNodes().Exists(one => Environment.TickCount64 < one.AwaitedUntil))
            await Task.Delay(StopPollMs, CancellationToken.None).ConfigureAwait(false);
        if (RequestsOfReachableNodes() is [var first, ..] abandoned)
            BackgroundWork.LogOf(flood).Warning(
                "The node leaves with unanswered queries ({Count}), such as '{Query}'. Make the responder return when "
                    + "the application stops, or raise flood.leave-timeout and the host's ShutdownTimeout",
                abandoned.Count, first.Request.Name);
        var start = Stopwatch.GetTimestamp();
        while (router.HasUnacknowledgedResponses() && Stopwatch.GetElapsedTime(start) < AcknowledgementTimeout)
            await Task.Delay(StopPollMs, CancellationToken.None).ConfigureAwait(false);
    }

    /// <summary>Fails the requests that wait for their turn.</summary>
    public void StopAll()
    {
        QueryResponder[] responders;
        lock (_gate) responders = [.. _responders.Values, .. _builtIn.Values];
        foreach (var responder in responders) responder.Stop();
    }

    private List<(DirectMessage Request, long AwaitedUntil)> RequestsOfReachableNodes()
    {
        List<(DirectMessage Request, long AwaitedUntil)> all;
        lock (_gate) all = [.. _unanswered.Values];
        return flood.Completion.IsCompleted ? [] : all.FindAll(one => presence.IsReachable(one.Request.From));
    }

    private NodeAdvertisement WithCurrentResponders(NodeAdvertisement own)
    {
        lock (_gate) return own with { Answers = _isWithdrawn ? [] : [.. _responders.Keys], IsLeaving = _isWithdrawn };
    }

    private void Send(DirectMessage response, ulong[]? replyPath) => router.Send(response, replyPath, failure =>
    {
        // The response could not be sent, perhaps because it is too large, so send the error instead. If that fails
        // too, the node logs the rejected append and the requester lists this node as silent.
        if (response.Body is not null)
            Send(response with { Id = DirectMessage.NewId(), Body = null, Failure = failure.Message }, replyPath);
    });

    private void Remove(string name)
    {
        lock (_gate) _responders.Remove(name);
        presence.Describe(WithCurrentResponders);
    }

    private sealed class Registration(ResponderRegistry registry, string name, QueryResponder responder)
        : IAsyncDisposable
    {
        private int _isDisposed;

        public ValueTask DisposeAsync()
        {
            if (Interlocked.Exchange(ref _isDisposed, 1) != 0) return default;
            registry.Remove(name);
            responder.Stop();
            return default;
        }
    }
}
