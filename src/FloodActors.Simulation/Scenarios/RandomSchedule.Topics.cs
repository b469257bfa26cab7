namespace FloodActors.Simulation;

public static partial class RandomSchedule
{
    /// <summary>
    /// A topic that some nodes do not store, or retain only briefly. Any node is allowed to miss its messages, because
    /// a starting node cannot catch up on them.
    /// </summary>
    internal const string TransientTopic = "passing";

    /// <summary>
    /// How many messages of the briefly retained topic a node keeps, if it gives that topic its own buffer.
    /// </summary>
    internal const int TransientTopicCapacity = 3;

    /// <summary>
    /// In some scenarios, moves part of the messages to a topic that some nodes do not store or retain only briefly.
    /// </summary>
    private static SimulationOptions WithTopicRules(SimulationOptions options, SeededRandom random)
    {
        // Skip schedules with a fault-free period, because they require every node to receive every message.
        if (options.GoodFrom is not null || !random.Chance(0.25)) return options;
        var (share, ruleShare) = (random.Pick<double>([0.2, 0.5, 0.95]), random.Pick<double>([1, 0.6]));
        var rule = random.Pick<string>(
            ["store = off", $"capacity = {TransientTopicCapacity}",
                $"store = off, capacity = {TransientTopicCapacity}"]);
        var transient = new Dictionary<int, bool>();
        var settings = Enumerable.Range(0, options.Topology.Nodes).ToDictionary(
            node => node, node => options.NodeSettings.GetValueOrDefault(node, options.Settings) with
            {
                Topics = random.Chance(ruleShare) ? [$"{TransientTopic}: {rule}"] : [],
            });
        return options with
        {
            Appends = [.. options.Appends.Select(append =>
            {
                if (append.Stream is not null) return append;
                if (!transient.TryGetValue(append.Content, out var isTransient))
                    transient.Add(append.Content, isTransient = random.Chance(share));
                if (!isTransient) return append;
                // A node that stores the topic may still wait for its peers, some of which do not.
                var mayWait = settings[append.Node].WhyNotStored(TransientTopic) is null;
                return append with { Topic = TransientTopic, Until = mayWait ? append.Until : null };
            })],
            NodeSettings = settings,
            Faults =
            [
                .. options.Faults.Select(fault => fault is StopFault { Then: { } then } stop
                    ? stop with { Then = then with { Topics = settings[stop.Node].Topics } } : fault),
            ],
            // Remove durable subscriptions to all topics. They would expect the messages of the briefly retained topic,
            // whose delivery is not guaranteed.
            Subscribers = [.. options.Subscribers.Where(subscriber => subscriber.Topic is not null)],
        };
    }
}
