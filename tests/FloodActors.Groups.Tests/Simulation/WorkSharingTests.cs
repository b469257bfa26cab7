using System.Text.Json;
using FloodActors.Groups.Records;
using Xunit.Abstractions;

namespace FloodActors.Groups.Tests.Simulation;

/// <summary>Tests under virtual time that waiting jobs go to members with a free slot, and only then.</summary>
public sealed class WorkSharingTests(ITestOutputHelper output)
{
    private const long LongMs = 9_000;

    public static TheoryData<int> Seeds => [1, 2, 3];

    [Theory]
    [InlineData(Faults.None, 6, 0), InlineData(Faults.None, 3, 3), InlineData(Faults.Quorum, 6, 0)]
    [InlineData(Faults.Quorum, 3, 3), InlineData(Faults.SkewedClocks, 6, 0)]
    public void Six_long_jobs_run_at_once_on_six_slots_wherever_they_arrive(Faults faults, int first, int second)
    {
        var group = new GroupSimulation(seed: 1, faults, [2, 2, 2]);
        group.PublishFor(member: 0, first, LongMs);
        group.PublishFor(member: 1, second, LongMs);

        group.RunUntilDrained();

        AssertStartedOnceWithin(3_000, group.Jobs);
    }

    [Theory, InlineData(1, 8), InlineData(8, 1)]
    public void Every_slot_is_used_if_members_have_different_numbers_of_them(int own, int other)
    {
        var group = new GroupSimulation(seed: 1, Faults.None, [own, other]);
        group.PublishFor(member: 0, own + other, LongMs);

        group.RunUntilDrained();

        AssertStartedOnceWithin(3_000, group.Jobs);
    }

    [Theory, MemberData(nameof(Seeds))]
    public void Member_that_is_five_times_slower_does_not_hold_up_the_end_of_a_backlog(int seed)
    {
        var group = new GroupSimulation(seed, Faults.None, [2, 2, 2], node => node.Slowness = node.Index == 0 ? 5 : 1);
        for (var i = 0; i < 900; i++) group.PublishTimed(durationMs: 100);

        group.RunUntilDrained();

        // Together, the members start 44 jobs a second. The slow member's own share would take it 75 s.
        AssertStartedOnceWithin(25_000, group.Jobs);
    }

    [Fact]
    public void Keys_keep_their_order_and_do_not_overlap_while_they_move()
    {
        var group = new GroupSimulation(seed: 1, Faults.None, [1, 1, 1]);
        var keys = group.PublishFor(member: 0, count: 5, durationMs: 700).ConvertAll(job => job.Key);
        for (var i = 0; i < 60; i++) group.PublishTimed(group.Random.Next(100, 1_500), keys[group.Random.Next(5)]);

        // The simulation checks the order, the overlaps and the fencing tokens.
        group.RunUntilDrained();

        Assert.All(group.Jobs, job => Assert.Single(job.Calls));
        Assert.Contains(group.Jobs, job => job.Predecessor is { } previous && NodeOf(previous) != NodeOf(job));
    }

    [Fact]
    public void Job_does_not_wait_for_a_long_call_in_its_own_partition()
    {
        var group = new GroupSimulation(seed: 1, Faults.LongJobs, [1, 1]);
        group.PublishTimed(LongMs, key: 1);
        group.PublishTimed(LongMs, key: 9);

        group.RunUntilDrained();

        AssertStartedOnceWithin(3_000, group.Jobs);
    }

    [Fact]
    public void Job_does_not_wait_for_the_backlog_of_a_hot_key_in_its_own_partition()
    {
        var group = new GroupSimulation(seed: 1, Faults.LongJobs, [1, 1]);
        for (var i = 0; i < 60; i++) group.PublishTimed(durationMs: 100, key: 1);
        var job = group.PublishTimed(durationMs: 100, key: 9);

        group.RunUntilDrained();

        AssertStartedOnceWithin(3_000, [job]);
    }

    [Fact]
    public void Work_still_moves_after_the_clocks_were_set_back()
    {
        var group = new GroupSimulation(seed: 1, Faults.None, [1, 1]);
        foreach (var node in group.Consumers) node.ClockSkewMs = -TimeSpan.MillisecondsPerDay;
        group.PublishFor(member: 0, count: 2, LongMs);

        group.RunUntilDrained();

        AssertStartedOnceWithin(3_000, group.Jobs);
    }

    [Fact]
    public void Nothing_moves_while_all_members_are_busy_and_each_member_asks_at_most_once()
    {
        var group = new GroupSimulation(seed: 1, Faults.None, [1, 2, 3]);
        for (var member = 0; member < 3; member++) group.PublishFor(member, count: 100 - (30 * member), 1_000);

        group.RunFor(10_000);

        Assert.Empty(group.SharingViews);
        Assert.InRange(ProbeCount(group), 1, 3);
    }

    [Theory, InlineData(1), InlineData(4)]
    public void Group_with_one_ordering_key_never_moves(int slots)
    {
        var group = new GroupSimulation(seed: 1, Faults.None, [slots, slots]);
        for (var i = 0; i < 20; i++) group.PublishTimed(durationMs: 1_000, key: 7);

        group.RunUntilDrained();

        Assert.Single(group.Jobs.Select(NodeOf).Distinct());
        Assert.Equal(0, ProbeCount(group));
    }

    [Fact]
    public void Singleton_task_never_moves()
    {
        var group = new GroupSimulation(seed: 1, Faults.Singleton, [1, 1]);
        var view = group.Consumers[0].Process!.Member!.View;

        group.RunFor(20_000);

        Assert.Same(view, group.Consumers[0].Process!.Member!.View);
        Assert.Equal(0, ProbeCount(group));
    }

    [Theory, InlineData(20, false), InlineData(100, true)]
    public void Backlog_is_shared_only_if_its_calls_are_not_short(int durationMs, bool isShared)
    {
        var group = new GroupSimulation(seed: 1, Faults.None, [2, 2]);
        group.PublishFor(member: 0, count: 300, durationMs);

        group.RunUntilDrained();

        Assert.Equal((isShared, isShared), (group.SharingViews.Count > 0, ProbeCount(group) > 0));
    }

    [Fact]
    public void Postponed_job_moves_only_when_it_is_due()
    {
        var group = new GroupSimulation(seed: 1, Faults.None, [1, 1]);
        var postponed = group.PublishFor(member: 0, count: 1, 0, SimHandlerBehavior.Postpones)[0];
        group.PublishFor(member: 0, count: 1, LongMs);

        group.RunFor(1_000);
        Assert.Equal(0, ProbeCount(group));

        group.RunUntilDrained();
        Assert.Equal([0, 1], postponed.Calls.Select(call => call.Process.Node.Index));
    }

    [Fact]
    public void Member_with_many_postponed_jobs_still_takes_work()
    {
        var group = new GroupSimulation(seed: 1, Faults.LongDelays, [1, 1]);
        group.PublishFor(member: 1, count: 20, 0, SimHandlerBehavior.Postpones);
        group.PublishFor(member: 1, count: 1, durationMs: 1);
        group.RunFor(3_000);

        // The first reply tells the owner the other member's slots, so only the second round depends on its estimate.
        for (var round = 0; round < 2; round++)
        {
            var jobs = group.PublishFor(member: 0, count: 2, durationMs: 4_000);
            group.RunFor(8_000);
            AssertStartedOnceWithin(3_000, jobs);
        }
    }

    [Fact]
    public void Nothing_moves_in_a_paused_group()
    {
        var group = new GroupSimulation(seed: 1, Faults.None, [1, 1]);
        group.PublishFor(member: 0, count: 1, LongMs);
        group.RunFor(1_000);
        group.Inject(Faults.OperatorPause, member: 1, LongMs);
        group.RunFor(1_000);

        group.PublishFor(member: 0, count: 1, LongMs);
        group.RunFor(5_000);

        Assert.Equal(0, ProbeCount(group));
    }

    [Fact]
    public void Leaving_member_gets_no_work_and_does_not_keep_the_others_from_sharing()
    {
        var group = new GroupSimulation(seed: 1, Faults.None, [1, 1, 8]);
        group.PublishFor(member: 2, count: 1, LongMs);
        group.RunFor(1_000);
        group.Inject(Faults.Deployments, member: 2, durationMs: 60_000);
        group.RunFor(3_000);

        var jobs = group.PublishFor(member: 0, count: 3, LongMs);
        group.RunFor(3_000);

        Assert.Equal([0, 1], jobs.Where(job => job.Calls.Count > 0).Select(NodeOf).Order());
    }

    [Fact]
    public void Member_with_postponed_jobs_in_all_its_partitions_gives_one_of_them_in_exchange()
    {
        var group = new GroupSimulation(seed: 1, Faults.LongDelays, [1, 64]);
        group.PublishFor(member: 1, count: 1_000, 0, SimHandlerBehavior.Postpones);
        group.RunFor(3_000);
        group.PublishFor(member: 1, count: 1, durationMs: 1);

        var jobs = group.PublishFor(member: 0, count: 2, durationMs: 4_000);
        group.RunUntilDrained();

        AssertStartedOnceWithin(3_000, jobs);
        Assert.Equal(128, group.SharingViews[0].Owners.Count(owner => owner == 0));
    }

    [Theory, InlineData(true), InlineData(false)]
    public void Member_that_postpones_or_rejects_a_job_gets_no_work_until_a_later_call_succeeds(bool postpones)
    {
        var group = new GroupSimulation(seed: 1, Faults.LongDelays, [1, 8]);
        group.PublishFor(member: 1, count: 1, durationMs: 500);
        var kind = postpones ? SimHandlerBehavior.Postpones : SimHandlerBehavior.Rejected;
        group.PublishFor(member: 1, count: 1, durationMs: 0, kind);
        group.RunFor(1_000);
        var jobs = group.PublishFor(member: 0, count: 3, LongMs);

        group.RunFor(3_000);
        Assert.Empty(group.SharingViews);

        group.PublishFor(member: 1, count: 1, durationMs: 1);
        group.RunFor(3_000);
        Assert.All(jobs, job => Assert.Single(job.Calls));
    }

    [Theory, InlineData(1, GroupState.Active), InlineData(20, GroupState.Standby)]
    public void Member_whose_handler_fails_gets_no_work(int failingJobs, GroupState state)
    {
        var group = new GroupSimulation(seed: 1, Faults.None, [1, 8], node => node.IsBroken = node.Index == 1);
        group.PublishFor(member: 1, failingJobs, durationMs: 1);
        group.RunFor(state == GroupState.Standby ? 5_000 : 1_000);

        group.PublishFor(member: 0, count: 3, LongMs);
        group.RunFor(3_000);

        Assert.Equal(state, group.Consumers[1].Process!.Member!.Status.State);
        Assert.Empty(group.SharingViews);
    }

    [Theory, InlineData("placed paid", 1), InlineData("placed paid shipped", 1), InlineData("placed", 0)]
    public void Only_a_member_with_all_types_gets_work(string types, int expectedNode)
    {
        var group = new GroupSimulation(
            seed: 1, Faults.None, [1, 1],
            node => node.Types = TypeSet.Of(node.Index == 0 ? ["placed", "paid"] : types.Split(' ')));
        var jobs = group.PublishFor(member: 0, count: 2, durationMs: 3_000);

        group.RunUntilDrained();

        Assert.Equal(expectedNode, NodeOf(jobs[1]));
    }

    [Theory]
    [InlineData(Faults.None, 1), InlineData(Faults.None, 2), InlineData(Faults.Quorum, 1), InlineData(Faults.Quorum, 2)]
    public void Frozen_member_does_not_stall_jobs_that_their_owner_would_have_run(Faults faults, int frozen)
    {
        var group = new GroupSimulation(seed: 1, faults, [1, 1, 1]);
        // The first move lets the owner learn the other members' slots.
        group.PublishFor(member: 0, count: 3, durationMs: 2_000);
        group.RunUntilDrained();
        group.RunFor(3_000);
        group.Inject(Faults.Freezes, frozen, durationMs: 30_000);

        var jobs = group.PublishFor(member: 0, count: 4, durationMs: 800);
        group.RunFor(5_000);

        AssertStartedOnceWithin(3_500, jobs);
    }

    [Theory, MemberData(nameof(Seeds))]
    public void Failover_is_not_delayed_by_a_member_that_has_waiting_jobs(int seed)
    {
        var group = new GroupSimulation(seed, Faults.None, [1, 64, 1]);
        var orphan = group.PublishFor(member: 2, count: 1, LongMs)[0];
        group.RunFor(1_000);
        var (view, killedAt) = (group.Consumers[0].Process!.Member!.View!, group.Now);
        group.Inject(Faults.Kills, member: 2, durationMs: 60_000);

        for (var i = 0; i < 40; i++) group.After(i * 100, () => group.PublishFor(member: 0, count: 1, LongMs));
        group.RunFor(8_000);

        var views = group.Records.Select(record => record.Payload).OfType<View>().ToList();
        Assert.Equal(2, views.First(one => one.Id.Number > view.Id.Number).Members.Count);
        Assert.NotEmpty(group.SharingViews);
        Assert.InRange(orphan.Calls[1].StartedAt - killedAt, 1_000, 3_000);
    }

    [Fact]
    public void Fencing_tokens_stay_behind_the_wall_clock_while_work_moves_all_the_time()
    {
        var group = new GroupSimulation(seed: 1, Faults.None, [1, 8, 8]);
        for (var i = 0; i < 200; i++) group.After(i * 150, () => group.PublishFor(member: 0, count: 1, 1_000));

        group.RunFor(30_000);

        Assert.InRange(group.SharingViews.Count, 20, 40);
        Assert.True(
            RebalanceProposer.StepOf(group.SharingViews[^1].Id.Number)
            < group.Consumers[0].Process!.UnixTimeMs / 1_000);
    }

    /// <summary>
    /// Six slots get jobs of 2 s on average, at 70% of their capacity. <c>FLOOD_GROUP_MINUTES</c> sets the duration.
    /// </summary>
    [Theory, InlineData(true), InlineData(false)]
    public void Steady_load_waits_less_than_twice_as_long_as_in_one_queue_only_with_sharing(bool shares)
    {
        var minutes = GroupSimulationTests.Setting("FLOOD_GROUP_MINUTES", 3);
        var group = new GroupSimulation(seed: 1, Faults.None, [2, 2, 2], node => node.IgnoresLoad = !shares);
        var random = new Random(1);
        var (freeAt, idealWaits, before) = (new long[6], new List<long>(), group.Records.Count());
        for (var at = Draw(1_000 / 2.1); at < minutes * 60_000; at += Draw(1_000 / 2.1))
        {
            var (durationMs, slot) = (Draw(2_000), Array.IndexOf(freeAt, freeAt.Min()));
            group.After(at, () => group.PublishTimed(durationMs));
            idealWaits.Add(Math.Max(0, freeAt[slot] - at));
            freeAt[slot] = at + idealWaits[^1] + durationMs;
        }

        group.RunFor(minutes * 60_000);
        group.RunUntilDrained();

        var (actual, ideal) = (Percentile95(group.Jobs.Select(WaitOf)), Percentile95(idealWaits));
        output.WriteLine($"{group.Jobs.Count} jobs; 95th percentile {actual} ms, in one queue {ideal} ms");
        foreach (var kind in group.Records.Skip(before).GroupBy(record => record.Payload?.GetType().Name))
            output.WriteLine($"{kind.Key}: {kind.Count()} records, {kind.Sum(SizeOf)} bytes of JSON");
        Assert.Equal(shares, actual < 2 * ideal);

        long Draw(double mean) => 1 + (long)(-Math.Log(1 - random.NextDouble()) * mean);

        static long Percentile95(IEnumerable<long> all) => all.Order().ToList() is var sorted
            ? sorted[sorted.Count * 95 / 100] : 0;

        static int SizeOf(SimCoordinationRecord record) => JsonSerializer.SerializeToUtf8Bytes(
            GroupMessageCodec.Encode(
                new("jobs/workers", record.Author.Id, record.Author.Node, record.ResumePosition, record.ViewPosition)
                {
                    IsCheckpointed = true,
                },
                record.Payload),
            GroupMessageJsonContext.Default.GroupMessageDto).Length;
    }

    private static int NodeOf(SimWorkMessage job) => job.Calls[0].Process.Node.Index;

    private static long WaitOf(SimWorkMessage job) => Assert.Single(job.Calls).StartedAt - job.PublishedAt;

    private static int ProbeCount(GroupSimulation group) =>
        group.Records.Count(record => record.Payload is AssignmentProbe { AsksForLoad: true });

    private static void AssertStartedOnceWithin(long limitMs, IEnumerable<SimWorkMessage> jobs) =>
        Assert.InRange(jobs.Max(WaitOf), 0, limitMs);
}
