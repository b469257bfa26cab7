using FloodActors.EntityFrameworkCore.Tests.Servers;

namespace FloodActors.EntityFrameworkCore.Tests.Postgres;

[Trait("Tier", "Integration")]
public sealed class PostgresServerTests(PostgresFixture postgres) : ServerTests, IClassFixture<PostgresFixture>
{
    private string _connection = "";

    protected override string ResetSql => """TRUNCATE "FloodOutbox" RESTART IDENTITY""";

    /// <summary>PostgreSQL has no character set for a column, so a constraint refuses the same values.</summary>
    protected override string AsciiErrorsSql =>
        """ALTER TABLE "FloodOutbox" ADD CHECK (octet_length("Error") = length("Error"))""";

    public override async Task InitializeAsync() => _connection = await postgres.NewConnectionStringAsync();

    protected override DbContextOptionsBuilder Use(DbContextOptionsBuilder options, string database = "shop") =>
        options.UseNpgsql($"{_connection};Connection Idle Lifetime=2;Connection Pruning Interval=1");
}
