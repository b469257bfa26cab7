using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Time.Testing;

namespace FloodActors.EntityFrameworkCore.Tests;

/// <summary>A relay reports the rows of another running flood, and takes over those of an earlier one.</summary>
public sealed class SecondFloodTests : OutboxTest
{
    private const string Warning = "Another flood uses the database";

    [Fact]
    public async Task Rows_of_another_flood_are_reported_once_and_still_reach_that_flood()
    {
        var (deployed, copy) = await StartTwoFloodsAsync(new FakeTimeProvider());
        foreach (var note in Numbers(2))
        {
            await deployed.CommitAsync(note);
            await Eventually.Holds(() => copy.Notes.Contains(note), "the copy's relay finds the row");
        }
        await copy.WaitForHealthAsync(HealthStatus.Degraded, "another flood");
        Assert.Equal(1, copy.ReadGauges()["flood.outbox.contested"]);
        Assert.Single(copy.Log.With(Warning));
        Assert.Single(copy.Log.With("link the instances with Flood:Seeds. If they cannot link, set KeepUntilFinished"));
        await deployed.Flood.ResumeGroupAsync(deployed.Relay!.Name);
        await deployed.ExpectAsync(Numbers(2));
        await WaitUntilEmptyAsync();
    }

    [Fact, Trait("Tier", "Integration")]
    public async Task Flood_takes_over_the_database_when_the_other_has_stopped()
    {
        var clock = new FakeTimeProvider();
        var (replaced, successor) = await StartTwoFloodsAsync(clock);
        await replaced.CommitAsync("left");
        await replaced.DisposeAsync();
        await successor.ExpectAsync("left");
        await successor.WaitForHealthAsync(HealthStatus.Degraded, "another flood");
        clock.Advance(TimeSpan.FromMinutes(5));
        await WaitUntilEmptyAsync();
        await successor.WaitForHealthAsync(HealthStatus.Healthy);
        Assert.Equal(0, successor.ReadGauges()["flood.outbox.contested"]);
    }

    [Fact]
    public async Task Rows_of_a_replaced_flood_a_backup_and_a_seeding_program_are_taken_over_quietly()
    {
        var replaced = await StartWriterAsync();
        await replaced.Flood.PauseGroupAsync(replaced.Relay!.Name);
        await replaced.CommitAsync("left", "restored");
        await replaced.DisposeAsync();
        var backup = (await RowsAsync())[1];
        await using var db = Open();
        await db.Outbox.Where(row => row.Id == backup.Id).ExecuteDeleteAsync();
        var successor = await Build().StartAsync();
        await WaitUntilEmptyAsync();
        db.Add(backup);
        await db.SaveChangesAsync();
        await Build().CommitAsync("seeded");
        await successor.ExpectAsync("left", "restored", "seeded");
        await WaitUntilEmptyAsync();
        Assert.Empty(successor.Log.With(Warning));
    }

    [Fact, Trait("Tier", "Integration")]
    public async Task Rows_of_a_member_that_has_joined_and_left_are_not_foreign()
    {
        var relaying = await StartWriterAsync();
        var member = await StartWriterAsync([relaying.AsPeer]);
        await member.CommitAsync("first");
        await relaying.ExpectAsync("first");
        await member.InScopeAsync(async (db, outbox) =>
        {
            await outbox.PublishAsync("notes", "last");
            var row = db.Outbox.Local.Single();
            await member.Flood.LeaveAsync();
            await using var other = Open();
            other.Add(row);
            await other.SaveChangesAsync();
        });
        await relaying.ExpectAsync("first", "last");
        await WaitUntilEmptyAsync();
        Assert.Empty(relaying.Log.With(Warning));
    }

    /// <summary>The first flood's relay is paused, so that the second is certain to find its rows first.</summary>
    private async Task<(Instance First, Instance Second)> StartTwoFloodsAsync(TimeProvider secondClock)
    {
        var first = await StartWriterAsync();
        await first.Flood.PauseGroupAsync(first.Relay!.Name);
        var second = await Build(
            ["Isolated=true", $"NodeName={UniqueName("copy")}"], services => services.AddSingleton(secondClock))
            .StartAsync();
        await second.SaveAsync(outbox => outbox.PublishAsync("own", 1));
        await WaitUntilEmptyAsync();
        return (first, second);
    }

    private async Task<Instance> StartWriterAsync(string[]? settings = null)
    {
        var shop = await Build(settings).StartAsync();
        var service = shop.Services.GetRequiredService<OutboxService<ShopDb>>();
        await Eventually.Holds(() => service.Writer is not null, "the instance names itself in its rows");
        return shop;
    }
}
