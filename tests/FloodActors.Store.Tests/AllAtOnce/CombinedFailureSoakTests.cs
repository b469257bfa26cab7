using System.Diagnostics;
using System.Runtime.CompilerServices;
using FloodActors.Compatibility;
using FloodActors.Store.Tests.Killed;
using FloodActors.Store.Tests.PowerCut;
using Xunit.Abstractions;

namespace FloodActors.Store.Tests.AllAtOnce;

/// <summary>
/// A soak test that combines crashes, power failures, application upgrades and rollbacks (including to the
/// baseline's library), handler failures and database outages. At the end, every node must have handled every durable
/// order.
/// </summary>
/// <remarks>
/// <c>FLOOD_SOAK=60 dotnet test tests/FloodActors.Store.Tests --filter AllAtOnce</c> runs for 60 minutes, and
/// <c>FLOOD_SEED</c> reproduces the random choices. Node output goes to a temporary <c>flood-orders-*</c> folder, which
/// is deleted on success.
/// </remarks>
[Trait("Tier", "Integration")]
[Trait("Stage", "Compatibility")]
public sealed class CombinedFailureSoakTests(ITestOutputHelper output)
{
    [ToolFact("gcc", needsLinux: true)]
    public async Task No_durably_acknowledged_message_is_lost_under_kills_power_cuts_and_release_changes()
    {
        var soak = new SoakTestSettings("flood-orders-", output);
        var (random, folder) = (soak.Random, soak.Folder);
        var baseline = Baseline.Missing is null ? await BuildBaselineAsync(folder) : null;
        var library = await FsyncSnapshotPreloadLibrary.BuildAsync(folder);
        var ports = Enumerable.Range(0, soak.Of(5, 3)).Select(_ => FreePort.Next()).ToArray();
        var nodes = ports.Select((port, i) => new OrderAppProcess($"n{i}", folder, library, baseline)
        {
            Port = port, Peers = string.Join(',', ports.Except([port])), PauseMs = soak.Of(200, 20),
        }).ToArray();
        var processes = nodes.Select(node => node.Process).ToList();
        try
        {
            foreach (var node in nodes) node.Start(random);
            var clock = Stopwatch.StartNew();
            while (clock.Elapsed < soak.Duration)
            {
                await SoakTestSettings.Wait(random.Next(soak.Of(20_000, 3000)));
                var count = random.Next(4) switch { 0 => nodes.Length, 1 => random.Next(1, nodes.Length), _ => 1 };
                var chosen = nodes.OrderBy(_ => random.Next()).Take(count).ToList();
                var isClean = random.Next(3) == 0;
                await Task.WhenAll(chosen.Select(node => isClean ? node.Leave() : node.Crash()));
                await SoakTestSettings.Wait(random.Next(soak.Of(10_000, 500)));
                chosen.ForEach(node => node.Start(random));
            }
            await SoakTestSettings.Wait(soak.Of(20_000, 2000));
            await Task.WhenAll(nodes.Select(node => node.Leave()));
            foreach (var node in nodes) node.StartFixed();
            for (var since = Stopwatch.StartNew();
                SoakTestSettings.FindUnhandled(processes) is { } missing;
                await SoakTestSettings.Wait(500))
                Assert.True(since.Elapsed < soak.Of(5, 1) * Eventually.DefaultTimeout, missing);
            await Task.WhenAll(nodes.Select(node => node.Leave()));

            foreach (var node in nodes) AssertNoRedelivery(node);
            output.WriteLine(
                $"{nodes.Sum(node => node.Kills)} kills, {nodes.Sum(node => node.PowerCuts)} power cuts, "
                + $"{nodes.Sum(node => node.ReleaseChanges)} exchanges; {nodes.Sum(node => node.Saved.Count())} "
                + $"orders were "
                + $"said to be on a disk, and {nodes[0].Handled.Distinct().Count()} were handled by each.");
        }
        finally
        {
            foreach (var node in nodes) node.Dispose();
        }
        Directory.Delete(folder, recursive: true);
    }

    /// <summary>
    /// Messages handled before a graceful leave must never be redelivered. Those handled just before a kill may be.
    /// </summary>
    private static void AssertNoRedelivery(OrderAppProcess node)
    {
        var (settled, recent) = (new HashSet<string>(), new List<string>());
        foreach (var line in node.Handled)
        {
            if (line == OrderProgram.Left) settled.UnionWith(recent);
            if (line[0] == '#')
            {
                recent.Clear();
                continue;
            }
            Assert.False(settled.Contains(line), $"{node.Name} handled '{line}' again after a graceful shutdown");
            recent.Add(line);
        }
    }

    private static Task<string> BuildBaselineAsync(string folder) => BaselineProgram.BuildAsync(
        Path.Combine(folder, "baseline"), $"{typeof(OrderProgram).FullName}.{nameof(OrderProgram.Run)}",
        [Repository.Beside("OrderProgram.cs"), Repository.Beside("../Killed/ProcessFlood.cs")],
        "FloodActors", "FloodActors.Store");
}
