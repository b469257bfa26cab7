using Akka.Actor;
using Akka.Event;
using FloodActors.Actors;
using FloodActors.Storage;

namespace FloodActors.Subscriptions;

/// <summary>
/// Sends events to an actor, one batch at a time, so that its mailbox stays small. <see cref="SubscriberMailbox"/>
/// detects when a batch has been processed, so the actor needs no code to acknowledge it.
/// </summary>
/// <param name="subscriber">The actor.</param>
/// <param name="decode">Decodes a topic's message; null to send messages as events.</param>
internal sealed class ActorSink(IActorRef subscriber, Func<FloodMessage, object>? decode = null)
    : SubscriberDeliverySink
{
    /// <summary>The pause before a loss notice is sent again to a mailbox that has refused it.</summary>
    private static readonly TimeSpan NoticeRetryDelay = TimeSpan.FromMilliseconds(100);

    private readonly HashSet<MessageId> _deadLettered = []; // of this batch
    private readonly IActorRef _actor = Flood.RequireLocal(subscriber);
    private Func<FloodMessage, object>? _decode = decode;
    private SubscriberMailbox _mailbox = null!;
    private ForwardingLossDetector? _forwardingLosses;
    private int _refused; // the messages and events of this batch that did not fit in the mailbox
    private long _unreported; // the sum of this batch's loss notices that did not fit in the mailbox

    public override IActorRef? Watched => _actor;

    public override bool SkipsUnreadableWhenFull => true;

    /// <summary>The value of <c>flood.listener.batch</c>.</summary>
    public int MaxBatchSize { get; set; }

    /// <summary>
    /// False, because a message in the actor's mailbox is not yet handled and is lost if the actor stops.
    /// </summary>
    protected override bool AcksOnDelivery => false;

    public override void OnStarted(IActorRef node, FloodCounters counters, ILoggingAdapter log)
    {
        AppendCallerClassifier.Begin(_actor);
        SubscriberMailbox.ListenForOverflows(((ActorRefWithCell)node).Underlying.System);
        _mailbox = new SubscriberMailbox(_actor, node);
        if (SubscriberMailbox.ForwardsToChildren(_actor)) _forwardingLosses = new((ActorRefWithCell)_actor);
        if (_mailbox.HidesBacklog)
            log.Warning(
                "The subscriber {Actor} forwards messages to mailboxes that flood.max-lag cannot bound. If their "
                    + "actors can fall behind, subscribe with a DurableName or use ConsumeAsync, and reply to each "
                    + "message",
                _actor.Path);
        base.OnStarted(node, counters, log);
    }

    public override void TransferTo(SubscriberDeliverySink owner)
    {
        base.TransferTo(owner);
        _decode = ((ActorSink)owner)._decode;
    }

    public override void OnEnded()
    {
        AppendCallerClassifier.End(_actor);
        _forwardingLosses?.Dispose();
    }

    public override void OnMessage(FloodMessage message, bool isDrop) =>
        Send(_decode?.Invoke(message) ?? EventOf(message, isDrop), NodeActor, message);

    public override void OnEvent(FloodEvent @event)
    {
        if (@event is MessageUndecodable(var message, var reason)) DeadLetterIfDurable(message, reason);
        if (Filter is null) Send(@event, NodeActor);
        else Filter.OnEvent(@event, notice => Send(notice, ActorRefs.NoSender));
    }

    public override bool EndBatch()
    {
        _ = AckWhenProcessedAsync();
        return false;
    }

    private void Send(object item, IActorRef? sender, FloodMessage? source = null)
    {
        _forwardingLosses?.Track(item, source);
        if (!_mailbox.TryTell(item, sender) && _forwardingLosses is null) OnRefused(item, source);
    }

    private void OnRefused(object item, FloodMessage? source)
    {
        if (item is SubscriberLagged lagged) _unreported += lagged.Skipped;
        else if (item is MessagesMissed missed) _unreported += missed.Count;
        else _refused++;
        if (source is not null) DeadLetterIfDurable(source, "The actor's mailbox was full, or its child had stopped.");
    }

    /// <summary>Makes a durable subscription deliver the message again when it next starts.</summary>
    private void DeadLetterIfDurable(FloodMessage message, string reason)
    {
        if (Name is not null && _deadLettered.Add(message.Id))
            Batch.DeadLetterUpdates.Enqueue(
                new DeadLetterUpdate(message, DeadLetterCause.Unreadable, reason, Attempts: 0));
    }

    private async Task AckWhenProcessedAsync()
    {
        if (!await _mailbox.WhenProcessedAsync(MaxBatchSize).ConfigureAwait(false)) return;
        foreach (var (item, source) in _forwardingLosses?.TakeLost() ?? []) OnRefused(item, source);
        foreach (var notice in Batch.Notices.Take(DeliveredCount))
        {
            if (notice.Message is not { } handled) continue;
            if (!notice.WasDeadLettered) Batch.Handled = Math.Max(Batch.Handled, handled.Position + 1);
            else if (!_deadLettered.Contains(handled.Id))
                Batch.DeadLetterUpdates.Enqueue(new DeadLetterUpdate(handled, DeadLetterCause.None, "", 1));
        }
        _deadLettered.Clear();
        if (_unreported > 0) await Task.Delay(NoticeRetryDelay).ConfigureAwait(false);
        if (_refused + _unreported > 0) ReportOverflow(_refused, _unreported);
        (_refused, _unreported) = (0, 0);
        SignalDemand();
    }

    /// <summary>Makes the next batch begin with <see cref="SubscriberLagged"/>.</summary>
    private void ReportOverflow(int refused, long unreported) => NodeActor.Tell(
        new FloodCommand.Call((node, _) => node.State.Subscribers.OnRefused(State!, refused, unreported)),
        ActorRefs.NoSender);
}
