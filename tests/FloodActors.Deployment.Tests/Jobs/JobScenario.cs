namespace FloodActors.Deployments;

internal enum JobEventKind
{
    Restart,
    RestartAll,

    /// <summary>Nodes with empty disks replace all nodes, one at a time.</summary>
    Rollout,

    Kill,
    KillAll,

    /// <summary>A node is killed, and a node with an empty disk replaces it.</summary>
    DiskLoss,

    Freeze,

    /// <summary>All links are cut.</summary>
    Partition,
}

internal enum PauseKind
{
    None,
    BeforeEvent,

    /// <summary>The pause begins in the middle of the event, so that an absent node misses it.</summary>
    DuringEvent,

    /// <summary>The pause begins before the event, and ends by itself.</summary>
    Timed,
}

/// <summary>
/// A restart or fault, and the operator's pause that accompanies it. If the event affects one node,
/// <c>HitsScheduler</c> says whether that is the node that runs the scheduler.
/// </summary>
internal sealed record JobEvent(JobEventKind Kind, PauseKind Pause, bool HitsScheduler)
{
    internal bool IsGraceful => Kind is JobEventKind.Restart or JobEventKind.RestartAll or JobEventKind.Rollout;

    internal bool Isolates => Kind is JobEventKind.Freeze or JobEventKind.Partition;
}

/// <summary>Restarts and faults of three nodes with stores, while messages are scheduled and groups paused.</summary>
internal sealed record JobScenario(IReadOnlyList<JobEvent> Events, bool HasShortWindows, int TrafficSeed)
{
    /// <summary>The prefix of a random scenario's name. The seed follows it, as in <c>jobs:7</c>.</summary>
    public const string DrawnName = "jobs";

    /// <summary>The seeds that the integration tier runs.</summary>
    public static readonly int[] Sample = [5, 33, 49];

    public static bool IsSelectedBy(string name) => name.Split(':') is [DrawnName, _];

    /// <summary>
    /// Creates a random scenario. Add new random choices last, so that a seed keeps its earlier ones.
    /// </summary>
    public static JobScenario Draw(Random random)
    {
        var kinds = Enum.GetValues<JobEventKind>();
        random.Shuffle(kinds);
        return new JobScenario(
            [.. kinds.Take(3).Select(kind => new JobEvent(kind, random.Pick<PauseKind>(), random.Next(3) > 0))],
            HasShortWindows: random.Pick(false, false, true), TrafficSeed: random.Next());
    }

    /// <summary>Returns the keys of the configuration section that the scenario determines.</summary>
    public Dictionary<string, string> Settings() =>
        HasShortWindows ? new AgedScenario { HasShortWindows = true }.Settings() : [];

    public override string ToString() => $"Short windows: {HasShortWindows}\n  {string.Join("\n  ", Events)}";
}
