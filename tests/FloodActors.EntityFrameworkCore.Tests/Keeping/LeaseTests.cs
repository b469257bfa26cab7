using System.Collections.Concurrent;
using System.Data.Common;
using FloodActors.Groups;
using FloodActors.Groups.Records;
using FloodActors.Jobs;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace FloodActors.EntityFrameworkCore.Tests.Keeping;

/// <summary>Tests that one flood at a time works for a database.</summary>
[Trait("Tier", "Integration")]
public class LeaseTests : KeptRowTest
{
    [Fact]
    public async Task Unlinked_instances_only_write_rows_are_healthy_and_name_the_holder()
    {
        var holder = await StartAsync(settings: ["NodeName=holder"]);
        await WaitUntilWorkingAsync(holder);
        Instance[] all = [holder, await StartAsync(), await StartAsync()];
        string[] values = [.. Numbers(30).Select(number => $"k{number}")];
        foreach (var (index, value) in values.Index()) await PublishAsync(all[index % 3], value);
        await WaitForKeptAsync(0);

        Assert.Equal(values, WorkerOf(holder).Calls);
        foreach (var other in all[1..])
        {
            await other.WaitForHealthAsync(HealthStatus.Healthy, "The instance holder on ");
            await other.WhenIdleAsync();
            Assert.Empty(WorkerOf(other).Calls);
            await Assert.ThrowsAsync<InvalidOperationException>(() => other.Flood.PauseGroupAsync("workers"));
            var status = await new FloodJobClient(other.Flood).GetStatusAsync(new MessageId(1, 2));
            Assert.Contains("The instance holder on ", status.Note, StringComparison.Ordinal);
        }
        Assert.All(all, one => Assert.Empty(one.Log.Warnings));
    }

    [Fact]
    public async Task Replaced_holder_stops_working_and_later_resumes_only_the_unfinished_work()
    {
        var clock = new WallClock(DateTimeOffset.UtcNow);
        var blocked = new TaskCompletionSource();
        var first = await StartAsync(
            _ => blocked.Task, Expiring, ["Isolated=true"], services => services.AddSingleton<TimeProvider>(clock));
        await SweepAsync(first, kept: 0);
        await PublishAsync(first, "a1", "a2", "a3 stays");
        await RemindAsync(first, "cancelled", NextMonth);
        await RemindAsync(first, "wanted", NextMonth);
        await WaitForKeptAsync(5);
        await WaitForCallsAsync(first, "a1");

        first.Faults.FailingText = "Flood";
        var second = await StartAsync(
            call => call.Value == "a3 stays" ? throw new DeadLetterException("No.") : Task.CompletedTask, Expiring);
        await CancelAsync(second, "cancelled");
        await WaitForKeptAsync(2);
        blocked.SetResult();
        clock.Set(NextMonth.AddDays(1));
        first.Faults.FailingText = null;
        await WaitUntilExcludedAsync(first);
        await Eventually.HoldsAsync(
            async () => (await first.Flood.Services.Schedule.ListAsync()).Count == 1
                && first.Flood.GetLocalGroups().Single(group => group.Topic == Topic).Lag == 1,
            "the replaced holder drops what the other has finished");
        Assert.Equal(["a1"], WorkerOf(first).Calls);
        Assert.Contains(first.Log.Warnings, line => line.Contains("no longer exists", StringComparison.Ordinal));

        await second.DisposeAsync();
        await WaitForKeptAsync(0);
        Assert.Equal(["a1", "a3 stays", "wanted"], WorkerOf(first).Calls.Order());
    }

    [Theory]
    [InlineData("Id\" < "), InlineData("Id\" >= ")] // the queries that restore the rows, and that load them for sweeps
    public async Task Holder_that_freezes_before_it_reads_the_rows_changes_none_of_its_successor(string query)
    {
        var freezer = await StartFrozenAsync(query);
        var successor = await StartAsync(Worker.ByName, Expiring);
        await WaitUntilWorkingAsync(successor);
        await RemindAsync(successor, "next month", NextMonth);
        await PublishAsync(successor, "postponed");
        await WaitForKeptAsync(2);

        Assert.Equal(0, await freezer.ThawAsync(Task.Delay(TimeSpan.FromSeconds(2))));
    }

    [Theory]
    [InlineData(FloodOutboxMessage.NoRelay), InlineData(FloodOutboxMessage.UntilFinished)] // the relay; the restorer
    public async Task Holder_that_freezes_just_before_it_marks_a_row_does_not_change_its_successors_row(long keptBy)
    {
        await InsertAsync(Build(keepsRows: true), outbox => outbox.PublishAsync(Topic, "postponed"), keptBy);
        var freezer = await StartFrozenAsync(Marking);
        await WaitForCallsAsync(await StartAsync(Worker.ByName, Expiring), "postponed");
        await WaitForKeptAsync(1);

        Assert.Equal(0, await freezer.ThawAsync(freezer.FirstChange));
    }

    [Fact]
    public async Task Holder_that_thaws_before_a_takeover_still_changes_its_rows()
    {
        await PublishAsync(Build(keepsRows: true), "postponed");
        var freezer = await StartFrozenAsync(Marking);

        Assert.Equal(1, await freezer.ThawAsync(freezer.FirstChange));
    }

    [Fact]
    public async Task Holder_that_freezes_before_it_writes_its_token_does_not_replace_its_successors_token()
    {
        var earlier = await StartAsync();
        await SweepAsync(earlier, kept: 0);
        await earlier.DisposeAsync();
        var (frozen, thawed) = (new TaskCompletionSource(), new TaskCompletionSource());
        var faults = new DatabaseFaults
        {
            Before = command => command.CommandText.StartsWith("UPDATE", StringComparison.Ordinal)
                && command.Parameters.Cast<DbParameter>().Any(one => one.Value is FencingToken.RowName)
                && frozen.TrySetResult() ? thawed.Task : Task.CompletedTask,
        };
        var holder = await StartAsync(configure: Intercepting(faults));
        await Eventually.Holds(() => frozen.Task.IsCompleted, "the holder has the lease, but no token");
        var successor = await StartAsync(lease: new(new(PollMs: 100, ValidityMs: 600_000, DurationMs: 1_000)));
        await SweepAsync(successor, kept: 0);

        thawed.SetResult();
        await WaitUntilExcludedAsync(holder);
        await SweepAsync(successor, kept: 0);
        Assert.Empty(successor.Log.With("has lost the lease"));
    }

    [Fact]
    public async Task Holder_whose_token_is_deleted_warns_and_takes_the_lease_again()
    {
        var holder = await StartAsync();
        await SweepAsync(holder, kept: 0);
        await using (var db = Open())
            await db.Set<FloodOutboxState>().Where(row => row.Name == FencingToken.RowName).ExecuteDeleteAsync();

        await SweepAsync(holder, kept: 0);
        Assert.Contains("has lost the lease", Assert.Single(holder.Log.Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Group_that_a_later_version_adds_reads_the_history_whose_rows_are_gone()
    {
        string[] sameStore = [$"Store:Path={Folder}/lasting.db"];
        var first = await StartAsync(settings: sameStore);
        await SweepAsync(first, kept: 0);
        await PublishAsync(first, "history");
        await WaitForKeptAsync(0);
        await first.DisposeAsync();

        var second = await StartAsync(settings: sameStore, configure: AddAudit);
        await Eventually.Holds(() => second.Notes is ["history"], "the new group gets the message");
        Assert.Empty(WorkerOf(second).Calls);
    }

    [Fact]
    public async Task New_group_does_not_query_the_database_for_each_message_of_the_history()
    {
        const int History = 1000;
        string[] sameStore = [$"Store:Path={Folder}/lasting.db"];
        var first = await StartAsync(settings: sameStore);
        await PublishAsync(first, Numbers(History));
        await WaitForKeptAsync(0);
        await first.DisposeAsync();

        var reads = 0;
        var second = await StartAsync(settings: sameStore);
        second.Faults.Before = command =>
        {
            if (command.Parameters is [DbParameter { Value: "groups" }]) Interlocked.Increment(ref reads);
            return Task.CompletedTask;
        };
        var audit = second.Recorded<string>();
        await using var member = await second.Flood.Topic<string>(Topic).ConsumeAsync("audit", audit.HandleAsync);
        await Eventually.Holds(() => audit.Calls.Count == History, "the new group gets the history");
        Assert.InRange(reads, 1, History / 2);
    }

    [Fact]
    public async Task Holder_keeps_the_rows_for_a_group_that_only_its_unlinked_successor_has()
    {
        var first = await StartAsync();
        await SweepAsync(first, kept: 0);
        var second = await StartAsync(configure: AddAudit);
        await WaitUntilExcludedAsync(second);
        await PublishAsync(second, "during the overlap");
        await WaitForCallsAsync(first, "during the overlap");
        await SweepAsync(first, kept: 1);
        await first.DisposeAsync();

        await WaitForKeptAsync(0);
        Assert.Equal(["during the overlap"], second.Notes);
    }

    [Fact]
    public async Task Removed_group_can_be_deleted_at_once_and_is_awaited_again_when_a_rollback_returns_it()
    {
        var first = await StartAsync(configure: AddAudit);
        await WaitUntilWorkingAsync(first);
        await first.DisposeAsync();
        var second = await StartAsync();
        await Eventually.HoldsAsync(() => second.Flood.DeleteGroupAsync(Topic, "audit"), "the group is deleted");
        await PublishAsync(second, "without the group");
        await WaitForKeptAsync(0);

        var rolledBack = await StartAsync(configure: AddAudit);
        await WaitUntilExcludedAsync(rolledBack);
        await PublishAsync(rolledBack, "with the group");
        await WaitForCallsAsync(second, "with the group");
        await SweepAsync(second, kept: 1);
        await second.DisposeAsync();
        await WaitForKeptAsync(0);
        Assert.Equal(["with the group"], rolledBack.Notes);
    }

    [Fact]
    public async Task Rows_that_a_relay_without_the_option_has_deleted_still_run_when_the_option_returns()
    {
        string[] sameStore = [$"Store:Path={Folder}/lasting.db"];
        var due = DateTimeOffset.UtcNow.AddSeconds(1);
        var on = await StartAsync(settings: sameStore);
        await SweepAsync(on, kept: 0);
        await on.Flood.PauseGroupAsync("workers");
        await on.SaveAsync(outbox => outbox.ScheduleAsync("unused", "starts the scheduler", NextMonth));
        await Eventually.Holds(() => on.Flood.GetLocalGroups().Any(one => one.Name == "flood-scheduler"), "it runs");
        await on.Flood.PauseGroupAsync("flood-scheduler");
        await PublishAsync(on, "job");
        await RemindAsync(on, "reminder", due);
        await WaitForKeptAsync(3);
        await on.DisposeAsync();

        var off = await StartAsync(settings: sameStore, keepsRows: false);
        await WaitUntilEmptyAsync();
        await off.DisposeAsync();

        var again = await StartAsync(settings: sameStore);
        await WaitUntilWorkingAsync(again);
        await SweepAsync(again, kept: 0);
        await again.Flood.ResumeGroupAsync("flood-scheduler");
        await again.Flood.ResumeGroupAsync("workers");
        await WaitForCallsAsync(again, "job", "reminder");
        await again.WhenIdleAsync();
        Assert.Equal(2, WorkerOf(again).Calls.Count);
    }

    [Fact]
    public async Task Only_the_working_flood_runs_a_recurring_job_and_its_successor_runs_what_is_owed()
    {
        var midnight = new DateTimeOffset(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);
        var clock = new WallClock(midnight.AddHours(-1));
        var first = await StartWithJobAsync(clock);
        await WaitUntilWorkingAsync(first);
        var second = await StartWithJobAsync(clock);
        await WaitUntilExcludedAsync(second);
        clock.Set(midnight);
        await Eventually.Holds(() => RunsOf(first).Count == 1, "the holder runs the job");
        await second.WhenIdleAsync();
        var refusal = await Assert.ThrowsAsync<KeyNotFoundException>(
            () => second.Services.GetRequiredService<IFloodRecurringJobs>().TriggerAsync("nightly"));
        Assert.Contains("only writes rows", refusal.Message, StringComparison.Ordinal);
        await first.WhenIdleAsync();
        await first.DisposeAsync();

        // The occurrence that has succeeded does not run again. The next one is unfinished at the next loss.
        await Eventually.HoldsAsync(
            async () => (await new RecurringJobStore(second.Flood, "nightly").ReadAsync()).Schedule is not null,
            "the successor has the schedule");
        await second.WhenIdleAsync();
        Assert.Empty(RunsOf(second));
        second.Services.GetRequiredService<Nightly>().IsPostponing = true;
        clock.Set(midnight.AddDays(1));
        await Eventually.Holds(() => !RunsOf(second).IsEmpty, "the successor starts the next run");
        await second.DisposeAsync();

        clock.Set(clock.GetUtcNow() + TimeSpan.FromHours(1));
        var third = await StartWithJobAsync(clock);
        await Eventually.Holds(() => !RunsOf(third).IsEmpty, "the unfinished run is repeated");
        Assert.Equal([midnight.AddDays(1)], RunsOf(third));
    }

    [Fact]
    public async Task Override_and_its_removal_each_survive_the_loss_of_the_store()
    {
        var midnight = new DateTimeOffset(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);
        var clock = new WallClock(midnight.AddHours(-1));
        var first = await StartWithJobAsync(clock);
        await SweepAsync(first, kept: 0);
        await first.Services.GetRequiredService<IFloodRecurringJobs>().TurnOffAsync("nightly");
        await first.WhenIdleAsync();
        await first.DisposeAsync();

        clock.Set(midnight.AddHours(-0.5));
        var second = await StartWithJobAsync(clock);
        await SweepAsync(second, kept: 0);
        clock.Set(midnight.AddHours(1));
        await second.WhenIdleAsync();
        Assert.Empty(RunsOf(second));
        await second.Services.GetRequiredService<IFloodRecurringJobs>().RemoveOverrideAsync("nightly");
        await second.WhenIdleAsync();
        await second.DisposeAsync();

        var third = await StartWithJobAsync(clock);
        clock.Set(midnight.AddDays(1));
        await Eventually.Holds(() => !RunsOf(third).IsEmpty, "the job runs again");
        Assert.Equal([midnight.AddDays(1)], RunsOf(third));
    }

    [Fact]
    public async Task Replaced_holder_refuses_an_override_even_if_it_has_the_lease_of_a_second_outbox()
    {
        var clock = new WallClock(DateTimeOffset.UtcNow);
        var first = await StartWithJobAsync(clock, Expiring);
        await WaitUntilWorkingAsync(first);
        var jobs = first.Services.GetRequiredService<IFloodRecurringJobs>();
        await jobs.OverrideAsync("nightly", "0 3 * * *");
        first.Faults.FailingText = "Flood";
        await WaitUntilWorkingAsync(await StartWithJobAsync(clock, Expiring));
        first.Faults.FailingText = null;
        await WaitUntilExcludedAsync(first);
        first.Flood.Services.Fences.Add(new WorkingFence());

        var refusal = await Assert.ThrowsAsync<InvalidOperationException>(() => jobs.TurnOffAsync("nightly"));
        Assert.StartsWith("An override would have no effect here. The instance ", refusal.Message);
    }

    private static void AddAudit(IServiceCollection services) =>
        services.AddFloodConsumer<Recorder<string>, string>(Topic, "audit");

    private static ConcurrentQueue<DateTimeOffset> RunsOf(Instance instance) =>
        instance.Services.GetRequiredService<Nightly>().Runs;

    private async Task<DatabaseFreezer> StartFrozenAsync(string statement)
    {
        var freezer = new DatabaseFreezer(statement);
        await StartAsync(Worker.ByName, configure: Intercepting(freezer.Faults));
        await Eventually.Holds(() => freezer.IsFrozen, "the holder is about to send the statement");
        return freezer;
    }

    private Task<Instance> StartWithJobAsync(WallClock clock, LeaseTimingChoice? lease = null) => StartAsync(
        lease: lease, settings: ["Isolated=true"],
        configure: services => services.AddSingleton<TimeProvider>(clock).AddSingleton<Nightly>()
            .AddFloodRecurringJob<Nightly>("nightly", "@daily"));

    /// <summary>Stands for an outbox whose lease this instance holds.</summary>
    private sealed class WorkingFence : IOutboxFence
    {
        public bool IsWorking => true;

        public bool IsExcluded => false;

        public bool IsStandby => false;

        public string Description => "This flood works for a second database.";

        public ValueTask<FenceVerdict> CheckAsync(KeptRowMark mark, PendingDelivery? delivery) =>
            new(FenceVerdict.Deliver);

        public Task<JobScheduleDto?> ReadScheduleAsync(string job, CancellationToken cancellation) =>
            Task.FromResult<JobScheduleDto?>(null);
    }

    private sealed class Nightly : IFloodHandler<JobOccurrence>
    {
        public ConcurrentQueue<DateTimeOffset> Runs { get; } = [];

        public bool IsPostponing { get; set; }

        public Task HandleAsync(MessageContext<JobOccurrence> context)
        {
            Runs.Enqueue(context.Value.DueAt);
            return IsPostponing ? throw new RetryAfterException(TimeSpan.FromHours(5)) : Task.CompletedTask;
        }
    }
}
