using FloodActors.EntityFrameworkCore.Tests.Postgres;
using FloodActors.EntityFrameworkCore.Tests.Servers;

namespace FloodActors.EntityFrameworkCore.Tests.Keeping;

[Trait("Tier", "Integration")]
public sealed class PostgresStoreLossTests(PostgresFixture postgres) : StoreLossTests, IClassFixture<PostgresFixture>
{
    private string _connection = "";

    public override async Task InitializeAsync() => _connection = await postgres.NewConnectionStringAsync();

    protected override DbContextOptionsBuilder Use(DbContextOptionsBuilder options, string database = "shop") =>
        options.UseNpgsql($"{_connection}{database};Connection Idle Lifetime=2;Connection Pruning Interval=1");
}

[Collection(nameof(MariaDb)), Trait("Tier", "Integration")]
public sealed class MariaDbStoreLossTests(MariaDb server) : StoreLossTests
{
    protected override DbContextOptionsBuilder Use(DbContextOptionsBuilder options, string database = "shop") =>
        server.Use(options, UniqueName(database));
}

[Trait("Tier", "Integration")]
public sealed class PostgresLeaseTests(PostgresFixture postgres) : LeaseTests, IClassFixture<PostgresFixture>
{
    private string _connection = "";

    public override async Task InitializeAsync() => _connection = await postgres.NewConnectionStringAsync();

    protected override DbContextOptionsBuilder Use(DbContextOptionsBuilder options, string database = "shop") =>
        options.UseNpgsql($"{_connection}{database};Connection Idle Lifetime=2;Connection Pruning Interval=1");
}

[Collection(nameof(MariaDb)), Trait("Tier", "Integration")]
public sealed class MariaDbLeaseTests(MariaDb server) : LeaseTests
{
    protected override DbContextOptionsBuilder Use(DbContextOptionsBuilder options, string database = "shop") =>
        server.Use(options, UniqueName(database));
}
