using System.Diagnostics;
using System.Text.Json;

namespace FloodActors.Deployments;

/// <summary>Fills a flood beyond its limits, rolls it out, and only then lets the waiting jobs finish.</summary>
internal sealed class AgedRunner(AgedScenario scenario) : Runner($"{scenario}")
{
    private const int Nodes = 3, AbsentNode = 2, BacklogKeys = 4;

    private static readonly TimeSpan s_margin = TimeSpan.FromSeconds(5), s_snapshotInterval = TimeSpan.FromSeconds(1);

    private readonly int[] _ports = [.. Enumerable.Range(0, 2 * Nodes).Select(_ => FreePort.Next())];

    private AgedLedger Judge => new(Ledger.Runs, scenario.KeepFor);

    private bool HasExpiry => scenario.KeepFor == AgedScenario.ShortRetention;

    private List<NodeProcess> Running => Processes.FindAll(process => !process.Exited.IsCompleted);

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

    private static void Send(NodeProcess process, AgedCommand command) =>
        process.Send(JsonSerializer.Serialize(command));

    private IEnumerable<AgedCommand> EarlyCommands()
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
    private IEnumerable<AgedCommand> LateCommands()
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

    /// <summary>Requests snapshots from all running nodes until no obstacle remains.</summary>
    private Task InspectAsync(Func<IEnumerable<string>> findObstacles)
    {
        var sinceRequest = Stopwatch.StartNew();
        return WaitAsync(() =>
        {
            if (sinceRequest.Elapsed > s_snapshotInterval)
            {
                Running.ForEach(process => Send(process, new TakeSnapshot()));
                sinceRequest.Restart();
            }
            return findObstacles();
        });
    }

    private Task ExecuteAsync(NodeProcess process, IEnumerable<AgedCommand> commands)
    {
        var sentAt = Stopwatch.GetTimestamp();
        var sent = commands.ToList();
        sent.ForEach(command => Send(process, command));
        var completed = process.Run.Observations.OfType<CommandCompleted>().Where(one => one.From > sentAt);
        return WaitAsync(() => sent.Except(completed.Select(one => one.Command)).Take(1)
            .Select(command => $"{process.Run.Name} has not completed {command}."));
    }

    private Task JoinAsync(int node) => WaitUntilReadyAsync(Start(node, Running.Select(process => process.Run.Node)));

    private Task WaitUntilReadyAsync(NodeProcess process) =>
        WaitAsync(() => process.Run.IsReady ? [] : [$"{process.Run.Name} is not ready: {process.Run.Health}"]);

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
