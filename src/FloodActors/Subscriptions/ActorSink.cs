using Akka.Actor;
using Akka.Event;
using FloodActors.Actors;

namespace FloodActors.Subscriptions;

/// <summary>
/// Sends a non-durable subscription's events to an actor, one batch at a time, so that its mailbox stays small.
/// <see cref="SubscriberMailbox"/> detects when a batch has been processed, so the actor does not acknowledge it.
/// </summary>
/// <param name="subscriber">The actor.</param>
/// <param name="decode">Decodes a topic's message; null to send messages as events.</param>
internal sealed class ActorSink(IActorRef subscriber, Func<FloodMessage, object>? decode = null)
    : SubscriberDeliverySink
{
    /// <summary>The bytes that an event counts towards <c>max-lag</c>.</summary>
    private const int EventSize = 128;

    /// <summary>The pause before a loss notice is sent again to a mailbox that has refused it.</summary>
    private static readonly TimeSpan NoticeRetryDelay = TimeSpan.FromMilliseconds(100);

    private readonly IActorRef _actor = Flood.RequireLocal(subscriber);
    private Func<FloodMessage, object>? _decode = decode;
    private SubscriberMailbox _mailbox = null!;
    private MailboxLossDetector _losses = null!;
    private ForwardedBacklog? _forwarded;
    private ILoggingAdapter _log = null!;
    private long _maxLag;
    private long _sentMessages;
    private long _refusedMessages;
    private long _processedMessages;
    private volatile bool _hidesBacklog;

    public override IActorRef? Watched => _actor;

    /// <summary>The value of <c>flood.listener.batch</c>.</summary>
    public int MaxBatchSize { get; set; }

    public override bool MayHaveUnfinishedMessages => _hidesBacklog && State!.DeliveredMessages > 0;

    public override (long Position, long KeyChange)? UnfinishedFrom => _forwarded?.Start;

    /// <summary>Within a batch, the mailbox shows the progress. The actor may be handling one more message.</summary>
    public override long FinishedCount => Math.Max(_processedMessages, _sentMessages - _mailbox.Count - 1);

    /// <summary>
    /// False, because a message in the actor's mailbox is not yet handled and is lost if the actor stops.
    /// </summary>
    protected override bool AcksOnDelivery => false;

    protected override (string Kind, string Name) Label => ("actor", _actor.Path.ToStringWithoutAddress());

    protected override (long Handled, long Finished) Progress => (HandledMessages, _processedMessages);

    public override void OnStarted(IActorRef node, FloodCounters counters, ILoggingAdapter log)
    {
        AppendCallerClassifier.Begin(_actor);
        (_mailbox, _log) = (new SubscriberMailbox(_actor), log);
        _losses = new MailboxLossDetector(_actor, ((ActorRefWithCell)node).Underlying.System);
        if (SubscriberMailbox.ForwardsToChildren(_actor))
        {
            _forwarded = new ForwardedBacklog(_mailbox, ReportLossesAsync);
            node.Tell(new FloodCommand.Call((owner, _) => _maxLag = owner.State.Shared.MaxLag), ActorRefs.NoSender);
        }
        base.OnStarted(node, counters, log);
        CheckForHiddenBacklog(_mailbox);
    }

    public override void TransferTo(SubscriberDeliverySink owner)
    {
        base.TransferTo(owner);
        _decode = ((ActorSink)owner)._decode;
    }

    public override void OnEnded()
    {
        AppendCallerClassifier.End(_actor);
        _losses.Dispose();
    }

    public override void OnMessage(FloodMessage message, bool isDrop)
    {
        _losses.Send(_decode?.Invoke(message) ?? EventOf(message, isDrop), NodeActor, message);
        if (!isDrop) _sentMessages++;
    }

    public override void OnEvent(FloodEvent @event)
    {
        if (Filter is null) SendIfRoutable(@event, NodeActor);
        else Filter.OnEvent(@event, notice => SendIfRoutable(notice, ActorRefs.NoSender));
    }

    public override bool EndBatch()
    {
        _ = AckWhenProcessedAsync();
        return false;
    }

    /// <summary>
    /// Sends an event, unless the actor routes by content and cannot route it. A loss is then logged instead, here or
    /// by the subscription's filter.
    /// </summary>
    private void SendIfRoutable(FloodEvent @event, IActorRef? sender)
    {
        try
        {
            if (_mailbox.CanRoute(@event)) _losses.Send(@event, sender);
            else LogInstead();
        }
        // A region's extractor and a router's hash mapping are application code, and run on this thread.
        catch (Exception)
        {
            LogInstead();
        }

        void LogInstead()
        {
            if (Filter is null && @event is SubscriberLagged or MessagesMissed) LogLoss(@event);
        }
    }

    private void CheckForHiddenBacklog(SubscriberMailbox mailbox)
    {
        if (_hidesBacklog || !mailbox.HidesBacklog) return;
        _hidesBacklog = true;
        HiddenBacklogWarning.Write(((ActorRefWithCell)NodeActor).Underlying.System, _log, _actor, mailbox.ActorType);
    }

    private async Task AckWhenProcessedAsync()
    {
        if (SubscriberMailbox.ForwardsToChildren(_actor)) await WhenWorkersAreReadyAsync().ConfigureAwait(false);
        if (!await _mailbox.WhenProcessedAsync().ConfigureAwait(false)) return;
        CheckForHiddenBacklog(_mailbox);
        await ReportLossesAsync().ConfigureAwait(false);
        foreach (var notice in Batch.Notices.Take(DeliveredCount))
        {
            if (notice.Message is not { } handled) continue;
            _processedMessages++;
            Batch.Handled = Math.Max(Batch.Handled, handled.Position + 1);
        }
        HandledMessages = _sentMessages - Volatile.Read(ref _refusedMessages);
        SignalDemand();
    }

    /// <summary>Waits until the actors behind a pool router or a backoff supervisor can take another batch.</summary>
    private async Task WhenWorkersAreReadyAsync()
    {
        var workers = await _mailbox.FindWorkersAsync().ConfigureAwait(false);
        foreach (var worker in workers) CheckForHiddenBacklog(worker);
        var isSupervisor = SubscriberMailbox.IsBackoffSupervisor(_actor);
        if (isSupervisor && workers is [var child]) await child.WhenProcessedAsync().ConfigureAwait(false);
        else await WhenRouteesAreReadyAsync(workers).ConfigureAwait(false);
        // The supervisor discards messages until it has started a new child.
        if (isSupervisor) await _mailbox.WhenChildRunsAsync().ConfigureAwait(false);
    }

    /// <summary>
    /// Waits until one routee has at most its share of a batch, so that a slow routee does not idle the others. Waits
    /// for all of them if the slowest is <c>max-lag</c> behind, or if a mailbox could overflow.
    /// </summary>
    private Task WhenRouteesAreReadyAsync(SubscriberMailbox[] routees)
    {
        var bytes = Batch.Notices.Sum(notice => notice.Message?.AccountedSize ?? EventSize);
        var lag = _forwarded?.Add(State!.BatchStart, bytes);
        var busy = routees.Where(routee => routee.Count > MaxBatchSize / routees.Length).ToList();
        var mayRunAhead = lag < _maxLag && !busy.Any(routee => routee.IsBounded);
        if (busy.Count == 0 || (mayRunAhead && busy.Count < routees.Length)) return Task.CompletedTask;
        var probes = busy.Select(routee => routee.WhenProcessedAsync());
        return mayRunAhead ? Task.WhenAny(probes) : Task.WhenAll(probes);
    }

    private async Task ReportLossesAsync()
    {
        var (refused, unreported) = (0, 0L);
        while (_losses.TryTakeLost(out var lost))
        {
            if (lost.Item is SubscriberLagged lagged) unreported += lagged.Skipped;
            else if (lost.Item is MessagesMissed missed) unreported += missed.Count;
            else refused++;
            if (lost.Source is not { } source) continue;
            Interlocked.Increment(ref _refusedMessages);
            CountFailure(source);
        }
        if (unreported > 0) await Task.Delay(NoticeRetryDelay).ConfigureAwait(false);
        if (refused + unreported > 0) ReportOverflow(refused, unreported);
    }

    /// <summary>Makes the next batch begin with <see cref="SubscriberLagged"/>.</summary>
    private void ReportOverflow(int refused, long unreported) => NodeActor.Tell(
        new FloodCommand.Call((node, _) => node.State.Subscribers.OnRefused(State!, refused, unreported)),
        ActorRefs.NoSender);
}
