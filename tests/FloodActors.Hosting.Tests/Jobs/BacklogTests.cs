using System.Diagnostics.Metrics;
using FloodActors.Groups.Records;
using FloodActors.Jobs;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace FloodActors.Hosting.Tests;

/// <summary>Accepted work is never deleted. When a store has no room, new work is refused.</summary>
public sealed class BacklogTests : EnqueueTest
{
    private const string Topic = "flood-job.import";
    private const int KeepBytes = 2 << 20;

    /// <summary>MaxLag shrinks with the store. Otherwise a worker would get deleted jobs from memory.</summary>
    private static readonly (string, string)[] SmallStore =
    [
        ("Store:KeepBytes", $"{KeepBytes}"), ("Capacity", "10"), ("MaxLag", $"{KeepBytes / 2}"),
        ("MaxMessageSize", "64KiB"),
    ];

    private static readonly string Padding = new('x', 20_000);

    [Fact]
    public async Task Jobs_outlive_other_traffic_before_their_worker_has_ever_started()
    {
        var producer = await StartAsync(AddProducer, SmallStore);
        var jobs = new List<(object, MessageId)>();
        for (var i = 0; i < 50; i++)
        {
            jobs.Add(await EnqueueAsync(producer, new Import(i)));
            await FillAsync(producer, KeepBytes / 10);
        }
        Assert.InRange((await FloodOf(producer).StatsAsync()).Store!.Bytes, KeepBytes / 2, KeepBytes * 3 / 2);
        Assert.Equal(jobs.Count, await CountJobsAsync(producer));

        var worker = await StartAsync(AddWorker, SmallStore);
        await ExpectAsync([.. jobs]);
        Assert.Empty(Log.Warnings);
        await FillUntilAsync(producer, async () => await CountJobsAsync(producer) + await CountJobsAsync(worker) == 0);
    }

    [Fact, Trait("Tier", "Integration")]
    public async Task Jobs_outlive_KeepFor_before_their_worker_has_ever_started()
    {
        var producer = await StartAsync(
            AddProducer, ("Store:KeepFor", "1m"), ("Capacity", "10"), ("CatchUpWindow", "0s"));
        var jobs = new List<(object, MessageId)>();
        for (var i = 0; i < 10; i++) jobs.Add(await EnqueueAsync(producer, new Import(i)));
        await FloodOf(producer).Topic<int>("later").PublishAsync(1);

        // An idle store applies retention only once a minute, so another topic keeps it busy.
        using var traffic = new PeriodicTimer(TimeSpan.FromSeconds(1));
        await Eventually.HoldsAsync(
            async () =>
            {
                await traffic.WaitForNextTickAsync();
                await FillAsync(producer, Padding.Length);
                return !await FloodOf(producer).ReadAsync(new() { Topic = "later" }).AnyAsync();
            },
            "a message that followed the jobs has expired");
        Assert.Equal(jobs.Count, await CountJobsAsync(producer));

        await StartAsync(AddWorker);
        await ExpectAsync([.. jobs]);
    }

    [Fact]
    public async Task Scheduling_creates_the_group()
    {
        var producer = await StartAsync(AddProducer);
        await JobsOf(producer).ScheduleAsync(new Import(1), DateTimeOffset.UtcNow.AddDays(1));
        Assert.Contains(await FloodOf(producer).GetGroupsAsync(), group => group is { Name: "import", Topic: Topic });
    }

    [Fact]
    public async Task Full_topic_refuses_jobs_after_a_warning_while_other_topics_continue()
    {
        var producer = await StartAsync(
            services => AddProducer(services.AddFloodJob<SendWelcome, Handler<SendWelcome>>("welcome")), SmallStore);
        var jobs = new List<(object, MessageId)>();
        while (jobs.Count * Padding.Length < KeepBytes * 0.4) jobs.Add(await EnqueueLargeAsync());
        const string Command = $"flood delete-group import --topic {Topic}";
        await Eventually.HoldsAsync(
            async () => (await producer.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync())
                .Entries["flood-live"].Description!.Contains(Command, StringComparison.Ordinal),
            "the health check names the group");

        var refusal = await Assert.ThrowsAsync<FloodRejectedException>(async () =>
        {
            while (jobs.Count * Padding.Length < KeepBytes) jobs.Add(await EnqueueLargeAsync());
        });
        Assert.Equal(RejectReason.BacklogFull, refusal.Rejection.Reason);
        Assert.Contains(Command, refusal.Message, StringComparison.Ordinal);
        Assert.InRange(jobs.Count * Padding.Length, KeepBytes * 0.7, KeepBytes * 0.8);
        await FillAsync(producer, 3 * KeepBytes);
        jobs.Add(await EnqueueAsync(producer, new SendWelcome(1)));

        await StartAsync(AddWorker, SmallStore);
        await ExpectAsync([.. jobs]);
        await Eventually.HoldsAsync(
            async () => (await FloodOf(producer).Services.Ledger.DescribeLargeBacklogsAsync()).Count == 0,
            "the topic has room again");
        await ExpectAsync([.. jobs, await EnqueueLargeAsync()]);

        Task<(object, MessageId)> EnqueueLargeAsync() => EnqueueAsync(producer, new Import(jobs.Count, Padding));
    }

    [Fact]
    public async Task Gauge_of_the_alert_names_the_group_while_its_topic_still_has_room()
    {
        var producer = await StartAsync(services => services.AddFloodJob<Import>("gauged"), SmallStore);
        var usage = 0.0;
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, subscriber) =>
        {
            if (instrument.Name == "flood.store.backlog_usage") subscriber.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<double>((_, value, tags, _) =>
        {
            if (tags is [.., ("flood.group", "gauged"), ("flood.topic", "flood-job.gauged")]) usage = value;
        });
        listener.Start();

        for (var i = 0; i * Padding.Length < KeepBytes * 0.4; i++) await EnqueueAsync(producer, new Import(i, Padding));

        await Eventually.Holds(
            () =>
            {
                listener.RecordObservableInstruments();
                return usage is >= 0.5 and < 0.7;
            },
            "the gauge reaches the alert's threshold");
    }

    [Fact]
    public async Task One_long_job_neither_blocks_its_topic_nor_retains_the_finished_jobs()
    {
        var gate = new TaskCompletionSource();
        var producer = await StartAsync(AddProducer, SmallStore);
        var worker = await StartAsync(
            services => services.AddSingleton(gate).AddFloodJob<Import, GatedHandler>("import"), SmallStore);
        var first = await JobsOf(producer).EnqueueAsync(new Import(0));
        for (var number = 1; number * Padding.Length < 3 * KeepBytes; number++)
        {
            await EnqueueAsync(number % 2 == 0 ? producer : worker, new Import(number, Padding));
            await Eventually.Holds(() => Calls.Count == number, "the job runs");
        }
        await FillUntilAsync(producer, async () => await CountJobsAsync(producer) + await CountJobsAsync(worker) == 2);
        Assert.Equal(JobState.Running, Assert.Single((await JobsOf(producer).GetStatusAsync(first)).Groups).State);
        gate.SetResult();
    }

    [Fact]
    public async Task Cancellation_lasts_as_long_as_its_job()
    {
        var producer = await StartAsync(AddProducer, SmallStore);
        var kept = await EnqueueAsync(producer, new Import(1));
        var cancelled = await EnqueueAsync(producer, new Import(2));
        await JobsOf(producer).CancelAsync(cancelled.Id);
        await FillAsync(producer, 3 * KeepBytes);
        await StartAsync(AddWorker, SmallStore);
        await ExpectAsync(kept);
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Deletion_ends_only_the_jobs_before_it(bool hasOperatorStore)
    {
        var producer = await StartAsync(AddProducer, SmallStore);
        var (_, ended) = await EnqueueAsync(producer, new Import(1));
        var client = hasOperatorStore ? producer : await StartAsync(_ => { }, ("Store:Path", ""));
        Assert.True(await FloodOf(client).DeleteGroupAsync(Topic, "import"));
        Assert.Empty(await FloodOf(producer).GetGroupsAsync());
        Assert.Equal(JobState.Discarded, Assert.Single((await JobsOf(producer).GetStatusAsync(ended)).Groups).State);

        var later = await EnqueueAsync(producer, new Import(2));
        await FillAsync(producer, hasOperatorStore ? 3 * KeepBytes : 0);
        await StartAsync(AddWorker, SmallStore);
        await ExpectAsync(later);
    }

    [Fact, Trait("Tier", "Integration")]
    public async Task Job_that_a_deletion_has_missed_creates_its_group_again()
    {
        var producer = await StartAsync(AddProducer);
        var flood = FloodOf(producer);
        await EnqueueAsync(producer, new Import(1));
        await Eventually.Holds(() => flood.Services.Retention.HasJobs, "the store knows the group");
        Assert.True(await flood.DeleteGroupAsync(Topic, "import"));
        // This is how a job arrives from a node that had not learnt of the deletion.
        await flood.Topic<Import>(Topic).AppendAsync(new Import(2)).OrThrow();
        await Eventually.HoldsAsync(async () => await flood.GetGroupsAsync() is [{ Lag: 1 }], "the group is back");
    }

    [Fact, Trait("Tier", "Integration")]
    public async Task Group_with_a_backlog_and_only_an_expiring_checkpoint_is_made_permanent()
    {
        var flood = FloodOf(await StartAsync(_ => { }));
        await flood.Topic<int>("orders").PublishAsync(1);
        var checkpoint = new CheckpointDto(7, "old", new MessageIdRangeSet().Encode(), 0, 0, 0, 0, 0, [], []);
        await GroupValueDto.TopicOf(flood).AppendAsync(
            new("billing") { Topic = "orders", Checkpoint = checkpoint },
            new AppendOptions
            {
                Key = ConsumerGroupKeyFormat.Checkpoint(ConsumerGroupKeyFormat.Hash("orders", "billing"), 7),
                Lifetime = TimeSpan.FromSeconds(30),
            }).OrThrow();
        await Eventually.HoldsAsync(
            async () => (await flood.Services.Ledger.GroupsOfAsync("orders"))["billing"].Lifetime.TotalDays > 36_000,
            "the group no longer expires");
    }

    [Theory]
    [InlineData("orders", "orders", true), InlineData("orders.*", "orders.eu", true)]
    [InlineData("orders", "prices", false), InlineData("orders.*", "prices", false)]
    public async Task Publish_waits_for_the_disk_only_if_its_topic_is_awaited(string read, string topic, bool waits)
    {
        var flood = FloodOf(await StartAsync(_ => { }));
        await using var reader =
            await flood.Topic<int>(read).SubscribeAsync(_ => Task.CompletedTask, new() { DurableName = "billing" });
        Assert.Equal(waits, await WaitsForDiskAsync(flood, topic, null));
        Assert.False(await WaitsForDiskAsync(flood, topic, DurabilityLevel.InMemory));
    }

    [Fact]
    public async Task Publish_waits_for_the_disk_if_the_group_runs_on_another_node()
    {
        var flood = FloodOf(await StartAsync(_ => { }));
        await using var member = await FloodOf(await StartAsync(_ => { })).Topic<int>("orders")
            .ConsumeAsync("billing", _ => Task.CompletedTask);
        await Eventually.HoldsAsync(() => WaitsForDiskAsync(flood, "orders", null), "the publisher knows the group");
    }

    [Fact]
    public async Task Publish_to_a_groups_topic_waits_for_the_disk_of_a_linked_peer()
    {
        var (flood, peer) = (FloodOf(await StartAsync(_ => { })), FloodOf(await StartAsync(_ => { })));
        await using var member = await flood.Topic<int>("orders").ConsumeAsync("billing", _ => Task.CompletedTask);
        // The wait for a peer is bounded, so a stalled machine may need another round.
        await Eventually.HoldsAsync(
            () => WaitsForDiskAsync(flood, "orders", null, peer), "the peer has stored each acknowledged message");
    }

    private static async Task<bool> WaitsForDiskAsync(
        Flood flood, string topic, DurabilityLevel? durability, Flood? peer = null)
    {
        var options = new PublishOptions { Durability = durability };
        for (var i = 0; i < 50; i++)
        {
            var id = await flood.Topic<int>(topic).PublishAsync(i, options);
            if (!await (peer ?? flood).Invoke(node => node.State.Log
                .Read(node.State.Log.First, node.State.StoredLog.Durable).Any(message => message.Id == id)))
                return false;
        }
        return true;
    }

    private static void AddProducer(IServiceCollection services) => services.AddFloodJob<Import>("import");

    private static void AddWorker(IServiceCollection services) =>
        services.AddFloodJob<Import, Handler<Import>>("import");

    private static async Task<(object Job, MessageId Id)> EnqueueAsync(IHost host, object job) =>
        (job, await JobsOf(host).EnqueueAsync(job));

    private static async Task<int> CountJobsAsync(IHost host)
    {
        using var file = FloodLogFile.Open(FloodOf(host).Settings.StorePath);
        return await file.ReadAsync(new() { Topic = Topic }).CountAsync();
    }

    private static async Task FillAsync(IHost host, int bytes)
    {
        var (traffic, onDisk) = (FloodOf(host).Topic<string>("traffic"), DurabilityLevel.OnDisk);
        for (; bytes > 0; bytes -= 10 * Padding.Length)
            await Task.WhenAll(
                Enumerable.Range(0, 10).Select(_ => traffic.PublishAsync(Padding, new() { Durability = onDisk })));
    }

    private static Task FillUntilAsync(IHost host, Func<Task<bool>> isDone) => Eventually.HoldsAsync(
        async () =>
        {
            await FillAsync(host, KeepBytes / 4);
            await Task.Delay(100);
            return await isDone();
        },
        "retention deletes the finished jobs");

    public sealed record Import(int Number, string Data = "");

    private sealed class GatedHandler(EnqueueTest test, TaskCompletionSource gate) : IFloodHandler<Import>
    {
        public Task HandleAsync(MessageContext<Import> context) =>
            context.Value.Number == 0 ? gate.Task : new Handler<Import>(test).HandleAsync(context);
    }
}
