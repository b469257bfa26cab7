namespace FloodActors.EntityFrameworkCore.Tests.Inbox.Steps;

/// <content>Handlers that catch the failure of a step, and continue with the same context.</content>
public partial class StepTests
{
    /// <summary>The status row is loaded outside the steps, and the progress row inside each.</summary>
    [Theory, InlineData(false), InlineData(true)]
    public async Task Loop_that_loads_inside_its_steps_and_catches_a_failure_saves_nine(bool failsAfterSave)
    {
        await AddEffectsAsync(10);
        var service = await StartStepsAsync(
            async call =>
            {
                var status = await call.Db.Stocks.SingleAsync(stock => stock.Id == 2);
                foreach (var id in await call.Db.Effects.Select(one => one.Id).OrderBy(id => id).ToListAsync())
                    await Record.ExceptionAsync(() => call.Inbox.RunOnceAsync(call.Db, $"{id}", async () =>
                    {
                        var effect = await call.Db.Effects.SingleAsync(one => one.Id == id);
                        var isBad = effect.Text == "3";
                        effect.Text = "done";
                        (await call.Db.Stocks.SingleAsync(stock => stock.Id == 1)).Count++;
                        await call.Outbox.PublishAsync("notes", "note");
                        if (!isBad || failsAfterSave) await call.Db.SaveChangesAsync();
                        if (isBad) throw new FormatException();
                    }));
                status.Count = 100;
                await call.Db.SaveChangesAsync();
            },
            configure: services => services.AddFloodOutbox<WorkDb>());
        await service.RunAsync("a");
        await ExpectAsync(receipts: 9, ["3", .. Enumerable.Repeat("done", 9)]);
        await using var db = Open();
        Assert.Equal([9, 100], await db.Stocks.OrderBy(stock => stock.Id).Select(stock => stock.Count).ToListAsync());
        Assert.Equal(9, service.Notes.Length);
        Assert.Empty(service.Log.Warnings);
    }

    [Theory, InlineData("before its change"), InlineData("before its save"), InlineData("after its save")]
    public async Task Loop_over_loaded_entities_that_catches_a_failure_saves_nine_or_says_what_to_change(string fails)
    {
        await AddEffectsAsync(10);
        var service = await StartStepsAsync(async call =>
        {
            foreach (var effect in await call.Db.Effects.OrderBy(one => one.Id).ToListAsync())
                await Record.ExceptionAsync(() => call.Inbox.RunOnceAsync(call.Db, effect.Text, async () =>
                {
                    var failure = effect.Text == "3" ? fails : null;
                    if (failure == "before its change") throw new FormatException();
                    effect.Text = "done";
                    if (failure != "before its save") await call.Db.SaveChangesAsync();
                    if (failure is not null) throw new FormatException();
                }));
        });
        await service.RunAsync("a");
        if (fails == "before its change")
        {
            Assert.Empty(service.Failures.Failures);
            await ExpectAsync(receipts: 9, ["3", .. Enumerable.Repeat("done", 9)]);
            return;
        }
        await service.WaitForDeadLettersAsync(1);
        AssertContains("load each entity inside the work", service.Failures.Of("a").Message);
        Assert.Single(service.Log.With("A failed step of message"));
        await ExpectAsync(receipts: 2, ["done", "done", .. Enumerable.Range(3, 8).Select(number => $"{number}")]);
    }

    [Fact]
    public async Task Row_that_a_failed_step_has_read_after_its_own_update_is_read_again_by_the_next_step()
    {
        var service = await StartStepsAsync(async call =>
        {
            await Assert.ThrowsAsync<FormatException>(() => call.Inbox.RunOnceAsync(call.Db, "fails", async () =>
            {
                await call.Db.Stocks.ExecuteUpdateAsync(set => set.SetProperty(stock => stock.Count, -50));
                await call.Db.Stocks.LoadAsync();
                throw new FormatException();
            }));
            await call.OnceAsync(async () => await call.SaveAsync($"{(await call.Db.Stocks.FindAsync(1))!.Count}"));
        });
        await service.RunAsync("a");
        await ExpectAsync(receipts: 1, "0");
    }

    private async Task AddEffectsAsync(int count)
    {
        await using var db = Open();
        db.AddRange(Enumerable.Range(1, count).Select(number => new Effect { Text = $"{number}" }));
        await db.SaveChangesAsync();
    }
}
