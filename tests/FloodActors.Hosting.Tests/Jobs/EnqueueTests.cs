using System.Diagnostics;
using System.Text.Json.Serialization;
using System.Transactions;
using FloodActors.Jobs;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests <see cref="IFloodJobs"/>. The outbox's tests cover the due time, filters and traces.</summary>
public sealed partial class EnqueueTests : EnqueueTest
{
    private const string Topic = "flood-job.welcome";

    private static readonly SendWelcome Welcome = new(7);

    [Fact]
    public async Task Two_plain_records_with_equal_members_never_receive_each_other()
    {
        var jobs = JobsOf(await StartAsync(
            services => AddWelcome(services.AddFloodJob<CloseAccount, Handler<CloseAccount>>("close"))));

        var welcome = await jobs.EnqueueAsync(Welcome);
        await ExpectAsync((Welcome, welcome));
        await ExpectAsync((Welcome, welcome), (new CloseAccount(7), await jobs.EnqueueAsync(new CloseAccount(7))));
        Assert.Empty(Log.Warnings);
    }

    [Fact]
    public async Task Equal_jobs_are_separate_jobs_with_their_returned_ids_in_the_log_and_in_the_order_of_the_calls()
    {
        var host = await StartAsync(AddWelcome);
        var (jobs, dueAt) = (JobsOf(host), DateTimeOffset.UtcNow);

        var enqueued = await Task.WhenAll(Enumerable.Range(0, 50).Select(_ => jobs.EnqueueAsync(Welcome)));
        MessageId[] ids =
            [.. enqueued, await jobs.ScheduleAsync(Welcome, dueAt), await jobs.ScheduleAsync(Welcome, dueAt)];

        Assert.Distinct(ids);
        await ExpectAsync([.. ids.Select(id => ((object)Welcome, id))]);
        Assert.Equal(
            ids, await FloodOf(host).ReadAsync().Where(one => one.Topic == Topic).Select(one => one.Id).ToListAsync());
    }

    [Fact]
    public async Task Job_does_not_overtake_the_calls_that_have_waited_for_the_creation_of_its_group()
    {
        var host = await StartAsync(services => services.AddFloodJob<SendWelcome>("welcome"));
        var calls = Enumerable.Range(0, 500).Select(_ => JobsOf(host).EnqueueAsync(Welcome)).ToList();
        Assert.True(SpinWait.SpinUntil(
            () => FloodOf(host).Services.Retention.Protects(Topic, "welcome"), Eventually.DefaultTimeout));
        calls.Add(JobsOf(host).EnqueueAsync(Welcome));

        var ids = await Task.WhenAll(calls);
        Assert.Equal(ids, await FloodOf(host).ReadAsync(new() { Topic = Topic }).Select(one => one.Id).ToArrayAsync());
    }

    [Fact]
    public async Task Own_class_selects_the_job_before_the_declared_type()
    {
        var jobs = JobsOf(await StartAsync(
            services => AddWelcome(services.AddFloodJob<SendWelcomeBack, Handler<SendWelcomeBack>>("welcome-back"))));

        await ExpectAsync(
            (Welcome, await jobs.EnqueueAsync<object>(Welcome)),
            (new SendWelcomeBack(1), await jobs.EnqueueAsync<SendWelcome>(new SendWelcomeBack(1))),
            (new SendWelcome(2), await jobs.EnqueueAsync<SendWelcome>(new Proxy(2))));
    }

    [Fact]
    public async Task Registered_JSON_metadata_encodes_and_decodes_the_job()
    {
        var host = await StartAsync(
            services => AddWelcome(services.AddSingleton(FloodCodec.Json(JobJson.Default.SendWelcome))));

        await ExpectAsync((Welcome, await JobsOf(host).EnqueueAsync(Welcome)));
        var message = await FloodOf(host).ReadAsync().SingleAsync(one => one.Topic == Topic);
        Assert.Equal(7, message.AsJson().GetProperty("CUSTOMER").GetInt32());
    }

    [Fact]
    public async Task Scheduled_job_is_found_and_cancelled_by_its_id_alone_until_it_is_due()
    {
        var host = await StartAsync(AddWelcome);
        var (flood, dueAt) = (FloodOf(host), DateTimeOffset.UtcNow.AddDays(1));
        var (kept, cancelled) =
            (await JobsOf(host).ScheduleAsync(Welcome, dueAt), await JobsOf(host).ScheduleAsync(Welcome, dueAt));
        var published = await JobsOf(host).ScheduleAsync(Welcome, DateTimeOffset.UtcNow);
        await flood.Topic<int>("events").ScheduleAsync(1, dueAt, new() { Id = $"{new MessageId(1, 2)}" });

        Assert.Equal((Topic, dueAt), await flood.Services.Schedule.FindJobAsync(cancelled));
        Assert.True(await flood.CancelScheduledAsync(Topic, $"{cancelled}"));

        await ExpectAsync((Welcome, published));
        Assert.NotNull(await flood.Services.Schedule.FindJobAsync(kept));
        foreach (var id in new[] { cancelled, published, new MessageId(1, 2) })
            Assert.Null(await flood.Services.Schedule.FindJobAsync(id));
    }

    [Fact]
    public async Task Job_is_in_the_store_when_the_call_returns_and_a_lone_node_awaits_no_peer()
    {
        var host = await StartAsync(services => services.AddFloodJob<SendWelcome>("welcome"));
        using var file = FloodLogFile.Open(FloodOf(host).Settings.StorePath);

        // With a wait of two seconds for each job, the loop would exceed the timeout.
        await EnqueueAllAsync().WaitAsync(Eventually.DefaultTimeout);

        async Task EnqueueAllAsync()
        {
            for (var count = 0; count < Eventually.DefaultTimeout.TotalSeconds; count++)
            {
                var id = await JobsOf(host).EnqueueAsync(Welcome);
                Assert.True(await file.ReadAsync().AnyAsync(message => message.Id == id));
            }
        }
    }

    [Fact]
    public async Task Job_that_is_too_large_is_rejected()
    {
        var jobs = JobsOf(
            await StartAsync(services => services.AddFloodJob<string>("text"), ("MaxMessageSize", "4096")));

        await Assert.ThrowsAsync<FloodRejectedException>(() => jobs.EnqueueAsync(new string('x', 5000)));
        await Assert.ThrowsAsync<FloodRejectedException>(() => jobs.ScheduleAsync(new string('x', 5000), default));
    }

    [Fact, Trait("Tier", "Integration")]
    public async Task Service_that_only_enqueues_reaches_a_handler_that_starts_later_in_another_service()
    {
        var shop = await StartAsync(services => services.AddFloodJob<SendWelcome>("welcome"));
        var early = await JobsOf(shop).EnqueueAsync(Welcome);
        Assert.Empty(FloodOf(shop).GetLocalGroups());
        var waiting = await JobsOf(shop).ScheduleAsync(Welcome, DateTimeOffset.UtcNow.AddDays(1));

        var mail = await StartAsync(AddWelcome);

        await ExpectAsync(
            (Welcome, early), (Welcome, await JobsOf(shop).EnqueueAsync(Welcome)),
            (Welcome, await JobsOf(shop).ScheduleAsync(Welcome, DateTimeOffset.UtcNow)));
        await Eventually.HoldsAsync(
            async () => await FloodOf(mail).Services.Schedule.FindJobAsync(waiting) is not null,
            "the peer finds the job");
    }

    [Fact, Trait("Tier", "Integration")]
    public async Task Call_waits_for_a_linked_store_and_succeeds_if_that_store_is_frozen()
    {
        using var thawed = new ManualResetEventSlim();
        var shop = await StartAsync(services => services.AddFloodJob<SendWelcome>("welcome"));
        var mail = await StartAsync(services => AddWelcome(services.Configure<FloodHostingOptions>(
            options => options.Configure = settings => settings with { Validator = new Freezer(thawed) })));
        await TestHostHelpers.WaitUntilReady(mail);
        await FloodOf(shop).Topic<int>("linked").PublishAsync(1, new() { Durability = DurabilityLevel.OnPeers(1) });

        var started = Stopwatch.GetTimestamp();
        var enqueuing = JobsOf(shop).EnqueueAsync(Welcome);
        await Task.WhenAny(enqueuing);
        var waited = Stopwatch.GetElapsedTime(started);
        thawed.Set();

        // A slow machine only lengthens the wait, so this lower bound cannot fail by chance.
        Assert.True(waited > TimeSpan.FromSeconds(1), $"The call returned after {waited}.");
        await ExpectAsync((Welcome, await enqueuing));
    }

    [Fact, Trait("Tier", "Integration")]
    public async Task Frozen_store_delays_only_the_first_call_and_is_awaited_again_once_it_has_caught_up()
    {
        using var thawed = new ManualResetEventSlim();
        var shop = await StartAsync(services => services.AddFloodJob<SendWelcome>("welcome"));
        await TestHostHelpers.WaitUntilReady(await StartAsync(services => services.Configure<FloodHostingOptions>(
            options => options.Configure = settings => settings with { Validator = new Freezer(thawed) })));
        var other = FloodOf(shop).Topic<int>("other");
        await other.PublishAsync(0, new() { Durability = DurabilityLevel.OnPeers(1) });

        var enqueuing = EnqueueAllAsync().WaitAsync(Eventually.DefaultTimeout / 2);
        await Task.WhenAny(enqueuing);
        thawed.Set();
        await enqueuing;

        await FloodOf(shop).FlushAsync();
        var appended = await other.AppendAsync(1, new AppendOptions { Until = Nodes.Node.JobDurability });
        Assert.Equal(1, Assert.IsType<Appended>(appended).PeerDisks);

        // With a wait of two seconds for each job, the loop would exceed the timeout.
        async Task EnqueueAllAsync()
        {
            for (var count = 0; count < Eventually.DefaultTimeout.TotalSeconds / 2; count++)
                await JobsOf(shop).EnqueueAsync(Welcome);
        }
    }

    [Fact]
    public async Task Ambient_transaction_refuses_a_job_unless_the_caller_suppresses_it()
    {
        var jobs = JobsOf(await StartAsync(AddWelcome));
        MessageId deliberate;
        using (var transaction = new TransactionScope(TransactionScopeAsyncFlowOption.Enabled))
        {
            await AssertRefusedAsync(() => jobs.EnqueueAsync(Welcome));
            await AssertRefusedAsync(() => jobs.ScheduleAsync(Welcome, DateTimeOffset.UtcNow));
            using (new TransactionScope(TransactionScopeOption.Suppress, TransactionScopeAsyncFlowOption.Enabled))
                deliberate = await jobs.EnqueueAsync(Welcome);
            transaction.Complete();
            await AssertRefusedAsync(() => jobs.EnqueueAsync(Welcome));
        }

        await ExpectAsync((Welcome, deliberate), (Welcome, await jobs.EnqueueAsync(Welcome)));

        static async Task AssertRefusedAsync(Func<Task> call) => Assert.Contains(
            "IFloodJobOutbox", (await Assert.ThrowsAsync<InvalidOperationException>(call)).Message,
            StringComparison.Ordinal);
    }

    private static void AddWelcome(IServiceCollection services) =>
        services.AddFloodJob<SendWelcome, Handler<SendWelcome>>("welcome");

    public sealed record SendWelcomeBack(int Customer) : SendWelcome(Customer);

    private sealed record Proxy(int Customer) : SendWelcome(Customer);

    [JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseUpper)]
    [JsonSerializable(typeof(SendWelcome))]
    private sealed partial class JobJson : JsonSerializerContext;

    /// <summary>Blocks its node when a job arrives.</summary>
    private sealed class Freezer(ManualResetEventSlim thawed) : IFloodValidator
    {
        public FloodVerdict Check(in FloodCandidate candidate)
        {
            if (candidate.Topic == Topic) thawed.Wait();
            return FloodVerdict.Accept;
        }
    }
}
