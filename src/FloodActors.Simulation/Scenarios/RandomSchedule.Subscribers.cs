namespace FloodActors.Simulation;

/// <summary>Adds durable subscriptions on nodes with stores.</summary>
public static partial class RandomSchedule
{
    /// <summary>The time budget for a subscriber to handle all messages.</summary>
    private const long HandlingMs = 8000;

    private static SimulationOptions WithSubscribers(SimulationOptions options, SeededRandom random, bool isSmall)
    {
        if (options.Disks.Count == 0 || random.Chance(0.3)) return options;
        var until = (long)options.Appends.Select(append => append.At).DefaultIfEmpty().Max().TotalMilliseconds + 1000;
        var topics = options.GoodFrom is null ? 3 : 5;
        var nodes = options.Disks.ToList();
        // Prefer nodes that restart, because most bugs show after a restart.
        var stopping = options.Faults.OfType<StopFault>().Where(stop => stop.Restarts && nodes.Contains(stop.Node))
            .Select(stop => stop.Node).ToList();
        var subscribers = new Dictionary<(int, string, string?), DurableSubscriptionSpec>();
        for (var i = random.Next(4) + 1; i > 0; i--)
        {
            var node = random.Pick(stopping.Count > 0 && random.Chance(0.8) ? stopping : nodes);
            var name = $"s{random.Next(2)}";
            var topic = random.Chance(0.5) ? $"t{random.Next(topics)}" : null;
            subscribers[(node, name, topic)] = new DurableSubscriptionSpec(node, name, topic)
            {
                From = random.Chance(0.7) ? TimeSpan.Zero : Ms(random.Between(0, until)),
                PauseAt = Ms(random.Between(0, until)),
                PauseFor = random.Chance(0.5) ? TimeSpan.Zero : Ms(random.Between(1, until)),
                Replay = random.Chance(0.3),
                Delay = HandlerDelay(options, random),
            };
        }
        options = options with { Subscribers = [.. subscribers.Values] };
        // Add no keyed values if there are validators, because their limits were derived from the workload generated so
        // far.
        if (options.Keys.Count + options.RefusesOneIn.Count + options.RejectsOneIn.Count == 0
            && options.GoodFrom is null && until < 100_000 && random.Chance(0.5))
            options = options with { Keys = KeyValues(random, options.Topology.Nodes, keys: 6, largest: 100, isSmall) };
        options = WithFailures(WithTopics(options, random, topics), random);
        // Limit subscription names to a few more than the schedule uses.
        if (options.GoodFrom is not null || random.Chance(0.7)) return options;
        var max = options.Subscribers.Count + random.Next(8);
        return options with
        {
            Settings = options.Settings with { ListenerMaxNames = max },
            NodeSettings = options.NodeSettings.ToDictionary(
                one => one.Key, one => one.Value with { ListenerMaxNames = max }),
        };
    }

    /// <summary>
    /// Makes some handlers fail for certain messages, during an outage, or until the application is upgraded.
    /// </summary>
    private static SimulationOptions WithFailures(SimulationOptions options, SeededRandom random)
    {
        // Inject no handler failures if the run has a fault-free period with deadlines. A node that is shutting down
        // would wait for the retry and miss its deadline.
        if (options.GoodFrom is not null || random.Chance(0.5)) return options;
        var until = (long)options.Appends.Select(append => append.At).DefaultIfEmpty().Max().TotalMilliseconds + 1000;
        // Keep failing messages rare, because each one takes a few tenths of a second.
        var fewest = 2 + (options.Appends.Count / 10);
        // Allow a long run. A subscription treats consecutive failures as an outage, and its backoff then grows to
        // minutes.
        var limit = TimeSpan.FromMinutes(20);
        return options with
        {
            Limit = options.Limit > limit ? options.Limit : limit,
            Subscribers =
            [
                .. options.Subscribers.Select(subscriber =>
                {
                    var attempts = random.Chance(0.7) ? random.Next(3) + 1 : (int?)null;
                    return subscriber with
                    {
                        Attempts = attempts,
                        FailsAtOneIn = attempts is not null && random.Chance(0.6) ? random.Next(5) + fewest : 0,
                        DownAt = Ms(random.Between(0, until)),
                        DownFor = random.Chance(0.5) ? TimeSpan.Zero : Ms(random.Between(1, 3000)),
                        IsNewOneIn = random.Chance(0.5) ? 0 : random.Next(6) + 1,
                        UpgradeAt = Ms(random.Between(0, until)),
                    };
                }),
            ],
        };
    }

    private static TimeSpan HandlerDelay(SimulationOptions options, SeededRandom random)
    {
        if (random.Chance(0.4)) return TimeSpan.Zero;
        // Keep handlers short if there is a fault-free period. A leaving node waits for the running handler, and must
        // still meet its deadline.
        var max = options.GoodFrom is null ? 2 * HandlingMs * 1000 / (options.Appends.Count + 1) : 1000;
        return TimeSpan.FromMicroseconds(random.Between(1, Math.Min(max, 1_000_000)));
    }

    /// <summary>
    /// Assigns topics to some messages, unless messages already have topics or come from external streams.
    /// </summary>
    private static SimulationOptions WithTopics(SimulationOptions options, SeededRandom random, int topics)
    {
        var share = random.Pick<double>([0.3, 1]);
        if (options.Appends.Any(append => append.Topic is not null || append.Stream is not null)) return options;
        var chosen = new Dictionary<int, string?>();
        return options with
        {
            Appends =
            [
                .. options.Appends.Select(append =>
                {
                    if (!chosen.TryGetValue(append.Content, out var topic))
                    {
                        topic = random.Chance(share) ? $"t{random.Next(topics)}" : null;
                        chosen.Add(append.Content, topic);
                    }
                    return append with { Topic = topic };
                }),
            ],
        };
    }
}
