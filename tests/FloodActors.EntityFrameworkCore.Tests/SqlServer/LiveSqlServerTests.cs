using FloodActors.EntityFrameworkCore.Tests.Inbox;
using FloodActors.EntityFrameworkCore.Tests.Inbox.Steps;
using FloodActors.EntityFrameworkCore.Tests.Servers;

namespace FloodActors.EntityFrameworkCore.Tests.SqlServer;

// These classes repeat the database tests on SQL Server. They exist only if FLOOD_SQL_SERVER is set.

[Trait("Tier", "Integration"), Trait("Server", "SqlServer")]
public sealed class SqlServerStepTests(SqlServerFixture server) : StepServerTests, IClassFixture<SqlServerFixture>
{
    protected override string ScarceConnections => "Max Pool Size=1;Connect Timeout=120";

    [Fact]
    public Task Queries_of_the_inbox_and_the_outbox_see_no_uncommitted_row_on_a_connection_that_allows_it() =>
        ExpectNoDirtyReadAsync("SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED");

    [Fact]
    public async Task Caught_unique_key_fails_the_attempt_with_multiple_active_result_sets()
    {
        var service = await StartStepsAsync(Once(CatchUniqueKeyAsync), configure: services =>
            services.AddDbContext<WorkDb>(options => Use(options, "work", "MultipleActiveResultSets=true")));
        await service.RunAsync("a");
        AssertContains("remove MultipleActiveResultSets", service.Failures.Of("a").Message);
        await ExpectAsync(receipts: 0);
    }

    protected override DbContextOptionsBuilder Use(
        DbContextOptionsBuilder options, string database, string settings = "") => options.UseSqlServer(
        $"{server.ConnectionTo(UniqueName(database))};{settings}", sql => sql.EnableRetryOnFailure());
}

[Trait("Tier", "Integration"), Trait("Server", "SqlServer")]
public sealed class SqlServerInboxTests(SqlServerFixture server) : InboxTests, IClassFixture<SqlServerFixture>
{
    private readonly string _database = $"work{Guid.NewGuid():N}";

    protected override string WaitersSql =>
        "SELECT COUNT_BIG(*) FROM sys.dm_exec_requests WHERE wait_type LIKE 'LCK%' AND database_id = DB_ID()";

    protected override DbContextOptionsBuilder Use(DbContextOptionsBuilder options) =>
        options.UseSqlServer(server.ConnectionTo(_database), sql => sql.EnableRetryOnFailure());
}

[Trait("Tier", "Integration"), Trait("Server", "SqlServer")]
public sealed class SqlServerOutboxTests(SqlServerFixture server) : ServerTests, IClassFixture<SqlServerFixture>
{
    protected override string ResetSql => "TRUNCATE TABLE FloodOutbox";

    /// <summary>SQL Server would replace the characters that a column lacks, so a constraint refuses them.</summary>
    protected override string AsciiErrorsSql =>
        "ALTER TABLE FloodOutbox ADD CHECK (Error COLLATE Latin1_General_BIN2 NOT LIKE '%[^ -~]%')";

    protected override DbContextOptionsBuilder Use(DbContextOptionsBuilder options, string database = "shop") =>
        options.UseSqlServer(server.ConnectionTo(UniqueName(database)));
}

[Trait("Tier", "Integration"), Trait("Server", "SqlServer")]
public sealed class SqlServerMessageTests(SqlServerFixture server) : MessageTests, IClassFixture<SqlServerFixture>
{
    protected override DbContextOptionsBuilder Use(DbContextOptionsBuilder options, string database = "shop") =>
        options.UseSqlServer(server.ConnectionTo(UniqueName(database)));
}

[Trait("Tier", "Integration"), Trait("Server", "SqlServer")]
public sealed class SqlServerRelayTests(SqlServerFixture server) : RelayTests, IClassFixture<SqlServerFixture>
{
    protected override DbContextOptionsBuilder Use(DbContextOptionsBuilder options, string database = "shop") =>
        options.UseSqlServer(server.ConnectionTo(UniqueName(database)));
}

[Trait("Tier", "Integration"), Trait("Server", "SqlServer")]
public sealed class SqlServerScheduleOrderTests(SqlServerFixture server)
    : ScheduleOrderTests, IClassFixture<SqlServerFixture>
{
    protected override DbContextOptionsBuilder Use(DbContextOptionsBuilder options, string database = "shop") =>
        options.UseSqlServer(server.ConnectionTo(UniqueName(database)));
}
