using FloodActors.Subscriptions;

namespace FloodActors.Simulation;

/// <summary>Starts, pauses and resumes durable subscriptions, also after their node restarts.</summary>
internal sealed partial class SimWorld
{
    /// <summary>
    /// How many extra durable subscriptions, each with a new name, are attempted per simulated subscriber. They test
    /// the node's limit on the number of subscription names.
    /// </summary>
    private const int NameProbes = 20;

    private void Schedule(DurableSubscriptionSpec subscriber)
    {
        foreach (var at in new[] { subscriber.From, subscriber.PauseAt, subscriber.PauseAt + subscriber.PauseFor })
            Queue.Schedule(Micros(at), SimEventKind.Later, 0, () => UpdateSubscription(subscriber));
        for (var i = 1; i <= NameProbes && Options.Settings.ListenerMaxNames < NameProbes; i++)
        {
            var name = $"visitor {i} of {subscriber.Name} {subscriber.Topic}";
            var at = i * Micros(subscriber.PauseAt + subscriber.PauseFor) / NameProbes;
            Queue.Schedule(at, SimEventKind.Later, 0, () => ProbeNameLimit(subscriber.Node, name));
        }
    }

    /// <summary>
    /// Tests the limit on durable subscription names by briefly subscribing under a new name. A node at its limit must
    /// refuse the new name. The test is skipped if an existing subscription has missed messages, because the node may
    /// then replace it.
    /// </summary>
    private void ProbeNameLimit(int index, string name)
    {
        if (Nodes[index] is not { Store: not null } node) return;
        node.Post(() =>
        {
            var (subscribers, first) = (node.Node.State.Subscribers, node.Node.State.StoredLog.First);
            var named = subscribers.Durable;
            if (node.LeaveBy is not null || named.Offsets.Any(offset => offset.Position < first)) return;
            var isFull = named.Offsets.Count >= node.Settings.ListenerMaxNames;
            var rejection = named.CheckSubscribe(name, topic: null);
            if (isFull != rejection is not null)
            {
                Oracle.Break(
                    Guarantee.Everywhere,
                    $"{node.Name} knows {named.Offsets.Count} subscription names, and its response to '{name}' is: "
                        + $"{rejection ?? "accepted"}");
            }
            if (rejection is not null) return;
            subscribers.Remove(subscribers.Add(
                new Subscriber(driver: null, wantsDrops: false) { Name = name }, replay: false, topic: null));
        });
        node.Process.Run();
    }

    /// <summary>Subscribes or unsubscribes as the subscriber's schedule requires at the current time.</summary>
    private void UpdateSubscription(DurableSubscriptionSpec subscriber)
    {
        if (Nodes[subscriber.Node] is not { Store: not null } node) return;
        var present = node.Subscribers.OfType<SimDurableSubscriber>().FirstOrDefault(one => one.Spec == subscriber);
        var shouldBeActive = subscriber.IsActiveAt(TimeSpan.FromMicroseconds(Time));
        if (shouldBeActive && present is null) node.Subscribe(new SimDurableSubscriber(node, subscriber));
        else if (!shouldBeActive) present?.Close(() => UpdateSubscription(subscriber));
        node.Process.Run();
    }
}
