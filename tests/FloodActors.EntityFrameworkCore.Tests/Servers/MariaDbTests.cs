namespace FloodActors.EntityFrameworkCore.Tests.Servers;

/// <summary>The server that the MariaDB tests share. Each test has its own databases.</summary>
[CollectionDefinition(nameof(MariaDb))]
public sealed class MariaDb : IAsyncLifetime, ICollectionFixture<MariaDb>
{
    private static readonly MariaDbServerVersion Version = new("10.11");

    public string Connection => Server.Connection;

    /// <summary>The server writes a binary log, so that a test can select its format for a session.</summary>
    private TemporaryMariaDbServer Server { get; } = new("--log-bin=binlog");

    public Task InitializeAsync() => Server.StartAsync();

    public async Task DisposeAsync() => await Server.DisposeAsync();

    public DbContextOptionsBuilder Use(DbContextOptionsBuilder options, string database) =>
        options.UseMySql($"{Server.Connection};Database={database};ConnectionIdleTimeout=5", Version);
}

[Collection(nameof(MariaDb)), Trait("Tier", "Integration")]
public sealed class MariaDbServerTests(MariaDb server) : ServerTests
{
    protected override string ResetSql => "TRUNCATE FloodOutbox";

    protected override string AsciiErrorsSql =>
        "ALTER TABLE FloodOutbox MODIFY Error varchar(1000) CHARACTER SET ascii";

    protected override DbContextOptionsBuilder Use(DbContextOptionsBuilder options, string database = "shop") =>
        server.Use(options, UniqueName(database));
}

[Collection(nameof(MariaDb)), Trait("Tier", "Integration")]
public sealed class MariaDbMessageTests(MariaDb server) : MessageTests
{
    protected override DbContextOptionsBuilder Use(DbContextOptionsBuilder options, string database = "shop") =>
        server.Use(options, UniqueName(database));
}

[Collection(nameof(MariaDb)), Trait("Tier", "Integration")]
public sealed class MariaDbRelayTests(MariaDb server) : RelayTests
{
    protected override DbContextOptionsBuilder Use(DbContextOptionsBuilder options, string database = "shop") =>
        server.Use(options, UniqueName(database));
}

[Collection(nameof(MariaDb)), Trait("Tier", "Integration")]
public sealed class MariaDbReplicationTests(MariaDb server) : ReplicationTests
{
    protected override DbContextOptionsBuilder Use(DbContextOptionsBuilder options, string database = "shop") =>
        server.Use(options, UniqueName(database));
}

[Collection(nameof(MariaDb)), Trait("Tier", "Integration")]
public sealed class MariaDbScheduleOrderTests(MariaDb server) : ScheduleOrderTests
{
    protected override DbContextOptionsBuilder Use(DbContextOptionsBuilder options, string database = "shop") =>
        server.Use(options, UniqueName(database));
}
