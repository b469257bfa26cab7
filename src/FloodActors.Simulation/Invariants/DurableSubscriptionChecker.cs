using FloodActors.Nodes;

namespace FloodActors.Simulation;

/// <summary>
/// Checks durable subscriptions across restarts. Each receives every message at least once and in order, or a lag event
/// for the gap. Each ends with the latest value of every key. No message before the committed offset is redelivered.
/// </summary>
internal sealed class DurableSubscriptionChecker(SimWorld world, Oracle oracle) : InvariantCheckerBase(world, oracle)
{
    private readonly Dictionary<DurableSubscriptionSpec, ExpectedDurableSubscriptionState> _subscribers = [];
    // Durable subscriptions that a crash or a replaced disk removed from the store. Restoring a backup may bring them
    // back.
    private readonly Dictionary<DurableSubscriptionSpec, ExpectedDurableSubscriptionState> _forgotten = [];

    /// <summary>Checks the offset at which a durable subscription starts or resumes.</summary>
    public void OnSubscribed(SimNode node, SimDurableSubscriber subscriber)
    {
        Oracle.Appends.Sync(node);
        var (state, spec, start) = (node.Node.State, subscriber.Spec, subscriber.Subscriber.Next);
        if (!_subscribers.TryGetValue(spec, out var record))
        {
            _subscribers.Add(
                spec,
                record = new ExpectedDurableSubscriptionState(World.Options.Appends.Count) { CreatedAt = World.Time });
            // Check the start position of a new subscription, with two exceptions. A restored backup may already have
            // an offset for the name. A subscription that changed its topic resumes from the name's previous offset.
            var earlier = subscriber.Subscriber.PreviousOffsets;
            var isChanged = !spec.Replay
                && _subscribers.Keys.Concat(_forgotten.Keys)
                    .Any(one => one.Node == spec.Node && one.Name == spec.Name && one != spec);
            if (!node.Store!.WasReplaced && !isChanged
                && start != (spec.Replay ? state.StoredLog.First : state.Log.Next))
                Break(Guarantee.Everywhere,
                    $"{spec.Name} is new on {node.Name}, but starts at the wrong position {start}");
            foreach (var index in MatchingMessages(node, spec, 0, start)) record.Done.Add(index);
            for (var position = start; earlier is not null && position < state.Log.Next; position++)
            {
                if (node.Record.History[(int)position] is >= 0 and var index
                    && earlier.IsHandled(position, Model.Messages[index].Topic)) record.Done.Add(index);
            }
            if (node.Store.WasReplaced && _forgotten.Remove(spec, out var before)) record.MergeFrom(before);
            if (spec.Replay) return;
            foreach (var entry in state.Keys)
                record.Keys[KeyedValues.NameOf(entry.Message)] = KeyedValues.VersionOf(entry.Message);
            return;
        }
        foreach (var index in MatchingMessages(node, spec, 0, start))
        {
            if (record.Done.Contains(index) || IsDeadLettered(node, spec, index)) continue;
            Break(
                Guarantee.Everywhere,
                $"{spec.Name} resumes at {start} on {node.Name}, but has not handled the earlier message {index}");
            return;
        }
    }

    /// <summary>Records that a subscription dead-lettered a message and moved on.</summary>
    public static void OnDeadLettered(SimDurableSubscriber subscriber, FloodMessage message) =>
        subscriber.NextHandled = Math.Max(subscriber.NextHandled, message.Position + 1);

    /// <summary>
    /// Records that a subscription has handled a message, and is therefore past all earlier messages.
    /// </summary>
    public void OnHandled(SimNode node, SimDurableSubscriber subscriber, FloodMessage message)
    {
        if (!_subscribers.TryGetValue(subscriber.Spec, out var record)) return;
        if (message.HasKey)
        {
            record.Keys[KeyedValues.NameOf(message)] = KeyedValues.VersionOf(message);
            return;
        }
        // Mark the earlier messages that the subscription skipped as done, because a SubscriberLagged event has
        // reported them.
        foreach (var earlier in MatchingMessages(node, subscriber.Spec, subscriber.NextHandled, message.Position))
            record.Done.Add(earlier);
        subscriber.NextHandled = Math.Max(subscriber.NextHandled, message.Position + 1);
        var index = Model.IndexOf(message.Id);
        record.Done.Add(index);
        // Track redelivery only for messages that are in the log. A full store may have saved the message only as a
        // dead letter. After a restart, a peer then resends it as new, and every subscriber receives it, because some
        // may never have had it.
        if (node.Record.History[(int)message.Position] == index) record.HandledAt[index] = World.Time;
    }

    /// <summary>
    /// Records that a subscription was told of <c>count</c> skipped messages. They are marked as done now, because the
    /// node may stop before the subscription receives another message.
    /// </summary>
    public void RecordSkipped(SimNode node, SimDurableSubscriber subscriber, long count)
    {
        if (!_subscribers.TryGetValue(subscriber.Spec, out var record)) return;
        // Search at least up to the first stored message, because the reported count may include messages that
        // retention has just deleted.
        var end = Math.Max(subscriber.Subscriber.Next, node.Node.State.StoredLog.First);
        foreach (var index in MatchingMessages(node, subscriber.Spec, subscriber.NextPosition, end))
            if (count > 0 && record.Done.Add(index)) count--;
    }

    /// <summary>Checks that a subscription does not receive a message that it has already handled.</summary>
    public void CheckNotRedelivered(SimNode node, SimDurableSubscriber subscriber, FloodMessage message)
    {
        var index = Model.IndexOf(message.Id);
        if (Model.HasRedeliveries || !_subscribers[subscriber.Spec].HandledAt.ContainsKey(index)) return;
        Break(
            Guarantee.Once,
            $"{subscriber.Spec.Name} on {node.Name} received message {index} again after handling it");
    }

    /// <summary>
    /// Checks the committed offsets of a restarted node. An offset must cover every message that was handled early
    /// enough before the crash for a periodic offset commit to have finished. Messages handled later may be
    /// redelivered.
    /// </summary>
    public void OnRestarted(SimNode node, SimStore store)
    {
        var last = store.PreviousUser;
        var isIntact = last is not null && !store.WasReplaced && !store.HasFailed
            && (last.HasClosed || !last.Node.WasStalled);
        var knownUntil = last is null
            ? 0 : last.EndedAt - (last.HasClosed ? 0 : OffsetCommitMicros(store, last.LostPower));
        foreach (var (spec, record) in _subscribers.Where(one => one.Key.Node == node.Index).ToList())
        {
            if (store.Content.OffsetOf(spec.Name, spec.Topic) is not { } offset)
            {
                if (isIntact && record.CreatedAt < knownUntil)
                    Break(Guarantee.Everywhere, $"{node.Name} no longer knows the subscriber {spec.Name}");
                _subscribers.Remove(spec);
                if (_forgotten.TryGetValue(spec, out var before)) record.MergeFrom(before);
                _forgotten[spec] = record;
                continue;
            }
            if (store.WasReplaced && _forgotten.Remove(spec, out var earlier)) record.MergeFrom(earlier);
            var known = MatchingMessages(node, spec, 0, Math.Min(offset.Position, node.Record.History.Count))
                .ToHashSet();
            foreach (var (index, at) in record.HandledAt.Where(one => !known.Contains(one.Key)).ToList())
            {
                record.HandledAt.Remove(index);
                if (!isIntact || at >= knownUntil) continue;
                Break(
                    Guarantee.Once,
                    $"{spec.Name} handled message {index} {Ms(last!.EndedAt - at)} ms before {node.Name} stopped, but "
                        + $"the offset was not stored");
            }
            record.MayHaveLostValues |= !isIntact || last!.LostPower;
        }
    }

    /// <summary>Checks at the end of the run that a subscription has the latest value of each key.</summary>
    public void CheckLatestValues(SimNode node, SimDurableSubscriber subscriber)
    {
        var record = _subscribers[subscriber.Spec];
        // Skip the check if the store has more keys than the node's quota allows, because the node may then load
        // different keys at each start.
        if (node.Store!.Content.Keys.Count() > node.Node.State.Keys.Count) return;
        foreach (var entry in node.Node.State.Keys)
        {
            if (!subscriber.Matches(entry.Message) || !CanEverHandle(subscriber, entry.Message)) continue;
            var (name, version) = (KeyedValues.NameOf(entry.Message), KeyedValues.VersionOf(entry.Message));
            // A subscription does not receive the tombstone of a key that it never had.
            if (!record.Keys.TryGetValue(name, out var had) ? entry.IsRemoved : had == version
                || (had.CompareTo(version) > 0 && record.MayHaveLostValues)) continue;
            if (record.HadEarlier(name, version)) continue;
            Break(
                Guarantee.Everywhere,
                $"{subscriber.Spec.Name} on {node.Name} has not got {entry.Message.Id} of {name}, the latest value");
        }
    }

    /// <summary>
    /// Describes a dead-lettered message that its subscription could now handle and should therefore retry. Returns
    /// null if there is none.
    /// </summary>
    public static string? FindRetryableDeadLetter(SimNode node)
    {
        foreach (var subscriber in node.Subscribers.OfType<SimDurableSubscriber>())
        {
            var spec = subscriber.Spec;
            foreach (var deadLetter in node.Store!.Content.DeadLetters)
            {
                if (deadLetter.Name == spec.Name && deadLetter.Topic == spec.Topic
                    && CanEverHandle(subscriber, deadLetter.Message!))
                    return $"{spec.Name} on {node.Name} could handle {deadLetter.Message!.Id}, but the message is "
                        + $"still "
                        + $"dead-lettered";
            }
        }
        return null;
    }

    /// <summary>
    /// Whether a subscription has only messages left that always fail. Such a subscription never becomes idle.
    /// </summary>
    public bool HasOnlyPoisonMessagesLeft(SimNode node, SimSubscriber subscriber) =>
        subscriber is SimDurableSubscriber { Spec: { FailsAtOneIn: > 0 } spec }
            && !MatchingMessages(node, spec, subscriber.NextPosition, node.Node.State.Log.Next).Any()
            && _subscribers.TryGetValue(spec, out var record)
            && MatchingMessages(node, spec, 0, node.Node.State.Log.Next)
                .All(index => record.Done.Contains(index) || spec.AlwaysFailsAt(Model.Messages[index].Id));

    /// <summary>Checks at the end of the run that a subscription has handled or dead-lettered every message.</summary>
    public void CheckAllHandled(SimNode node, SimDurableSubscriber subscriber)
    {
        node.Node.State.Subscribers.Durable.CollectUnsaved(); // includes the latest dead letters
        var (spec, record) = (subscriber.Spec, _subscribers[subscriber.Spec]);
        foreach (var index in MatchingMessages(node, spec, 0, node.Node.State.Log.Next))
        {
            if (record.Done.Contains(index) || IsDeadLettered(node, spec, index)
                || spec.AlwaysFailsAt(Model.Messages[index].Id))
                continue;
            Break(
                Guarantee.Everywhere,
                $"{spec.Name} on {node.Name} has neither handled nor dead-lettered message {index}");
            return;
        }
    }

    /// <summary>
    /// The maximum time until an offset is written to the store, or also synced if <c>synced</c> is set.
    /// </summary>
    private long OffsetCommitMicros(SimStore store, bool synced) =>
        (1000 * (StoreWriteScheduler.OffsetCommitIntervalMs + StoreWriteScheduler.WriteIntervalMs
            + (synced ? StoreWriteScheduler.SyncIntervalMs + StoreWriteScheduler.WriteIntervalMs : 0)))
            + ((synced ? 4 : 2) * (World.TickMicros + store.PeakLatencyMicros))
            + FaultFreeDeadlineChecker.ClockSlackMicros;

    private static bool CanEverHandle(SimDurableSubscriber subscriber, FloodMessage message) =>
        subscriber.CanRead(message) && !subscriber.Spec.AlwaysFailsAt(message.Id);

    /// <summary>
    /// Whether a message is in the subscription's dead-letter queue, either stored or waiting to be written.
    /// </summary>
    private bool IsDeadLettered(SimNode node, DurableSubscriptionSpec spec, int index) =>
        node.Store!.Content.DeadLetters.Concat(node.Node.State.Subscribers.Durable.DeadLetters.Unsaved)
            .Any(deadLetter =>
            deadLetter.Name == spec.Name && deadLetter.Topic == spec.Topic && deadLetter.Which.IsLogMessage
                && deadLetter.Message is { } message && Model.IndexOf(message.Id) == index);

    /// <summary>The messages in a range of a node's log that match the subscription's topic.</summary>
    private IEnumerable<int> MatchingMessages(SimNode node, DurableSubscriptionSpec spec, long from, long before)
    {
        for (var position = from; position < before; position++)
        {
            if (node.Record.History[(int)position] is >= 0 and var index
                && (spec.Topic is null || Model.Messages[index].Topic == spec.Topic)) yield return index;
        }
    }
}
