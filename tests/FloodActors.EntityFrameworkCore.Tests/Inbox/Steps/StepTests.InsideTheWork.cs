using System.Data.Common;
using Microsoft.EntityFrameworkCore.Diagnostics;

namespace FloodActors.EntityFrameworkCore.Tests.Inbox.Steps;

/// <content>Queries, caught errors and outages inside the work of one step.</content>
public partial class StepTests
{
    [Fact]
    public async Task Query_inside_a_loop_over_a_query_works_with_a_retrying_strategy()
    {
        var service = await StartStepsAsync(Once(LoopAsync));
        await service.RunAsync("a");
        Assert.Empty(service.Failures.Failures);
        await ExpectAsync(receipts: 1, "1", "2");
    }

    /// <summary>EF Core decides once for each context whether it buffers, so a step must not be what it sees.</summary>
    [Fact]
    public async Task Context_still_buffers_after_a_step_that_was_its_first_use()
    {
        var service = await StartStepsAsync(async call =>
        {
            await call.OnceAsync(() => call.Db.Stocks.CountAsync());
            await LoopAsync(call);
        });
        await service.RunAsync("a");
        await ExpectAsync(receipts: 1, "1", "2");
    }

    [Fact]
    public async Task Work_that_catches_a_violated_unique_key_commits_the_rest_once()
    {
        var service = await StartStepsAsync(Once(CatchUniqueKeyAsync));
        await service.RunAsync("a");
        Assert.Empty(service.Failures.Failures);
        await ExpectAsync(receipts: 1, "a");
    }

    /// <summary>EF Core sets no savepoints on SQL Server with <c>MultipleActiveResultSets</c> either.</summary>
    [Theory, InlineData("unique key"), InlineData("conflict")]
    public async Task Caught_failure_of_a_save_without_a_savepoint_fails_the_attempt(string failure)
    {
        var service = await StartStepsAsync(Once(async call =>
        {
            call.Db.Database.AutoSavepointsEnabled = false;
            await call.Add("other row");
            await (failure == "unique key" ? CatchUniqueKeyAsync(call) : CatchConflictAsync(call));
        }));
        await service.RunAsync("a");
        AssertContains("remove MultipleActiveResultSets", service.Failures.Of("a").Message);
        await ExpectAsync(receipts: 0);
    }

    [Fact]
    public async Task Caught_failure_of_a_single_row_needs_no_savepoint()
    {
        var service = await StartStepsAsync(Once(async call =>
        {
            call.Db.Database.AutoSavepointsEnabled = false;
            await CatchConflictAsync(call);
            await call.SaveAsync();
        }));
        await service.RunAsync("a");
        await ExpectAsync(receipts: 1, "a");
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task Outage_asks_to_check_the_effects_only_after_SQL_that_could_commit(bool runsSql)
    {
        var outage = new Outage();
        var service = await StartStepsAsync(
            Once(async call =>
            {
                await call.SaveAsync();
                if (runsSql) await call.Db.Database.ExecuteSqlRawAsync("SELECT 1");
                await call.Db.Database.GetDbConnection().CloseAsync();
                outage.IsOn = true;
                await call.SaveAsync();
            }),
            configure: services => services.AddDbContext<WorkDb>(options => Use(options).AddInterceptors(outage)));
        await service.RunAsync("a");
        Assert.Single(service.Failures.Failures);
        Assert.Equal(runsSql, service.Log.Contains("check the message's effects"));
        await ExpectAsync(receipts: 0);
    }

    private static async Task LoopAsync(Call call)
    {
        await foreach (var stock in call.Db.Stocks.AsAsyncEnumerable())
            if (!await call.Db.Effects.AnyAsync()) await call.Add($"{stock.Id}");
        await call.Db.SaveChangesAsync();
    }

    /// <summary>Follows the guide's advice. EF Core inserts the effect before the duplicate receipt.</summary>
    protected static async Task CatchUniqueKeyAsync(Call call)
    {
        var taken = await call.Db.Receipts.AsNoTracking().SingleAsync();
        await call.Add();
        call.Db.Add(taken);
        await Assert.ThrowsAsync<DbUpdateException>(() => call.Db.SaveChangesAsync());
        call.Db.Entry(taken).State = EntityState.Detached;
        await call.Db.SaveChangesAsync();
    }

    private static async Task CatchConflictAsync(Call call)
    {
        var stale = call.Db.Attach(new Stock { Id = 1, Count = 5 });
        stale.Entity.Count++;
        await Assert.ThrowsAsync<DbUpdateConcurrencyException>(() => call.Db.SaveChangesAsync());
        await stale.ReloadAsync();
        await call.Db.SaveChangesAsync();
    }

    private sealed class Outage : DbConnectionInterceptor
    {
        public bool IsOn { get; set; }

        public override ValueTask<InterceptionResult> ConnectionOpeningAsync(
            DbConnection connection, ConnectionEventData eventData, InterceptionResult result,
            CancellationToken cancellationToken = default) =>
            IsOn ? throw new IOException("The database is down.") : new(result);
    }
}
