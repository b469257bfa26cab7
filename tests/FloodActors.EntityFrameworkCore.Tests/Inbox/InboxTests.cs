using System.Collections.Concurrent;
using System.Data.Common;
using System.Transactions;
using Microsoft.EntityFrameworkCore.Storage;
using IsolationLevel = System.Data.IsolationLevel;

namespace FloodActors.EntityFrameworkCore.Tests.Inbox;

/// <summary>Tests the inbox's transaction on SQLite. The subclasses repeat the tests on database servers.</summary>
public partial class InboxTests : InboxTest
{
    /// <summary>Counts the transactions that wait for a lock; null if the database cannot tell.</summary>
    protected virtual string? WaitersSql => null;

    [Fact]
    public async Task Each_consumer_handles_a_message_once_although_two_instances_get_it()
    {
        string[] groups = ["billing", "Billing", "bílling", "billing "];
        var instances = await Task.WhenAll(Create().StartAsync(), Create().StartAsync());
        foreach (var instance in instances)
        {
            await instance.Flood.Topic<string>("other").AppendAsync("b");
            await instance.RunAsync("a");
        }
        await ExpectAsync(receipts: 6, "a", "a", "a", "a", "a", "b");
        Assert.Equal([0, 2], instances.Select(instance => instance.Duplicates("billing")));
        Assert.Equal([0, 1], instances.Select(instance => instance.Duplicates("audit")));
        Assert.All(instances, instance => Assert.Equal(["a"], instance.Notes));
        Assert.Empty(instances.SelectMany(instance => instance.Log.Warnings));

        Service Create() => Build(Once(call => call.SaveAsync()), services =>
        {
            foreach (var group in groups) services.AddFloodConsumer<Worker, string>("jobs", group);
            services.AddFloodInbox().AddFloodConsumer<Worker, string>("other", "billing")
                .AddFloodSubscriber<Worker, string>("jobs", new() { DurableName = "audit" })
                .AddFloodSubscriber<Recorder<string>, string>("jobs");
        });
    }

    /// <summary>After a rollback, MariaDB ends one of two waiters with a deadlock.</summary>
    [Theory]
    [InlineData(true, IsolationLevel.ReadCommitted), InlineData(true, IsolationLevel.RepeatableRead)]
    [InlineData(false, IsolationLevel.RepeatableRead)]
    public async Task Members_that_run_one_message_at_once_commit_once_and_log_no_error(
        bool holderCommits, IsolationLevel level)
    {
        var (holding, release) = (Signal(), Signal());
        var members = await Task.WhenAll(
            StartAsync(async call =>
            {
                await call.SaveAsync("holder");
                holding.SetResult();
                await release.Task;
                if (!holderCommits) throw new DeadLetterException("The holder fails.");
            }),
            StartAsync(call => call.SaveAsync("waiter"), inbox: Patient),
            StartAsync(call => call.SaveAsync("waiter"), inbox: Patient));
        var waiters = members[1..];
        await Task.WhenAll(members.Select(member => member.WhenIdleAsync()));
        await members[0].AppendAsync("a");
        await holding.Task.WaitAsync(Eventually.DefaultTimeout);
        foreach (var waiter in waiters)
        {
            waiter.Transactions.Level = level;
            await waiter.AppendAsync("a");
        }
        await using var db = Open();
        await Eventually.HoldsAsync(
            async () => WaitersSql is null ? waiters.All(waiter => waiter.Transactions.Begun > 0)
                : (await db.Database.SqlQueryRaw<long>(WaitersSql).ToListAsync())[0] == 2,
            "both members wait");
        release.SetResult();
        await Task.WhenAll(members.Select(member => member.WhenIdleAsync()));
        await ExpectAsync(receipts: 1, holderCommits ? "holder" : "waiter");
        Assert.Equal(holderCommits ? 2 : 1, waiters.Sum(waiter => waiter.Duplicates()));
        Assert.Empty(waiters.SelectMany(waiter => waiter.Errors));
        foreach (var waiter in waiters) Assert.Empty(await waiter.DeadLetters.ListAsync(1));
    }

    /// <summary>Both groups are on one instance, because SQLite's driver cannot cancel a wait.</summary>
    [Fact]
    public async Task Frozen_holder_postpones_the_message_without_using_its_only_attempt()
    {
        var (release, calls) = (Signal(), 0);
        var options = new FloodInboxOptions
        {
            LockTimeout = TimeSpan.FromMilliseconds(500),
            ConsumerNames = new Dictionary<string, string> { ["renamed"] = "work" },
        };
        var service = await Build(
            Once(async call =>
            {
                if (Interlocked.Increment(ref calls) == 1)
                {
                    await release.Task;
                    throw new DeadLetterException("The holder fails.");
                }
                await call.SaveAsync();
            }),
            services => services.AddFloodInbox(options)
                .AddFloodConsumer<Worker, string>("jobs", "work", OneAttempt)
                .AddFloodConsumer<Worker, string>("jobs", "renamed", OneAttempt)).StartAsync();
        await service.AppendAsync("a");
        await Eventually.Holds(() => calls == 1, "one group holds the receipt");
        await service.Log.ExpectAsync("postpones message");
        Assert.Empty(service.Errors);
        release.SetResult();
        await service.WhenIdleAsync();
        await ExpectAsync(receipts: 1, "a");
        Assert.Equal(0, service.Duplicates());
    }

    [Fact]
    public async Task Retry_has_a_new_context_and_a_commit_whose_result_is_lost_takes_effect_once()
    {
        var trackedAtStart = new ConcurrentQueue<int>();
        var service = await StartAsync(
            async call =>
            {
                Assert.True(call.Db.Database.CreateExecutionStrategy() is ExecutionStrategy);
                trackedAtStart.Enqueue(call.Db.ChangeTracker.Entries().Count());
                await call.SaveAsync("saved");
                await call.Add("added");
                await call.Outbox.PublishAsync("notes", "note");
                if (call.Context.Attempt == 1) throw new TimeoutException("A transient failure.");
                await call.Db.SaveChangesAsync();
                call.Scope.GetRequiredService<TransactionFaults>().LosesNextCommit = true;
            },
            new());
        await service.RunAsync("a");
        await ExpectAsync(receipts: 1, "saved", "added");
        Assert.Equal([0, 0], trackedAtStart);
        Assert.Equal(["note"], service.Notes);
        Assert.Equal(1, service.Duplicates());
    }

    [Fact]
    public async Task All_writes_share_the_transaction_and_an_own_violation_is_a_failure()
    {
        var service = await StartAsync(async call =>
        {
            await call.SaveAsync();
            await call.Db.Stocks.Where(stock => stock.Id == 1)
                .ExecuteUpdateAsync(set => set.SetProperty(stock => stock.Count, stock => stock.Count + 1));
            await call.Outbox.PublishAsync("notes", call.Value);
            await call.Outbox.ScheduleAsync("notes", $"{call.Value} later", DateTimeOffset.UnixEpoch);
            await call.SaveAsync();
            if (call.Value == "good") return;
            var duplicate = call.Db.Add(new Stock { Id = 2 });
            if (call.Value == "violates") await call.Db.SaveChangesAsync();
            await Assert.ThrowsAsync<DbUpdateException>(() => call.Db.SaveChangesAsync());
            duplicate.State = EntityState.Detached;
        });
        await service.RunAsync("good", "violates", "catches");
        await Eventually.Holds(() => service.Notes.Length >= 4, "the notes arrive");
        await ExpectAsync(receipts: 2, "good", "good", "catches", "catches");
        await using var db = Open();
        Assert.Equal(2, (await db.Stocks.FindAsync(1))!.Count);
        Assert.Equal(["catches", "catches later", "good", "good later"], service.Notes.Order());
        Assert.IsType<DbUpdateException>(Assert.Single(service.Failures.Failures).Error);
        await service.WaitForDeadLettersAsync(1);
        Assert.Equal(0, service.Duplicates());
    }

    [Fact]
    public async Task Handler_cancels_a_scheduled_message_only_if_it_commits()
    {
        var service = await StartAsync(async call =>
        {
            await call.Outbox.CancelScheduledAsync("notes", call.Value);
            await call.SaveAsync();
            if (call.Value == "fails") throw new FormatException();
        });
        string[] ids = ["fails", "commits"];
        foreach (var id in ids)
            await service.Flood.Topic<string>("notes").ScheduleAsync(id, DateTimeOffset.MaxValue, new() { Id = id });
        await service.RunAsync(ids);
        Assert.True(await service.Flood.CancelScheduledAsync("notes", "fails"));
        Assert.False(await service.Flood.CancelScheduledAsync("notes", "commits"));
    }

    [Fact]
    public async Task Work_outside_the_transaction_fails_the_attempt_with_the_remedy()
    {
        const string own = "must not begin, commit or roll back", ended = "transaction has ended";
        const string other = "another instance of WorkDb";
        Dictionary<string, (string Error, Func<Call, Task> Work)> cases = new()
        {
            ["begin"] = (own, call => call.Db.Database.BeginTransactionAsync()),
            ["strategy"] = (own, call => call.Db.Database.CreateExecutionStrategy()
                .ExecuteAsync(() => call.Db.Database.BeginTransactionAsync())),
            ["commit"] = (own, call => call.Db.Database.CommitTransactionAsync()),
            ["caught commit"] = (own, call => Record.ExceptionAsync(() => call.Db.Database.CommitTransactionAsync())),
            ["rollback"] = (ended, call => call.Db.Database.RollbackTransactionAsync()),
            ["save after rollback"] = (ended, async call =>
            {
                await call.Db.Database.RollbackTransactionAsync();
                await Record.ExceptionAsync(() => call.SaveAsync());
            }),
            ["lost connection"] = (ended, async call =>
            {
                await call.Db.Database.GetDbConnection().CloseAsync();
                await Record.ExceptionAsync(() => call.SaveAsync());
            }),
            ["transaction scope"] = ("transaction", async call =>
            {
                using var scope = new TransactionScope(TransactionScopeAsyncFlowOption.Enabled);
                await call.SaveAsync();
                scope.Complete();
            }),
            ["factory"] = (other, async call =>
            {
                await using var db = call.Scope.GetRequiredService<IDbContextFactory<WorkDb>>().CreateDbContext();
                await (call with { Db = db }).SaveAsync();
            }),
            ["other update"] = (other, async _ =>
            {
                await using var db = Open();
                await db.Stocks.ExecuteDeleteAsync();
            }),
            ["other transaction"] = (other, async _ =>
            {
                await using var db = Open();
                await db.Database.BeginTransactionAsync();
            }),
        };
        var service = await StartAsync(async call =>
        {
            await call.SaveAsync();
            await cases[call.Value].Work(call);
        });
        await service.RunAsync([.. cases.Keys]);
        await ExpectAsync(receipts: 0);
        Assert.All(cases, one => Assert.Contains(
            one.Value.Error, service.Failures.Of(one.Key).Message, StringComparison.OrdinalIgnoreCase));
    }

    [Fact]
    public async Task Handler_that_commits_with_its_own_SQL_and_then_fails_is_a_dead_letter_and_not_a_duplicate()
    {
        var isMended = false;
        var service = await StartAsync(
            async call =>
            {
                await call.SaveAsync(isMended ? "mended" : null);
                if (isMended) return;
                if (call.Value == "sql") await call.Db.Database.ExecuteSqlRawAsync("COMMIT");
                else await call.Db.Database.CurrentTransaction!.GetDbTransaction().CommitAsync();
                throw new TimeoutException();
            },
            new ConsumerOptions<string>());
        await service.RunAsync("sql", "driver");
        Assert.Equal(0, service.Duplicates());
        await service.WaitForDeadLettersAsync(2);
        await ExpectAsync(receipts: 0, "sql", "driver");
        AssertContains("has committed the inbox's transaction", service.Failures.Of("sql").Message);
        isMended = true;
        await service.DeadLetters.RetryAsync();
        await service.WaitForDeadLettersAsync(0);
        await ExpectAsync(receipts: 2, "sql", "driver", "mended", "mended");
    }

    [Fact]
    public async Task Another_context_may_read_and_may_join_the_transaction()
    {
        var service = await StartAsync(async call =>
        {
            await using var db = Open();
            Assert.Equal(2, await db.Stocks.CountAsync());
            await using var joined = Open();
            joined.Database.SetDbConnection(call.Db.Database.GetDbConnection());
            await joined.Database.UseTransactionAsync(call.Db.Database.CurrentTransaction!.GetDbTransaction());
            await (call with { Db = joined }).SaveAsync();
            if (call.Value == "fails") throw new DeadLetterException("The handler fails.");
        });
        await service.RunAsync("good", "fails");
        await ExpectAsync(receipts: 1, "good");
        Assert.IsType<DeadLetterException>(Assert.Single(service.Failures.Failures).Error);
    }

    /// <summary>The error aborts only PostgreSQL's transaction, whose commit then reports success.</summary>
    [Fact]
    public async Task Caught_error_of_a_raw_command_commits_everything_or_fails_the_attempt()
    {
        var service = await StartAsync(async call =>
        {
            await call.SaveAsync();
            await using var command = call.Db.Database.GetDbConnection().CreateCommand();
            (command.Transaction, command.CommandText) =
                (call.Db.Database.CurrentTransaction!.GetDbTransaction(), "SELECT 1 FROM missing");
            await Assert.ThrowsAnyAsync<DbException>(() => command.ExecuteScalarAsync());
        });
        await service.RunAsync("a");
        if (service.Failures.Failures.IsEmpty) await ExpectAsync(receipts: 1, "a");
        else await ExpectAsync(receipts: 0);
    }

    [Fact]
    public async Task Failed_or_postponed_attempt_leaves_nothing_and_a_retried_dead_letter_runs()
    {
        var isMended = false;
        var service = await StartAsync(async call =>
        {
            await call.SaveAsync();
            await call.Outbox.PublishAsync("notes", $"saved {call.Value}");
            await call.Db.SaveChangesAsync();
            await call.Outbox.PublishAsync("notes", $"unsaved {call.Value}");
            if (!isMended)
                throw call.Value == "throws" ? new FormatException()
                    : new RetryAfterException(TimeSpan.FromDays(1)) { CountsAsAttempt = false };
            await call.Db.SaveChangesAsync();
        });
        await service.RunAsync("throws", "postpones");
        await service.WaitForDeadLettersAsync(1);
        await ExpectAsync(receipts: 0);
        Assert.Empty(service.Notes);
        isMended = true;
        await service.DeadLetters.RetryAsync();
        await Eventually.Holds(() => service.Notes.Length == 2, "the retry publishes");
        await ExpectAsync(receipts: 1, "throws");
        Assert.Equal(["saved throws", "unsaved throws"], service.Notes);
        Assert.Empty(service.Log.With("without saving"));
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Handler_that_returns_after_its_timeout_or_its_cancellation_leaves_nothing(bool timesOut)
    {
        var called = Signal();
        var service = await StartAsync(
            async call =>
            {
                await call.SaveAsync();
                called.SetResult();
                await Task.Delay(Timeout.Infinite, call.Context.Cancellation)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            },
            OneAttempt with { HandlerTimeout = timesOut ? TimeSpan.FromSeconds(1) : null });
        var failures = service.Failures;
        await service.AppendAsync("a");
        if (!timesOut)
        {
            await called.Task.WaitAsync(Eventually.DefaultTimeout);
            await Record.ExceptionAsync(() => service.StopAsync(new CancellationToken(canceled: true)));
        }
        await Eventually.Holds(() => !failures.Failures.IsEmpty, "the attempt fails");
        await ExpectAsync(receipts: 0);
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Ordering_key_or_concurrency_token_keeps_eight_handlers_from_losing_an_update(bool hasKey)
    {
        var service = await Build(_ => Task.CompletedTask, services =>
        {
            services.AddFloodInbox();
            if (hasKey)
                services.AddFloodConsumer<TakeStock, Sale>(
                    "sales", "stock", new() { OrderingKey = sale => $"{sale.ProductId}" });
            else
                services.AddFloodConsumer<TakeStock, Sale>(
                    "sales", "stock", new() { MaxAttempts = null, PauseAfterFailures = null });
        }).StartAsync();
        for (var i = 0; i < 12; i++) await service.Flood.Topic<Sale>("sales").PublishAsync(new Sale(ProductId: 1));
        await service.WhenIdleAsync();
        await using var db = Open();
        Assert.Equal(-12, (await db.Stocks.FindAsync(1))!.Count);
        if (hasKey) Assert.Empty(service.Failures.Failures);
    }

    private sealed record Sale(int ProductId);

    private sealed class TakeStock(WorkDb db, IFloodInbox inbox) : IFloodHandler<Sale>
    {
        public Task HandleAsync(MessageContext<Sale> context) => inbox.RunOnceAsync(db, async () =>
        {
            var stock = await db.Stocks.SingleAsync(one => one.Id == context.Value.ProductId, context.Cancellation);
            stock.Count--;
            await db.SaveChangesAsync();
        });
    }
}
