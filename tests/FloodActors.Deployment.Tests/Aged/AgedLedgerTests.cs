using System.Diagnostics;

namespace FloodActors.Deployments;

public sealed class AgedLedgerTests
{
    private readonly NodeRun _node = new(0, "node0", subscribers: []);
    private readonly AgedLedger _ledger;

    public AgedLedgerTests()
    {
        _ledger = new AgedLedger([_node], keepFor: TimeSpan.FromSeconds(60));
        _node.Record("@ 0 ready");
    }

    [Theory]
    [InlineData(null, 0, 1, 2)]
    [InlineData("1 of 3 Delayed jobs have not run", 0, 1)]
    [InlineData("repeated 1 times", 0, 1, 1, 2)]
    [InlineData("Job 2 of 'key' ran before job 1", 0, 2, 1)]
    public void Jobs_must_run_once_and_in_order(string? problem, params int[] calls)
    {
        Complete(new PublishJobs(Group: 0, "key", JobKind.Delayed, Count: 3));
        foreach (var (at, number) in calls.Index()) Observe(new JobRan("key", number, at));
        Observe(SnapshotAt(seconds: 1));

        AssertProblem(problem, _ledger.FindMissing().Concat(_ledger.FindViolations()));
    }

    [Theory]
    [InlineData(null, "bad")]
    [InlineData("[] instead of [bad]")]
    [InlineData("[2 x bad] instead of [bad]", "bad", "bad")]
    [InlineData("[bad, good] instead of [bad]", "bad", "good")]
    public void Dead_letters_must_be_exactly_the_rejected_jobs(string? problem, params string[] letters)
    {
        Complete(new PublishJobs(Group: 0, "bad", JobKind.Rejected, Count: 1));
        Observe(new JobRan("bad", Number: 0, At: 0));
        Observe(SnapshotAt(seconds: 1) with { DeadLetters = [.. letters] });

        AssertProblem(problem, _ledger.FindMissing());
    }

    [Theory]
    [InlineData("old", null)]
    [InlineData("new", "[key=old] instead of [key=new]")]
    [InlineData(null, "[key=old] instead of []")]
    public void Map_must_show_the_last_write(string? lastWrite, string? problem)
    {
        Complete(new WriteMap("key", "old"));
        Complete(new WriteMap("key", lastWrite));
        Observe(SnapshotAt(seconds: 1) with { Map = new() { ["key"] = "old" } });

        AssertProblem(problem, _ledger.FindMissing());
    }

    [Theory]
    [InlineData(10, 4, 4, "lacks 6", null)]
    [InlineData(40, 4, 4, "lacks 6", "lacks 6")]
    [InlineData(40, 10, 10, null, null)]
    [InlineData(40, 12, 10, null, "2 duplicates")]
    [InlineData(70, 0, 0, null, null)]
    [InlineData(70, 10, 10, "still stores 10", null)]
    [InlineData(90, 10, 10, "still stores 10", "still stores 10")]
    public void History_must_be_stored_once_until_it_expires(
        int seconds, int total, int distinct, string? missing, string? violation)
    {
        Complete(new PublishHistory(AgedLedger.OldestBatch, Count: 10));
        Observe(SnapshotAt(seconds) with { History = new() { [AgedLedger.OldestBatch] = new(total, distinct) } });
        AssertProblem(missing, _ledger.FindMissing());

        // A later, correct snapshot does not excuse a violation.
        Observe(SnapshotAt(seconds: 100));
        AssertProblem(violation, _ledger.FindViolations());
    }

    [Fact]
    public void Running_node_must_report_a_snapshot() => AssertProblem("no snapshot", _ledger.FindMissing());

    private static NodeSnapshot SnapshotAt(int seconds) =>
        new(seconds * Stopwatch.Frequency, seconds * Stopwatch.Frequency);

    private static void AssertProblem(string? expected, IEnumerable<string> problems)
    {
        if (expected is null) Assert.Empty(problems);
        else Assert.Contains(expected, Assert.Single(problems), StringComparison.Ordinal);
    }

    private void Complete(NodeCommand command) => Observe(new CommandCompleted(command, From: 0, To: 0));

    private void Observe(Observation observation) => _node.Observations.Enqueue(observation);
}
