using Microsoft.AspNetCore.SignalR.Protocol;
using Microsoft.Extensions.Logging;

namespace FloodActors.SignalR;

/// <summary>
/// Connects one hub to its flood topic: publishes this server's sends and requests, and applies those of other servers
/// to the local connections. One topic carries all of them, so a server's sends and group changes take effect in order.
/// </summary>
internal sealed class HubBackplane : IDisposable
{
    private readonly CancellationTokenSource _disposed = new();
    private readonly TaskCompletionSource _ready = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly long _id = Random.Shared.NextInt64();
    private readonly FloodTopic<BackplaneEnvelope> _topic;
    private readonly ILogger _logger;
    private long _lastRequest;

    public HubBackplane(Flood flood, string topic, ILogger logger)
    {
        (_topic, _logger) = (flood.Topic(topic, new BackplaneEnvelopeCodec()), logger);
        Requests = new(flood, topic);
        _ = RunAsync(flood);
    }

    public ConnectionIndex Connections { get; } = new();

    public PendingClientInvocations Invocations { get; } = new();

    public PendingRemoteRequests Requests { get; }

    /// <summary>Completes when this server has subscribed to the hub's flood topic.</summary>
    public Task Ready => _ready.Task;

    /// <summary>Returns an id that is unique among all servers, and differs from the ids that clients choose.</summary>
    public string NextRequestId() => $"s{_id:x}.{Interlocked.Increment(ref _lastRequest)}";

    /// <summary>
    /// Sends a message to its recipients on all servers. In a burst, it waits for the servers, but never for a client.
    /// </summary>
    public Task SendAsync(BackplaneEnvelope send, CancellationToken cancellation)
    {
        var isLocal = send.Kind == BackplaneOperation.SendConnections && send.Targets.All(HasConnection);
        var published = isLocal ? Task.CompletedTask : PublishPacedAsync(send, cancellation);
        Deliver(send);
        return published;
    }

    /// <inheritdoc cref="PendingRemoteRequests.SendAsync"/>
    public async Task<BackplaneEnvelope?> RequestAsync(BackplaneEnvelope request, CancellationToken cancellation)
    {
        await Ready.WaitAsync(cancellation).ConfigureAwait(false);
        return await Requests.SendAsync(request, PublishAsync, cancellation).ConfigureAwait(false);
    }

    /// <summary>
    /// Publishes an envelope without throwing. If the flood rejects it, the rejection is logged and returned.
    /// </summary>
    public async Task<FloodRejectedException?> NotifyAsync(BackplaneEnvelope envelope)
    {
        try
        {
            await PublishAsync(envelope, CancellationToken.None).ConfigureAwait(false);
            return null;
        }
        catch (FloodRejectedException e)
        {
            BackplaneLog.PublishFailed(_logger, envelope.Kind, _topic.Name, e);
            return e;
        }
    }

    public void Dispose() => _disposed.Cancel();

    /// <summary>A host stops its node before it disposes of the backplane, which may still be starting.</summary>
    private static bool IsCausedByStop(Exception error, Flood flood) =>
        error is ObjectDisposedException or FloodRejectedException { Rejection.Reason: RejectReason.Leaving }
        && flood.Completion is not { IsCompleted: true, Result.Cause: FloodEndCause.Failed };

    private static BackplaneEnvelope ReplyTo(BackplaneEnvelope request) =>
        new(BackplaneOperation.Reply) { RequestId = request.RequestId };

    private bool HasConnection(string id) => Connections.Find(id) is not null;

    private Task PublishAsync(BackplaneEnvelope envelope, CancellationToken cancellation) =>
        _topic.PublishAsync(envelope with { Sender = _id }, PublishOptions.InMemory, cancellation);

    private async Task PublishPacedAsync(BackplaneEnvelope send, CancellationToken cancellation)
    {
        await PublishAsync(send, cancellation).ConfigureAwait(false);
        await _topic.Flood.LinkPause.WaitAsync(cancellation).ConfigureAwait(false);
    }

    /// <summary>Answers the query for a connection id, or for the id of an invocation that awaits a result.</summary>
    private Task<bool> HasAsync(string id) =>
        Task.FromResult(HasConnection(id) || Invocations.ResultTypeOf(id) is not null);

    private async Task RunAsync(Flood flood)
    {
        try
        {
            var options = new SubscriptionOptions
            {
                Start = StartPosition.Live,
                HandlerTimeout = null, // The handler never waits.
                OnMessagesLost = OnMessagesLost,
                RunsUntilNodeLeaves = true,
            };
            var subscription = await _topic.SubscribeAsync(OnEnvelopeAsync, options).ConfigureAwait(false);
            await using var subscriptionScope = subscription.ConfigureAwait(false);
            var responder = await flood.AnswerAsync(
                _topic.Name, HasAsync, QueryJson.Default.String, QueryJson.Default.Boolean).ConfigureAwait(false);
            await using var responderScope = responder.ConfigureAwait(false);
            _ready.SetResult();
            await foreach (var _ in flood.WatchNodesAsync(_disposed.Token).ConfigureAwait(false))
                await Requests.OnNodesChangedAsync().ConfigureAwait(false);
        }
        catch (Exception e)
        {
            if (!_disposed.IsCancellationRequested && !IsCausedByStop(e, flood))
                BackplaneLog.BackplaneFailed(_logger, _topic.Name, e);
            _ready.TrySetException(e);
        }
        finally
        {
            Requests.FailAll("this server has left the flood");
        }
    }

    private Task OnEnvelopeAsync(MessageContext<BackplaneEnvelope> context)
    {
        var envelope = context.Value;
        if (envelope.Sender == _id) return Task.CompletedTask;
        switch (envelope)
        {
            case { Kind: >= BackplaneOperation.SendAll and <= BackplaneOperation.SendUsers }:
                Deliver(envelope);
                break;
            case { Kind: BackplaneOperation.AddToGroup or BackplaneOperation.RemoveFromGroup, Targets: [var id] }:
                if (Connections.TrySetMembership(id, envelope.Text, envelope.Kind == BackplaneOperation.AddToGroup))
                    _ = NotifyAsync(ReplyTo(envelope));
                break;
            case { Kind: BackplaneOperation.Invoke, Targets: [var id] } when Connections.Find(id) is { } client:
                _ = RelayInvocationAsync(client, envelope);
                break;
            case { Kind: BackplaneOperation.CancelInvoke }:
                Invocations.Cancel(envelope.RequestId);
                break;
            case { Kind: BackplaneOperation.Reply }:
                Requests.OnReply(envelope);
                break;
            case { Kind: BackplaneOperation.MessagesLost }:
                Requests.OnMessagesLost("another server has missed messages, which may include this request");
                break;
        }

        return Task.CompletedTask;
    }

    private void OnMessagesLost(FloodEvent loss)
    {
        BackplaneLog.MessagesLost(_logger, _topic.Name, loss);
        Requests.OnMessagesLost("this server has missed messages, which may include the reply");
        _ = NotifyAsync(new(BackplaneOperation.MessagesLost));
    }

    private void Deliver(BackplaneEnvelope send)
    {
        OutgoingHubMessage? message = null;
        foreach (var client in Connections.RecipientsOf(send)) client.Send(message ??= new(send.Payloads));
    }

    /// <summary>Invokes a client for another server. The result stays serialized until it reaches the caller.</summary>
    private async Task RelayInvocationAsync(BufferedClientConnection client, BackplaneEnvelope request)
    {
        var reply = ReplyTo(request);
        try
        {
            var completion = await Invocations.InvokeAsync(
                client, request.RequestId, new(request.Payloads), typeof(RawResult), CancellationToken.None)
                .ConfigureAwait(false);
            reply = completion is null
                ? reply with { Text = "Connection disconnected." }
                : reply with { Payloads = HubMessageSerializer.Serialize(completion, client.Context.Protocol) };
        }
        catch (OperationCanceledException)
        {
            return; // The caller no longer waits.
        }
        catch (Exception e)
        {
            reply = reply with { Text = e.Message };
        }

        if (await NotifyAsync(reply).ConfigureAwait(false) is { } rejection)
            await NotifyAsync(ReplyTo(request) with { Text = $"The result was not relayed: {rejection.Message}" })
                .ConfigureAwait(false);
    }
}
