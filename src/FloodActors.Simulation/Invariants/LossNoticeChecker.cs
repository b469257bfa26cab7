using FloodActors.Ingest;
using FloodActors.Subscriptions;

namespace FloodActors.Simulation;

/// <summary>
/// Checks that message loss is reported. If a node lacks a message, each of its subscribers must receive
/// <see cref="MessagesMissed"/>, even if the loss happened many hops away. A node that lacks nothing must not raise
/// that event. Also checks <see cref="FloodMessage.PublishedBeforeStart"/>.
/// </summary>
internal sealed class LossNoticeChecker(SimWorld world, Oracle oracle) : InvariantCheckerBase(world, oracle)
{
    /// <summary>The time that a link message may wait in queues on a healthy network, in microseconds.</summary>
    private const long QueueMicros = 50_000;

    private readonly Dictionary<SimNode, long> _notifiedAt = [];
    private readonly Dictionary<SimSubscriber, long> _uninformedSince = [];

    /// <summary>
    /// Whether nodes can measure the age of messages accurately in this run. They cannot if a message may be delayed
    /// indefinitely in the network or in a store.
    /// </summary>
    private readonly bool _areAgesExact =
        world.Options is { Disks.Count: 0, Network: { IsFaulty: false, BytesPerSecond: 0 } }
        && world.Options.Network.SharedBytesPerSecond == 0
        && world.Options.Appends.All(append => append.Size <= 1000)
        && world.Options.Faults.All(fault => fault is StopFault or ClockFault or UnlinkFault);

    /// <summary>
    /// The time up to which a node may treat messages as history: its start, or somewhat later if a wrong wall clock
    /// can mislead a node with a store about its downtime.
    /// </summary>
    public long HistoryEndOf(SimNode node) => node.Record.StartedAt
        + (World.Options.Disks.Count > 0 && World.Options.Faults.Any(fault => fault is ClockFault)
            ? GapDetector.MaxTrustedDowntimeMs * 1000 : 0);

    public void OnEvent(SimNode node, FloodEvent @event)
    {
        if (@event is not MessagesMissed missed) return;
        _notifiedAt[node] = World.Time;
        foreach (var subscriber in node.Subscribers.Where(subscriber => subscriber.Subscriber is not null))
            _uninformedSince[subscriber] = World.Time;
        CheckJustified(node, missed);
    }

    public void OnDelivered(SimNode node, SimSubscriber subscriber, SubscriberDeliveryItem notice)
    {
        // A subscriber to all events may fall so far behind that the MessagesMissed event is overwritten. The
        // SubscriberLagged event that it then receives also counts as a notification.
        if (notice.Event is MessagesMissed
            || (notice.Event is SubscriberLagged && subscriber is { Topic: null, IsDurable: false }))
            _uninformedSince.Remove(subscriber);
        if (notice is { IsDrop: false, Message: { HasKey: false } message }) CheckAge(node, message);
    }

    /// <summary>
    /// Checks at the end of the run that a node has reported a loss if it lacks a message that a reachable node has.
    /// </summary>
    public void CheckEnd()
    {
        foreach (var (subscriber, since) in _uninformedSince)
        {
            if (World.Alive.FirstOrDefault(node => node.Subscribers.Contains(subscriber)) is { } node)
                Break(Guarantee.NothingSilent,
                    $"a subscriber of {node.Name} did not get the loss notice of {Ms(since)} ms");
        }
        foreach (var component in Components(World.Alive))
        {
            var known = new MessageIndexBitSet(World.Options.Appends.Count);
            foreach (var node in component) known.UnionWith(node.Record.Delivered);
            foreach (var node in component) CheckNotified(node, known);
        }
        foreach (var node in World.Alive) CheckRestartNotified(node);
    }

    /// <summary>Groups nodes into the components that their links with each other form.</summary>
    private IEnumerable<List<SimNode>> Components(IEnumerable<SimNode> nodes)
    {
        var remaining = nodes.ToHashSet();
        foreach (var first in remaining.ToArray())
        {
            if (!remaining.Remove(first)) continue;
            List<SimNode> component = [first];
            for (var i = 0; i < component.Count; i++)
            {
                foreach (var link in component[i].Node.Links)
                {
                    if (link.IsUp && Model.Receivers[link.Node!.Incarnation] is ExpectedNodeState { Node: var peer }
                        && remaining.Remove(peer)) component.Add(peer);
                }
            }
            yield return component;
        }
    }

    private void CheckNotified(SimNode node, MessageIndexBitSet known)
    {
        var since = Math.Max(HistoryEndOf(node), _notifiedAt.GetValueOrDefault(node));
        foreach (var index in known.NotIn(node.Record.Delivered, node.Record.Delivered))
        {
            var message = Model.Messages[index];
            if (message.AppendedAt <= since || WasRefused(message)) continue;
            Break(
                Guarantee.NothingSilent,
                $"{node.Name} lacks message {index}, which was appended at {Ms(message.AppendedAt)} ms, after it had "
                    + "started, but it has raised no loss notice since");
            return;
        }
    }

    /// <summary>
    /// Checks that a restarted node has the messages from its downtime, or has reported a loss, if a neighbour that
    /// knew its previous run has had them.
    /// </summary>
    private void CheckRestartNotified(SimNode node)
    {
        var previous = Model.Receivers.Values.OfType<ExpectedNodeState>()
            .Where(run => run.Node.Index == node.Index && run != node.Record).MaxBy(run => run.StartedAt);
        if (previous is null || _notifiedAt.ContainsKey(node)) return;
        foreach (var peer in World.Alive.Where(peer => peer.Node.State.Retention.Window.IsEnabled
            && peer.Record.Obligations.GetValueOrDefault(previous.Node.Incarnation)?.Link is not null
            && Oracle.Links.AreLinked(node.Index, peer.Index)))
        {
            foreach (var index in peer.Record.Delivered.NotIn(node.Record.Delivered, previous.Delivered))
            {
                var message = Model.Messages[index];
                if (message.AppendedAt <= previous.EndedAt || message.AppendedAt > node.Record.StartedAt
                    || WasRefused(message)) continue;
                Break(
                    Guarantee.NothingSilent,
                    $"{node.Name} missed message {index} while it was down, and {peer.Name} has had it, but "
                        + $"{node.Name} has raised no loss notice");
                return;
            }
        }
    }

    /// <summary>Whether any node's validator refused the message. A refused message does not count as lost.</summary>
    private bool WasRefused(MessageGroundTruth message) => Model.Receivers.Values.OfType<ExpectedNodeState>().Any(
        record => record.Rejected.Contains(message.Index) || Model.IsRefused(record.Node, message.Body.Span, null));

    private void CheckJustified(SimNode node, MessagesMissed missed)
    {
        if (Model.Messages.Exists(
            message => !node.Record.Delivered.Contains(message.Index) || HasSeveralNumbers(message))) return;
        Break(Guarantee.Prompt, $"{node.Name} raised {missed}, although it has every message");
    }

    /// <summary>
    /// Whether equal values were appended as new more than once. A node that gets one of them cannot know that the
    /// other numbers stand for the same message.
    /// </summary>
    private static bool HasSeveralNumbers(MessageGroundTruth message) => message.AppendCount > 1;

    private void CheckAge(SimNode node, FloodMessage delivered)
    {
        if (!Model.MessagesById.TryGetValue(delivered.Id, out var message)) return;
        if (delivered.AgeOnArrival.Seconds * 1000 > ((World.Time - message.AppendedAt) / 1000) + 1)
        {
            Break(
                Guarantee.Everywhere,
                $"{node.Name} would delete message {message.Index} early, because it takes it to be "
                    + $"{delivered.AgeOnArrival.Seconds} s old after {Ms(World.Time - message.AppendedAt)} ms");
        }
        var before = node.Record.StartedAt - message.AppendedAt;
        if (delivered.PublishedBeforeStart && before < 0)
        {
            Break(
                Guarantee.NothingSilent,
                $"{node.Name} marks message {message.Index} as old, but had started {Ms(-before)} ms before its "
                    + $"append");
        }
        var transit = delivered.Hops * (SimWorld.Micros(World.Options.Network.MaxLatency) + QueueMicros);
        if (!delivered.PublishedBeforeStart && before > transit && _areAgesExact && !delivered.IsOwn
            && !HasSeveralNumbers(message))
        {
            Break(
                Guarantee.NothingSilent,
                $"{node.Name} marks message {message.Index} as new, but started {Ms(before)} ms after its append");
        }
    }
}
