using Microsoft.Extensions.Time.Testing;

namespace FloodActors.EntityFrameworkCore.Tests.Inbox;

/// <summary>Tests which handlers and messages an inbox covers, and how it combines with filters.</summary>
public sealed class InboxRegistrationTests : InboxTest
{
    [Theory]
    [InlineData("task", 4, "names 'task', but covers no handler class")]
    [InlineData("old", 4, "names 'old', but covers no handler class")]
    [InlineData("work", 257, "consumer name of 1 to 256 characters")]
    public async Task Consumer_name_that_cannot_take_effect_fails_the_start(string name, int length, string error)
    {
        var service = Build(_ => Task.CompletedTask, services => services
            .AddFloodConsumer<Worker, string>("jobs", "work").AddFloodSingleton<IdleTask>("task")
            .AddFloodInbox(Mapping(name, new string('n', length))));
        AssertContains(error, (await Assert.ThrowsAsync<FloodConfigurationException>(service.StartAsync)).Message);
    }

    [Theory, InlineData("subscription"), InlineData("group 'mail'")]
    public async Task Step_is_refused_if_another_handler_class_would_have_its_receipt(string other)
    {
        var service = await Build(Once(call => call.SaveAsync()), services =>
        {
            services.AddFloodConsumer<Worker, string>("jobs", "work", OneAttempt);
            if (other == "subscription")
                services.AddFloodInbox()
                    .AddFloodSubscriber<Recorder<string>, string>(">", new() { DurableName = "work" });
            else
                services.AddFloodInbox(Mapping("mail", "work"))
                    .AddFloodConsumer<Recorder<string>, string>("jobs", "mail");
        }).StartAsync();
        await service.RunAsync("a");
        var error = Assert.IsType<FloodConfigurationException>(service.Failures.Of("a"));
        AssertContains($"only one of the group 'work' of 'jobs' and the {other}", error.Message);
    }

    [Fact]
    public async Task Group_has_receipts_for_all_its_types_and_topics_and_a_group_that_never_calls_has_none()
    {
        var service = await Build(Once(call => call.SaveAsync()), services => services.AddFloodInbox()
            .AddFloodConsumer<EmptyStep<Paid>, Paid>("events", "orders")
            .AddFloodConsumer<EmptyStep<Shipped>, Shipped>("events", "orders")
            .AddFloodConsumer<Worker, string>("jobs", "orders")
            .AddFloodConsumer<Recorder<string>, string>("jobs", "plain")).StartAsync();
        await service.Flood.Topic<Paid>("events").PublishAsync(new Paid(1));
        await service.Flood.Topic<Shipped>("events").PublishAsync(new Shipped(1));
        await service.RunAsync("a");
        Assert.Equal(["a"], service.Notes);
        Assert.Equal(["orders", "orders", "orders"], (await ReceiptsAsync()).Select(receipt => receipt.Consumer));
    }

    [Fact]
    public async Task Filter_prepares_the_scope_before_the_context_is_created()
    {
        var handler = Once(call => call.SaveAsync($"{call.Db.Database.GetCommandTimeout()}"));
        var service = await Build(handler, services => services
            .AddFloodInbox().AddFloodConsumer<Worker, string>("jobs", "work").AddScoped<Tenant>()
            .AddScoped(scope =>
            {
                var db = Open();
                db.Database.SetCommandTimeout(scope.GetRequiredService<Tenant>().Id);
                return db;
            })
            .AddScoped<IFloodHandlerFilter>(scope => new Filter(next =>
            {
                scope.GetRequiredService<Tenant>().Id = 77;
                return next();
            }))).StartAsync();
        await service.RunAsync("a");
        await ExpectAsync(receipts: 1, "77");
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public async Task Filter_that_catches_a_failure_and_saves_or_retries_commits_nothing_of_that_attempt(bool retries)
    {
        var calls = 0;
        var service = await StartFilteredAsync(
            async call =>
            {
                await call.SaveAsync($"saved {++calls}");
                await call.Add($"added {calls}");
                await call.Outbox.PublishAsync("notes", $"note {calls}");
                if (calls == 1) throw new FormatException();
                await call.Db.SaveChangesAsync();
            },
            async (db, handler) =>
            {
                await Assert.ThrowsAsync<FormatException>(handler);
                await (retries ? handler() : db.SaveChangesAsync());
            });
        await service.RunAsync("a");
        await ExpectAsync(receipts: retries ? 1 : 0, retries ? ["saved 2", "added 2"] : []);
        Assert.Equal(retries ? ["note 2"] : [], service.Notes);
        Assert.Empty(service.Log.Warnings);
    }

    [Fact]
    public async Task Filter_with_a_transaction_of_its_own_gets_the_remedy()
    {
        var service = await StartFilteredAsync(call => call.SaveAsync(), async (db, handler) =>
        {
            await db.Database.BeginTransactionAsync();
            await handler();
        });
        await service.RunAsync("a");
        AssertContains("End that transaction", service.Failures.Of("a").Message);
    }

    [Fact]
    public async Task Commit_wakes_the_relay()
    {
        var service = await StartAsync(async call =>
        {
            await call.Outbox.PublishAsync("notes", "note");
            await call.Db.SaveChangesAsync();
        });
        var sender = service.Services.GetRequiredService<OutboxService<WorkDb>>().Waker;
        await Eventually.Holds(() => sender.RelayName is not null, "the outbox has its task");
        var listener = new RelayWaker { RelayName = "listener" };
        await using var listening = await listener.ListenAsync(service.Flood);
        sender.RelayName = listener.RelayName;
        await service.AppendAsync("a");
        await listener.WaitAsync(Timeout.InfiniteTimeSpan, default).WaitAsync(Eventually.DefaultTimeout);
        await ExpectAsync(receipts: 1);
    }

    [Fact]
    public async Task Insert_that_a_trigger_ignores_is_a_failure_and_not_a_duplicate()
    {
        await using var db = Open();
        await db.Database.ExecuteSqlRawAsync(
            "CREATE TRIGGER skip BEFORE INSERT ON FloodInbox BEGIN SELECT RAISE(IGNORE); END");
        var service = await StartAsync(call => call.SaveAsync());
        await service.RunAsync("a");
        AssertContains("has not inserted a receipt", service.Failures.Of("a").Message);
    }

    [Theory]
    [InlineData("content"), InlineData("sequence")]
    public async Task Equal_publishes_and_map_values_are_new_messages_also_on_a_new_node(string ids)
    {
        foreach (var _ in new[] { 1, 2 })
        {
            var service = await StartDurableAsync($"MessageId={ids}");
            var jobs = service.Flood.Topic<string>("jobs");
            await Task.WhenAll(jobs.PublishAsync("a"), jobs.PublishAsync("a"));
            foreach (var key in new[] { "x", "y" }) await jobs.AppendAsync("a", key);
            await service.WhenIdleAsync();
        }
        await Eventually.HoldsAsync(async () => (await ReceiptsAsync()).Count == 8, "every message is handled");
    }

    [Fact]
    public async Task Equal_append_after_the_deduplication_window_is_a_counted_duplicate()
    {
        var service = await StartDurableAsync("Seen:MaxCount=1000");
        await service.RunAsync("a");
        var filler = service.Flood.Topic<int>("filler");
        await Task.WhenAll(Enumerable.Range(0, 5000).Select(number => filler.AppendAsync(number)));
        await Eventually.HoldsAsync(
            async () =>
            {
                await service.RunAsync("a");
                return service.Duplicates() > 0;
            },
            "the node delivers the value again");
        await ExpectAsync(receipts: 1, "a");
    }

    [Fact]
    public async Task Test_clock_releases_postponed_and_rescheduled_messages_and_does_not_date_receipts()
    {
        var clock = new FakeTimeProvider();
        var (start, calls) = (clock.GetUtcNow(), 0);
        var service = await Build(
            Once(async call =>
            {
                await call.Add();
                if (++calls == 1) throw new RetryAfterException(TimeSpan.FromDays(1)) { CountsAsAttempt = false };
                if (calls == 2) await call.Outbox.ScheduleAsync("jobs", "a", start.AddDays(2), new() { Id = "id" });
                await call.Db.SaveChangesAsync();
            }),
            services => services.AddSingleton<TimeProvider>(clock).AddFloodInbox().AddFloodOutbox<WorkDb>()
                .AddFloodConsumer<Worker, string>("jobs", "work"),
            "Store:KeepUnhandled=50d").StartAsync();
        await service.Flood.Topic<string>("jobs").ScheduleAsync("a", start, new() { Id = "id" });
        for (var day = 0; day < 3; day++, clock.Advance(TimeSpan.FromDays(1)))
        {
            await service.WhenIdleAsync();
            await ExpectAsync(receipts: day, [.. Enumerable.Repeat("a", day)]);
        }
        Assert.All(await ReceiptsAsync(), receipt => Assert.Equal(
            DateTime.UtcNow.AddDays(57), DateTimeOffset.FromUnixTimeMilliseconds(receipt.ExpiresAtUnixMs).UtcDateTime,
            TimeSpan.FromHours(1)));
    }

    [Fact]
    public void Key_of_a_receipt_never_changes() => Assert.Equal(
        Guid.Parse("2bde4591213d059e88a80cf20bea07d2"), FloodInboxReceipt.KeyOf("work", new(1, 2), "jobs", "key"));

    private static FloodInboxOptions Mapping(string name, string consumer) =>
        new() { ConsumerNames = new Dictionary<string, string> { [name] = consumer } };

    private Task<Service> StartDurableAsync(string setting) => Build(
        Once(call => call.SaveAsync()),
        services => services.AddFloodInbox()
            .AddFloodSubscriber<Worker, string>("jobs", new() { DurableName = "work" }),
        setting).StartAsync();

    private Task<Service> StartFilteredAsync(Func<Call, Task> work, Func<WorkDb, Func<Task>, Task> filter) =>
        Build(Once(work), services => services.AddFloodInbox().AddFloodOutbox<WorkDb>()
            .AddFloodConsumer<Worker, string>("jobs", "work", OneAttempt)
            .AddFloodSubscriber<Recorder<string>, string>("notes")
            .AddScoped<IFloodHandlerFilter>(
                scope => new Filter(handler => filter(scope.GetRequiredService<WorkDb>(), handler)))).StartAsync();

    private sealed class Filter(Func<Func<Task>, Task> invoke) : IFloodHandlerFilter
    {
        public Task InvokeAsync<T>(MessageContext<T> context, Func<Task> handler) =>
            context.Group is null ? handler() : invoke(handler);
    }

    private sealed class Tenant
    {
        public int? Id { get; set; }
    }

    private sealed class IdleTask : IFloodSingleton
    {
        public Task RunAsync(SingletonContext context) => Task.Delay(Timeout.Infinite, context.Cancellation);
    }

    private sealed class EmptyStep<T>(WorkDb db, IFloodInbox inbox) : IFloodHandler<T>
    {
        public Task HandleAsync(MessageContext<T> context) => inbox.RunOnceAsync(db, () => Task.CompletedTask);
    }
}
