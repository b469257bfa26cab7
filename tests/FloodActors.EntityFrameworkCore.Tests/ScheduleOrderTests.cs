using Microsoft.EntityFrameworkCore.Infrastructure;

namespace FloodActors.EntityFrameworkCore.Tests;

/// <summary>
/// Changes of one id take effect in the order of their rows. A call that is made first and saved last has the lower
/// version, exactly like a later call on an instance whose clock is behind.
/// </summary>
public class ScheduleOrderTests : OutboxTest
{
    private const string Cancel = "cancel";

    private static readonly DateTimeOffset Due = new(2000, 1, 31, 0, 0, 0, TimeSpan.Zero);

    private readonly WallClock _clock = new(Due.AddDays(-30));

    [Theory]
    [InlineData(false), InlineData(true)]
    public async Task Later_row_wins_although_its_version_is_lower(bool isOneBatch)
    {
        var shop = BuildShop();
        if (!isOneBatch) await shop.StartAsync();
        Func<Task>? between = isOneBatch ? null : WaitUntilEmptyAsync;
        await SaveWithFallingVersionsAsync(shop, "a", ["cancelled", Cancel], between);
        await SaveWithFallingVersionsAsync(shop, "b", [Cancel, "scheduled again"], between);
        await SaveWithFallingVersionsAsync(shop, "c", ["replaced", Cancel, "replaced too", "replacement"], between);
        if (isOneBatch) await shop.StartAsync();
        await ExpectDueAsync(shop, "replacement", "scheduled again");
        Assert.Empty(shop.Log.Warnings);
    }

    [Fact]
    public async Task Row_with_a_lower_version_follows_a_message_that_has_been_published()
    {
        var shop = await BuildShop().StartAsync();
        _clock.Set(Due);
        await SaveWithFallingVersionsAsync(shop, "a", ["first", "second"], shop.WhenIdleAsync);
        await ExpectDueAsync(shop, "first", "second");
    }

    [Fact]
    public async Task Batch_that_is_relayed_repeatedly_rewrites_a_row_once()
    {
        var shop = BuildShop();
        await SaveWithFallingVersionsAsync(shop, "a", ["replaced", "replacement"]);
        var written = await RowsAsync();
        shop.Faults.FailingText = "DELETE";
        await shop.StartAsync();
        await Eventually.Holds(() => shop.Faults.Count >= 1, "the rows are relayed");
        var sequenced = await RowsAsync();
        await Eventually.Holds(() => shop.Faults.Count >= 3, "the rows are relayed twice more");
        Assert.NotEqual(written[1].Header, sequenced[1].Header);
        Assert.Equal([written[0].Header, sequenced[1].Header], (await RowsAsync()).Select(row => row.Header));
        shop.Faults.FailingText = null;
        await ExpectDueAsync(shop, "replacement");
    }

    [Theory]
    [InlineData(7, null), InlineData(0, "The row was rejected, and an operator has reset it.")]
    public async Task Kept_row_undoes_no_later_row_that_has_been_deleted(long keptBy, string? error)
    {
        var shop = BuildShop();
        await SaveWithFallingVersionsAsync(shop, "a", ["replaced", "replacement"]);
        var earlier = (await RowsAsync())[0];
        await shop.StartAsync();
        await WaitUntilEmptyAsync();
        await InsertAsync(earlier, keptBy, error);
        await ExpectDueAsync(shop, "replacement");
    }

    [Fact]
    public async Task Kept_row_follows_an_earlier_row_that_its_relay_had_not_seen()
    {
        var shop = BuildShop();
        await SaveWithFallingVersionsAsync(shop, "a", ["replaced", "replacement"]);
        var later = (await RowsAsync())[1];
        await using (var db = Open()) await db.Outbox.Where(row => row.Id == later.Id).ExecuteDeleteAsync();
        await shop.StartAsync();
        await WaitUntilEmptyAsync();
        await InsertAsync(later, keptBy: 7, error: null);
        await ExpectDueAsync(shop, "replacement");
    }

    [Fact]
    public async Task Row_that_is_out_of_order_causes_no_rewrite_of_the_rows_behind_it()
    {
        var shop = BuildShop();
        await SaveWithFallingVersionsAsync(shop, "a", ["first", "second"]);
        foreach (var note in Numbers(5))
            await shop.SaveAsync(outbox => outbox.ScheduleAsync("notes", note, Due, new() { Id = "a" }));
        var written = await RowsAsync();
        shop.Faults.FailingText = "DELETE";
        await shop.StartAsync();
        await Eventually.Holds(() => shop.Faults.Count >= 1, "the rows are relayed");
        Assert.Single(written.Zip(await RowsAsync()), pair => !pair.First.Header.SequenceEqual(pair.Second.Header));
        shop.Faults.FailingText = null;
        await ExpectDueAsync(shop, "4");
    }

    [Fact]
    public async Task Row_that_a_retried_commit_inserts_again_undoes_no_later_row()
    {
        var shop = BuildShop();
        await shop.SaveAsync(outbox => outbox.ScheduleAsync("notes", "cancelled", Due, new() { Id = "a" }));
        var copy = (await RowsAsync())[0];
        await shop.StartAsync();
        await shop.SaveAsync(outbox => outbox.CancelScheduledAsync("notes", "a"));
        await WaitUntilEmptyAsync();
        copy.Id = 0;
        await InsertAsync(copy, keptBy: 0, error: null);
        await ExpectDueAsync(shop);
    }

    [Fact]
    public async Task Rows_with_value_converters_are_rewritten_and_deleted()
    {
        var shop = Build(["Isolated=true"], services => services.AddSingleton<TimeProvider>(_clock)
            .AddDbContext<ShopDb>(options => Use(options).ReplaceService<IModelCustomizer, ConvertedColumns>()));
        await shop.StartAsync();
        await SaveWithFallingVersionsAsync(shop, "a", ["replaced", "replacement"]);
        await ExpectDueAsync(shop, "replacement");
    }

    [Fact]
    public async Task Row_of_a_published_message_does_not_schedule_it_again()
    {
        var shop = BuildShop();
        await SaveWithFallingVersionsAsync(shop, "a", ["once"]);
        var row = (await RowsAsync())[0];
        await shop.StartAsync();
        await ExpectDueAsync(shop, "once");
        await shop.Flood.PauseGroupAsync("flood-scheduler");
        await InsertAsync(row, keptBy: 0, error: null);
        await WaitUntilEmptyAsync();
        Assert.False(await shop.Flood.CancelScheduledAsync("notes", "a"));
    }

    [Fact]
    public async Task Late_row_undoes_no_direct_call_that_followed_an_earlier_row()
    {
        var shop = await BuildShop().StartAsync();
        await SaveWithFallingVersionsAsync(shop, "a", ["first row", "late row"], async () =>
        {
            await WaitUntilEmptyAsync();
            await shop.Flood.Topic<string>("notes").ScheduleAsync("direct", Due, new() { Id = "a" });
        });
        await ExpectDueAsync(shop, "direct");
    }

    [Fact]
    public async Task Late_row_undoes_no_later_row_of_another_outbox()
    {
        var shop = await Build().StartAsync();
        var other = await Build([shop.AsPeer], database: "other").StartAsync();
        await shop.InScopeAsync(async (db, outbox) =>
        {
            await outbox.ScheduleAsync("notes", "late", DateTimeOffset.MaxValue, new() { Id = "a" });
            await other.SaveAsync(async later =>
            {
                await later.CancelScheduledAsync("notes", "a");
                await later.PublishAsync("notes", "cancelled");
            });
            await shop.ExpectAsync("cancelled");
            await other.Flood.FlushAsync();
            await db.SaveChangesAsync();
        });
        await WaitUntilEmptyAsync();
        Assert.False(await shop.Flood.CancelScheduledAsync("notes", "a"));
    }

    [Fact]
    public async Task Relay_that_holds_a_finished_row_cannot_give_it_a_new_version()
    {
        var shop = BuildShop();
        await SaveWithFallingVersionsAsync(shop, "a", ["replaced", "replacement"]);
        var stale = await RowsAsync();
        var headers = stale.ConvertAll(row => Convert.ToHexString(row.Header));
        await shop.StartAsync();
        await WaitUntilEmptyAsync();
        await using var table = await OutboxTable.OpenAsync<ShopDb>(shop.Services);
        var sequencer = new ScheduleRowSequencer(shop.Flood, await table.GetIdentityAsync(default));
        Assert.Equal(0, await sequencer.SequenceAsync(table, stale, default));
        Assert.Equal(headers, stale.Select(row => Convert.ToHexString(row.Header)));
        await ExpectDueAsync(shop, "replacement");
    }

    [Fact, Trait("Tier", "Integration")]
    public async Task Row_with_a_lower_version_follows_a_cancellation_whose_tombstone_has_been_evicted()
    {
        var shop = await BuildShop().StartAsync();
        await SaveWithFallingVersionsAsync(shop, "a", [Cancel, "scheduled again"], async () =>
        {
            await WaitUntilEmptyAsync();
            foreach (var ids in Numbers(10_100).Chunk(1000))
                await Task.WhenAll(ids.Select(id => shop.Flood.CancelScheduledAsync("notes", id)));
        });
        await ExpectDueAsync(shop, "scheduled again");
    }

    /// <summary>Makes the calls from the last to the first, and saves their rows from the first to the last.</summary>
    private static Task SaveWithFallingVersionsAsync(
        Instance shop, string id, string[] changes, Func<Task>? between = null) =>
        shop.InScopeAsync(async (db, outbox) =>
        {
            if (changes[^1] == Cancel) await outbox.CancelScheduledAsync("notes", id);
            else await outbox.ScheduleAsync("notes", changes[^1], Due, new() { Id = id });
            if (changes.Length > 1)
            {
                await SaveWithFallingVersionsAsync(shop, id, changes[..^1], between);
                if (between is not null) await between();
            }
            await db.SaveChangesAsync();
        });

    private Instance BuildShop() => Build(["Isolated=true"], services => services.AddSingleton<TimeProvider>(_clock));

    private async Task InsertAsync(FloodOutboxMessage row, long keptBy, string? error)
    {
        await using var db = Open();
        (row.KeptBy, row.Error) = (keptBy, error);
        db.Add(row);
        await db.SaveChangesAsync();
    }

    private async Task ExpectDueAsync(Instance shop, params string[] notes)
    {
        await WaitUntilEmptyAsync();
        _clock.Set(Due);
        await shop.WhenIdleAsync();
        Assert.Equal(notes, shop.Notes.Order());
    }

    /// <summary>Like an encryption, the converter of the header gives other bytes for each call.</summary>
    private sealed class ConvertedColumns : IModelCustomizer
    {
        public void Customize(ModelBuilder modelBuilder, DbContext context)
        {
            var rows = modelBuilder.AddFloodOutbox().Entity<FloodOutboxMessage>();
            rows.Property(row => row.CreatedAtUnixMs).HasConversion(time => -time, stored => -stored);
            rows.Property(row => row.Header).HasConversion(
                header => Guid.NewGuid().ToByteArray().Concat(header).ToArray(), stored => stored.Skip(16).ToArray());
        }
    }
}
