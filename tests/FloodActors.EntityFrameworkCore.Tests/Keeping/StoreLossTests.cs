using System.Data.Common;
using FloodActors.Jobs;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace FloodActors.EntityFrameworkCore.Tests.Keeping;

/// <summary>Tests which rows are kept, and what a new flood does with them.</summary>
[Trait("Tier", "Integration")]
public class StoreLossTests : KeptRowTest
{
    [Fact]
    public async Task New_flood_gets_the_unfinished_work_and_nothing_else()
    {
        var first = await StartAsync(Worker.ByName, Expiring, configure: StopAtOnce);
        await PublishAsync(first, "finished", "running", "postponed", "dead", "unwanted");
        await RemindAsync(first, "later", NextMonth);
        await RemindAsync(first, "cancelled", NextMonth);
        await RemindAsync(first, "old text", NextMonth, id: "replaced");
        await RemindAsync(first, "new text", NextMonth, id: "replaced");
        await CancelAsync(first, "cancelled");
        await WaitForKeptAsync(6);
        var queue = first.Flood.GroupDeadLetters(Topic, "workers");
        await Eventually.HoldsAsync(async () => (await queue.ListAsync()).Count == 2, "two dead letters exist");
        var unwanted = (await queue.ListAsync()).Single(letter => letter.Message.AsText().Contains("unwanted"));
        await queue.DiscardAsync(unwanted.Message.Id);
        await WaitForKeptAsync(5);
        await CrashAsync(first);

        var clock = new WallClock(NextMonth.AddDays(1));
        var second = await StartAsync(lease: Expiring, settings: ["Isolated=true"], configure: Using(clock));
        await WaitForKeptAsync(0);
        Assert.Equal(["dead", "later", "new text", "postponed", "running"], WorkerOf(second).Calls.Order());
    }

    [Fact]
    public async Task Cancelled_job_that_no_member_has_reached_does_not_run_after_the_loss()
    {
        var web = await Build(configure: services => services.AddFloodJob<Export>("export"), keepsRows: true)
            .StartAsync();
        var cancelled = default(MessageId);
        await web.SaveAsync(async outbox =>
        {
            cancelled = await ((IFloodJobOutbox)outbox).EnqueueAsync(new Export("cancelled"));
            await ((IFloodJobOutbox)outbox).EnqueueAsync(new Export("wanted"));
        });
        await WaitForKeptAsync(2);
        Assert.Equal(JobCommandOutcome.Requested, (await new FloodJobClient(web.Flood).CancelAsync(cancelled)).Outcome);
        await web.DisposeAsync();

        var worker = await StartAsync();
        await WaitForKeptAsync(0);
        Assert.Equal(["wanted"], WorkerOf(worker).Exports);
    }

    [Fact]
    public async Task Kept_rows_precede_new_ones_of_their_key_also_beyond_the_watched_window()
    {
        string[] values = [.. Numbers(120).Select(number => $"k{number}")];
        var first = await StartAsync(_ => throw new RetryAfterException(TimeSpan.FromDays(1)), maxRowsPerTopic: 20);
        await PublishAsync(first, values[..100]);
        await WaitForKeptAsync(100);
        await WaitForGaugeAsync(first, "kept", 20);
        await first.DisposeAsync();

        var writer = Build(keepsRows: true);
        await PublishAsync(writer, values[100..]);
        var second = await StartAsync(maxRowsPerTopic: 20);
        await WaitForKeptAsync(0);
        Assert.Equal(values, WorkerOf(second).Calls);
    }

    [Fact]
    public async Task Overdue_reminder_is_not_sent_if_its_cancellation_is_many_rows_behind_it()
    {
        var first = await StartAsync();
        await RemindAsync(first, "cancelled", NextMonth);
        await WaitForKeptAsync(1);
        await first.DisposeAsync();
        var writer = Build(keepsRows: true);
        await writer.CommitAsync(Numbers(2 * OutboxRelay.MaxBatchRows));
        await CancelAsync(writer, "cancelled");

        var second = await StartAsync(settings: ["Isolated=true"], configure: Using(new(NextMonth.AddDays(1))));
        await WaitForKeptAsync(0);
        await second.WhenIdleAsync();
        Assert.Empty(WorkerOf(second).Calls);
    }

    [Fact]
    public async Task Reminders_that_are_not_due_return_without_a_change_of_their_rows_and_can_be_cancelled()
    {
        var first = await StartAsync();
        await first.SaveAsync(async outbox =>
        {
            foreach (var id in Numbers(2500)) await outbox.ScheduleAsync(Topic, id, NextMonth, new() { Id = id });
        });
        await WaitForKeptAsync(2500);
        await first.DisposeAsync();

        var updates = new DatabaseFaults { FailingText = "SET \"KeptBy\"" };
        var second = await StartAsync(configure: services => services
            .AddDbContext<ShopDb>(options => Use(options).AddInterceptors(updates)));
        await second.WhenIdleAsync();
        Assert.Equal((2500, 0), ((await second.Flood.Services.Schedule.ListAsync()).Count, updates.Count));
        updates.FailingText = null;
        await CancelAsync(second, "7");
        await WaitForKeptAsync(2499);
    }

    [Fact]
    public async Task Reminder_that_is_restored_beside_the_relay_is_not_marked_as_new_even_if_it_is_due_soon()
    {
        string[] sameStore = [$"Store:Path={Folder}/lasting.db"];
        var first = await StartAsync(Worker.ByName, settings: sameStore);
        await SweepAsync(first, kept: 0);
        await InsertAsync(first, outbox => outbox.ScheduleAsync(Topic, "lacking", DateTimeOffset.UtcNow));
        await PublishAsync(first, "postponed");
        await WaitForKeptAsync(2);
        await first.DisposeAsync();

        // The relay would take a new row for one that has committed late, and let it win against its cancellation.
        var updates = new DatabaseFaults { FailingText = "SET \"KeptBy\"" };
        var second = await StartAsync(Worker.ByName, settings: sameStore, configure: services => services
            .AddDbContext<ShopDb>(options => Use(options).AddInterceptors(updates)));
        await Eventually.Holds(() => updates.Count > 0 || WorkerOf(second).Calls.Contains("lacking"), "it is restored");
        Assert.Equal(0, updates.Count);
    }

    [Fact]
    public async Task Reminder_that_is_cancelled_during_its_restore_stays_cancelled()
    {
        string[] sameStore = [$"Store:Path={Folder}/lasting.db"];
        var first = await StartAsync(settings: sameStore);
        await RemindAsync(first, "earlier", NextMonth, id: "one");
        await WaitForKeptAsync(1);
        await InsertAsync(first, outbox => outbox.ScheduleAsync(Topic, "later", NextMonth, new() { Id = "one" }));
        await first.DisposeAsync();

        // The schedule has the earlier version, so the restorer marks the later row as new.
        var freezer = new DatabaseFreezer(Marking);
        var second = await StartAsync(settings: sameStore, configure: Intercepting(freezer.Faults));
        await Eventually.Holds(() => freezer.IsFrozen, "the restorer is about to mark the row");
        await CancelAsync(second, "one");
        await Task.WhenAny(freezer.FirstChange, Task.Delay(TimeSpan.FromSeconds(1)));
        await freezer.ThawAsync(Task.CompletedTask);

        await second.WhenIdleAsync();
        Assert.Empty(await second.Flood.Services.Schedule.ListAsync());
        await WaitForKeptAsync(0);
    }

    [Fact]
    public async Task Cancellation_that_is_restored_beside_the_relay_does_not_cancel_a_later_reminder()
    {
        string[] sameStore = [$"Store:Path={Folder}/lasting.db"];
        var first = await StartAsync(Worker.ByName, settings: sameStore);
        await SweepAsync(first, kept: 0);
        await InsertAsync(first, outbox => outbox.CancelScheduledAsync(Topic, "one"));
        await PublishAsync(first, "postponed");
        await WaitForKeptAsync(2);
        await first.DisposeAsync();

        // Hold the restorer after it has found the cancellation, whether it then marks the row or reads it again.
        var freezer = new DatabaseFreezer(Marking, "Id\" >= ");
        var second = await StartAsync(Worker.ByName, settings: sameStore, configure: Intercepting(freezer.Faults));
        await Eventually.Holds(() => freezer.IsFrozen, "the restorer has found the cancellation");
        await RemindAsync(second, "one", NextMonth);
        await WaitForKeptAsync(3);
        await freezer.ThawAsync(Task.CompletedTask);

        await second.WhenIdleAsync();
        Assert.Single(await second.Flood.Services.Schedule.ListAsync());
        await WaitForKeptAsync(2);
    }

    [Fact]
    public async Task Kept_reminder_that_the_flood_has_not_applied_is_not_rewritten_as_a_message_that_is_due()
    {
        var freezer = new DatabaseFreezer("Id\" >= ");
        var holder = await StartAsync(configure: Intercepting(freezer.Faults));
        await Eventually.Holds(() => freezer.IsFrozen, "the restorer has ended, and the first sweep has not begun");
        await InsertAsync(holder, outbox => outbox.ScheduleAsync(Topic, "next month", NextMonth));
        await freezer.ThawAsync(Task.CompletedTask);
        await SweepAsync(holder, kept: 1);
        await holder.DisposeAsync();

        var successor = await StartAsync();
        await successor.WhenIdleAsync();
        Assert.Single(await successor.Flood.Services.Schedule.ListAsync());
    }

    [Fact]
    public async Task Dead_letter_of_a_reminder_returns_although_its_id_has_been_scheduled_again()
    {
        var first = await StartAsync(Worker.ByName);
        await RemindAsync(first, "dead", DateTimeOffset.UtcNow, id: "one");
        await WaitForCallsAsync(first, "dead");
        await RemindAsync(first, "next", NextMonth, id: "one");
        await SweepAsync(first, kept: 2);
        await first.DisposeAsync();

        var second = await StartAsync();
        await WaitForKeptAsync(1);
        Assert.Equal(["dead"], WorkerOf(second).Calls);
        Assert.Equal("one", Assert.Single(await second.Flood.Services.Schedule.ListAsync()).Id);
    }

    [Fact]
    public async Task New_rows_wait_in_the_table_while_too_many_await_their_first_sweep()
    {
        var instance = await StartAsync(maxUnsweptRows: 2);
        var (isDeleting, mayDelete) = (new TaskCompletionSource(), new TaskCompletionSource());
        instance.Faults.Before = command =>
        {
            if (!command.CommandText.StartsWith("DELETE", StringComparison.Ordinal)) return Task.CompletedTask;
            isDeleting.TrySetResult();
            return mayDelete.Task.WaitAsync(Eventually.DefaultTimeout);
        };
        await PublishAsync(instance, "first");
        await isDeleting.Task.WaitAsync(Eventually.DefaultTimeout);
        await PublishAsync(instance, "second", "third");
        await WaitForKeptAsync(3);

        await PublishAsync(instance, "late");
        await Task.Delay(500);
        Assert.Equal(FloodOutboxMessage.NoRelay, (await RowsAsync())[^1].KeptBy);
        mayDelete.SetResult();
        await WaitForCallsAsync(instance, "late");
    }

    [Fact]
    public async Task Job_that_is_cancelled_by_its_id_loses_its_row()
    {
        var shop = await StartAsync();
        await shop.Flood.PauseGroupAsync("export");
        List<MessageId> ids = [];
        await shop.SaveAsync(async outbox =>
        {
            ids.Add(await ((IFloodJobOutbox)outbox).EnqueueAsync(new Export("now")));
            ids.Add(await ((IFloodJobOutbox)outbox).ScheduleAsync(new Export("later"), NextMonth));
        });
        await WaitForKeptAsync(2);
        foreach (var id in ids) await new FloodJobClient(shop.Flood).CancelAsync(id);
        await WaitForKeptAsync(0);
        Assert.Empty(WorkerOf(shop).Exports);
    }

    [Fact]
    public async Task Failover_publishes_no_row_again_even_beyond_the_deduplication_window()
    {
        string[] small = ["Seen:MaxCount=1000", "Capacity=10"];
        var first = await StartAsync(Worker.ByName, settings: small);
        await PublishAsync(first, "postponed", "dead");
        await RemindAsync(first, "later", NextMonth);
        await WaitForCallsAsync(first, "postponed", "dead");
        var second = await StartAsync(Worker.ByName, settings: [first.AsPeer, .. small]);
        await Eventually.Holds(() => first.Relay?.Members.Count == 2, "both take part");
        foreach (var number in Numbers(5000)) await first.Flood.Topic<string>("other").PublishAsync(number);
        await first.DisposeAsync();

        await SweepAsync(second, kept: 3);
        Assert.Empty(WorkerOf(second).Calls);
        Assert.Equal(2, await second.Flood.ReadAsync(new FloodRange { Topic = Topic }).CountAsync());
    }

    [Fact]
    public async Task Graceful_stop_keeps_the_lease_until_its_running_job_is_finished_and_swept()
    {
        var release = new TaskCompletionSource();
        var first = await StartAsync(_ => release.Task);
        await SweepAsync(first, kept: 0);
        await PublishAsync(first, "long");
        await WaitForCallsAsync(first, "long");
        var second = await StartAsync();
        await WaitUntilExcludedAsync(second);
        var stopping = first.DisposeAsync().AsTask();
        await second.CommitAsync("relayed during the stop");
        await WaitForKeptAsync(1);
        Assert.Empty(second.Notes);
        release.SetResult();
        await stopping;

        await SweepAsync(second, kept: 0);
        Assert.Empty(WorkerOf(second).Calls);
    }

    [Fact]
    public async Task Stop_that_interrupts_a_job_still_releases_the_lease()
    {
        var first = await StartAsync(Worker.ByName, configure: StopAtOnce);
        await PublishAsync(first, "running");
        await WaitForCallsAsync(first, "running");
        await first.DisposeAsync();
        await using (var db = Open())
            Assert.Equal("null", (await db.Set<FloodOutboxState>().SingleAsync(row => row.Name == "lease")).Value);
        await WaitForCallsAsync(await StartAsync(), "running");
    }

    [Fact]
    public async Task Kept_rows_are_no_backlog_and_the_store_needs_no_path()
    {
        var shop = await StartAsync(Worker.ByName, settings: ["Store:Path="]);
        await PublishAsync(shop, "postponed");
        await RemindAsync(shop, "later", NextMonth);
        await SweepAsync(shop, kept: 2);
        await WaitForGaugeAsync(shop, "kept", 2);
        await using (var db = Open())
            await db.Outbox.ExecuteUpdateAsync(set => set.SetProperty(row => row.CreatedAtUnixMs, 0));
        await shop.WhenIdleAsync();
        await using var table = await OutboxTable.OpenAsync<ShopDb>(shop.Services);
        Assert.Equal(new(0, 0, 0, TimeSpan.Zero), await table.MeasureAsync(keepsRows: true, default));
        Assert.Equal(2, (await shop.WaitForHealthAsync(HealthStatus.Healthy)).Data["outbox-ShopDb-kept"]);

        var folder = Path.GetDirectoryName(shop.Flood.Settings.StorePath);
        Assert.True(Directory.Exists(folder));
        await shop.DisposeAsync();
        await Eventually.Holds(() => !Directory.Exists(folder), "the temporary store is deleted");
    }

    [Fact]
    public async Task Row_waits_for_a_group_that_starts_with_the_host_and_one_without_a_group_goes()
    {
        var writer = Build(keepsRows: true);
        await writer.SaveAsync(outbox => outbox.PublishAsync("late", "value"));
        await writer.CommitAsync("no group");
        var (mayStart, joined) = (new TaskCompletionSource(), new TaskCompletionSource<GroupConsumer>());
        var starting = StartAsync(configure: services => services.AddHostedService(root => new StartUp(async () =>
        {
            await mayStart.Task;
            joined.SetResult(await root.GetRequiredService<Flood>().Topic<string>("late")
                .ConsumeAsync("late", _ => throw new DeadLetterException("No.")));
        })));
        await WaitForKeptAsync(2);
        mayStart.SetResult();
        var shop = await starting;
        await using var member = await joined.Task;
        await SweepAsync(shop, kept: 1);
        Assert.Contains(await RowsAsync(), row => row.Topic == "late");
    }

    [Fact]
    public async Task Rows_wait_for_another_services_group_through_a_loss_until_it_is_deleted()
    {
        var first = await StartAsync();
        var other = await Build([first.AsPeer], database: "other").StartAsync();
        await using (await other.Flood.Topic<string>(Topic).ConsumeAsync("audit", _ => Task.CompletedTask))
        {
            await PublishAsync(first, "both");
            await WaitForKeptAsync(0);
        }
        await other.DisposeAsync();
        await PublishAsync(first, "only ours");
        await SweepAsync(first, kept: 1);
        await first.DisposeAsync();

        var clock = new WallClock(DateTimeOffset.UtcNow);
        var second = await StartAsync(
            settings: ["Isolated=true", $"NodeName={UniqueName("n")}"], configure: Using(clock));
        await WaitForCallsAsync(second, "only ours");
        await SweepAsync(second, kept: 1);
        await WaitForGaugeAsync(second, "awaited work audit", 1);
        await WaitForGaugeAsync(second, "awaited work workers", 0);
        await second.WaitForHealthAsync(HealthStatus.Healthy);
        clock.Set(clock.GetUtcNow() + (3 * KeptRowReporter.StallThreshold));
        await second.WaitForHealthAsync(HealthStatus.Degraded, "keeps 1 row for the group 'audit' of the topic 'work'");

        Assert.True(await second.Flood.DeleteGroupAsync(Topic, "audit"));
        await WaitForKeptAsync(0);
        await second.WaitForHealthAsync(HealthStatus.Healthy);
        await second.DisposeAsync();
        var third = await StartAsync();
        await PublishAsync(third, "afterwards");
        await WaitForKeptAsync(0);
    }

    [Fact]
    public async Task Another_services_group_is_remembered_even_if_the_holder_crashes_at_its_first_row()
    {
        var first = await StartAsync();
        var other = await Build([first.AsPeer], database: "other").StartAsync();
        await using (await other.Flood.Topic<string>("foreign").ConsumeAsync("audit", _ => Task.CompletedTask))
            await Eventually.HoldsAsync(
                async () => (await first.Flood.GetGroupsAsync()).Any(group => group.Name == "audit"), "it is known");
        await other.DisposeAsync();
        first.Faults.FailingText = Marking;
        await first.SaveAsync(outbox => outbox.PublishAsync("foreign", "value"));
        await Eventually.HoldsAsync(
            async () => (await first.Flood.GetGroupsAsync()).Any(group => group is { Name: "audit", Lag: 1 }),
            "the row is published");
        await CrashAsync(first);

        var second = await StartAsync(lease: Expiring);
        await PublishAsync(second, "afterwards");
        await WaitForCallsAsync(second, "afterwards");
        await SweepAsync(second, kept: 1);
        Assert.Contains(await RowsAsync(), row => row.Topic == "foreign");
    }

    [Fact]
    public async Task Deleted_group_is_forgotten_even_if_no_row_has_waited_for_it()
    {
        var first = await StartAsync();
        await SweepAsync(first, kept: 0);
        await using (await first.Flood.Topic<string>("quiet").ConsumeAsync("audit", _ => Task.CompletedTask))
        {
            await first.SaveAsync(outbox => outbox.CancelScheduledAsync("quiet", "never scheduled"));
            await WaitForKeptAsync(0);
        }
        await Eventually.HoldsAsync(() => first.Flood.DeleteGroupAsync("quiet", "audit"), "the group is deleted");
        await first.DisposeAsync();

        var second = await StartAsync();
        await SweepAsync(second, kept: 0);
        Assert.DoesNotContain(await second.Flood.GetGroupsAsync(), group => group.Name == "audit");
    }

    [Fact]
    public async Task Group_that_is_deleted_while_the_relay_remembers_it_stays_deleted()
    {
        var shop = await StartAsync();
        await SweepAsync(shop, kept: 0);
        await (await shop.Flood.Topic<string>("quiet").ConsumeAsync("audit", _ => Task.CompletedTask)).DisposeAsync();
        var (reading, deleted) = (new TaskCompletionSource(), new TaskCompletionSource());
        shop.Faults.Before = command =>
            command.Parameters is [DbParameter { Value: "groups" }] && reading.TrySetResult()
                ? deleted.Task : Task.CompletedTask;

        await shop.SaveAsync(outbox => outbox.PublishAsync("quiet", "value"));
        await Eventually.Holds(() => reading.Task.IsCompleted, "the relay reads the list of groups");
        await Eventually.HoldsAsync(() => shop.Flood.DeleteGroupAsync("quiet", "audit"), "the group is deleted");
        deleted.SetResult();
        await WaitForKeptAsync(0);
    }

    [Fact]
    public async Task Deletion_of_a_jobs_group_ends_only_the_earlier_jobs()
    {
        var web = await Build(configure: services => services.AddFloodJob<Export>("export"), keepsRows: true)
            .StartAsync();
        await EnqueueAsync("earlier");
        await WaitForKeptAsync(1);

        await Eventually.HoldsAsync(
            () => web.Flood.DeleteGroupAsync("flood-job.export", "export"), "the group is deleted");
        await WaitForKeptAsync(0);
        await EnqueueAsync("later");
        await web.CommitAsync("no group");
        await WaitForKeptAsync(1);
        await web.DisposeAsync();

        var worker = await StartAsync();
        await WaitForKeptAsync(0);
        Assert.Equal(["later"], WorkerOf(worker).Exports);

        Task EnqueueAsync(string text) =>
            web.SaveAsync(outbox => ((IFloodJobOutbox)outbox).EnqueueAsync(new Export(text)));
    }

    [Fact]
    public async Task Job_waits_for_a_worker_that_has_never_started()
    {
        var web = await Build(configure: services => services.AddFloodJob<Export>("export"), keepsRows: true)
            .StartAsync();
        await web.SaveAsync(outbox => ((IFloodJobOutbox)outbox).EnqueueAsync(new Export("report")));
        await web.CommitAsync("no group");
        await WaitForKeptAsync(1);
        await web.DisposeAsync();
        var worker = await StartAsync();
        await WaitForKeptAsync(0);
        Assert.Equal(["report"], WorkerOf(worker).Exports);
    }

    [Fact]
    public async Task Restored_database_with_new_stores_runs_the_work_that_was_unfinished_at_the_backup()
    {
        var first = await StartAsync(Worker.ByName);
        await PublishAsync(first, "before", "dead");
        await WaitForCallsAsync(first, "before", "dead");
        await WaitForKeptAsync(1);
        var backup = await RowsAsync();
        WorkerOf(first).Handle = null;
        await first.Flood.GroupDeadLetters(Topic, "workers").RetryAsync();
        await PublishAsync(first, "postponed after the backup");
        await WaitForKeptAsync(0);
        await first.DisposeAsync();
        await using (var db = Open())
        {
            await db.Outbox.ExecuteDeleteAsync();
            db.AddRange(backup);
            await db.SaveChangesAsync();
        }

        var second = await StartAsync();
        await WaitForKeptAsync(0);
        Assert.Equal(["dead"], WorkerOf(second).Calls);
    }

    /// <summary>A sweep reports its counts after it has deleted its rows.</summary>
    private static Task WaitForGaugeAsync(Instance instance, string name, int value) => Eventually.Holds(
        () => instance.ReadGauges().GetValueOrDefault($"flood.outbox.{name}", -1) == value, $"{name} is {value}");

    private static Action<IServiceCollection> Using(WallClock clock) =>
        services => services.AddSingleton<TimeProvider>(clock);

    private static void StopAtOnce(IServiceCollection services) =>
        services.Configure<HostOptions>(options => options.ShutdownTimeout = TimeSpan.FromMilliseconds(100));

    private sealed class StartUp(Func<Task> start) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => start();

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
