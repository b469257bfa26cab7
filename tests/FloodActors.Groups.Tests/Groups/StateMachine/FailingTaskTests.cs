namespace FloodActors.Groups.Tests;

/// <summary>Tests which members report a singleton task that keeps failing, and for how long.</summary>
public sealed class FailingTaskTests
{
    private const int StepMs = 100, Minute = 60_000;

    private static readonly HandlerCallResult Success = new(HandlerCallOutcome.Succeeded);

    private static readonly HandlerCallResult Failure =
        new(HandlerCallOutcome.Failed, new IOException("Cannot save.", new IOException("The disk is full.")));

    private readonly GroupTestCluster _group = new(isSingleton: true);
    private readonly HashSet<MessageHandlerInvocation> _ended = [];
    private Func<GroupMemberTestHarness, HandlerCallResult?> _result = _ => Failure; // null for an endless round
    private long _roundMs;

    private IEnumerable<GroupStatus> Statuses => _group.Nodes.Select(node => node.Member.Status);

    [Theory, InlineData(0), InlineData(20_000), InlineData(Minute)]
    public void Every_member_sees_the_failure_without_a_gap_while_the_task_moves(long roundMs)
    {
        _roundMs = roundMs;
        _group.Add(3);
        Run(35_000 + (2 * roundMs));

        for (var second = 0; second < 600; second++)
        {
            Run(1_000);
            Assert.All(Statuses, status => Assert.Contains(
                ProblemsOf(status), text => text.EndsWith("---> The disk is full.", StringComparison.Ordinal)));
            Assert.All(Statuses, status => Assert.True(status.Problems.Count <= 2));
        }
        Assert.True(_group.Nodes.Count(node => node.Calls.Count > 0) > 1);
    }

    [Theory, InlineData(1, true), InlineData(1, false), InlineData(3, true), InlineData(3, false)]
    public void Problems_end_soon_after_a_round_succeeds_or_keeps_running(int members, bool returns)
    {
        _group.Add(members);
        Run(10 * Minute);
        Assert.All(Statuses, status => Assert.False(status.IsHealthy));

        var rounds = _group.Nodes.Sum(node => node.Calls.Count);
        _result = _ => returns ? Success : null;
        while (_group.Nodes.Sum(node => node.Calls.Count) == rounds) Run(StepMs);
        Run(returns ? 35_000 : 70_000);

        Assert.Empty(Statuses.SelectMany(ProblemsOf));
    }

    [Fact]
    public void Member_that_takes_over_stays_healthy_but_shows_the_problem_until_its_member_has_gone()
    {
        _group.Add(3);
        GroupMemberTestHarness? broken = null;
        _result = node => (broken ??= node) == node ? Failure : null;
        Run(20_000);

        var others = _group.Nodes.FindAll(node => node != broken);
        Assert.All(others, node => Assert.True(node.Member.Status is { IsHealthy: true, OtherMembersProblems: [_] }));
        Assert.All(others, node => Assert.Empty(node.Problems));

        _group.Nodes.Remove(broken!);
        Run(10_000);
        Assert.Empty(Statuses.SelectMany(ProblemsOf));
    }

    [Fact]
    public void Failure_ends_if_the_task_stays_on_a_member_that_reports_no_results()
    {
        var node = new GroupMemberTestHarness(isSingleton: true) { Handler = _ => Failure };
        node.Run(5_000).AddResponsiveMember(2);

        Assert.False(node.Run(20_000).Member.Status.IsHealthy);
        Assert.True(node.Run(Minute).Member.Status.IsHealthy);
    }

    [Fact]
    public void Pause_ends_the_problems()
    {
        _group.Add(3);
        Run(2 * Minute);

        foreach (var node in _group.Nodes) node.Member.OnPause(new GroupPause(default, null));
        Run(10_000);

        Assert.Empty(Statuses.SelectMany(ProblemsOf));
    }

    [Fact]
    public void Task_that_fails_now_and_then_has_no_problem_and_writes_nothing()
    {
        _group.Add(3);
        _result = node => node.Calls.Count % 3 == 0 ? Failure : Success;
        Run(20_000);
        var written = (_group.CheckpointWrites, _group.Records.Count());

        Run(2 * Minute);

        Assert.Equal(written, (_group.CheckpointWrites, _group.Records.Count()));
        Assert.Empty(_group.Nodes.SelectMany(node => node.Problems));
    }

    private static IEnumerable<string> ProblemsOf(GroupStatus status) =>
        status.Problems.Concat(status.OtherMembersProblems);

    private void Run(long durationMs)
    {
        for (var elapsed = 0; elapsed < durationMs; elapsed += StepMs)
        {
            _group.Run(StepMs);
            foreach (var node in _group.Nodes)
            {
                if (node.Calls is not [.., var round] || _ended.Contains(round)) continue;
                // A cancelled round returns normally, as many handlers do.
                var result = round.IsCancelled ? Success
                    : node.Now - round.StartedAt >= _roundMs ? _result(node) : null;
                if (result is not null && _ended.Add(round)) node.Member.OnCallEnded(round, result.Value);
            }
        }
    }
}
