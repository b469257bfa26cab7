using System.Diagnostics;

namespace FloodActors.Deployments;

/// <summary>Fills a flood beyond its limits, rolls it out, and only then lets the waiting jobs finish.</summary>
internal sealed class AgedRunner(AgedScenario scenario) : CommandRunner($"{scenario}")
{
    private const int Nodes = 3, AbsentNode = 2, BacklogKeys = 4;

    private static readonly TimeSpan s_margin = TimeSpan.FromSeconds(5);

    private readonly int[] _ports = [.. Enumerable.Range(0, 2 * Nodes).Select(_ => FreePort.Next())];

    private AgedLedger Judge => new(Ledger.Runs, scenario.KeepFor);

    private bool HasExpiry => scenario.KeepFor == AgedScenario.ShortRetention;

    protected override IEnumerable<string> FindViolations() => base.FindViolations().Concat(Judge.FindViolations());

    protected override async Task RunEventsAsync()
    {
        for (var node = 0; node < Nodes; node++) Start(node, seeds: Enumerable.Range(0, Nodes));
        foreach (var process in Running) await WaitUntilReadyAsync(process);
        // A node answers once it has joined its groups.
        foreach (var process in Running) await ExecuteAsync(process, [new TakeSnapshot()]);

        await ExecuteAsync(Current(0), EarlyCommands());
        var historyAge = Stopwatch.StartNew();
        await WaitAsync(Judge.FindUnstarted);
        if (scenario.HasAbsence) await StopAsync(AbsentNode);
        await ExecuteAsync(Current(0), LateCommands());
        var backlogAge = Stopwatch.StartNew();
        await WaitAsync(Judge.FindUnstarted);

        // A store that counts a copy's age from its arrival then misses the deadline for the deletion.
        if (HasExpiry) await WaitAsync(() => historyAge.Elapsed > AgedLedger.Grace + s_margin, "the history has aged");
        if (scenario.HasAbsence) await JoinAsync(AbsentNode);
        for (var node = 0; node < Nodes; node++) await RollOutAsync(node);

        if (HasExpiry)
            await InspectAsync(() => backlogAge.Elapsed > scenario.KeepFor + s_margin ? [] : ["The backlog is young."]);
        Note("Releasing the jobs");
        foreach (var process in Running) await ExecuteAsync(process, [new ReleaseJobs(), new TakeSnapshot()]);
        await InspectAsync(Judge.FindMissing);
    }

    private IEnumerable<NodeCommand> EarlyCommands()
    {
        // A group keeps a job in different ways, depending on whether the job is due before or after KeepFor.
        var shortDelay = TimeSpan.FromSeconds(15);
        var longDelay = (HasExpiry ? scenario.KeepFor : shortDelay) + s_margin;
        for (var group = 0; group < scenario.Groups; group++)
        {
            yield return new PublishJobs(group, $"finished{group}", JobKind.Quick, Count: 5);
            yield return new PublishJobs(group, $"rejected{group}", JobKind.Rejected, Count: 1);
            yield return new PublishJobs(group, $"soon{group}", JobKind.Delayed, Count: 2, shortDelay);
            yield return new PublishJobs(group, $"later{group}", JobKind.Delayed, Count: 2, longDelay);
        }
        string[] keys = ["unchanged", "changed", "removed-early", "removed-late"];
        foreach (var key in keys) yield return new WriteMap(key, "old");
        yield return new WriteMap("removed-early", Value: null);
        yield return new PublishHistory(AgedLedger.OldestBatch, Count: 200);
        // A store deletes whole rows of up to 256 KiB, and no row may hold both the oldest batch and the backlog.
        yield return new PublishHistory("padding", Count: 30, TextBytes: 10_000);
    }

    /// <summary>Returns the commands that cross the limits. An absent node misses them.</summary>
    private IEnumerable<NodeCommand> LateCommands()
    {
        yield return new WriteMap("changed", "new");
        yield return new WriteMap("added", "new");
        yield return new WriteMap("removed-late", Value: null);
        yield return new PublishJobs(Group: 0, "rejected-late", JobKind.Rejected, Count: 1);
        for (var key = 0; key < BacklogKeys && scenario.Backlog > 0; key++)
            yield return new PublishJobs(Group: 0, $"backlog{key}", JobKind.Slow, scenario.Backlog / BacklogKeys);
        yield return new PublishHistory("other", scenario.OtherMessages);
    }

    /// <summary>Restarts a node as a StatefulSet does, or replaces it as a Deployment does.</summary>
    private async Task RollOutAsync(int node)
    {
        await ExecuteAsync(Current(node),
        [
            new PublishHistory($"rollout{node}", Count: 20),
            new PublishJobs(node % scenario.Groups, $"rollout{node}", JobKind.Slow, Count: 20),
        ]);
        if (scenario.KeepsDisks)
        {
            await StopAsync(node);
            await JoinAsync(node);
        }
        else
        {
            await JoinAsync(node + Nodes);
            await StopAsync(node);
        }
    }

    private Task JoinAsync(int node) => WaitUntilReadyAsync(Start(node, Running.Select(process => process.Run.Node)));

    private NodeProcess Start(int node, IEnumerable<int> seeds)
    {
        var settings = scenario.Settings();
        settings["NodeName"] = $"node{node}";
        settings["Port"] = $"{_ports[node]}";
        settings["Seeds"] = string.Join(',', seeds.Select(seed => $"127.0.0.1:{_ports[seed]}"));
        settings["Store:Path"] = Path.Combine(Folder, $"node{node}.db");
        var run = new NodeRun(node, $"node{node}.{Ledger.Runs.Count(one => one.Node == node) + 1}", subscribers: []);
        Note($"Starting {run.Name}");
        var process = new NodeProcess(run, new AgedNodeOptions(scenario.Groups, settings));
        Processes.Add(process);
        Ledger.Runs.Add(run);
        return process;
    }
}
