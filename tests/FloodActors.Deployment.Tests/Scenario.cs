namespace FloodActors.Deployments;

internal enum EventKind
{
    /// <summary>A node stops gracefully, and starts again under its name.</summary>
    Restart,

    /// <summary>Every node restarts in turn.</summary>
    RollingRestart,

    /// <summary>A node stops gracefully, and one of its peers restarts before it returns.</summary>
    OverlappingRestarts,

    Kill,
    Freeze,

    /// <summary>A node's links are cut. In a chain they heal in turn, so that the node relays its catch-up.</summary>
    CutOff,

    ScaleOut,

    /// <summary>A process starts, publishes and stops at once.</summary>
    ShortJob,
}

/// <summary>One disturbance of a deployment.</summary>
/// <param name="Kind">The kind of disturbance.</param>
/// <param name="Node">The affected node.</param>
/// <param name="Seconds">The minimum length of the node's outage.</param>
/// <param name="BurstMegabytes">The size of a burst that another node publishes meanwhile, on another topic.</param>
internal sealed record DeploymentEvent(EventKind Kind, int Node, int Seconds, int BurstMegabytes)
{
    public const int BurstWithinWindow = 20, BurstBeyondWindow = 40;

    public static DeploymentEvent Draw(Random random, EventKind kind) => kind switch
    {
        EventKind.RollingRestart => new(kind, Node: 0, Seconds: 0, BurstMegabytes: 0),
        EventKind.ShortJob => new(kind, Deployment.JobNode, Seconds: 0, BurstMegabytes: 0),
        EventKind.ScaleOut => new(kind, Deployment.AddedNode, Seconds: 0, random.Pick(0, BurstWithinWindow)),
        // Six seconds exceed peer-timeout.
        _ => new(
            kind, random.Next(Deployment.InitialNodes), kind == EventKind.Freeze ? random.Pick(2, 6) : 2,
            random.Pick(0, 0, BurstWithinWindow, BurstWithinWindow, BurstBeyondWindow)),
    };
}

/// <summary>A deployment and its events, drawn from a seed.</summary>
internal sealed record Scenario(
    int Seed, Deployment Deployment, IReadOnlyList<DeploymentEvent> Events, Workload Workload)
{
    /// <summary>Seeds up to this one have found faults, so they keep their host, settings and events.</summary>
    public const int LastRegressionSeed = 2_000;

    /// <summary>Later seeds that have found faults before gateways were drawn, and therefore have none.</summary>
    private static readonly int[] s_laterRegressionSeeds = [5268, 5295, 5298];

    /// <summary>Draws a scenario. Add new draws at the end, so that each seed keeps its earlier ones.</summary>
    public static Scenario Draw(int seed)
    {
        var random = RandomExtensions.FromSeed(seed);
        var deployment = Deployment.Draw(random);
        var kinds = Enum.GetValues<EventKind>();
        random.Shuffle(kinds);
        var events = kinds.Select(kind => DeploymentEvent.Draw(random, kind))
            .Where(one => IsPossible(one, deployment)).Take(3).ToList();
        var workload = Workload.Draw(random, deployment, seed > LastRegressionSeed);
        if (seed > LastRegressionSeed && !s_laterRegressionSeeds.Contains(seed))
            workload = workload with { Gateways = Gateways.Draw(seed, deployment) };
        return new Scenario(seed, deployment, events, workload);
    }

    /// <summary>
    /// Selects a few scenarios in which every possible pair of options occurs, and every kind of event with each way of
    /// hosting and consuming. The selection is a greedy set cover of the first seeds.
    /// </summary>
    public static IEnumerable<Scenario> PairwiseSample() =>
        Cover(Enumerable.Range(1, LastRegressionSeed), one => one.Pairs(), selected: []);

    /// <summary>Extends the pairwise sample until it has all <see cref="Features"/>.</summary>
    public static IEnumerable<Scenario> Sample() => Cover(
        Enumerable.Range(LastRegressionSeed + 1, 2_000).Where(seed => !ContainerScenario.IsDrawnBy(seed)),
        one => one.Features(), [.. PairwiseSample()]);

    /// <summary>Names the forms that run, and the situations in which a taught form restarts gracefully.</summary>
    public IEnumerable<string> Features()
    {
        foreach (var flow in Workload.Flows) yield return $"Sends with {flow.Sender}";
        if (!Events.Any(one => one is { Kind: EventKind.RollingRestart } or { Kind: EventKind.Restart or
            EventKind.OverlappingRestarts, BurstMegabytes: < DeploymentEvent.BurstBeyondWindow })) yield break;

        var store = Deployment.Stores == StorePlacement.None ? "without a store" : "with a store";
        if (Workload.CustomPhase) yield return $"Custom phase, in a cluster: {Deployment.Host == HostKind.Cluster}";
        foreach (var flow in Workload.Gateways) yield return $"Passes through {flow.Form}";
        foreach (var (_, _, form, start, neighbour) in Workload.Flows)
        {
            yield return $"Receives with {form}";
            if (!ReceivingForms.Taught.Contains(form)) continue;
            if (form is Registered) yield return $"{form} beside {neighbour} {store}";
            if (neighbour != Neighbour.None) continue;
            yield return $"{start} {store}";
            if (start is StartTime.AfterSync or StartTime.Late) continue;
            yield return $"{form} {store}, in a plain system: {Workload.PlainSystem}";
            if (Workload.Warmup && Deployment.SlowService == SlowServicePosition.BeforeHandler && form is Called)
                yield return $"{start} beside a warm-up";
        }
    }

    public IEnumerable<(string, string)> Pairs()
    {
        var options = typeof(Deployment).GetProperties()
            .Select(option => $"{option.Name} = {option.GetValue(Deployment)}").ToList();
        return options.SelectMany((first, index) => options.Skip(index + 1).Select(second => (first, second)))
            .Concat(Events.Select(one => ($"{one.Kind}", $"{Deployment.Host}")))
            .Concat(Events.Select(one => ($"{one.Kind}", $"{Deployment.Consumption}")));
    }

    public override string ToString() => $"Seed {Seed}: {Deployment}\n  {Workload}\n  {string.Join("\n  ", Events)}";

    private static List<Scenario> Cover<T>(
        IEnumerable<int> seeds, Func<Scenario, IEnumerable<T>> itemsOf, List<Scenario> selected)
    {
        var candidates = seeds.Select(Draw).ToDictionary(one => one, one => itemsOf(one).ToList());
        var uncovered = candidates.Values.SelectMany(items => items).Except(selected.SelectMany(itemsOf)).ToHashSet();
        while (uncovered.Count > 0)
        {
            var (best, items) = candidates.MaxBy(candidate => candidate.Value.Count(uncovered.Contains));
            uncovered.ExceptWith(items);
            selected.Add(best);
        }
        return selected;
    }

    private static bool IsPossible(DeploymentEvent one, Deployment deployment) => one.Kind switch
    {
        // A process that stops at once never becomes a member.
        EventKind.ShortJob => deployment.Host != HostKind.Cluster,
        // The peer must have a store or another peer, because its messages would otherwise end with its process.
        EventKind.OverlappingRestarts =>
            deployment.HasStore(deployment.FirstPeerOf(one.Node)) || deployment.HasRedundantLinks(),
        _ => true,
    };
}
