using FloodActors.Keys;

namespace FloodActors.Nodes;

/// <content>Changes to the scheduled messages.</content>
internal sealed partial class Node
{
    /// <summary>How long a frozen peer can delay a change of the schedule, or a batch of due messages.</summary>
    private static readonly TimeSpan ScheduleCopyTimeout = TimeSpan.FromSeconds(2);

    /// <summary>This node's store, and that of one peer if a store is linked.</summary>
    public DurabilityLevel ScheduleDurability =>
        DurabilityLevel.OnPeers(Expected.PeerStores.State == PeerStoreState.Linked ? 1 : 0)
            with { Timeout = ScheduleCopyTimeout, EndsWhenRefused = true };

    /// <summary>
    /// The durability level for appending a job that is to run immediately: this node's store, and one peer's store if
    /// a peer with a store is linked. Such a job is an ordinary message and not a scheduled one.
    /// </summary>
    public static DurabilityLevel JobDurability => DurabilityLevel.OnPeers(1)
        with { PeerTimeout = ScheduleCopyTimeout, EndsWhenRefused = true, NeedsLinkedStore = true };

    /// <summary>
    /// What a due message waits for. If this node does not store its topic, it is published as long as a link may
    /// lead to a node that does.
    /// </summary>
    public DurabilityLevel DueMessageDurability =>
        DurabilityLevel.OnPeers(Expected.PeerStores.State == PeerStoreState.Linked ? 1 : 0) with
        {
            Timeout = ScheduleCopyTimeout,
            AllowsUnstoredTopic = Links.Exists(static link => link is { IsUp: true, Peer.IsStream: false }),
        };

    public ScheduleMonitor ScheduleMonitor => field ??= new(_context, Expected.PeerStores);

    /// <summary>Applies a change. With a store, the call completes when it or a newer one is durable.</summary>
    public void ChangeSchedule(
        ScheduleChange change, DurabilityLevel until, ICompletion<AppendResult> answer, MonotonicAndWallTime at)
    {
        if (!Begin(at, answer)) return;
        var before = State.Keys.Changes;
        if ((_context.IsLeaving ? AppendQueue.Left : _context.AppendRejection ?? State.Apply(change, at)) is { } why)
        {
            answer.Complete(new Rejected(why));
            return;
        }
        var id = new MessageId(change.Author.Incarnation, (ulong)change.Version);
        var request = new AppendRequest(PayloadKind.Bytes, change.Body, id, answer) { Header = change.Header };
        var appended = new Appended(id, State.Keys.Changes != before);
        if (State.StoredLog.HasStore) WriteScheduler.CompleteWhenDurable(request with { Until = until }, appended);
        else answer.Complete(appended);
        RunPendingWork();
    }

    /// <summary>
    /// Returns the messages to publish next. A stored message stops waiting for a peer's copy once the log has grown by
    /// half of the deduplication window since it was stored, because another attempt might deliver it twice.
    /// </summary>
    public List<ScheduledMessage> TakeScheduledBatch(long scheduleTicks, MonotonicAndWallTime at)
    {
        if (!Begin(at)) return [];
        var batch = State.Keys.Schedule.NextBatch(
            at with { WallTicks = scheduleTicks },
            isFull: message => State.Backlogs.Check(MessageHeader.TopicOf(message.Header.Span)) is not null);
        foreach (var message in batch)
        {
            if (!message.IsStoredHere) message.AttemptPosition = State.Log.Next;
            else if (State.Log.Next - message.AttemptPosition > _context.Settings.SeenMaxCount / 2
                && State.Apply(ScheduleChange.RemovalOf(message), at) is null)
                ScheduleMonitor.OnRemoved(lacksCopy: true);
        }
        RunPendingWork();
        return batch.FindAll(static message => !message.IsSuperseded);
    }

    /// <summary>Removes the due messages that have been published durably. The others are tried again.</summary>
    public void FinishScheduled(IEnumerable<(ScheduledMessage, AppendResult)> results, MonotonicAndWallTime at)
    {
        if (!Begin(at)) return;
        var schedule = State.Keys.Schedule;
        var requiredPeers = Expected.PeerStores.State == PeerStoreState.None ? 0 : 1;
        foreach (var (message, result) in results)
        {
            if (!schedule.OnPublished(message, result, requiredPeers, at.Now)) OnScheduledKept(message, result);
            else if (State.Apply(ScheduleChange.RemovalOf(message), at) is { } refusal)
                schedule.OnPublished(message, new Rejected(refusal), requiredPeers, at.Now);
            else ScheduleMonitor.OnRemoved(lacksCopy: (result as Appended)?.PeerDisks < requiredPeers);
        }
        RunPendingWork();
    }

    /// <summary>
    /// Handles due messages that come from an outbox and that this node must not publish. The
    /// <paramref name="withheld"/> messages are tried again later, because another flood may be in charge of that
    /// outbox. The <paramref name="obsolete"/> messages are removed from the schedule unpublished, because their outbox
    /// rows have been deleted, which means that they were already handled or cancelled.
    /// </summary>
    public void HoldBackScheduled(
        IEnumerable<ScheduledMessage> withheld, IEnumerable<ScheduledMessage> obsolete, MonotonicAndWallTime at)
    {
        if (!Begin(at)) return;
        foreach (var message in obsolete) State.Apply(ScheduleChange.RemovalOf(message), at);
        // The node can refuse a removal above. Delay the obsolete messages too, so that such a removal is tried again
        // later. Withhold does nothing for a message whose removal has succeeded.
        foreach (var message in withheld.Concat(obsolete)) State.Keys.Schedule.Withhold(message, at.Now);
        RunPendingWork();
    }

    /// <summary>
    /// Reports a kept message. If this node does not store its topic, a store that has missed the message cannot catch
    /// up on it, and a repeat is only a duplicate. The node then lets the next attempt append it again. That happens
    /// once, because local subscribers get the message again too.
    /// </summary>
    private void OnScheduledKept(ScheduledMessage message, AppendResult result)
    {
        if (message.IsSuperseded) return;
        ScheduleMonitor.OnKept(message);
        if (result is Appended { IsNew: false } repeat && !message.IsResent
            && Durability.IsStoredByPeer(message.Header))
            message.IsResent = Durability.Unstored.TryForget(repeat.Id);
    }
}
