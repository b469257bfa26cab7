using FloodActors.EntityFrameworkCore.Tests.Postgres;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace FloodActors.EntityFrameworkCore.Tests.Servers;

/// <summary>Tests what depends on a database server: locks, generated ids and character sets.</summary>
public abstract class ServerTests : OutboxTest
{
    private static readonly DateTimeOffset Due = new(2000, 1, 31, 0, 0, 0, TimeSpan.Zero);

    private readonly WallClock _clock = new(Due.AddDays(-30));

    /// <summary>Empties the outbox, and makes the database assign its ids again.</summary>
    protected abstract string ResetSql { get; }

    /// <summary>Makes the Error column refuse all characters beyond ASCII.</summary>
    protected abstract string AsciiErrorsSql { get; }

    [Theory]
    [InlineData(false), InlineData(true)]
    public async Task Rows_that_reuse_the_ids_of_a_running_batch_are_published(bool isBatchRejected)
    {
        var held = new TaskCompletionSource();
        var gate = new RelayGate(_ => held.TrySetResult()) { Point = HoldPoint.AfterPublish };
        var shop = Build(configure: services =>
            Rejecting(services, "No").AddDbContext<ShopDb>(options => Use(options).AddInterceptors(gate)));
        await CommitAsync(shop, isBatchRejected ? "checked" : "old", 5);
        await shop.StartAsync();
        await held.Task.WaitAsync(Eventually.DefaultTimeout);
        await using (var db = Open()) await db.Database.ExecuteSqlRawAsync(ResetSql);
        await shop.CommitAsync(Numbers(10));
        Assert.Equal(1, (await RowsAsync())[0].Id);
        gate.Point = HoldPoint.None;
        await shop.ExpectAsync(Numbers(10));
        await WaitUntilEmptyAsync();
    }

    [Theory]
    [InlineData(5), InlineData(1000)]
    public async Task Open_transaction_holds_up_no_committed_row(int count)
    {
        var shop = await Build(configure: services => Rejecting(services, "No")).StartAsync();
        await shop.InScopeAsync(async (db, outbox) =>
        {
            await using var transaction = await db.Database.BeginTransactionAsync();
            await outbox.PublishAsync("notes", "late");
            await db.SaveChangesAsync();
            await shop.CommitAsync(Numbers(count));
            await WaitUntilEmptyAsync();
            await CommitAsync(shop, "checked", count);
            await shop.WaitForHealthAsync(HealthStatus.Degraded, $"{count} rejected rows");
            await transaction.CommitAsync();
        });
        await shop.ExpectAsync([.. Numbers(count), "late"]);
        Assert.Empty(shop.Log.With("cannot relay"));
    }

    [Fact]
    public async Task Rows_wait_for_room_in_the_schedule_unless_they_are_cancelled()
    {
        var shop = await Build().StartAsync();
        await shop.FitScheduleToHeapAsync(4 << 10);
        await shop.SaveAsync(async outbox =>
        {
            await outbox.ScheduleAsync("files", new byte[1 << 10], DateTimeOffset.MaxValue, new() { Id = "large" });
            foreach (var note in Numbers(300)) await outbox.ScheduleAsync("notes", note, Due, new() { Id = note });
            await outbox.CancelScheduledAsync("notes", "299");
        });
        await shop.WaitForHealthAsync(HealthStatus.Degraded, "no room for 299 waiting rows");
        await shop.FitScheduleToHeapAsync(1 << 30);
        await shop.ExpectAsync(Numbers(299));
        await WaitUntilEmptyAsync();
    }

    [Theory]
    [InlineData("plain"), InlineData("null character"), InlineData("too long"), InlineData("character set")]
    public async Task Any_reason_of_a_rejection_is_stored_and_blocks_no_row(string kind)
    {
        var (reason, stored) = kind switch
        {
            "plain" => ("Größe 😀\n", @"Gr\u00F6\u00DFe \uD83D\uDE00" + "\n"),
            "null character" => ("A\0n", @"A\u0000n"),
            "too long" => (string.Concat(Enumerable.Repeat("😀", 600)), @"\uD83D\uDE00\uD83D\uDE00"),
            _ => ("Größe", @"Gr\u00F6\u00DFe"),
        };
        var shop = Build(configure: services => Rejecting(services, reason));
        if (kind == "character set")
            await using (var db = Open()) await db.Database.ExecuteSqlRawAsync(AsciiErrorsSql);
        await shop.StartAsync();
        // The length of one of these topics puts the reason's cut inside an escape.
        await CommitAsync(shop, "checked", 1);
        await CommitAsync(shop, "checked2", 1);
        await shop.WaitForHealthAsync(HealthStatus.Degraded, "2 rejected rows");
        await shop.CommitAsync("later");
        await shop.ExpectAsync("later");
        var errors = (await RowsAsync())[..2].ConvertAll(row => row.Error);
        Assert.All(errors, error => Assert.Contains(stored, error, StringComparison.Ordinal));
        if (kind == "too long") Assert.All(errors, error => Assert.Matches(@"^(?=.{995,1000}$).*\\u\w{4}$", error));
        Assert.Empty(shop.Log.With("cannot relay"));
    }

    [Fact]
    public async Task Change_of_the_schedule_that_commits_late_follows_a_row_with_a_higher_id()
    {
        var shop = await StartIsolatedAsync();
        await shop.InScopeAsync(async (db, outbox) =>
        {
            await using var transaction = await db.Database.BeginTransactionAsync();
            await outbox.ScheduleAsync("notes", "late", Due, new() { Id = "a" });
            await db.SaveChangesAsync();
            await shop.SaveAsync(other => other.CancelScheduledAsync("notes", "a"));
            await WaitUntilEmptyAsync();
            await transaction.CommitAsync();
        });
        await WaitUntilEmptyAsync();
        _clock.Set(Due);
        await shop.ExpectAsync("late");
    }

    /// <summary>With <c>savesFirst</c>, the requests follow the guide's advice for overlapping transactions.</summary>
    [Theory]
    [InlineData(false), InlineData(true)]
    public async Task Reminder_of_overlapping_requests_agrees_with_the_last_event(bool savesFirst)
    {
        var shop = await StartIsolatedAsync(services =>
            services.AddSingleton<Recorder<Booking>>().AddFloodSubscriber<Recorder<Booking>, Booking>("bookings"));
        int[] ids = [.. Enumerable.Range(1, 60)];
        await using var reader = Open();
        reader.Bookings.AddRange(ids.Select(id => new Booking { Id = id }));
        await reader.SaveChangesAsync();
        foreach (var id in ids)
            await Task.WhenAll(Numbers(3).Select(request => Task.Run(() => BookAsync(id, $"{id}: {request}"))));
        await WaitUntilEmptyAsync();
        _clock.Set(Due);
        await shop.WhenIdleAsync();
        var lastEvents = shop.Recorded<Booking>().Values.GroupBy(one => one.Id, (_, events) => events.Last().Slot);
        Assert.Equal(lastEvents.Order(), shop.Notes.Order());
        var committed = await reader.Bookings.Select(booking => booking.Slot).ToListAsync();
        if (savesFirst) Assert.Equal(committed.Order(), shop.Notes.Order());

        Task BookAsync(int id, string slot) => shop.InScopeAsync(async (db, outbox) =>
        {
            await using var transaction = await db.Database.BeginTransactionAsync();
            var booking = await db.Bookings.SingleAsync(one => one.Id == id);
            booking.Slot = slot;
            if (savesFirst) await db.SaveChangesAsync();
            await outbox.ScheduleAsync("notes", slot, Due, new() { Id = $"{id}" });
            await outbox.PublishAsync("bookings", booking);
            await db.SaveChangesAsync();
            await transaction.CommitAsync();
        });
    }

    private static Task CommitAsync(Instance shop, string topic, int count) => shop.SaveAsync(async outbox =>
    {
        for (var i = 0; i < count; i++) await outbox.PublishAsync(topic, i);
    });

    private static IServiceCollection Rejecting(IServiceCollection services, string reason) =>
        services.Configure<FloodHostingOptions>(
            options => options.Configure = settings => settings with { Validator = new RejectingValidator(reason) });

    private Task<Instance> StartIsolatedAsync(Action<IServiceCollection>? configure = null) =>
        Build(["Isolated=true"], services =>
        {
            services.AddSingleton<TimeProvider>(_clock);
            configure?.Invoke(services);
        }).StartAsync();

    /// <summary>Rejects the topics that start with <c>checked</c>, and names the topic before the reason.</summary>
    private sealed class RejectingValidator(string reason) : IFloodValidator
    {
        public FloodVerdict Check(in FloodCandidate candidate) =>
            candidate.Topic?.StartsWith("checked", StringComparison.Ordinal) == true
                ? FloodVerdict.Reject($"{candidate.Topic}: {reason}") : FloodVerdict.Accept;
    }
}
