using System.Transactions;
using Microsoft.EntityFrameworkCore.Infrastructure;

namespace FloodActors.EntityFrameworkCore.Tests.Postgres;

/// <summary>Tests what SQLite lacks: concurrent writers, ambient transactions and sequences.</summary>
[Trait("Tier", "Integration")]
public sealed class PostgresTests(PostgresFixture postgres) : OutboxTest, IClassFixture<PostgresFixture>
{
    private readonly RelayGate _gate = new();
    private string? _connection;

    [PostgresFact]
    public async Task Row_that_commits_after_a_row_with_a_higher_id_is_published()
    {
        var shop = await StartAsync();
        await shop.InScopeAsync(async (db, outbox) =>
        {
            await using var transaction = await db.Database.BeginTransactionAsync();
            await outbox.PublishAsync("notes", "late");
            await db.SaveChangesAsync();
            Assert.Equal(1, (await db.Outbox.SingleAsync()).Id);
            await shop.CommitAsync("early");
            await shop.ExpectAsync("early");
            await transaction.CommitAsync();
        });
        await shop.ExpectAsync("early", "late");
        await WaitUntilEmptyAsync(shop);
    }

    [PostgresFact]
    public async Task Row_of_a_TransactionScope_is_published_only_if_the_scope_completes()
    {
        var shop = await StartAsync();
        foreach (var note in new[] { "rolled back", "completed" })
        {
            using var scope = new TransactionScope(TransactionScopeAsyncFlowOption.Enabled);
            await shop.CommitAsync(note);
            if (note == "completed") scope.Complete();
        }
        await shop.ExpectAsync("completed");
        await WaitUntilEmptyAsync(shop);
    }

    [PostgresFact]
    public async Task HiLo_ids_are_refused_with_a_remedy()
    {
        var shop = await StartAsync(configure: options => options.ReplaceService<IModelCustomizer, HiLo>());
        await shop.InScopeAsync(async (db, outbox) =>
        {
            var error = await Assert.ThrowsAsync<InvalidOperationException>(() => outbox.PublishAsync("notes", "note"));
            Assert.Contains(HiLoWithRemedy.Remedy, error.Message, StringComparison.Ordinal);
            Assert.Equal(0, await db.SaveChangesAsync());
        });
    }

    [PostgresFact]
    public async Task Model_with_HiLo_ids_publishes_after_the_remedy()
    {
        var shop = await StartAsync(configure: options => options.ReplaceService<IModelCustomizer, HiLoWithRemedy>());
        await shop.CommitAsync(Numbers(30));
        await shop.ExpectAsync(Numbers(30));
    }

    [PostgresFact]
    public async Task Row_that_the_relays_on_both_sides_of_a_partition_publish_is_one_message()
    {
        var (first, second, network) = await StartPartitionedAsync();
        using var proxy = network;

        string[] notes = ["equal", "equal", .. Numbers(100)];
        _gate.Point = HoldPoint.AfterPublish;
        await first.CommitAsync(notes);
        await Eventually.Holds(() => first.Notes.Contains("99") && second.Notes.Contains("99"), "both have published");
        _gate.Point = HoldPoint.None;
        await first.WhenIdleAsync();
        await first.InScopeAsync(async (db, _) => Assert.Equal(notes.Length, await db.Outbox.CountAsync()));

        network.Heal();
        await Eventually.Holds(() => first.IsRelaying != second.IsRelaying, "one relay is left");
        await WaitUntilEmptyAsync(first);
        await second.CommitAsync("healed");
        await first.ExpectAsync([.. notes, "healed"]);
        await second.ExpectAsync([.. notes, "healed"]);
    }

    [PostgresFact]
    public async Task Rows_that_the_two_sides_of_a_partition_relay_take_effect_in_their_order()
    {
        var (first, second, network) = await StartPartitionedAsync();
        using var proxy = network;

        foreach (var id in Numbers(10))
        {
            var (scheduling, cancelling) = id[0] % 2 == 0 ? (first, second) : (second, first);
            // The cancellation has the lower version, as if its instance's clock were behind.
            await cancelling.SaveAsync(async outbox =>
            {
                await outbox.CancelScheduledAsync("notes", id);
                await scheduling.SaveAsync(
                    other => other.ScheduleAsync("notes", id, DateTimeOffset.MaxValue, new() { Id = id }));
                await scheduling.WhenIdleAsync();
            });
            await cancelling.WhenIdleAsync();
        }

        network.Heal();
        await WaitUntilEmptyAsync(first);
        foreach (var id in Numbers(10)) Assert.False(await first.Flood.CancelScheduledAsync("notes", id), id);
        Assert.Empty(first.Log.With("Another flood").Concat(second.Log.With("Another flood")));
    }

    private static Task WaitUntilEmptyAsync(Instance shop) => shop.InScopeAsync(
        (db, _) => Eventually.HoldsAsync(async () => !await db.Outbox.AnyAsync(), "the outbox is empty"));

    private async Task<(Instance First, Instance Second, TcpProxy Network)> StartPartitionedAsync()
    {
        var port = FreePort.Next();
        var network = new TcpProxy(port);
        var first = await StartAsync([$"Port={port}", $"PublicPort={network.Port}", "PeerTimeout=5s"]);
        var second = await StartAsync([$"Peers:0=127.0.0.1:{network.Port}", "PeerTimeout=5s"]);
        await Eventually.Holds(() => second.Relay is { Members.Count: 2, State: GroupState.Active }, "both take part");
        network.Cut();
        await Eventually.Holds(() => first.IsRelaying && second.IsRelaying, "both relay");
        return (first, second, network);
    }

    private async Task<Instance> StartAsync(
        string[]? settings = null, Action<DbContextOptionsBuilder>? configure = null)
    {
        _connection ??= await postgres.NewConnectionStringAsync();
        var shop = Build(settings, services => services.AddDbContext<ShopDb>(options =>
        {
            options.UseNpgsql(_connection).AddInterceptors(_gate);
            configure?.Invoke(options);
        }));
        await shop.InScopeAsync((db, _) => db.Database.EnsureCreatedAsync());
        return await shop.StartAsync();
    }

    private sealed class HiLo : IModelCustomizer
    {
        public void Customize(ModelBuilder modelBuilder, DbContext context) =>
            NpgsqlModelBuilderExtensions.UseHiLo(modelBuilder).AddFloodOutbox();
    }

    private sealed class HiLoWithRemedy : IModelCustomizer
    {
        public const string Remedy =
            "modelBuilder.Entity<FloodOutboxMessage>().Property(row => row.Id).UseIdentityColumn()";

        public void Customize(ModelBuilder modelBuilder, DbContext context)
        {
            new HiLo().Customize(modelBuilder, context);
            // This project also references SQL Server's provider, whose extension method has the same name.
            NpgsqlPropertyBuilderExtensions.UseIdentityColumn(
                modelBuilder.Entity<FloodOutboxMessage>().Property(row => row.Id));
        }
    }
}
