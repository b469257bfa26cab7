using FloodActors.Groups.Records;

namespace FloodActors.Groups.Tests;

/// <summary>Tests which members report a job that keeps failing, and for how long.</summary>
public sealed class FailingGroupTests
{
    private const int Second = 1_000, Minute = 60_000;

    /// <summary>The time in which a member's standby ends, and the others learn of that.</summary>
    private const int StandbyMs = 35_000;

    private static readonly HandlerCallResult Success = new(HandlerCallOutcome.Succeeded);
    private static readonly HandlerCallResult Failure = new(HandlerCallOutcome.Failed, new IOException("No disk."));

    private readonly GroupTestCluster _group = new(new DeliveryPolicy { PauseAfterFailures = 10 });
    private Func<GroupMemberTestHarness, MessageId, HandlerCallResult?> _result = (_, _) => Failure;

    private IEnumerable<GroupStatus> Statuses => _group.Nodes.Select(node => node.Member.Status);

    [Theory, InlineData(1, 1), InlineData(2, 1), InlineData(3, 1), InlineData(3, 40), InlineData(5, 1)]
    public void Problem_has_no_gap_and_is_not_logged_as_resolved_while_the_jobs_move(int members, int jobs)
    {
        Start(members);
        for (var job = 0; job < jobs; job++) _group.Publish();
        _group.Run(35_000);

        HashSet<GroupMemberTestHarness> unhealthy = [];
        for (var second = 0; second < 600; second++)
        {
            _group.Run(Second);
            Assert.All(Statuses, status => Assert.Contains(ProblemsOf(status), text => text.EndsWith("No disk.")));
            Assert.All(unhealthy, node => Assert.False(node.Member.Status.IsHealthy));
            unhealthy.UnionWith(_group.Nodes.Where(node => !node.Member.Status.IsHealthy));
        }

        Assert.Equal(members > 1, _group.Nodes.Count(node => node.Calls.Count > 0) > 1);
        Assert.Empty(_group.Nodes.SelectMany(ResolvedOn));
    }

    [Theory, InlineData(true), InlineData(false)]
    public void Problem_ends_and_is_logged_as_resolved_once_the_job_is_finished_or_dead_lettered(bool succeeds)
    {
        var failing = FailOnSeveralMembers();

        _result = (_, _) => succeeds ? Success : new HandlerCallResult(HandlerCallOutcome.Rejected);
        while (Statuses.Any(status => status.Lag > 0)) _group.Run(Second);
        _group.Run(StandbyMs);

        Assert.Empty(Statuses.SelectMany(ProblemsOf));
        Assert.All(failing, node => Assert.NotEmpty(ResolvedOn(node)));
    }

    [Fact]
    public void Problem_ends_when_another_job_succeeds_on_a_member_that_reports_no_counts()
    {
        var (node, other) = FailUntilAnotherMemberHasTheJob();

        node.Receive(other, new WorkCompleted([node.Publish(KeyOf(node, other))]));

        Assert.True(node.Run(2 * Second).Member.Status is { IsHealthy: true, Lag: 1 });
        Assert.Single(ResolvedOn(node));
    }

    [Fact]
    public void Problem_ends_when_another_job_succeeds_on_this_member()
    {
        var (node, _) = FailUntilAnotherMemberHasTheJob();
        node.Handler = _ => Success;

        node.Publish(KeyOf(node, node.Self));

        Assert.True(node.Run(2 * Second).Member.Status is { IsHealthy: true, Lag: 1 });
        Assert.Single(ResolvedOn(node));
    }

    [Fact]
    public void Problem_stays_when_another_job_is_dead_lettered_and_discarded()
    {
        var (node, other) = FailUntilAnotherMemberHasTheJob();
        var job = node.Publish(KeyOf(node, other));

        node.Receive(other, new WorkDeadLettered(job, "Rejected.", Attempts: 1, []));
        node.Run(Second).Receive(other, new WorkCompleted([job]));

        Assert.False(node.Run(Minute).Member.Status.IsHealthy);
        Assert.Empty(ResolvedOn(node));
    }

    [Fact]
    public void Problem_outlasts_a_message_that_is_passed_over_but_not_a_counted_success()
    {
        var (node, other) = FailUntilAnotherMemberHasTheJob();
        node.Member.OnCheckpoint(other.Id, default, new(), generation: 0, new(InFlight: 0) { Handled = 5 });
        node.TypeName = "Order";
        var sibling = node.Publish();

        node.Run(Second).Receive(other, new WorkCompleted([sibling]));
        node.Member.OnCheckpoint(other.Id, default, new(), generation: 0, new(InFlight: 0) { Handled = 5 });
        Assert.False(node.Run(Minute).Member.Status.IsHealthy);

        node.Member.OnCheckpoint(other.Id, default, new(), generation: 0, new(InFlight: 0) { Handled = 6 });
        Assert.True(node.Run(2 * Second).Member.Status is { IsHealthy: true, Lag: 1 });
    }

    [Theory, InlineData(true), InlineData(false)]
    public void Problem_ends_on_every_member_when_the_handler_postpones_the_job(bool countsAsAttempt)
    {
        FailOnSeveralMembers();
        var isPostponed = false;

        _result = (_, _) =>
        {
            isPostponed = true;
            var delay = new RetryAfterException(TimeSpan.FromHours(1)) { CountsAsAttempt = countsAsAttempt };
            return new HandlerCallResult(HandlerCallOutcome.Postponed, delay, 60 * Minute);
        };
        while (!isPostponed) _group.Run(Second);
        _group.Run(10 * Minute);

        Assert.Empty(Statuses.SelectMany(ProblemsOf));
    }

    [Fact]
    public void Pause_ends_the_problem()
    {
        FailOnSeveralMembers();

        foreach (var node in _group.Nodes) node.Member.OnPause(new GroupPause(default, null));
        _group.Run(10 * Second);

        Assert.Empty(Statuses.SelectMany(ProblemsOf));
    }

    [Fact]
    public void Broken_member_whose_jobs_succeed_elsewhere_is_healthy_again_after_its_standby()
    {
        Start(3);
        var broken = _group.Nodes[0];
        _result = (node, _) => node == broken ? Failure : Success;
        for (var job = 0; job < 100; job++) _group.Publish();

        _group.Run(10 * Second);
        Assert.True(broken.Member.Status is { State: GroupState.Standby, Lag: 0 });
        _group.Run(StandbyMs);

        Assert.Empty(Statuses.SelectMany(ProblemsOf));
        Assert.Empty(_group.Nodes.Skip(1).SelectMany(node => node.Problems));
    }

    [Fact]
    public void Job_that_fails_among_successful_ones_is_no_problem()
    {
        Start(3);
        var poison = _group.Publish();
        _result = (_, id) => id == poison ? Failure : Success;

        for (var second = 0; second < 180; second++)
        {
            for (var job = 0; job < 10; job++) _group.Publish();
            _group.Run(Second);
        }

        Assert.Empty(_group.Nodes.SelectMany(node => node.Problems));
    }

    [Fact]
    public void Job_that_fails_briefly_and_then_moves_is_no_problem()
    {
        var node = new GroupMemberTestHarness(new() { Backoff = new() { Initial = TimeSpan.FromSeconds(20) } })
        {
            Handler = _ => Failure,
        };
        node.Run(5 * Second);
        for (var job = 0; job < 4; job++) node.Publish();
        node.Run(100).Handler = _ => Success;

        var other = node.AddResponsiveMember(2);
        node.Run(5 * Minute);

        Assert.True(node.Member.Status.Lag > 0, $"No failed job has moved to {other.Node}.");
        Assert.Empty(node.Problems);
    }

    private static IEnumerable<string> ProblemsOf(GroupStatus status) =>
        status.Problems.Concat(status.OtherMembersProblems);

    private static IEnumerable<string> ResolvedOn(GroupMemberTestHarness node) =>
        node.Events.Where(report => report.Kind == GroupDiagnosticEventKind.ProblemEnded).Select(report => report.Text);

    private static ulong KeyOf(GroupMemberTestHarness node, Member owner) => (ulong)Enumerable.Range(1, 1_000)
        .First(key => node.Member.View!.OwnerOf(PartitionSet.PartitionOf((ulong)key)) == owner);

    /// <summary>Returns a member whose standby is over, and a member that keeps the job but reports nothing.</summary>
    private static (GroupMemberTestHarness Node, Member Other) FailUntilAnotherMemberHasTheJob()
    {
        var node = new GroupMemberTestHarness { Handler = _ => Failure };
        var other = node.AddResponsiveMember(2);
        node.Run(5 * Second).Publish(KeyOf(node, node.Self));

        node.Run(3 * Minute);

        Assert.True(node.Member.Status is { State: GroupState.Active, Problems: [_] });
        Assert.StartsWith("The handler kept failing on this member", node.Member.Status.Problems[0]);
        return (node, other);
    }

    private void Start(int members)
    {
        foreach (var node in _group.Add(members).Nodes) node.Handler = call => _result(node, call.Item.Id);
        _group.Run(10 * Second);
    }

    private List<GroupMemberTestHarness> FailOnSeveralMembers()
    {
        Start(3);
        _group.Publish();
        _group.Run(5 * Minute);
        var failing = _group.Nodes.FindAll(node => !node.Member.Status.IsHealthy);
        Assert.True(failing.Count > 1);
        return failing;
    }
}
