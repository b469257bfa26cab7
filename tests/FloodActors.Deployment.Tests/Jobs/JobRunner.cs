using System.Diagnostics;

namespace FloodActors.Deployments;

/// <summary>Applies the events of a <see cref="JobScenario"/>, and changes the schedule in each of them.</summary>
internal sealed class JobRunner(JobScenario scenario) : CommandRunner($"{scenario}")
{
    private const int Nodes = 3;

    /// <summary>Six seconds exceed peer-timeout, and the first of <see cref="s_delays"/>.</summary>
    private static readonly TimeSpan s_outage = TimeSpan.FromSeconds(6), s_timedPause = TimeSpan.FromSeconds(12);

    /// <summary>The delays, in seconds, of reminders that come due during an outage, at its end and after it.</summary>
    private static readonly int[] s_delays = [5, 8, 14];

    private static readonly string[] s_paused = [JobApplication.PausedGroup, JobApplication.Singleton];

    /// <summary>The reminders that every node schedules at each start, before or after they have come due.</summary>
    private readonly Reminder[] _atStart = [Reminder.DueIn("start-soon", 15), Reminder.DueIn("start-later", 35)];

    private readonly List<(int Port, TcpProxy Proxy)> _addresses = [];

    /// <summary>The nodes that have not been replaced. They are the seeds of a starting node.</summary>
    private readonly List<int> _members = [];

    private ScheduleLedger Judge => new(Ledger);

    public static string NameOf(NodeRun run) => $"node{run.Node}";

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        _addresses.ForEach(address => address.Proxy.Dispose());
    }

    protected override IEnumerable<string> FindViolations() =>
        [.. base.FindViolations(), .. Judge.FindViolations(), .. JobRules.FindViolations(Ledger)];

    protected override async Task RunEventsAsync()
    {
        // Nodes that have not met yet are like the sides of a network partition.
        var coldStart = new Period(From: 0);
        Ledger.Failures.Add(coldStart);
        Ledger.Isolations.Add(coldStart);
        for (var node = 0; node < Nodes; node++) AddMember();
        await RecoverAsync();
        coldStart.To = Stopwatch.GetTimestamp();

        foreach (var one in scenario.Events) await RunEventAsync(one);

        Note("Ending the traffic");
        await ExecuteEverywhereAsync(new EndTraffic());
        await WaitAsync(() => Judge.FindUnhandled(JobApplication.OtherGroup, dueBefore: long.MaxValue));
        await InspectAsync(Judge.FindMissing);
        await Task.WhenAll(_members.Select(StopAsync));
    }

    private static bool RunsScheduler(NodeProcess process) =>
        process.Run.Observations.OfType<JobSnapshot>().Last().RunsScheduler;

    private async Task RunEventAsync(JobEvent one)
    {
        await ExecuteEverywhereAsync(new TakeSnapshot());
        NodeProcess? target = null;
        await InspectAsync(() => (target = Running.Find(process => RunsScheduler(process) == one.HitsScheduler)) is null
            ? ["The scheduler does not run on exactly one node."] : []);
        Note($"{one} at {target!.Run.Name}; the wall clock shows {DateTimeOffset.UtcNow:mm:ss.fff}");
        if (one.Pause is PauseKind.BeforeEvent or PauseKind.Timed)
            await PauseAsync(target, one.Pause == PauseKind.Timed ? s_timedPause : null);
        string[] fates = ["cancelled", "replaced", "kept"];
        await ExecuteAsync(target, s_delays.SelectMany(
            _ => fates, (delay, fate) => new Schedule(Reminder.DueIn($"{one.Kind}-{fate}{delay}", delay))));

        var period = new Period(Stopwatch.GetTimestamp());
        if (!one.IsGraceful) Ledger.Failures.Add(period);
        var isolation = new Period(period.From);
        if (one.Isolates) Ledger.Isolations.Add(isolation);
        await ApplyAsync(one, target, witness: Running.First(process => process != target));
        await RecoverAsync();
        isolation.To = Stopwatch.GetTimestamp();
        if (one.Pause is PauseKind.BeforeEvent or PauseKind.DuringEvent) await ResumeAsync();
        await AwaitBacklogAsync(JobApplication.PausedGroup);
        await WaitAsync(() => Running.Count(process => process.Run.RunsSingleton) is var count and not 1
            ? [$"{count} nodes run the singleton."] : []);
        period.To = Stopwatch.GetTimestamp();
    }

    private async Task ApplyAsync(JobEvent one, NodeProcess target, NodeProcess witness)
    {
        var node = target.Run.Node;
        switch (one.Kind)
        {
            case JobEventKind.Restart:
                await StopAsync(node);
                await PassOutageAsync();
                break;
            case JobEventKind.RestartAll:
                await InterveneAsync(one, witness);
                await Task.WhenAll(_members.Select(StopAsync));
                await Task.Delay(s_outage);
                break;
            case JobEventKind.Rollout:
                foreach (var old in _members.OrderBy(member => member != node).ToList())
                {
                    var successor = Start(AddMember());
                    if (old == node) await InterveneAsync(one, witness);
                    await WaitUntilReadyAsync(successor);
                    await StopAsync(old);
                    _members.Remove(old);
                }
                break;
            case JobEventKind.Kill:
                await KillAsync(target);
                await PassOutageAsync();
                break;
            case JobEventKind.KillAll:
                await InterveneAsync(one, witness);
                await Task.WhenAll(Running.Select(KillAsync));
                await Task.Delay(s_outage);
                break;
            case JobEventKind.DiskLoss:
                await KillAsync(target);
                target.Run.RetiredAfter = target.Run.ExitedAt;
                await InterveneAsync(one, witness);
                _members.Remove(node);
                AddMember();
                break;
            case JobEventKind.Freeze:
                await target.SignalAsync("STOP");
                await PassOutageAsync();
                await target.SignalAsync("CONT");
                break;
            case JobEventKind.Partition:
                _members.ForEach(member => _addresses[member].Proxy.Cut());
                await PassOutageAsync();
                _members.ForEach(member => _addresses[member].Proxy.Heal());
                break;
        }

        async Task PassOutageAsync()
        {
            var outage = Stopwatch.StartNew();
            await InterveneAsync(one, witness);
            await WaitAsync(() => outage.Elapsed > s_outage, "the outage has passed");
        }
    }

    /// <summary>Cancels and replaces reminders that another node scheduled before the event, and may pause.</summary>
    private async Task InterveneAsync(JobEvent one, NodeProcess process)
    {
        await ExecuteAsync(process, s_delays.SelectMany(delay => new Change[]
        {
            new Cancel($"{one.Kind}-cancelled{delay}"),
            new Schedule(Reminder.DueIn($"{one.Kind}-replaced{delay}", s_delays[1])),
        }));
        if (one.Pause == PauseKind.DuringEvent) await PauseAsync(process, duration: null);
    }

    private async Task PauseAsync(NodeProcess process, TimeSpan? duration)
    {
        await ExecuteAsync(process, s_paused.Select(name => new Pause(name, duration)));
        Note($"Paused through {process.Run.Name}");
    }

    private async Task ResumeAsync()
    {
        await WaitAsync(() => Running.Where(process => process.Run.RunsSingleton)
            .Select(process => $"{process.Run.Name} still runs the paused singleton."));
        Note("Resuming");
        await ExecuteAsync(Running[^1], s_paused.Select(name => new Resume(name)));
    }

    /// <summary>
    /// Starts the members that are down, and waits until each receives new reminders of all members, and the group that
    /// is never paused has caught up. A member that ignores a pause has then had the time to show it.
    /// </summary>
    private async Task RecoverAsync()
    {
        Note("Recovering");
        foreach (var node in _members.Except(Running.Select(process => process.Run.Node))) Start(node);
        foreach (var process in Running) await WaitUntilReadyAsync(process);
        var readyAt = Stopwatch.GetTimestamp();
        await WaitAsync(() =>
            from process in Running
            let calls = process.Run.Observations.OfType<ReminderReceived>()
            from other in Running
            let reminders = other.Run.Observations.OfType<ChangeStarted>().Where(change => change.At > readyAt)
                .Select(change => change.Command).OfType<Schedule>().Select(schedule => schedule.Reminder)
            where !reminders.Intersect(calls.Select(call => call.Reminder)).Any()
            select $"{process.Run.Name} has received no new reminder of {other.Run.Name}.");
        await AwaitBacklogAsync(JobApplication.OtherGroup);
    }

    private Task AwaitBacklogAsync(string group)
    {
        var now = Stopwatch.GetTimestamp();
        return WaitAsync(() => Judge.FindUnhandled(group, dueBefore: now));
    }

    private Task ExecuteEverywhereAsync(NodeCommand command) =>
        Task.WhenAll(Running.Select(process => ExecuteAsync(process, [command])));

    private async Task KillAsync(NodeProcess process)
    {
        Note($"Killing {process.Run.Name}");
        await process.KillAsync();
        process.Run.Kill = (Ledger.Failures[^1].From, Stopwatch.GetTimestamp());
    }

    private int AddMember()
    {
        var port = FreePort.Next();
        _members.Add(_addresses.Count);
        _addresses.Add((port, new TcpProxy(port)));
        return _members[^1];
    }

    private NodeProcess Start(int node)
    {
        var run = new NodeRun(node, $"node{node}.{Ledger.Runs.Count(one => one.Node == node) + 1}", subscribers: []);
        var settings = scenario.Settings();
        settings["NodeName"] = NameOf(run);
        settings["Port"] = $"{_addresses[node].Port}";
        settings["PublicPort"] = $"{_addresses[node].Proxy.Port}";
        settings["Seeds"] = string.Join(',', _members.Select(seed => $"127.0.0.1:{_addresses[seed].Proxy.Port}"));
        settings["Store:Path"] = Path.Combine(Folder, $"{NameOf(run)}.db");
        Note($"Starting {run.Name}");
        var process = new NodeProcess(
            run, new JobNodeOptions(run.Name, scenario.TrafficSeed ^ Ledger.Runs.Count, _atStart, settings));
        Processes.Add(process);
        Ledger.Runs.Add(run);
        return process;
    }
}
