using System.Data.Common;
using FloodActors.EntityFrameworkCore.Tests.Postgres;
using FloodActors.EntityFrameworkCore.Tests.Servers;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Storage;

namespace FloodActors.EntityFrameworkCore.Tests.Inbox;

/// <summary>Adds the tests that need concurrent writers.</summary>
public abstract class InboxServerTests : InboxTests
{
    [Theory]
    [InlineData(true, true), InlineData(true, false), InlineData(false, true), InlineData(false, false)]
    public async Task Handler_that_leaves_a_command_running_is_retried_and_takes_effect_once(bool isQuery, bool throws)
    {
        var noticed = new TaskCompletionSource<Task>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var other = Open();
        await using var blocker = await other.Database.BeginTransactionAsync();
        var (stocks, id) = other.Database.IsNpgsql() ? ("\"Stocks\"", "\"Id\"") : ("Stocks", "Id");
        var lockRow = $"SELECT {id} FROM {stocks} WHERE {id} = 1 FOR UPDATE";
        await other.Database.ExecuteSqlRawAsync(lockRow);
        var service = await StartAsync(
            async call =>
            {
                await call.SaveAsync();
                if (call.Context.Attempt > 1) return;
                _ = isQuery ? call.Db.Database.SqlQueryRaw<int>(lockRow).ToListAsync()
                    : (Task)call.Db.Database.ExecuteSqlRawAsync(lockRow);
                // The guard is ambient, so only a task that the handler has started can ask it.
                noticed.SetResult(Eventually.Holds(
                    () => Record.Exception(() => UnawaitedOperationGuard.BeforeOperation(call.Db)) is not null,
                    "the inbox has noticed the running command"));
                if (throws) throw new FormatException("The handler fails.");
            },
            new());
        await service.AppendAsync("a");
        await await noticed.Task.WaitAsync(Eventually.DefaultTimeout);
        await blocker.RollbackAsync();
        await service.WhenIdleAsync();
        await ExpectAsync(receipts: 1, "a");
        var failure = Assert.Single(service.Failures.Failures).Error;
        AssertContains(throws ? "The handler fails." : "Await every call", failure.Message);
    }

    [Theory]
    [InlineData(true, -2), InlineData(false, -1)]
    public async Task Overlapping_handlers_lose_an_update_unless_they_check_a_concurrency_token(bool checks, int count)
    {
        TaskCompletionSource[] hasRead = [Signal(), Signal()];
        var service = await StartAsync(
            async call =>
            {
                var stock = await call.Db.Stocks.SingleAsync(one => one.Id == 1);
                hasRead[int.Parse(call.Value, null)].TrySetResult();
                await Task.WhenAll(hasRead.Select(signal => signal.Task));
                if (checks) stock.Count--;
                else
                    await call.Db.Stocks.Where(one => one.Id == 1)
                        .ExecuteUpdateAsync(update => update.SetProperty(one => one.Count, stock.Count - 1));
                await call.Db.SaveChangesAsync();
            },
            new());
        await service.RunAsync("0", "1");
        await using var db = Open();
        Assert.Equal(count, (await db.Stocks.FindAsync(1))!.Count);
    }

    [Fact]
    public async Task Handler_commits_while_a_batch_of_the_clean_up_holds_its_locks()
    {
        await InsertReceiptsAsync(600, DateTimeOffset.UtcNow.AddDays(-1));
        var batch = new OpenBatch();
        var service = await Build(Once(call => call.SaveAsync()), services => services.AddFloodInbox(Patient)
            .AddFloodConsumer<Worker, string>("jobs", "work", OneAttempt)
            .AddDbContext<WorkDb>(options => Use(options).AddInterceptors(batch))).StartAsync();
        await service.AppendAsync("cleans");
        await batch.HasDeleted.Task.WaitAsync(Eventually.DefaultTimeout);
        await service.AppendAsync("a", "b");
        await Eventually.HoldsAsync(async () => (await ReceiptsAsync()).Count >= 603, "both handlers commit");
        await ExpectAsync(receipts: 603, "cleans", "a", "b");
        batch.MayCommit.SetResult();
        await service.WhenIdleAsync();
        await service.RunAsync("continues");
        await ExpectAsync(receipts: 4, "cleans", "a", "b", "continues");
    }

    /// <summary>After the deadlock, MariaDB would commit each further statement by itself.</summary>
    [Theory]
    [InlineData(false), InlineData(true)]
    public async Task Handler_that_catches_a_deadlock_is_retried_and_takes_effect_once(bool isRaw)
    {
        TaskCompletionSource[] locked = [Signal(), Signal()];
        var service = await StartAsync(
            async call =>
            {
                var self = int.Parse(call.Value, null);
                await call.SaveAsync();
                if (call.Context.Attempt == 1)
                {
                    await LockAsync(call.Db, self);
                    locked[self - 1].SetResult();
                    await locked[2 - self].Task;
                    await Record.ExceptionAsync(() => LockAsync(call.Db, 3 - self));
                }
                if (!isRaw) await Record.ExceptionAsync(() => call.SaveAsync($"{self} after"));
                await call.Db.SaveChangesAsync();
            },
            new());
        await service.RunAsync("1", "2");
        await ExpectAsync(receipts: 2, isRaw ? ["1", "2"] : ["1", "1 after", "2", "2 after"]);
        AssertContains("transaction", Assert.Single(service.Failures.Failures).Error.Message);

        async Task LockAsync(WorkDb db, int id)
        {
            var sql = db.Database.IsNpgsql()
                ? $"""UPDATE "Stocks" SET "Count" = 1 WHERE "Id" = {id}"""
                : $"UPDATE Stocks SET Count = 1 WHERE Id = {id}";
            await using var command = db.Database.GetDbConnection().CreateCommand();
            (command.Transaction, command.CommandText) = (db.Database.CurrentTransaction!.GetDbTransaction(), sql);
            await (isRaw ? command.ExecuteNonQueryAsync() : db.Database.ExecuteSqlRawAsync(sql));
        }
    }

    /// <summary>Runs each batch of the clean-up in a transaction that stays open until the test ends it.</summary>
    private sealed class OpenBatch : DbCommandInterceptor
    {
        public TaskCompletionSource HasDeleted { get; } = Signal();

        public TaskCompletionSource MayCommit { get; } = Signal();

        public override async ValueTask<InterceptionResult<int>> NonQueryExecutingAsync(
            DbCommand command, CommandEventData eventData, InterceptionResult<int> result,
            CancellationToken cancellationToken = default)
        {
            if (!command.CommandText.StartsWith("DELETE", StringComparison.Ordinal)) return result;
            await using var transaction = await command.Connection!.BeginTransactionAsync(cancellationToken);
            command.Transaction = transaction;
            var count = await command.ExecuteNonQueryAsync(cancellationToken);
            HasDeleted.TrySetResult();
            await MayCommit.Task.WaitAsync(cancellationToken);
            await transaction.CommitAsync(cancellationToken);
            return InterceptionResult<int>.SuppressWithResult(count);
        }
    }
}

[Trait("Tier", "Integration")]
public sealed class PostgresInboxTests(PostgresFixture postgres) : InboxServerTests, IClassFixture<PostgresFixture>
{
    private string _connection = "";

    protected override string WaitersSql =>
        "SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND datname = current_database()";

    public override async Task InitializeAsync()
    {
        _connection = await postgres.NewConnectionStringAsync();
        await base.InitializeAsync();
    }

    protected override DbContextOptionsBuilder Use(DbContextOptionsBuilder options) => options.UseNpgsql(
        $"{_connection};Connection Idle Lifetime=2;Connection Pruning Interval=1;Command Timeout=120",
        npgsql => npgsql.EnableRetryOnFailure());
}

[Collection(nameof(MariaDb)), Trait("Tier", "Integration")]
public sealed class MariaDbInboxTests(MariaDb server) : InboxServerTests
{
    private readonly string _database = $"work{Guid.NewGuid():N}";

    protected override string WaitersSql =>
        "SELECT CAST(VARIABLE_VALUE AS SIGNED) FROM information_schema.GLOBAL_STATUS "
        + "WHERE VARIABLE_NAME = 'INNODB_ROW_LOCK_CURRENT_WAITS'";

    [Theory, InlineData(true), InlineData(false)]
    public async Task Handler_that_locks_a_table_is_a_dead_letter_and_leaves_no_lock(bool throws)
    {
        var service = await StartAsync(
            async call =>
            {
                await call.SaveAsync();
                await call.Db.Database.ExecuteSqlRawAsync("LOCK TABLES Effects WRITE");
                if (throws) throw new TimeoutException();
            },
            new());
        await service.RunAsync("a");
        await ExpectCommittedEarlyAsync(service);
        Assert.Single(service.Failures.Failures);
        await ExpectAsync(receipts: 0, "a");
    }

    /// <summary>To the second instance, the first one's hung attempt looks like a crash.</summary>
    [Fact]
    public async Task Receipt_of_an_attempt_that_commits_early_and_never_ends_is_no_duplicate()
    {
        var (committed, release) = (Signal(), Signal());
        var hung = await StartAsync(async call =>
        {
            await call.Db.Database.ExecuteSqlRawAsync("TRUNCATE Stocks");
            committed.SetResult();
            await release.Task;
        });
        var successor = await StartAsync(call => call.SaveAsync(), new());
        try
        {
            await hung.AppendAsync("a");
            await committed.Task.WaitAsync(Eventually.DefaultTimeout);
            await successor.RunAsync("a");
            await ExpectCommittedEarlyAsync(successor);
        }
        finally
        {
            release.SetResult();
        }
        await successor.DeadLetters.RetryAsync();
        await successor.WaitForDeadLettersAsync(0);
        await hung.WhenIdleAsync();
        await ExpectAsync(receipts: 1, "a");
    }

    protected override DbContextOptionsBuilder Use(DbContextOptionsBuilder options) => server.Use(options, _database)
        .UseMySql(new MariaDbServerVersion("10.11"), mysql => mysql.EnableRetryOnFailure());

    private static async Task ExpectCommittedEarlyAsync(Service service)
    {
        Assert.Equal(0, service.Duplicates());
        await service.WaitForDeadLettersAsync(1);
        AssertContains("has committed the inbox's transaction", service.Failures.Of("a").Message);
    }
}
