using FloodActors.Subscriptions;

namespace FloodActors.Simulation;

/// <summary>
/// Checks that each subscriber receives every message once and in order, or a <c>SubscriberLagged</c> event that
/// reports the gap.
/// </summary>
internal sealed class SubscriberDeliveryChecker(SimWorld world, Oracle oracle) : InvariantCheckerBase(world, oracle)
{
    /// <summary>Checks a batch of messages and events that a node delivers to a subscriber.</summary>
    public void OnDelivered(SimNode node, SimSubscriber subscriber, List<SubscriberDeliveryItem> notices)
    {
        Oracle.Appends.Sync(node);
        if (subscriber.HasEnded)
            Break(Guarantee.NothingSilent, $"{node.Name} sends events to a subscriber that has unsubscribed");
        if (node.Node.HasEnded)
            Break(Guarantee.NothingSilent, $"{node.Name} sent events to a subscriber after it stopped");
        if (subscriber is { Topic: null, Subscriber: { } listener } && listener.Next < node.Node.State.Log.Next
            // A batch without messages is allowed while the node reads from its store, for example to redeliver
            // dead-lettered messages first.
            && !DurabilityChecker.NeedsStoreRead(node, listener.Next) && listener.Redelivery?.IsReading != true
            && !(subscriber.IsDurable && listener.Next >= node.Node.State.StoredLog.Stored)
            && notices.TrueForAll(notice => notice.Event is SubscriberLagged or ValuesSpared))
            Break(Guarantee.Alive, $"a subscriber of {node.Name} receives only lag events and no messages");
        Oracle.LiveMaps.OnDelivered(node, subscriber, notices);
        foreach (var notice in notices)
        {
            if (!subscriber.MayReceive(notice))
                Break(Guarantee.NothingSilent, $"a subscriber of {node.Name} to one topic got {notice}");
            Oracle.LossNotices.OnDelivered(node, subscriber, notice);
            switch (notice)
            {
                case { Event: ValuesSpared spared }:
                    subscriber.ConflatedReported += spared.Count;
                    break;
                case { Event: SubscriberLagged lagged }:
                    subscriber.LagReported += lagged.Skipped;
                    if (subscriber is SimDurableSubscriber lagging)
                        Oracle.DurableSubscriptions.RecordSkipped(node, lagging, lagged.Skipped);
                    // A SubscriberLagged event is acceptable for a durable subscription whose store has ever failed,
                    // because the event may report messages lost during that failure.
                    if (!subscriber.IsDurable || !node.Store!.HasFailed) Oracle.Promptness.CheckAlarm(node, lagged);
                    break;
                case { Event: PeerConnected connected }:
                    subscriber.Connected.Add(connected.Peer);
                    break;
                case { Event: PeerDisconnected disconnected }:
                    subscriber.Connected.Remove(disconnected.Peer);
                    break;
                case { WasDeadLettered: true, Message.HasKey: false }: break; // a redelivered dead letter
                case { Message: { HasKey: true } message }:
                    subscriber.KeysDelivered++;
                    var (name, version) = (KeyedValues.NameOf(message), KeyedValues.VersionOf(message));
                    // An older version of a key may arrive after the key's tombstone was evicted. Only subscribers that
                    // have unsubscribed need this exception, because for active subscribers the eviction resets the
                    // recorded version.
                    var mayComeBack = node.Record.EvictedTombstones.ContainsKey(name)
                        && !node.Subscribers.Contains(subscriber);
                    if (subscriber.Versions.TryGetValue(name, out var last) && version.CompareTo(last) <= 0
                        && !mayComeBack && !notice.WasDeadLettered)
                    {
                        Break(
                            Guarantee.InOrder,
                            $"a subscriber of {node.Name} got version {version} of {name} after {last}");
                    }
                    subscriber.Versions[name] = version;
                    break;
                case { Message: { } message, IsDrop: false }:
                    if (message.Position < subscriber.NextPosition)
                        Break(Guarantee.Once,
                            $"a subscriber of {node.Name} got message {Model.IndexOf(message.Id)} twice");
                    if (subscriber is SimDurableSubscriber durable)
                        Oracle.DurableSubscriptions.CheckNotRedelivered(node, durable, message);
                    CheckSkipsReported(node, subscriber, message.Position);
                    if (subscriber is { HasAllEvents: true, LagReported: 0 } && message.From is { } peer
                        && message.Position >= node.Record.Restored
                        && !subscriber.Connected.Contains(peer))
                        Break(Guarantee.InOrder,
                            $"a subscriber of {node.Name} got a message from {peer} while that was not "
                            + "connected");
                    subscriber.NextPosition = message.Position + 1;
                    break;
                case { Message: { } message, IsDrop: true }:
                    if (!subscriber.AddDrop(message.Position, isInOrder: node.Node.State.Log.TopicBuffers is null))
                        Break(Guarantee.Once,
                            $"a subscriber of {node.Name} was notified twice that message {Model.IndexOf(message.Id)} "
                                + $"was dropped");
                    break;
            }
        }
    }

    /// <summary>
    /// Checks that <c>SubscriberLagged</c> events reported all messages that a subscriber skipped before log position
    /// <c>upTo</c>.
    /// </summary>
    public void CheckSkipsReported(SimNode node, SimSubscriber subscriber, long upTo)
    {
        for (var position = subscriber.NextPosition; position < upTo; position++)
        {
            // Ignore messages of other topics, and messages that were never stored, whose topic is unknown.
            if (subscriber.Topic is { } topic
                && (node.Record.History[(int)position] is not (>= 0 and var index)
                    || topic != Model.Messages[index].Topic))
                continue;
            if (subscriber.Subscriber?.PreviousOffsets is { } earlier
                && node.Record.History[(int)position] is >= 0 and var one
                && earlier.IsHandled(position, Model.Messages[one].Topic))
                continue;
            if (subscriber.MayLack(position, Model.IsTransient(node.Record.History[(int)position]))) continue;
            subscriber.Missed++;
            // A durable subscription must be told of skipped messages before it receives any later message. Otherwise a
            // crash could make it resume past the gap without ever learning of it.
            var unreported = subscriber.IsDurable ? 0 : subscriber.Subscriber?.Skipped ?? 0;
            if (subscriber.LagReported + unreported >= subscriber.Missed) continue;
            Break(
                Guarantee.NothingSilent,
                $"a subscriber of {node.Name} received neither position {position} nor a lag event");
            return;
        }
    }
}
