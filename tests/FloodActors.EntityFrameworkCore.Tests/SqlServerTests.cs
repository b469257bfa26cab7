using System.Data.Common;
using System.Reflection;
using Microsoft.Data.SqlClient;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.Extensions.Logging.Abstractions;

namespace FloodActors.EntityFrameworkCore.Tests;

/// <summary>Checks the SQL that is generated for SQL Server. No statement reaches a server.</summary>
public sealed class SqlServerTests : OutboxTest
{
    [Fact]
    public Task Schema_is_unchanged() => BuildShop().InScopeAsync((db, _) =>
    {
        var script = OneLine(db.Database.GenerateCreateScript());
        AssertContains(
            "CREATE TABLE [FloodOutbox] ( [Id] bigint NOT NULL IDENTITY, [Topic] nvarchar(128) NOT NULL, "
            + "[CreatedAtUnixMs] bigint NOT NULL, [Kind] tinyint NOT NULL, [Header] varbinary(max) NOT NULL, "
            + "[Body] varbinary(max) NOT NULL, [KeptBy] bigint NOT NULL, [Error] nvarchar(1000) NULL, CONSTRAINT",
            script);
        AssertContains("CREATE TABLE [FloodOutboxIdentity] ( [Id] int NOT NULL, [Value] bigint NOT NULL,", script);
        AssertContains("ON [FloodOutbox] ([KeptBy], [Id])", script);
        return Task.CompletedTask;
    });

    [Fact]
    public Task Insert_lists_the_rows_in_the_order_of_publishing() => BuildShop().InScopeAsync(async (db, outbox) =>
    {
        db.Database.AutoTransactionBehavior = AutoTransactionBehavior.Never;
        foreach (var topic in Numbers(20)) await outbox.PublishAsync(topic, 1);
        Assert.Equal(Numbers(20), (await CaptureAsync(db.SaveChangesAsync())).Values.OfType<string>());
    });

    [Fact]
    public async Task Statements_of_the_relay_are_translated_and_fit_the_parameter_limit()
    {
        var shop = BuildShop();
        await using var table = await OutboxTable.OpenAsync<ShopDb>(shop.Services);
        // The relay needs its sequencer and its detector only after the first two statements.
        var relay = new OutboxRelay(shop.Flood, "shop", null!, null!, keeper: null, NullLogger.Instance);
        var batch = Enumerable.Range(1, OutboxRelay.MaxBatchRows)
            .Select(id => new FloodOutboxMessage { Id = id, CreatedAtUnixMs = id, Topic = $"{id}" }).ToList();
        await MatchesAsync(@"^SELECT TOP\(1\) .* WHERE \[f\].\[KeptBy\] >= @", relay.RelayAsync(table, default));
        await MatchesAsync(
            @"^SELECT TOP\(@\w+\) .* WHERE \[f\].\[KeptBy\] <> @\w+ ORDER BY \[f\].\[Id\]$",
            relay.RelayAsync(table, default));
        await MatchesAsync(
            @"^DELETE FROM .* WITH \(FORCESEEK\) WHERE \[f\].\[Id\] IN \(", table.DeleteAsync(batch, default));
        await MatchesAsync(
            @"^UPDATE .*KeptBy.*Error.* WITH \(FORCESEEK\) WHERE .* IN \(",
            table.KeepAsync(batch, 1, "error", default));
        await MatchesAsync(
            @"^UPDATE .*KeptBy\] = CASE \[f\].\[Id\] WHEN .* END, .* WITH \(FORCESEEK\) WHERE .* IN \(",
            table.MarkWaitingAsync(batch, "full", default));
        // EF Core generates this statement, and version 11 adds the prefix.
        await MatchesAsync(
            @"^(SET NOCOUNT OFF; )?UPDATE .*Header.* WHERE \[f\].\[Id\] = @",
            table.TryRewriteAsync(batch[0], default, [], [], default));
        await MatchesAsync(@"COUNT_BIG.*MIN\(.* GROUP BY \[\w+\].\[Key\]$", table.MeasureAsync(false, default));
        await MatchesAsync(@"^SELECT .* FROM \[FloodOutboxIdentity\]", table.GetIdentityAsync(default));

        table.Token = new FencingToken(1);
        const string Fenced = @"\) AND \(SELECT \[Version\] FROM \[FloodOutboxState\] WHERE \[Name\] = @\w+\) = @\w+$";
        await MatchesAsync(Fenced, table.DeleteAsync(batch, default));
        await MatchesAsync(Fenced, table.KeepAsync(batch, 1, "error", default));
        await MatchesAsync(
            @"WHERE EXISTS \( SELECT 1 FROM \[FloodOutboxState\]",
            table.TryRewriteAsync(batch[0], default, [], [], default));

        static async Task MatchesAsync(string pattern, Task call)
        {
            var statement = await CaptureAsync(call);
            Assert.Matches(pattern, statement.Message);
            Assert.InRange(statement.Values.Length, 0, 2098);
        }
    }

    /// <summary>Only the driver can create its exception, so the test calls the factory that the driver uses.</summary>
    [Theory, InlineData(1205, true), InlineData(3960, true), InlineData(2627, false)]
    public void Deadlock_and_snapshot_conflict_are_recognised_without_an_SQLSTATE(int number, bool isContention)
    {
        const BindingFlags any = BindingFlags.NonPublic | BindingFlags.Instance | BindingFlags.Static;
        var errors = Activator.CreateInstance(typeof(SqlErrorCollection), nonPublic: true)!;
        var error = Activator.CreateInstance(
            typeof(SqlError), any, null, [number, (byte)1, (byte)13, "server", "message", "", 1, null], null);
        typeof(SqlErrorCollection).GetMethod("Add", any)!.Invoke(errors, [error]);
        var exception = (SqlException)typeof(SqlException)
            .GetMethod("CreateException", any, [typeof(SqlErrorCollection), typeof(string)])!
            .Invoke(null, [errors, "16.00.1000"])!;
        Assert.Null(exception.SqlState);
        Assert.Equal(isContention, new SqlServerDialect().IsContention(exception));
    }

    [Fact]
    public async Task Context_of_another_database_is_refused()
    {
        var shop = await BuildShop().StartAsync();
        await shop.InScopeAsync((_, outbox) => outbox.PublishAsync("notes", 1));
        await shop.InScopeAsync((db, outbox) =>
        {
            db.Database.SetConnectionString(db.Database.GetConnectionString() + ";Password=rotated");
            return outbox.PublishAsync("notes", 1);
        });
        Assert.Empty(shop.Log.With("another connection string"));
        await shop.InScopeAsync((db, outbox) =>
        {
            db.Database.SetConnectionString("Database=shop;Application Name=other");
            return outbox.PublishAsync("notes", 1);
        });
        Assert.Single(shop.Log.With("another connection string"));
        await shop.InScopeAsync(async (db, outbox) =>
        {
            db.Database.SetConnectionString("Database=tenant");
            var error = await Assert.ThrowsAsync<InvalidOperationException>(() => outbox.PublishAsync("notes", 1));
            AssertContains("relays the database 'shop', but this context uses 'tenant'", error.Message);
        });
    }

    private static void AssertContains(string part, string text) =>
        Assert.Contains(part, text, StringComparison.Ordinal);

    private static string OneLine(string sql) =>
        string.Join(' ', sql.Split([' ', '\r', '\n'], StringSplitOptions.RemoveEmptyEntries));

    private static async Task<CapturedStatementException> CaptureAsync(Task call) =>
        Assert.IsType<CapturedStatementException>((await Record.ExceptionAsync(() => call)).GetBaseException());

    private Instance BuildShop() => Build(configure: services => services.AddDbContext<ShopDb>(options => options
        .UseSqlServer("Database=shop", server => server.EnableRetryOnFailure()).AddInterceptors(new NoServer())));

    private sealed class CapturedStatementException(DbCommand command) : Exception(OneLine(command.CommandText))
    {
        public object[] Values { get; } = [.. command.Parameters.Cast<SqlParameter>().Select(one => one.Value)];
    }

    private sealed class NoServer : DbConnectionInterceptor, IDbCommandInterceptor
    {
        public override ValueTask<InterceptionResult> ConnectionOpeningAsync(
            DbConnection connection, ConnectionEventData eventData, InterceptionResult result,
            CancellationToken cancellationToken = default) => new(InterceptionResult.Suppress());

        public DbCommand CommandInitialized(CommandEndEventData eventData, DbCommand result) =>
            throw new CapturedStatementException(result);
    }
}
