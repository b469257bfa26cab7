namespace FloodActors.Simulation;

public static partial class RandomSchedule
{
    /// <summary>Adds keyed values, in some schedules with a small key quota.</summary>
    private static SimulationOptions WithKeys(SimulationOptions options, SeededRandom random, bool isSmall)
    {
        if (!random.Chance(0.4)) return options;
        var keys = (int)random.Between(1, 30);
        var largest = options.Settings.MaxMessageSize;
        // Choose at random whether each node has its own key quota, all nodes have the same quota, or all keys fit.
        var bounds = random.Next(4);
        var (count, bytes) = KeyBounds(random, keys, largest);
        options = MapSettings(options, settings =>
        {
            if (bounds == 0) (count, bytes) = KeyBounds(random, keys, largest);
            return bounds > 1 ? settings : settings with { KeysMaxCount = count, KeysMaxBytes = bytes };
        });
        options = options with
        {
            Keys = KeyValues(random, options.Topology.Nodes, keys, largest, isSmall),
            Uses = [.. options.Uses, .. TopicSubscribers(random, options.Topology.Nodes)],
        };
        return WithLifetimes(options, random);
    }

    private static (int Count, long Bytes) KeyBounds(SeededRandom random, int keys, int largest) =>
        (random.Chance(0.7) ? (int)random.Between(1, keys + 1) : 10_000,
            random.Chance(0.5) ? 64 << 20 : largest + random.Between(0, 12_000));

    private static List<SimulatedKeyWrite> KeyValues(
        SeededRandom random, int nodes, int keys, int largest, bool isSmall)
    {
        var values = new List<SimulatedKeyWrite>();
        var at = random.Between(0, 5000);
        var removed = random.Pick<double>([0, 0.1, 0.4]);
        for (var i = random.Between(5, isSmall ? 30 : 200); i > 0; i--)
        {
            var size = random.Chance(removed) ? 0
                : (int)random.Between(1, random.Chance(0.1) ? random.Pick<int>([800, largest]) : 60);
            var value = new SimulatedKeyWrite(Ms(at), random.Next(nodes), random.Next(keys), size);
            values.Add(value);
            // Sometimes another node sets the same key at the same time, so that the two versions tie.
            if (random.Chance(0.1))
                values.Add(value with { Node = random.Next(nodes), Size = random.Chance(0.2) ? 0 : 10 });
            at += random.Chance(0.6) ? 0 : random.Between(0, 300);
        }
        return values;
    }

    private static IEnumerable<SubscribeUse> TopicSubscribers(SeededRandom random, int nodes)
    {
        for (var i = random.Next(5); i > 0; i--)
        {
            yield return new SubscribeUse(
                Ms(random.Between(0, 8000)), Ms(random.Between(500, 20_000)), random.Next(nodes), Drops: false,
                random.Chance(0.5), Delay(random))
            {
                Topic = random.Chance(0.8) ? $"t{random.Next(2)}" : null,
            };
        }
    }

    private static SimulationOptions WithValidators(SimulationOptions options, SeededRandom random)
    {
        var kind = random.Next(10);
        if (kind > 3) return options;
        var nodes = new Dictionary<int, int>();
        var oneIn = (int)random.Between(2, 12);
        var all = random.Chance(0.3);
        for (var node = 0; node < options.Topology.Nodes; node++)
        {
            if (all || random.Chance(0.4))
                nodes.Add(node, kind < 2 ? (int)random.Between(2, 12) : oneIn);
        }
        options = kind < 2 ? options with { RejectsOneIn = nodes } : options with { RefusesOneIn = nodes };
        // Use a low max-rejected (the number of invalid messages after which a peer is disconnected) only if nothing is
        // refused twice. On each new link, a peer resends refused keyed values, and refused messages whose ids have
        // expired. A low limit could then close every new link.
        var forgets = options.SeenCount > 0 || (options.Settings.MessageId == MessageIdMode.Content
            && options.Settings.SeenMaxAge < options.TickInterval);
        var maxRejected = options.Keys.Count > 0 || forgets || random.Chance(0.7)
            ? int.MaxValue / 4 : (int)random.Between(0, 6);
        // Allow a long run if max-rejected is low, because each rejected message may then cause a reconnect.
        if (maxRejected < 10) options = options with { Limit = TimeSpan.FromMinutes(20) };
        return MapSettings(options, settings => settings with { MaxRejected = maxRejected });
    }

    /// <summary>Changes the settings of all nodes, including the settings used after restarts.</summary>
    private static SimulationOptions MapSettings(
        SimulationOptions options, Func<FloodSettings, FloodSettings> change) => options with
    {
        Settings = change(options.Settings),
        NodeSettings = options.NodeSettings.ToDictionary(node => node.Key, node => change(node.Value)),
        Faults =
        [
            .. options.Faults.Select(fault => fault is StopFault { Then: { } then } stop
                ? stop with { Then = change(then) } : fault),
        ],
    };
}
