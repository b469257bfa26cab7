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
}
