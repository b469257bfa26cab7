using System.Text.RegularExpressions;
using FloodActors.EntityFrameworkCore.Tests.Keeping;
using FloodActors.Jobs;
using Microsoft.Data.Sqlite;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace FloodActors.EntityFrameworkCore.Tests;

/// <summary>Rows and due messages wait while their topic's backlog is at its limit.</summary>
public sealed class FullTopicTests : OutboxTest
{
    private const string JobTopic = "flood-job.export";

    /// <summary>Jobs of 100 kB, of which the topic has room for about 31.</summary>
    private const int Count = 60;

    private static readonly DateTimeOffset Due = new(2000, 1, 31, 0, 0, 0, TimeSpan.Zero);

    private readonly WallClock _clock = new(Due.AddDays(-30));

    [Theory, InlineData(false), InlineData(true)]
    public async Task Rows_of_a_full_topic_wait_in_their_order_and_hold_up_no_others(bool keepsRows)
    {
        var shop = await StartAsync(keepsRows);
        await shop.SaveAsync(outbox => outbox.ScheduleAsync(JobTopic, "cancelled", Due, new() { Id = "a" }));
        await FillAsync(shop);

        await shop.SaveAsync(outbox => outbox.CancelScheduledAsync(JobTopic, "a"));
        await shop.CommitAsync("other topic");
        await Eventually.Holds(() => shop.Notes.Length == 1, "the other topic continues");
        Assert.Empty(await shop.Flood.Services.Schedule.ListAsync());
        var health = await shop.WaitForHealthAsync(HealthStatus.Degraded, "the outbox of ShopDb has no room for");
        Assert.Matches(
            $"waiting rows. The store has no room.*delete-group export --topic {JobTopic}", health.Description);
        Assert.Equal(0, shop.ReadGauges()["flood.outbox.rejected"]);
        Assert.Single(shop.Log.With("until the node has room"));

        await shop.Flood.ResumeGroupAsync("export", JobTopic);
        for (var number = Count; number < 2 * Count; number++) await EnqueueAsync(shop, number);
        await ExpectJobsAsync(shop, 2 * Count);
        await shop.WaitForHealthAsync(HealthStatus.Healthy);
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task Row_of_a_job_creates_the_group_whose_worker_has_never_started(bool isScheduled)
    {
        var web = await Build(configure: services => services.AddFloodJob<Export>("export")).StartAsync();
        var job = new Export("report");
        await web.SaveAsync(outbox => isScheduled
            ? ((IFloodJobOutbox)outbox).ScheduleAsync(job, DateTimeOffset.MaxValue)
            : ((IFloodJobOutbox)outbox).EnqueueAsync(job));

        await Eventually.HoldsAsync(
            async () => (await web.Flood.GetGroupsAsync()).Any(group => group is { Name: "export", Topic: JobTopic }),
            "the job's group exists");
    }

    [Fact]
    public async Task Successor_with_an_empty_store_publishes_the_kept_rows_before_the_waiting_ones()
    {
        var first = await StartAsync(keepsRows: true);
        await FillAsync(first);
        await first.DisposeAsync();

        await ExpectJobsAsync(await StartAsync(keepsRows: true, isPaused: false), Count);
    }

    [Fact]
    public async Task Row_that_finds_room_does_not_overtake_an_earlier_row_of_its_batch()
    {
        var validator = new NoteObserver();
        var shop = await StartAsync(keepsRows: false, configure: services => services.Configure<FloodHostingOptions>(
            options => options.Configure = settings => settings with { Validator = validator }));
        var jobs = shop.Services.GetRequiredService<IFloodJobs>();
        var accepted = 0;
        while (await Record.ExceptionAsync(() => jobs.EnqueueAsync(JobOf(accepted))) is null) accepted++;
        var backlogs = await shop.Flood.Invoke(node => node.State.Backlogs);
        // A validator runs in the node, so the room appears exactly between two appends.
        validator.OnNote = () => backlogs.EndMeasurement(new Dictionary<string, (string, long)?>());

        await shop.SaveAsync(async outbox =>
        {
            await ((IFloodJobOutbox)outbox).EnqueueAsync(JobOf(accepted));
            await outbox.PublishAsync("notes", "between");
            await ((IFloodJobOutbox)outbox).EnqueueAsync(JobOf(accepted + 1));
        });
        await Eventually.Holds(() => shop.Notes.Length == 1, "the batch is relayed");
        await shop.Flood.ResumeGroupAsync("export", JobTopic);

        await ExpectJobsAsync(shop, accepted + 2);
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task Poll_passes_no_waiting_row_and_sorts_no_row(bool keepsRows)
    {
        var shop = await StartAsync(keepsRows);
        await FillAsync(shop);
        var poll = new TaskCompletionSource<string>();
        shop.Faults.Before = command =>
        {
            if (command.CommandText.Contains("\"KeptBy\" <> @", StringComparison.Ordinal))
                poll.TrySetResult(command.CommandText);
            return Task.CompletedTask;
        };

        await using var connection = new SqliteConnection(ConnectionString());
        await connection.OpenAsync();
        var text = Regex.Replace(await poll.Task.WaitAsync(Eventually.DefaultTimeout), @"@\w+", "1");
        await using var explain = new SqliteCommand($"EXPLAIN QUERY PLAN {text}", connection);
        await using var plan = await explain.ExecuteReaderAsync();
        Assert.True(await plan.ReadAsync());
        Assert.Matches(@"^SEARCH .* USING INDEX .*KeptBy<\?", plan.GetString(3));
        Assert.False(await plan.ReadAsync(), "The poll sorts its rows.");
    }

    [Fact]
    public async Task Due_messages_of_a_full_topic_stay_in_the_schedule_and_follow_in_the_order_of_their_times()
    {
        var shop = await StartAsync(keepsRows: false);
        var jobs = shop.Services.GetRequiredService<IFloodJobs>();
        for (var number = Count - 1; number >= 0; number--)
            await jobs.ScheduleAsync(JobOf(number), Due.AddSeconds(number));
        _clock.Set(Due.AddSeconds(Count - 10));
        await shop.WaitForHealthAsync(HealthStatus.Degraded, "is due, and waits for room");
        await shop.Flood.Topic<string>("notes").ScheduleAsync("other topic", Due.AddSeconds(Count - 10));
        await Eventually.Holds(() => shop.Notes.Length == 1, "the other topic continues");

        await shop.Flood.ResumeGroupAsync("export", JobTopic);
        _clock.Set(Due.AddSeconds(Count));

        await ExpectJobsAsync(shop, Count);
    }

    private static Export JobOf(int number) => new($"{number}".PadRight(100_000));

    private static Task EnqueueAsync(Instance shop, int number) =>
        shop.SaveAsync(outbox => ((IFloodJobOutbox)outbox).EnqueueAsync(JobOf(number)));

    private async Task<Instance> StartAsync(
        bool keepsRows, bool isPaused = true, Action<IServiceCollection>? configure = null)
    {
        var shop = await Build(
            ["Isolated=true", $"NodeName={UniqueName("n")}", "Store:KeepBytes=4MiB"],
            services =>
            {
                services.AddSingleton<TimeProvider>(_clock).AddSingleton<Recorder<Export>>()
                    .AddFloodJob<Export, Recorder<Export>>("export", job => job with { OrderingKey = _ => "all" });
                configure?.Invoke(services);
            },
            keepsRows: keepsRows).StartAsync();
        if (!isPaused) return shop;
        await shop.WhenIdleAsync();
        await shop.Flood.PauseGroupAsync("export", topic: JobTopic);
        return shop;
    }

    private async Task FillAsync(Instance shop)
    {
        for (var number = 0; number < Count; number++) await EnqueueAsync(shop, number);
        await Eventually.HoldsAsync(
            async () =>
            {
                await using var db = Open();
                return await db.Outbox.OrderBy(row => row.Id).Select(row => row.Error).LastOrDefaultAsync() is not null;
            },
            "the last row waits");
    }

    private async Task ExpectJobsAsync(Instance shop, int count)
    {
        var calls = shop.Recorded<Export>().Calls;
        await Eventually.Holds(() => calls.Count >= count, "all jobs run");
        Assert.Equal(Numbers(count), calls.Select(call => call.Value.Text.TrimEnd()));
        await using var db = Open();
        await Eventually.HoldsAsync(
            () => db.Outbox.AllAsync(row => row.KeptBy == FloodOutboxMessage.Marker), "the rows are deleted");
    }

    private sealed class NoteObserver : IFloodValidator
    {
        public Action? OnNote { get; set; }

        public FloodVerdict Check(in FloodCandidate candidate)
        {
            if (candidate.Topic == "notes") OnNote?.Invoke();
            return FloodVerdict.Accept;
        }
    }
}
