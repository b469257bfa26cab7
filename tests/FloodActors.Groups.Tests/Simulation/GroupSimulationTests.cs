using System.Globalization;
using Xunit.Abstractions;

namespace FloodActors.Groups.Tests.Simulation;

/// <summary>
/// Runs the state machine of consumer groups under random schedules. <c>FLOOD_GROUP_SCHEDULES</c> sets the number of
/// schedules for each profile, and <c>FLOOD_GROUP_FIRST_SEED</c> the first seed. A failure names its seed, and prints
/// the schedule's trace.
/// </summary>
public sealed class GroupSimulationTests(ITestOutputHelper output)
{
    private const Faults Operations = Faults.Deployments | Faults.LostStores | Faults.ScaleToZero | Faults.Retention;

    private const Faults Failures = Faults.Kills | Faults.Partitions | Faults.Freezes | Faults.WrongPresence;

    private const Faults Handlers = Faults.Hangs | Faults.Outages | Faults.BrokenMember;

    private const Faults Workloads = Faults.HotKey | Faults.LongJobs | Faults.SkewedClocks;

    public static TheoryData<Faults> Profiles =>
    [
        Faults.WrongPresence | Faults.Deployments,
        Faults.Kills | Faults.LostStores | Faults.Retention,
        Faults.Kills | Faults.Deployments | Faults.SilentProducer,
        Faults.Partitions | Faults.Retention,
        Faults.Freezes | Faults.Retention,
        Faults.SlowSync | Faults.Deployments,
        Faults.Overflow | Faults.Deployments,
        Faults.FatalMessage | Faults.LostStores,
        Faults.MixedReleases | Faults.Deployments | Faults.LostStores,
        Operations,
        Handlers,
        Operations | Failures | Handlers,
        Faults.Quorum | Faults.Partitions | Faults.Kills,
        Faults.Quorum | Faults.Freezes | Faults.Deployments | Faults.BrokenMember,
        Faults.Quorum | Operations | Failures | Faults.Outages,
        Faults.Singleton | Failures | Faults.Deployments | Faults.BrokenMember,
        Faults.Singleton | Faults.Quorum | Failures | Faults.Deployments | Faults.LostStores,
        Faults.Singleton | Faults.Quorum | Faults.Starvation,
        Faults.Starvation | Faults.HotKey | Faults.Hangs | Faults.Deployments,
        Workloads | Faults.Deployments,
        Workloads | Faults.Deployments | Faults.Quorum,
        Faults.LongJobs | Faults.Deployments | Faults.Quorum | Failures | Faults.Starvation,
        Faults.BadBatch | Faults.Deployments,
        Faults.MassRejection,
        Faults.RejectedAppends | Faults.HotKey,
        Faults.RejectedAppends | Faults.Quorum | Faults.Deployments,
        Faults.RejectedAppends | Faults.Kills | Faults.Freezes | Faults.Retention,
        Faults.RejectedAppends | Faults.Singleton | Faults.Quorum,
        Faults.SlowPresence | Faults.Deployments,
        Faults.SlowPresence | Faults.Singleton | Faults.Deployments | Faults.Kills | Faults.LostStores,
        Faults.LongDelays | Faults.Retention | Faults.Deployments | Faults.Kills,
        Faults.LongDelays | Operations,
        Faults.LongDelays | Faults.Retention | Faults.LostStores,
        Faults.LongDelays | Faults.RelocationLimits | Operations,
        Faults.LenientRetries | Faults.Outages | Faults.Deployments,
        Faults.LenientRetries | Faults.Outages | Operations | Failures,
        Faults.OperatorPause | Operations | Faults.Kills | Faults.SlowSync,
        Faults.OperatorPause | Failures | Handlers,
        Faults.OperatorPause | Faults.LenientRetries | Faults.Outages | Faults.Deployments | Faults.Quorum,
        Faults.OperatorPause | Faults.LongDelays | Operations,
        Faults.OperatorPause | Faults.Singleton | Failures | Faults.Deployments | Faults.LostStores,
        Faults.BusyMembers | Faults.SkewedClocks | Faults.Deployments | Faults.OperatorPause,
        Faults.BusyMembers | Operations | Failures | Handlers,
        Faults.BusyMembers | Faults.Quorum | Faults.Deployments | Failures,
        Faults.StaleAdvertisements | Faults.StaggeredRestart,
        Faults.StaleAdvertisements | Faults.StaggeredRestart | Faults.Singleton,
        Faults.StaleAdvertisements | Faults.StaggeredRestart | Faults.Quorum | Faults.OperatorPause,
        Faults.StaleAdvertisements | Operations | Failures,
        Faults.JobCommands | Faults.Deployments | Faults.Hangs,
        Faults.JobCommands | Faults.Deployments | Faults.LongJobs,
        Faults.JobCommands | Faults.BusyMembers | Faults.HotKey | Faults.Deployments,
        Faults.JobCommands | Faults.OperatorPause | Operations | Faults.Kills,
        Faults.JobCommands | Faults.LongDelays | Operations,
        Faults.JobCommands | Faults.LenientRetries | Faults.Outages | Faults.Deployments,
        Faults.JobCommands | Failures | Handlers,
        Faults.JobCommands | Faults.Quorum | Faults.BusyMembers | Failures,
        Faults.RecurringPolicy | Faults.Deployments | Faults.Hangs | Faults.Outages,
        Faults.SmallStores | Faults.ScaleToZero | Faults.JobCommands,
        Faults.SmallStores | Faults.OperatorPause | Faults.HotKey | Faults.Deployments | Faults.LostStores,
        Faults.SmallStores | Faults.LongJobs | Faults.LongDelays | Faults.Kills,
        Faults.RecurringPolicy | Faults.JobCommands | Operations | Failures | Faults.Outages,
    ];

    [Theory]
    [MemberData(nameof(Profiles))]
    public void Every_guarantee_holds_under_random_schedules(Faults faults)
    {
        var seeds = Enumerable.Range(Setting("FLOOD_GROUP_FIRST_SEED", 0), Setting("FLOOD_GROUP_SCHEDULES", 20));
        var failures = seeds.Select(seed => (Seed: seed, Error: ViolationOf(Create(seed))))
            .Where(run => run.Error is not null).Take(5).ToList();
        if (failures.Count == 0) return;

        var replay = Create(failures[0].Seed);
        replay.Trace = line => output.WriteLine($"{replay.Now} {line}");
        ViolationOf(replay);
        Assert.Fail(string.Join('\n', failures.Select(run => $"Seed {run.Seed}: {run.Error}")));

        // Half of the seeds use content ids, which members of the earlier release do not support.
        GroupSimulation Create(int seed) => new(seed, Faults.WorkSharing
            | (seed / 5 % 2 == 0 || faults.HasFlag(Faults.MixedReleases) ? faults : faults | Faults.ContentIds));
    }

    [Theory]
    [InlineData(Faults.BusyMembers | Faults.Quorum | Faults.Deployments | Failures)]
    [InlineData(Workloads | Faults.Deployments)]
    public void Schedules_reach_work_sharing(Faults faults) =>
        Assert.Contains(Enumerable.Range(0, 20), seed =>
        {
            var simulation = new GroupSimulation(seed, faults | Faults.WorkSharing);
            simulation.Run();
            return simulation.SharingViews.Count > 1;
        });

    [Fact]
    public void Schedules_reach_refusals_and_deletions_around_unfinished_jobs()
    {
        var runs = Enumerable.Range(0, 5).Select(
            seed => new GroupSimulation(seed, Faults.SmallStores | Faults.HotKey | Faults.LongJobs)).ToList();
        runs.ForEach(run => run.Run());
        Assert.Contains(runs, run => run.RefusedJobs > 0);
        Assert.Contains(runs, run => run.JobsDeletedAroundOthers > 0);
    }

    [Theory]
    [InlineData(InjectedGroupDefect.RetentionIgnoresOffset, Faults.ScaleToZero, "deletes the accepted")]
    [InlineData(InjectedGroupDefect.RetentionStopsAtOffset, Faults.LongJobs, "keeps the finished")]
    [InlineData(InjectedGroupDefect.RetentionDeletesRecords, Faults.ScaleToZero | Faults.JobCommands, "cancellation")]
    public void Small_stores_reveal_wrong_retention(InjectedGroupDefect mutation, Faults faults, string violation) =>
        Assert.Contains(
            Enumerable.Range(0, 100),
            seed => ViolationOf(new GroupSimulation(seed, faults | Faults.SmallStores, mutation))
                ?.Contains(violation, StringComparison.Ordinal) == true);

    [Fact]
    public void Member_with_a_slow_clock_shares_work_between_the_moves_of_the_others() =>
        new GroupSimulation(seed: 103, Workloads | Faults.Deployments | Faults.Quorum | Faults.WorkSharing).Run();

    [Fact]
    public void Member_without_a_majority_offers_no_slots() => new GroupSimulation(
        seed: 186, Faults.BusyMembers | Faults.Quorum | Faults.Deployments | Failures | Faults.WorkSharing
            | Faults.ContentIds).Run();

    [Theory]
    [InlineData("flood.store.keep-bytes"), InlineData("flood.max-message-size")]
    public void Schedules_reach_each_limit_on_relocation(string setting) =>
        Assert.Contains(Enumerable.Range(0, 20), seed =>
        {
            var simulation = new GroupSimulation(seed, Faults.LongDelays | Faults.RelocationLimits | Operations);
            simulation.Run();
            return simulation.RelocationWarnings.Exists(text => text.Contains(setting, StringComparison.Ordinal));
        });

    [Fact]
    public void Failures_from_a_past_outage_do_not_return_partitions_to_a_consumer_whose_handler_always_fails() =>
        new GroupSimulation(seed: 334, Handlers).Run();

    [Fact]
    public void Member_that_is_cut_off_right_after_a_rebalance_keeps_its_partitions_until_its_lease_ends() =>
        new GroupSimulation(
            seed: 10_623, Faults.LongJobs | Faults.Deployments | Faults.Quorum | Failures | Faults.Starvation).Run();

    [Theory]
    [InlineData(10_251, Faults.Singleton | Failures | Faults.Deployments | Faults.BrokenMember)]
    [InlineData(10_271, Faults.Quorum | Faults.Partitions | Faults.Kills)]
    [InlineData(10_791, Faults.Quorum | Operations | Failures | Faults.Outages)]
    public void Standstill_is_reported_when_its_cause_changes(int seed, Faults faults) =>
        new GroupSimulation(seed, faults).Run();

    [Theory]
    [InlineData(10_558), InlineData(10_717)]
    public void Starved_member_leaves_no_dead_letter_for_a_message_that_another_member_has_finished(int seed) =>
        new GroupSimulation(seed, Faults.Starvation | Faults.HotKey | Faults.Hangs | Faults.Deployments).Run();

    [Fact]
    public void Members_that_join_together_with_different_ordering_key_versions_do_not_both_start() =>
        new GroupSimulation(seed: 30_833, Faults.SlowSync | Faults.Deployments).Run();

    [Theory]
    [InlineData(40, Faults.None), InlineData(602, Faults.Singleton | Faults.Kills | Faults.LostStores)]
    public void Restarted_member_with_slow_presence_does_not_work_beside_another(int seed, Faults faults) =>
        new GroupSimulation(seed, faults | Faults.SlowPresence | Faults.Deployments).Run();

    [Fact]
    public void Members_that_were_frozen_together_do_not_repeat_what_another_member_finished() =>
        new GroupSimulation(seed: 50_430, Faults.Freezes | Faults.Retention).Run();

    [Fact]
    public void Member_that_was_frozen_during_a_handover_still_waits_for_the_initial_sync() =>
        new GroupSimulation(seed: 7_100_397, Faults.Freezes | Faults.Retention).Run();

    [Fact]
    public void Member_that_was_frozen_before_its_first_assignment_waits_for_its_links() =>
        new GroupSimulation(seed: 7_200_679, Failures | Operations | Handlers).Run();

    [Fact]
    public void Member_asks_about_a_failed_message_whose_completion_record_retention_has_deleted() =>
        new GroupSimulation(
            seed: 8_200_725, Faults.ContentIds | Faults.Quorum | Operations | Failures | Faults.Outages).Run();

    [Fact]
    public void Suspected_poison_message_runs_after_the_long_call_that_it_waits_for() =>
        new GroupSimulation(
            seed: 20_546, Faults.LongJobs | Faults.Deployments | Faults.Quorum | Failures | Faults.Starvation).Run();

    [Theory]
    [InlineData(458, Faults.JobCommands | Faults.LongDelays), InlineData(756, Faults.None)]
    public void Finished_job_without_a_number_does_not_become_a_dead_letter(int seed, Faults faults) =>
        new GroupSimulation(seed, faults | Operations | Faults.WorkSharing | Faults.ContentIds).Run();

    [Theory]
    [InlineData(229, Faults.None), InlineData(2_693, Faults.JobCommands | Faults.LongDelays)]
    public void Group_drains_when_an_old_store_returns_with_another_copy_of_a_finished_job(int seed, Faults faults) =>
        new GroupSimulation(seed, faults | Operations | Faults.WorkSharing | Faults.ContentIds).Run();

    [Fact]
    public void Group_drains_when_retention_cuts_a_log_copy_between_a_job_without_a_number_and_its_completion() =>
        new GroupSimulation(
            seed: 3_127, Faults.JobCommands | Faults.LongDelays | Operations | Faults.WorkSharing | Faults.ContentIds)
            .Run();

    [Fact]
    public void Job_that_a_second_replay_brings_waits_for_the_mirror_of_its_predecessor() =>
        new GroupSimulation(seed: 1_238, Faults.LongDelays | Operations | Faults.WorkSharing | Faults.ContentIds).Run();

    [Theory]
    [InlineData(4_181, Faults.None), InlineData(4_265, Faults.ContentIds)]
    public void Dead_letter_is_no_suspect_again_after_a_member_that_missed_its_retry_rewrites_it(
        int seed, Faults faults) => new GroupSimulation(
        seed, faults | Faults.LenientRetries | Faults.Outages | Operations | Failures | Faults.WorkSharing).Run();

    [Fact]
    public void Thawed_member_whose_probe_gets_no_reply_starts_nothing_with_its_old_token() => new GroupSimulation(
        seed: 4_197, Faults.RecurringPolicy | Faults.JobCommands | Operations | Failures | Faults.Outages
            | Faults.WorkSharing | Faults.ContentIds).Run();

    [Theory, Trait("Tier", "Integration")]
    [InlineData(InjectedGroupDefect.NoHandoverGrace, Faults.WrongPresence)]
    [InlineData(InjectedGroupDefect.AckHidesInFlight, Faults.Deployments)]
    [InlineData(InjectedGroupDefect.CompletionsAreDropped, Faults.Deployments)]
    [InlineData(InjectedGroupDefect.AppendsAreConfirmedEarly, Faults.RejectedAppends | Faults.HotKey)]
    [InlineData(InjectedGroupDefect.CheckpointsAreIgnored, Operations)]
    [InlineData(
        InjectedGroupDefect.SyncIsIgnored,
        Faults.SlowSync | Faults.MixedReleases | Faults.ScaleToZero | Faults.LostStores)]
    [InlineData(InjectedGroupDefect.OrderingKeysAreIgnored, Faults.None)]
    [InlineData(InjectedGroupDefect.VotersBlockNothing, Faults.Quorum | Faults.Singleton | Faults.Partitions)]
    [InlineData(InjectedGroupDefect.DeadLetterValuesAreIgnored, Operations)]
    [InlineData(InjectedGroupDefect.AttemptsAreDropped, Faults.FatalMessage)]
    [InlineData(InjectedGroupDefect.FreezesAreHidden, Faults.Freezes)]
    [InlineData(InjectedGroupDefect.RetentionIgnoresOffset, Operations)]
    [InlineData(InjectedGroupDefect.AckHidesKeys, Faults.LongJobs | Faults.Deployments)]
    [InlineData(InjectedGroupDefect.AgesAreIgnored, Faults.SkewedClocks)]
    [InlineData(InjectedGroupDefect.StartsAreNotAnnounced, Faults.SlowPresence)]
    [InlineData(InjectedGroupDefect.RetryDelaysAreDropped, Faults.Deployments)]
    [InlineData(InjectedGroupDefect.CallsAreNotSupervised, Faults.Singleton | Faults.Quorum | Faults.Starvation)]
    [InlineData(InjectedGroupDefect.ContentIdsAreDropped, Faults.ContentIds | Faults.Deployments)]
    [InlineData(
        InjectedGroupDefect.PostponedCopiesAreIgnored, Faults.LongDelays | Faults.Retention | Faults.Deployments)]
    [InlineData(InjectedGroupDefect.RelocationsAreDropped, Faults.LongDelays | Faults.Retention | Faults.LostStores)]
    [InlineData(InjectedGroupDefect.OperatorPauseIsIgnored, Faults.OperatorPause)]
    [InlineData(InjectedGroupDefect.OperatorPauseIsIgnored, Faults.OperatorPause | Faults.Singleton)]
    [InlineData(InjectedGroupDefect.FreeSlotsAreHidden, Faults.WorkSharing | Faults.BusyMembers)]
    [InlineData(InjectedGroupDefect.CancellationsAreIgnored, Faults.JobCommands)]
    [InlineData(InjectedGroupDefect.StoredCancellationsAreIgnored, Faults.JobCommands | Faults.ScaleToZero)]
    [InlineData(InjectedGroupDefect.AbandonedCallsAreHidden, Faults.JobCommands | Faults.LongJobs | Faults.Deployments)]
    public void Group_simulation_detects_each_injected_defect_within_500_seeds(
        InjectedGroupDefect mutation, Faults faults) =>
        Assert.Contains(
        Enumerable.Range(0, 500), seed => ViolationOf(new GroupSimulation(seed, faults, mutation)) is not null);

    private static string? ViolationOf(GroupSimulation simulation)
    {
        try
        {
            simulation.Run();
            return null;
        }
        catch (GroupGuaranteeViolationException e)
        {
            return e.Message;
        }
    }

    internal static int Setting(string variable, int otherwise) =>
        int.TryParse(Environment.GetEnvironmentVariable(variable), CultureInfo.InvariantCulture, out var value)
            ? value : otherwise;
}
