using System.Transactions;
using Microsoft.EntityFrameworkCore.Diagnostics;

namespace FloodActors.EntityFrameworkCore.Tests;

/// <summary>A committed row is published, and no other.</summary>
public sealed class TransactionTests : OutboxTest
{
    [Theory]
    [InlineData(false), InlineData(true)]
    public async Task Only_committed_rows_are_published(bool isPooled)
    {
        var shop = await Build(configure: services =>
        {
            if (isPooled) services.AddDbContextPool<ShopDb>(options => options.UseSqlite(ConnectionString()), 1);
        }).StartAsync();
        await shop.CommitAsync("implicit");
        await shop.InScopeAsync(async (db, outbox) =>
        {
            await using (await db.Database.BeginTransactionAsync()) await SaveAsync("rolled back");
            await using var transaction = await db.Database.BeginTransactionAsync();
            await SaveAsync("explicit");
            await transaction.CreateSavepointAsync("before");
            await SaveAsync("after the savepoint");
            await transaction.RollbackToSavepointAsync("before");
            db.Orders.Add(new Order(1));
            await db.SaveChangesAsync();
            await transaction.CommitAsync();
            Assert.Empty(db.Outbox.Local);

            async Task SaveAsync(string note)
            {
                await outbox.PublishAsync("notes", note);
                await db.SaveChangesAsync();
            }
        });
        await shop.InScopeAsync(async (db, outbox) =>
        {
            db.Orders.Add(new Order(1));
            await outbox.PublishAsync("notes", "duplicate key");
            await Assert.ThrowsAsync<DbUpdateException>(() => db.SaveChangesAsync());
        });
        Assert.Empty(shop.Log.With("without saving"));
        await shop.InScopeAsync((_, outbox) => outbox.PublishAsync("notes", "never saved"));
        Assert.Single(shop.Log.With("without saving"));
        await shop.CommitAsync("last");
        await shop.ExpectAsync("implicit", "explicit", "last");
        await WaitUntilEmptyAsync();
    }

    [Theory]
    [InlineData("before the save", true), InlineData("in the save", true), InlineData("in the save", false)]
    [InlineData("after the save", true), InlineData("after an unaccepted save", true), InlineData("in a query", false)]
    public async Task Execution_strategy_that_repeats_the_work_publishes_it_once(string failure, bool isExplicit)
    {
        var faults = new DatabaseFaults();
        var shop = await Build(configure: services => services.AddDbContext<ShopDb>(options => options
            .UseSqlite(ConnectionString(), sqlite => sqlite.ExecutionStrategy(needs => new RetryingStrategy(needs)))
            .AddInterceptors(faults))).StartAsync();
        var attempts = 0;
        await shop.InScopeAsync((db, outbox) => db.Database.CreateExecutionStrategy().ExecuteAsync(async () =>
        {
            var failsAt = ++attempts < 3 ? failure : null;
            await using var transaction = isExplicit ? await db.Database.BeginTransactionAsync() : null;
            foreach (var note in new[] { "equal", "equal", "last" }) await outbox.PublishAsync("notes", note);
            if (failsAt == "before the save") throw new TimeoutException();
            if (failsAt == "in a query") await db.Database.ExecuteSqlRawAsync("SELECT * FROM Missing");
            faults.FailingText = failsAt == "in the save" ? "INSERT INTO \"FloodOutbox\"" : null;
            await db.SaveChangesAsync(acceptAllChangesOnSuccess: failure != "after an unaccepted save");
            if (failsAt is not null) throw new TimeoutException();
            if (transaction is not null) await transaction.CommitAsync();
        }));
        Assert.Equal(3, attempts);
        await shop.ExpectAsync("equal", "equal", "last");
    }

    [Fact]
    public async Task Row_of_a_failed_save_is_part_of_the_next_save()
    {
        var shop = await Build().StartAsync();
        await shop.InScopeAsync(async (db, outbox) =>
        {
            await outbox.PublishAsync("notes", "equal");
            shop.Faults.FailingText = "INSERT INTO \"FloodOutbox\"";
            await Assert.ThrowsAsync<DbUpdateException>(() => db.SaveChangesAsync());
            shop.Faults.FailingText = null;
            await outbox.PublishAsync("notes", "equal");
            await db.SaveChangesAsync();
        });
        await shop.ExpectAsync("equal", "equal");
    }

    [Fact]
    public async Task Contexts_from_a_factory_have_separate_rows()
    {
        var shop = await Build(configure: services =>
            services.AddPooledDbContextFactory<ShopDb>(options => options.UseSqlite(ConnectionString()))).StartAsync();
        await using var scope = shop.Services.CreateAsyncScope();
        var outbox = scope.ServiceProvider.GetRequiredService<IFloodOutbox<ShopDb>>();
        foreach (var note in new[] { "first", "unsaved", "last" })
        {
            await using var db = await shop.Services.GetRequiredService<IDbContextFactory<ShopDb>>()
                .CreateDbContextAsync();
            await outbox.For(db).PublishAsync("notes", note);
            if (note != "unsaved") await db.SaveChangesAsync();
        }
        await shop.ExpectAsync("first", "last");
    }

    [Fact]
    public async Task Handler_commits_its_writes_with_its_events_and_the_idle_wait_covers_both()
    {
        var shop = await Build(["Isolated=true"], services =>
            services.AddFloodConsumer<FailingOnceHandler, int>("orders", "billing")).StartAsync();
        await shop.Services.GetRequiredService<IFloodPublisher>().PublishAsync("orders", 3);
        await shop.WhenIdleAsync();
        Assert.Equal(["3 in attempt 2", "2 in attempt 2", "1 in attempt 2"], shop.Notes);
        await using var db = Open();
        Assert.Equal(3, await db.Orders.CountAsync());
    }

    /// <summary>The relay does not run here, so its poll cannot hide a missing notification.</summary>
    [Theory]
    [InlineData("implicit"), InlineData("explicit"), InlineData("ambient")]
    public async Task Commit_wakes_the_relay_on_another_instance(string kind)
    {
        var relaying = Build();
        var writing = Build([relaying.AsPeer], services => services.AddDbContextPool<ShopDb>(options => options
            .UseSqlite(ConnectionString()).ConfigureWarnings(warnings => warnings.Ignore(
                RelationalEventId.AmbientTransactionWarning))));
        var (listener, sender) = (WakerOf(relaying), WakerOf(writing));
        _ = relaying.Flood;
        await writing.Flood.WhenCaughtUpAsync();
        await using var listening = await listener.ListenAsync(relaying.Flood);
        sender.Start(writing.Flood);
        for (var lease = 0; lease < 2; lease++)
        {
            var woken = listener.WaitAsync(Timeout.InfiniteTimeSpan, default);
            await writing.InScopeAsync(async (db, outbox) =>
            {
                using var ambient = kind == "ambient"
                    ? new TransactionScope(TransactionScopeAsyncFlowOption.Enabled) : null;
                await using var transaction = kind == "explicit" ? await db.Database.BeginTransactionAsync() : null;
                await outbox.PublishAsync("notes", "note");
                await db.SaveChangesAsync();
                if (kind == "implicit") return;
                await writing.Flood.Topic<int>("round trip").PublishAsync(1);
                await writing.Flood.FlushAsync();
                Assert.False(woken.IsCompleted);
                if (transaction is not null) await transaction.CommitAsync();
                ambient?.Complete();
            });
            await woken.WaitAsync(Eventually.DefaultTimeout);
        }

        static RelayWaker WakerOf(Instance instance)
        {
            var waker = instance.Services.GetRequiredService<OutboxService<ShopDb>>().Waker;
            waker.RelayName = "relay";
            return waker;
        }
    }

    private sealed class FailingOnceHandler(ShopDb db, IFloodOutbox outbox) : IFloodHandler<int>
    {
        public async Task HandleAsync(MessageContext<int> context)
        {
            db.Orders.Add(new Order(context.Value));
            await outbox.PublishAsync("notes", $"{context.Value} in attempt {context.Attempt}");
            if (context.Value > 1) await outbox.PublishAsync("orders", context.Value - 1);
            if (context.Attempt == 1) throw new InvalidOperationException("The first attempt fails.");
            await db.SaveChangesAsync();
        }
    }
}
