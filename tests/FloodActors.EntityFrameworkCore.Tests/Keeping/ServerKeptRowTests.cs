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
    [Fact]
    public async Task Sweep_that_waits_for_a_locked_row_blocks_neither_the_renewals_nor_the_relay()
    {
        var (mayFinish, deleting) = (new TaskCompletionSource(), new TaskCompletionSource());
        var holder = await StartAsync(call => call.Value == "locked" ? mayFinish.Task : Task.CompletedTask);
        await PublishAsync(holder, "locked");
        await WaitForKeptAsync(1);
        var id = (await RowsAsync()).Single(row => row.KeptBy == FloodOutboxMessage.UntilFinished).Id;
        await using var db = Open();
        await using var transaction = await db.Database.BeginTransactionAsync();
        await db.Outbox.Where(row => row.Id == id).ExecuteDeleteAsync();

        var renewals = 0;
        holder.Faults.Before = command =>
        {
            if (command.CommandText.StartsWith("DELETE", StringComparison.Ordinal)) deleting.TrySetResult();
            else if (deleting.Task.IsCompleted && command.CommandText.StartsWith(
                $"UPDATE `{nameof(FloodOutboxState)}`", StringComparison.Ordinal)) Interlocked.Increment(ref renewals);
            return Task.CompletedTask;
        };
        mayFinish.SetResult();
        await Eventually.Holds(() => Volatile.Read(ref renewals) >= 10, "the lease is renewed while the sweep waits");
        await PublishAsync(holder, "next");
        await WaitForKeptAsync(2);
        Assert.Empty(holder.Log.Warnings);
    }

    protected override DbContextOptionsBuilder Use(DbContextOptionsBuilder options, string database = "shop") =>
        server.Use(options, UniqueName(database));
}
