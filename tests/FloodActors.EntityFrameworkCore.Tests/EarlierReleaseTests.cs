using System.Diagnostics;
using FloodActors.Compatibility;
using Xunit.Abstractions;

namespace FloodActors.EntityFrameworkCore.Tests;

/// <summary>Runs an outbox beside a node of the last version without one, as during a rolling update.</summary>
[Trait("Tier", "Integration")]
[Trait("Stage", "Compatibility")]
public sealed class EarlierReleaseTests(ITestOutputHelper output) : OutboxTest
{
    [ReleaseFact]
    public async Task Store_of_an_earlier_release_receives_and_confirms_the_messages()
    {
        var (release, store, port) = (await Release.Built("0.2.0-main.9"), $"{Folder}/old.db", FreePort.Next());
        using var network = new TcpProxy(port);
        var shop = await Build([$"Port={port}", $"PublicPort={network.Port}", "LeaveTimeout=1s"]).StartAsync();
        await Eventually.Holds(() => shop.IsRelaying, "the relay runs");
        string[] notes = ["equal", "equal", "last"];
        string[] command =
            [release.Node, "run", "--port", "0", "--store", store, "--peer", $"127.0.0.1:{network.Port}"];
        var start = new ProcessStartInfo("dotnet", command) { WorkingDirectory = Folder };
        await using (new ChildProcess(start, output.WriteLine, output.WriteLine))
        {
            await Eventually.HoldsAsync(async () => (await shop.Flood.StatsAsync()).Peers == 1, "the nodes are linked");
            network.Pause();
            await shop.CommitAsync(notes);
            await shop.ExpectAsync(notes);
            Assert.Equal(notes.Length, (await RowsAsync()).Count);
            network.Resume();
            await WaitUntilEmptyAsync();
        }
        using var file = FloodLogFile.Open(store);
        Assert.Equal(notes, await file.ReadAsync("notes", FloodCodec.Text).Select(note => note.Value).ToArrayAsync());
    }

    [ReleaseFact]
    public async Task Earlier_release_receives_due_messages_and_neither_keeps_nor_confirms_waiting_ones()
    {
        var (release, store) = (await Release.Built("0.2.0-main.9"), $"{Folder}/old.db");
        var shop = await Build(["LeaveTimeout=1s"]).StartAsync();
        var (notes, future) = (shop.Flood.Topic<string>("notes"), DateTimeOffset.MaxValue);
        await Task.WhenAll(Numbers(100).Select(note => notes.ScheduleAsync(note, future)));
        string[] command = [release.Node, "run", "--port", "0", "--store", store, "--peer", $"127.0.0.1:{shop.Port}"];
        var start = new ProcessStartInfo("dotnet", command) { WorkingDirectory = Folder };
        await using (new ChildProcess(start, output.WriteLine, output.WriteLine))
        {
            await Eventually.HoldsAsync(async () => (await shop.Flood.StatsAsync()).Peers == 1, "the nodes are linked");
            var onPeer = Saved.OnPeers(1) with { Within = Eventually.DefaultTimeout };
            await notes.ScheduleAsync("due", DateTimeOffset.UtcNow);
            await shop.ExpectAsync("due");
            await notes.PublishAsync("last", new() { Durability = onPeer });
            await Assert.ThrowsAsync<FloodDurabilityException>(() => notes.ScheduleAsync(
                "waiting", future, new() { Durability = onPeer with { Within = TimeSpan.FromSeconds(2) } }));
            await shop.DisposeAsync();
            await shop.Log.ExpectAsync("No linked store has the scheduled messages (101)");
        }
        using var file = FloodLogFile.Open(store);
        string[] stored = await file.ReadAsync("notes", FloodCodec.Text).Select(note => note.Value).ToArrayAsync();
        Assert.Equal(["due", "last"], stored);
        // After a rollback, the earlier release also reads this table of the newer node's store.
        foreach (var database in new[] { "old", $"{shop.Port}" })
        {
            await using var db = Open(database);
            var names = await db.Database.SqlQuery<string>($"SELECT CAST(name AS TEXT) FROM keys").ToListAsync();
            Assert.NotEmpty(names);
            Assert.DoesNotContain(names, name => name.Contains("$flood.scheduled", StringComparison.Ordinal));
        }
    }
}
