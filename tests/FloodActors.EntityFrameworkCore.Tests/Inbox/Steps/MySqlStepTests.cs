using System.Data;
using FloodActors.EntityFrameworkCore.Tests.Servers;
using Microsoft.EntityFrameworkCore.Infrastructure;

namespace FloodActors.EntityFrameworkCore.Tests.Inbox.Steps;

/// <summary>Adds the tests for the settings of MySQL and MariaDB, and of their drivers.</summary>
public abstract class MySqlStepTests : StepServerTests
{
    protected override string ScarceConnections => "Maximum Pool Size=1;Connection Timeout=120";

    [Fact]
    public async Task Step_with_an_unspecified_level_has_the_level_of_the_driver()
    {
        string? level = null;
        var service = await StartStepsAsync(call => call.Inbox.RunOnceAsync(
            call.Db,
            async () => level = await call.Db.Database.SqlQueryRaw<string>(
                "SELECT trx_isolation_level AS Value FROM information_schema.innodb_trx "
                + "WHERE trx_mysql_thread_id = CONNECTION_ID()").SingleAsync(),
            IsolationLevel.Unspecified));
        await service.RunAsync("a");
        Assert.Equal("REPEATABLE READ", level);
    }

    [Theory]
    [InlineData("ROW", IsolationLevel.ReadCommitted, true), InlineData("MIXED", IsolationLevel.ReadCommitted, true)]
    [InlineData("STATEMENT", IsolationLevel.ReadCommitted, false)]
    [InlineData("STATEMENT", IsolationLevel.RepeatableRead, true)]
    public async Task Step_works_with_a_binary_log_format_or_says_what_to_change(
        string format, IsolationLevel level, bool works)
    {
        await InsertExpiredReceiptAsync();
        var session = new SessionSetup($"SET SESSION binlog_format = {format}");
        var service = await StartStepsAsync(
            call => call.Inbox.RunOnceAsync(call.Db, () => call.SaveAsync(), level),
            configure: services => services.AddDbContext<WorkDb>(options => Use(options).AddInterceptors(session)));
        await service.RunAsync("a");
        await ExpectAsync(receipts: 1, works ? ["a"] : []);
        if (works) Assert.Empty(service.Log.Warnings);
        else AssertContains("Set binlog_format to ROW or MIXED", service.Failures.Of("a").Message);
    }

    [Fact]
    public Task Queries_of_the_inbox_and_the_outbox_see_no_uncommitted_row_on_a_connection_that_allows_it() =>
        ExpectNoDirtyReadAsync("SET SESSION TRANSACTION ISOLATION LEVEL READ UNCOMMITTED");

    /// <summary>SQL Server's statement is valid here too, so a context that names that provider emulates it.</summary>
    [Fact]
    public async Task Query_for_SQL_Server_overrides_the_level_of_its_connection()
    {
        var session = new SessionSetup("SET SESSION TRANSACTION ISOLATION LEVEL READ UNCOMMITTED");
        await using var reader = new SqlServerNamedDb(
            Use(new DbContextOptionsBuilder()).AddInterceptors(session).Options);
        await using var writer = Open();
        var id = Guid.NewGuid();
        await writer.Database.CreateExecutionStrategy().ExecuteAsync(async () =>
        {
            await writer.Database.BeginTransactionAsync();
            writer.Add(new FloodInboxReceipt { Id = id });
            await writer.SaveChangesAsync();
        });
        var table = new InboxTable(reader);
        Assert.IsType<SqlServerDialect>(table.Dialect);
        Assert.Equal(1, await reader.Receipts.CountAsync());
        Assert.Null(await table.FindAsync(id, default));
    }

    /// <summary>The server then starts a transaction after each rollback, in which it refuses a new level.</summary>
    [Fact]
    public async Task Duplicate_is_recognised_with_chained_transactions()
    {
        var session = new SessionSetup("SET SESSION completion_type = 'CHAIN'");
        foreach (var duplicates in new[] { 0, 1 })
        {
            var service = await StartStepsAsync(Once(call => call.SaveAsync()), configure: services =>
                services.AddDbContext<WorkDb>(options => Use(options).AddInterceptors(session)));
            await service.RunAsync("a");
            Assert.Empty(service.Failures.Failures);
            Assert.Equal(duplicates, service.Duplicates());
        }
    }

    private async Task InsertExpiredReceiptAsync()
    {
        await using var db = Open();
        db.Add(new FloodInboxReceipt { Id = Guid.NewGuid() });
        await db.SaveChangesAsync();
    }

    private sealed class SqlServerNamedDb(DbContextOptions options) : WorkDb(options)
    {
        public override DatabaseFacade Database => new Facade(this);

        private sealed class Facade(DbContext context) : DatabaseFacade(context)
        {
            public override string ProviderName => "Microsoft.EntityFrameworkCore.SqlServer";
        }
    }
}

[Collection(nameof(MariaDb)), Trait("Tier", "Integration")]
public sealed class MariaDbStepTests(MariaDb server) : MySqlStepTests
{
    protected override DbContextOptionsBuilder Use(
        DbContextOptionsBuilder options, string database, string settings = "") => options.UseMySql(
        $"{server.Connection};Database={UniqueName(database)};ConnectionIdleTimeout=5;{settings}",
        new MariaDbServerVersion("10.11"), mysql => mysql.EnableRetryOnFailure());
}

/// <summary>Uses Oracle's provider, with the server in <c>FLOOD_MYSQL</c> or else with MariaDB.</summary>
[Collection(nameof(MariaDb)), Trait("Tier", "Integration")]
public sealed class OracleProviderStepTests(MariaDb server) : MySqlStepTests
{
    /// <summary>Shortens both timeouts, but keeps their default order: the command's ends before the lock's.</summary>
    protected override async Task PrepareToWaitAsync(Call call)
    {
        if (!call.Scope.GetRequiredService<FailureRecorder>().Failures.IsEmpty) return;
        await call.Db.Database.OpenConnectionAsync();
        await call.Db.Database.ExecuteSqlRawAsync("SET innodb_lock_wait_timeout = 3");
        call.Db.Database.SetCommandTimeout(1);
    }

    protected override DbContextOptionsBuilder Use(
        DbContextOptionsBuilder options, string database, string settings = "") => options.UseMySQL(
        $"{Environment.GetEnvironmentVariable("FLOOD_MYSQL") ?? server.Connection};Database={UniqueName(database)};"
        + $"Pooling=false;Default Command Timeout=120;{settings}",
        mysql => mysql.EnableRetryOnFailure());
}
