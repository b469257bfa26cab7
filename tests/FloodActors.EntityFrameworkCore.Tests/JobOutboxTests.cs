using System.Diagnostics;
using FloodActors.Jobs;

namespace FloodActors.EntityFrameworkCore.Tests;

/// <summary>A service enqueues and schedules jobs through its outbox, and directly for comparison.</summary>
public sealed class JobOutboxTests : OutboxTest
{
    private static readonly DateTimeOffset Start = new(2000, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly DateTimeOffset Due = Start.AddDays(30);
    private static readonly Export Job = new(7);

    private readonly WallClock _clock = new(Start);

    [Theory]
    [InlineData(true, true), InlineData(true, false), InlineData(false, true), InlineData(false, false)]
    public async Task Equal_jobs_have_their_returned_ids_the_headers_of_their_scope_and_their_trace(
        bool usesOutbox, bool schedules)
    {
        var shop = await StartAsync(services => services.AddScoped<Tenant>().AddFloodPublishFilter<TenantFilter>());
        using var request = new Activity("request").Start();
        await using var scope = shop.Services.CreateAsyncScope();
        var services = scope.ServiceProvider;
        services.GetRequiredService<Tenant>().Name = "acme";

        MessageId[] ids = [await SubmitAsync(), await SubmitAsync()];
        await services.GetRequiredService<ShopDb>().SaveChangesAsync();

        Assert.Distinct(ids);
        await ExpectAsync(shop, Due.AddTicks(-1), schedules ? [] : ids);
        await ExpectAsync(shop, Due, ids);
        Assert.Equal(
            ids,
            await shop.Flood.ReadAsync().Where(one => one.Topic == "flood-job.export").Select(one => one.Id)
                .ToListAsync());
        Assert.All(shop.Recorded<Export>().Calls, call => Assert.Equal(
            (Job, "acme", request.TraceId), (call.Value, call.Headers["tenant"], call.Message.Trace?.TraceId)));
        Assert.Empty(shop.Recorded<Import>().Calls);
        Assert.Empty(shop.Log.Warnings);

        Task<MessageId> SubmitAsync() => (usesOutbox, schedules) switch
        {
            (true, true) => services.GetRequiredService<IFloodJobOutbox>().ScheduleAsync(Job, Due),
            (true, false) => services.GetRequiredService<IFloodJobOutbox>().EnqueueAsync(Job),
            (false, true) => services.GetRequiredService<IFloodJobs>().ScheduleAsync(Job, Due),
            (false, false) => services.GetRequiredService<IFloodJobs>().EnqueueAsync(Job),
        };
    }

    [Fact]
    public async Task Job_exists_only_after_a_commit_and_its_id_cancels_it_in_the_schedule()
    {
        var shop = await StartAsync();
        await InScopeAsync(shop, async (db, jobs) =>
        {
            await using var transaction = await db.Database.BeginTransactionAsync();
            await jobs.EnqueueAsync(Job);
            await jobs.ScheduleAsync(Job, Due);
            await db.SaveChangesAsync();
        });
        MessageId kept = default, cancelled = default;
        await InScopeAsync(shop, async (_, jobs) =>
        {
            await using var other = Open();
            kept = await jobs.For(other).EnqueueAsync(Job);
            cancelled = await jobs.For(other).ScheduleAsync(Job, Due);
            await other.SaveChangesAsync();
        });
        await shop.SaveAsync(outbox => outbox.CancelScheduledAsync("flood-job.export", $"{cancelled}"));
        await WaitUntilEmptyAsync();

        await ExpectAsync(shop, Due, kept);
    }

    [Fact]
    public async Task Execution_strategy_that_repeats_the_work_creates_the_jobs_of_its_last_attempt()
    {
        var shop = await StartAsync(services => services.AddDbContext<ShopDb>(options => options
            .UseSqlite(ConnectionString(), sqlite => sqlite.ExecutionStrategy(needs => new RetryingStrategy(needs)))));
        var (attempts, ids) = (0, Array.Empty<MessageId>());
        await InScopeAsync(shop, (db, jobs) => db.Database.CreateExecutionStrategy().ExecuteAsync(async () =>
        {
            await using var transaction = await db.Database.BeginTransactionAsync();
            ids = [await jobs.EnqueueAsync(Job), await jobs.EnqueueAsync(Job), await jobs.ScheduleAsync(Job, Due)];
            if (++attempts < 3) throw new TimeoutException();
            await db.SaveChangesAsync();
            await transaction.CommitAsync();
        }));

        await ExpectAsync(shop, Due, ids);
    }

    [Fact]
    public async Task Unregistered_class_adds_no_row() => await InScopeAsync(await StartAsync(), async (db, jobs) =>
    {
        var error = await Assert.ThrowsAsync<InvalidOperationException>(() => jobs.EnqueueAsync(new Order(1)));
        Assert.Contains("AddFloodJob<Order, THandler>", error.Message);
        await Assert.ThrowsAsync<InvalidOperationException>(() => jobs.ScheduleAsync(new Order(1), Due));
        Assert.False(db.ChangeTracker.HasChanges());
    });

    [Fact]
    public async Task Handler_passes_the_filters_and_its_inbox_call_takes_effect_once()
    {
        var filter = new GroupFilter();
        var shop = await StartAsync(services => services.AddFloodInbox().AddSingleton<IFloodHandlerFilter>(filter)
            .AddDbContext<InboxDb>(options => Use(options, "inbox")).AddFloodJob<Order, BookOrder>("book"));
        await using var scope = shop.Services.CreateAsyncScope();
        var db = scope.ServiceProvider.GetRequiredService<InboxDb>();
        await db.Database.EnsureCreatedAsync();

        await shop.Services.GetRequiredService<IFloodJobs>().EnqueueAsync(new Order(1));
        await shop.Services.WhenFloodIdleAsync(skipBackoff: true, Eventually.DefaultTimeout);

        Assert.Equal(["book", "book"], filter.Groups);
        Assert.Equal(1, await db.Set<Booking>().CountAsync());
    }

    [Fact]
    public async Task Cancelled_job_has_succeeded_if_its_handler_returns_after_an_inbox_call()
    {
        var shop = await StartAsync(services => services.AddFloodInbox()
            .AddDbContext<InboxDb>(options => Use(options, "inbox")).AddFloodJob<Order, BookUntilCancelled>("book"));
        await using var scope = shop.Services.CreateAsyncScope();
        var (db, jobs) =
            (scope.ServiceProvider.GetRequiredService<InboxDb>(), shop.Services.GetRequiredService<IFloodJobs>());
        await db.Database.EnsureCreatedAsync();
        var id = await jobs.EnqueueAsync(new Order(1));
        await Eventually.HoldsAsync(() => db.Set<Booking>().AnyAsync(), "the step has committed");

        await jobs.CancelAsync(id);
        await shop.Services.WhenFloodIdleAsync(Eventually.DefaultTimeout);

        Assert.Equal(JobState.Succeeded, (await jobs.GetStatusAsync(id)).State);
    }

    private static async Task InScopeAsync(Instance shop, Func<ShopDb, IFloodJobOutbox<ShopDb>, Task> work)
    {
        await using var scope = shop.Services.CreateAsyncScope();
        var services = scope.ServiceProvider;
        await work(services.GetRequiredService<ShopDb>(), services.GetRequiredService<IFloodJobOutbox<ShopDb>>());
    }

    private Task<Instance> StartAsync(Action<IServiceCollection>? configure = null) =>
        Build(["Isolated=true", "Trace=on"], services =>
        {
            services.AddSingleton<TimeProvider>(_clock)
                .AddSingleton<Recorder<Export>>().AddSingleton<Recorder<Import>>()
                .AddFloodJob<Export, Recorder<Export>>("export", options => options with { OrderingKey = _ => "all" })
                .AddFloodJob<Import, Recorder<Import>>("import");
            configure?.Invoke(services);
        }).StartAsync();

    /// <summary>Advances the clock, and asserts that exactly these exports have run, in order.</summary>
    private async Task ExpectAsync(Instance shop, DateTimeOffset now, params MessageId[] ids)
    {
        _clock.Set(now);
        await shop.WhenIdleAsync();
        Assert.Equal(ids, shop.Recorded<Export>().Calls.Select(call => call.Message.Id));
    }

    public sealed record Export(int Id);

    public sealed record Import(int Id);

    private sealed class Tenant
    {
        public string Name { get; set; } = "none";
    }

    private sealed class TenantFilter(Tenant tenant) : IFloodPublishFilter
    {
        public Task InvokeAsync<T>(PublishContext<T> context)
        {
            context.Headers["tenant"] = tenant.Name;
            return Task.CompletedTask;
        }
    }

    private sealed class GroupFilter : IFloodHandlerFilter
    {
        public List<string?> Groups { get; } = [];

        public Task InvokeAsync<T>(MessageContext<T> context, Func<Task> handler)
        {
            Groups.Add(context.Group);
            return handler();
        }
    }

    private sealed class InboxDb(DbContextOptions<InboxDb> options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) =>
            modelBuilder.AddFloodInbox().Entity<Booking>();
    }

    private sealed class BookUntilCancelled(InboxDb db, IFloodInbox inbox) : IFloodHandler<Order>
    {
        public async Task HandleAsync(MessageContext<Order> context)
        {
            await inbox.RunOnceAsync(db, () =>
            {
                db.Add(new Booking());
                return db.SaveChangesAsync();
            });
            await Record.ExceptionAsync(() => Task.Delay(Timeout.Infinite, context.Cancellation));
        }
    }

    private sealed class BookOrder(InboxDb db, IFloodInbox inbox) : IFloodHandler<Order>
    {
        public async Task HandleAsync(MessageContext<Order> context)
        {
            await inbox.RunOnceAsync(db, () =>
            {
                db.Add(new Booking());
                return db.SaveChangesAsync();
            });
            if (context.Attempt == 1) throw new IOException("The handler fails after its work.");
        }
    }
}
