namespace FloodActors.Deployments;

/// <summary>How a machine without a running node appears to the others.</summary>
internal enum Absence { Refusing, Silent, NotInDns }

/// <summary>The start of nodes that advertise their host names, such as <c>node-1</c>, which is the seed.</summary>
/// <param name="StartOrder">The numbers of the nodes, in the order in which they start.</param>
internal sealed record HostNameScenario(params int[] StartOrder)
{
    public const int Seed = 1, Port = 4053;

    /// <summary>The scenarios that the integration tier runs.</summary>
    public static readonly Dictionary<string, HostNameScenario> Named = new()
    {
        ["late"] = new(2, 3, 4, Seed) { SeedDelayMs = 8_000 },
        ["actors"] = new(4, 3, 2, Seed) { SeedDelayMs = 8_000, HasActors = true },
        ["stale"] = new(Seed, 2) { HasStaleAddress = true, Absence = Absence.Silent },
    };

    /// <summary>How long the earlier nodes run before the seed starts.</summary>
    public int SeedDelayMs { get; init; }

    /// <summary>The state of each machine before its node starts, and of the stale address.</summary>
    public Absence Absence { get; init; }

    /// <summary>Whether every node is a seed, calls <c>WithFlood</c>, and sends <see cref="ActorTraffic"/>.</summary>
    public bool HasActors { get; init; }

    /// <summary>Whether the seed's name also resolves to an address at which no node ever runs.</summary>
    public bool HasStaleAddress { get; init; }

    /// <summary>Draws a variant of a named scenario. A late seed starts after at least two other nodes.</summary>
    public HostNameScenario Vary(Random random)
    {
        if (HasStaleAddress) return this with { Absence = random.Pick(Absence.Refusing, Absence.Silent) };
        int[] others = [.. Enumerable.Range(Seed + 1, random.Pick(2, 3))];
        random.Shuffle(others);
        var earlier = random.Pick(2, others.Length, others.Length);
        return this with
        {
            StartOrder = [.. others[..earlier], Seed, .. others[earlier..]],
            SeedDelayMs = SeedDelayMs + random.Next(6_000),
            Absence = random.Pick(Absence.Refusing, Absence.Refusing, Absence.Silent, Absence.NotInDns),
        };
    }

    public override string ToString() => $"Nodes {string.Join(", ", StartOrder)}; seed after {SeedDelayMs} ms; "
        + $"absent machines: {Absence}; actors: {HasActors}; stale address: {HasStaleAddress}";
}
