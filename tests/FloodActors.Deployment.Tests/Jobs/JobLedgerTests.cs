using System.Diagnostics;
using static FloodActors.Deployments.JobApplication;

namespace FloodActors.Deployments;

/// <summary>Tests <see cref="ScheduleLedger"/> and <see cref="JobRules"/>. All times are in seconds.</summary>
public sealed class JobLedgerTests
{
    private const string Store = "store";

    private static readonly Reminder s_reminder = new("id", DateTimeOffset.UnixEpoch, At(20));

    private readonly Ledger _ledger = new();
    private readonly NodeRun _node = new(0, "node0.1", subscribers: []), _peer = new(1, "node1.1", subscribers: []);

    public JobLedgerTests()
    {
        _ledger.Runs.AddRange(_node, _peer);
        _node.Record("@ 0 ready");
        _peer.RecordExit(At(100));
    }

    private ScheduleLedger Judge => new(_ledger);

    [Theory]
    [InlineData(Store, 1, null)]
    [InlineData(Store, 0, "does not store")]
    [InlineData(Store, 2, "stores duplicates")]
    [InlineData(JobApplication.Subscriber, 0, "has not received")]
    [InlineData(JobApplication.Subscriber, 2, "received duplicates")]
    [InlineData(PausedGroup, 0, "'billing' has not handled")]
    [InlineData(PausedGroup, 2, "'billing' repeated")]
    [InlineData(OtherGroup, 0, "'audit' has not handled")]
    [InlineData(OtherGroup, 2, "'audit' repeated")]
    public void Equal_schedules_must_yield_one_message(string place, int count, string? problem)
    {
        Execute(new Schedule(s_reminder), from: 0, to: 1);
        Execute(new Schedule(s_reminder), from: 30, to: 31);
        string[] others = [Store, JobApplication.Subscriber, PausedGroup, OtherGroup];
        var places = others.Except([place]).Concat(Enumerable.Repeat(place, count)).ToList();
        places.ForEach(one => Receive(one, at: 20));
        _node.Observations.Enqueue(new JobSnapshot([.. places.Where(one => one == Store).Select(_ => s_reminder)]));

        AssertProblem(problem, Judge.FindMissing().Concat(Judge.FindViolations()));
    }

    [Theory]
    [InlineData(null, false, null)]
    [InlineData(3, false, "has not handled")]
    [InlineData(1, true, "has not handled")]
    [InlineData(3, true, null)]
    public void Only_a_durable_schedule_must_be_handled(int? acknowledgedAt, bool losesDisk, string? problem)
    {
        Execute(new Schedule(s_reminder), from: 0, acknowledgedAt);
        if (losesDisk) _peer.RetiredAfter = At(5);

        AssertProblem(problem, Judge.FindUnhandled(OtherGroup, dueBefore: At(21)));
        Assert.Empty(Judge.FindUnhandled(OtherGroup, dueBefore: At(19)));
    }

    [Theory]
    [InlineData(19, "early")]
    [InlineData(20, null)]
    public void Reminder_must_not_arrive_early(int at, string? problem)
    {
        Receive(OtherGroup, at);

        AssertProblem(problem, Judge.FindViolations());
    }

    [Theory]
    [InlineData(true, 10, 0, 0, "cancelled 10")]
    [InlineData(false, 10, 0, 0, "replaced 10")]
    [InlineData(true, 19, 0, 0, null)]
    [InlineData(true, null, 0, 0, null)]
    [InlineData(true, 10, 5, 25, null)]
    [InlineData(true, 10, 5, 15, "cancelled")]
    [InlineData(true, 10, 15, 25, "cancelled")]
    public void Change_must_win_if_it_could_reach_every_node_in_time(
        bool cancels, int? acknowledgedAt, int isolatedFrom, int isolatedTo, string? problem)
    {
        _ledger.Isolations.Add(new Period(At(isolatedFrom)) { To = At(isolatedTo) });
        Execute(new Schedule(s_reminder), from: 0, to: 1);
        var replacement = new Schedule(s_reminder with { DueTimestamp = At(30) });
        Execute(cancels ? new Cancel("id") : replacement, from: 9, acknowledgedAt);
        Assert.Empty(Judge.FindViolations());
        AssertProblem(cancels ? null : "not handled 1 reminders", Judge.FindUnhandled(OtherGroup, long.MaxValue));

        Receive(OtherGroup, at: 20);
        AssertProblem(problem, Judge.FindViolations());
    }

    [Fact]
    public void Cancellation_does_not_withdraw_a_later_schedule()
    {
        Execute(new Cancel("id"), from: 0, to: 1);
        Execute(new Schedule(s_reminder), from: 2, to: 3);
        Assert.Single(Judge.FindUnhandled(OtherGroup, long.MaxValue));

        Receive(OtherGroup, at: 20);
        Assert.Empty(Judge.FindViolations());
    }

    [Theory]
    [InlineData(20, "repeated")]
    [InlineData(29, null)]
    [InlineData(41, "repeated")]
    public void Group_may_repeat_only_a_call_near_a_failure(int firstAt, string? problem)
    {
        _ledger.Failures.Add(new Period(At(30)) { To = At(40) });
        Receive(OtherGroup, firstAt);
        Receive(OtherGroup, firstAt + 15);

        AssertProblem(problem, Judge.FindViolations());
    }

    [Theory]
    [InlineData(11, null, false)]
    [InlineData(13, null, true)]
    [InlineData(31, null, false)]
    [InlineData(19, 10, true)]
    [InlineData(21, 10, false)]
    public void Paused_work_must_not_start_until_the_pause_ends(int at, int? seconds, bool isViolation)
    {
        foreach (var name in new[] { PausedGroup, Singleton })
        {
            Execute(new Resume(name), from: 0, to: 1);
            Execute(new Pause(name, TimeSpan.FromSeconds(1) * seconds), from: 10, to: 12);
            Execute(new Resume(name), from: 30, to: 32);
        }
        Receive(PausedGroup, at);
        Receive(OtherGroup, at);
        _node.Record($"@ {At(at)} singleton started");

        var violators = JobRules.FindViolations(_ledger).Select(problem => problem.Split('\'')[1]);
        Assert.Equal(isViolation ? [PausedGroup, Singleton] : [], violators);
    }

    [Theory]
    [InlineData("node0", 5, 15, null)]
    [InlineData("node2", 5, 15, "during a pause")]
    [InlineData("node0", 13, 15, "during a pause")]
    [InlineData("node0", 5, 25, "during a pause")]
    public void Only_an_unconfirmed_member_may_miss_a_pause_while_it_is_isolated(
        string unconfirmed, int isolatedFrom, int at, string? problem)
    {
        _ledger.Isolations.Add(new Period(At(isolatedFrom)) { To = At(20) });
        Execute(new Pause(PausedGroup), from: 10, to: 12);
        _peer.Observations.Enqueue(new MembersUnconfirmed([unconfirmed], At(10)));
        Receive(PausedGroup, at);

        AssertProblem(problem, JobRules.FindViolations(_ledger));
    }

    [Theory]
    [InlineData(95, null)]
    [InlineData(75, "to stop")]
    public void Stop_must_not_be_slow(int stoppingAt, string? problem)
    {
        _peer.Record($"@ {At(stoppingAt)} stopping");

        AssertProblem(problem, JobRules.FindViolations(_ledger));
    }

    [Theory]
    [InlineData("warn: Peer node1 is unreachable; retrying", null)]
    [InlineData("warn: The scheduler failed", "logged")]
    public void Node_may_warn_only_about_a_peer(string line, string? problem)
    {
        _node.Record(line);

        AssertProblem(problem, JobRules.FindViolations(_ledger));
    }

    [Theory]
    [InlineData(95, null), InlineData(99, "logged")]
    public void Only_the_last_node_to_leave_may_keep_messages_in_its_store(int peerStopsAt, string? problem)
    {
        var ledger = new Ledger();
        NodeRun node = new(0, "node0.1", subscribers: []) { StartedAt = 0 },
            peer = new(1, "node1.1", subscribers: []) { StartedAt = 0 },
            restarted = new(0, "node0.2", subscribers: []) { StartedAt = At(104) };
        ledger.Runs.AddRange(node, peer, restarted);
        node.Record("@ 0 ready");
        node.Record($"@ {At(95)} stopping");
        node.Record("fail: Flood 'default' has left. They are only in this node's store.");
        node.RecordExit(At(98));
        peer.Record($"@ {At(peerStopsAt)} stopping");
        peer.RecordExit(At(100));

        AssertProblem(problem, JobRules.FindViolations(ledger));
    }

    [Theory]
    [InlineData(false, null), InlineData(true, "logged")]
    public void Error_of_a_failed_start_is_no_broken_rule(bool wasReady, string? problem)
    {
        if (wasReady) _peer.Record("@ 0 ready");
        _peer.Record("fail: Cannot listen on 127.0.0.1:24614: the port is in use.");

        AssertProblem(problem, JobRules.FindViolations(_ledger));
    }

    [Fact]
    public void Sample_draws_every_event_and_pause()
    {
        var events = JobScenario.Sample.SelectMany(seed => JobScenario.Draw(RandomExtensions.FromSeed(seed)).Events);

        Assert.Empty(Enum.GetValues<JobEventKind>().Except(events.Select(one => one.Kind)));
        Assert.Empty(Enum.GetValues<PauseKind>().Except(events.Select(one => one.Pause)));
    }

    private static long At(int seconds) => seconds * Stopwatch.Frequency;

    private static void AssertProblem(string? expected, IEnumerable<string> problems)
    {
        if (expected is null) Assert.Empty(problems);
        else Assert.Contains(expected, Assert.Single(problems), StringComparison.Ordinal);
    }

    private void Execute(NodeCommand command, int from, int? to)
    {
        if (command is Change) _peer.Observations.Enqueue(new ChangeStarted(command, At(from)));
        if (to is { } end) _peer.Observations.Enqueue(new CommandCompleted(command, At(from), At(end)));
    }

    private void Receive(string receiver, int at) => _node.Observations.Enqueue(
        new ReminderReceived(receiver, s_reminder, At(at), Stopwatch.GetElapsedTime(s_reminder.DueTimestamp, At(at))));
}
