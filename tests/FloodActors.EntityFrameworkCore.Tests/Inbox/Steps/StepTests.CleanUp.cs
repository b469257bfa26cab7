using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;

namespace FloodActors.EntityFrameworkCore.Tests.Inbox.Steps;

/// <content>The deletion of expired receipts.</content>
public partial class StepTests
{
    [Fact]
    public async Task Steps_delete_the_expired_receipts_of_each_tenant()
    {
        string[] tenants = ["work", "acme"];
        foreach (var tenant in tenants) await AddReceiptsAsync(tenant, expired: 1100);
        var service = await StartStepsAsync(async call =>
        {
            await using var db = Open(call.Value);
            foreach (var step in new[] { "1", "2", "3" }) await (call with { Db = db }).StepAsync(step);
        });
        await service.RunAsync(tenants);
        foreach (var tenant in tenants)
            await using (var db = Open(tenant)) Assert.Equal(4, await db.Receipts.CountAsync());
        Assert.Empty(service.Log.Warnings);
    }

    [Fact]
    public async Task Clean_up_rests_for_a_minute_after_a_batch_that_is_not_full_or_fails()
    {
        var (clock, log) = (new FakeTimeProvider(DateTimeOffset.UtcNow), new LogCollector());
        var cleaner = new StepReceiptCleaner(new(), Eventually.DefaultTimeout, clock, log.CreateLogger(""));
        await using var db = Open();
        await AddReceiptsAsync("work", expired: 501);
        Assert.Equal((2, 1), (await CleanAsync(), await CleanAsync()));
        await AddReceiptsAsync("work", expired: 1);
        Assert.Equal(3, await CleanAsync());
        clock.Advance(TimeSpan.FromMinutes(1));
        Assert.Equal(2, await CleanAsync());

        var drop = db.Database.IsNpgsql() ? "DROP TABLE \"FloodInbox\"" : "DROP TABLE FloodInbox";
        await db.Database.ExecuteSqlRawAsync(drop);
        clock.Advance(TimeSpan.FromMinutes(1));
        for (var step = 0; step < 2; step++) await cleaner.DeleteBatchIfDueAsync(db, default);
        Assert.Equal(LogLevel.Warning, Assert.Single(log.Entries).Level);

        async Task<int> CleanAsync()
        {
            await cleaner.DeleteBatchIfDueAsync(db, default);
            return await db.Receipts.CountAsync();
        }
    }

    /// <summary>Adds expired receipts, and one that must stay.</summary>
    private async Task AddReceiptsAsync(string database, int expired)
    {
        await using var db = Open(database);
        await db.Database.EnsureCreatedAsync();
        db.AddRange(Enumerable.Range(0, expired).Select(number => (long)number).Append(long.MaxValue)
            .Select(expiry => new FloodInboxReceipt { Id = Guid.NewGuid(), ExpiresAtUnixMs = expiry }));
        await db.SaveChangesAsync();
    }
}
