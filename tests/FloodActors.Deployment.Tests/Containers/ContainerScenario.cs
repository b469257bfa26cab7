namespace FloodActors.Deployments;

/// <summary>What runs the replicas. Only a StatefulSet gives a replacement its predecessor's name and disk.</summary>
internal enum Orchestrator { Compose, Deployment, StatefulSet }

internal enum ContainerEvent
{
    /// <summary>Every replica is replaced in turn, under a new address.</summary>
    Rollout,

    /// <summary>The replica that runs the singleton is killed, and replaced under a new address.</summary>
    Kill,

    /// <summary>Like <see cref="Kill"/>, but a replica of another flood gets the free address.</summary>
    ReuseAfterKill,

    /// <summary>A replica is replaced gracefully, and a replica of another flood gets its address.</summary>
    ReuseAfterStop,

    /// <summary>All replicas but one go silent, and DNS lists them even after they have been replaced.</summary>
    LostMachine,

    /// <summary>All pods of a StatefulSet crash and refuse connections, until a rollout replaces them.</summary>
    CrashLoop,

    /// <summary>A StatefulSet is scaled down to one pod, and then up again with the outdated stores.</summary>
    Scale,

    /// <summary>All pods of a StatefulSet are killed at once, and return under new addresses.</summary>
    LossOfAllPods,

    /// <summary>All pods of a StatefulSet are killed. One returns while the others are listed and silent.</summary>
    SurvivorRestart,

    /// <summary>A StatefulSet starts beside the Deployment, which is deleted once the new pods are ready.</summary>
    MoveToStatefulSet,
}

/// <summary>A service whose replicas have the settings of a template, and find each other by a DNS name.</summary>
internal sealed record ContainerScenario(
    Orchestrator Orchestrator, int Replicas, int DnsCacheSeconds, params ContainerEvent[] Events)
{
    /// <summary>The scenarios that the integration tier runs.</summary>
    public static readonly Dictionary<string, ContainerScenario> Named = new()
    {
        ["one"] = new(Orchestrator.Deployment, 1, 30, ContainerEvent.Rollout, ContainerEvent.Rollout),
        ["two"] = new(Orchestrator.Deployment, 2, 30, ContainerEvent.Rollout, ContainerEvent.ReuseAfterStop),
        ["crashloop"] = new(Orchestrator.StatefulSet, 2, 5, ContainerEvent.CrashLoop),
        ["survivor"] = new(Orchestrator.StatefulSet, 2, 0, ContainerEvent.SurvivorRestart),
        ["scaling"] = new(Orchestrator.StatefulSet, 3, 5, ContainerEvent.Scale, ContainerEvent.LossOfAllPods),
        ["move"] = new(Orchestrator.Deployment, 2, 5, ContainerEvent.MoveToStatefulSet),
        ["five"] = new(Orchestrator.Deployment, 5, 30, ContainerEvent.Rollout),
        ["compose"] = new(Orchestrator.Compose, 2, 0, ContainerEvent.Rollout, ContainerEvent.ReuseAfterKill),
        ["copied"] = new(Orchestrator.Deployment, 1, 0, ContainerEvent.ReuseAfterStop),
        ["stateful"] =
            new(Orchestrator.StatefulSet, 2, 30, ContainerEvent.Rollout, ContainerEvent.Kill) { IPv6 = true },
        ["adoption"] = new(Orchestrator.Deployment, 2, 5) { IsAdoption = true },
        ["lost"] = new(Orchestrator.Deployment, 3, 0, ContainerEvent.LostMachine),
    };

    public bool IPv6 { get; init; }

    /// <summary>Whether the first replicas replace pods of a version without the library.</summary>
    public bool IsAdoption { get; init; }

    /// <summary>Returns true for the seeds that draw containers instead of a <see cref="Scenario"/>.</summary>
    public static bool IsDrawnBy(int seed) => seed > Scenario.LastRegressionSeed && seed % 10 == 0;

    public static ContainerScenario Draw(int seed)
    {
        var random = RandomExtensions.FromSeed(seed);
        var orchestrator = random.Pick<Orchestrator>();
        // A StatefulSet stops a replica before it starts the next, and a kill needs a survivor.
        var replicas = random.Pick(orchestrator == Orchestrator.StatefulSet ? 2 : 1, 2, 3, 5);
        var other = replicas == 1
            ? random.Pick(ContainerEvent.Rollout, ContainerEvent.ReuseAfterStop)
            : random.Pick(Enum.GetValues<ContainerEvent>()[..(int)ContainerEvent.LostMachine]);
        ContainerEvent[] events = [ContainerEvent.Rollout, other];
        random.Shuffle(events);
        return new(orchestrator, replicas, random.Pick(0, 5, 30), events) { IPv6 = random.Pick(false, false, true) };
    }

    /// <summary>Draws the network of a named scenario, and the size of an adoption.</summary>
    public ContainerScenario Vary(Random random) => this with
    {
        DnsCacheSeconds = random.Pick(0, 5, 30),
        IPv6 = random.Pick(false, false, true),
        Replicas = IsAdoption ? random.Pick(1, 2, 3, 5) : Replicas,
    };

    public override string ToString() => $"{Orchestrator} of {Replicas}, DNS cache of {DnsCacheSeconds} s, "
        + $"{(IPv6 ? "IPv6" : "IPv4")}{(IsAdoption ? ", first adoption" : "")}: {string.Join(", ", Events)}";
}
