using System.Diagnostics;
using System.Globalization;
using Xunit.Abstractions;

namespace FloodActors.Store.Tests.Killed;

/// <summary>
/// Kills one, several or all nodes at random times. At the end, every node's durable subscription must have handled
/// every durable message.
/// </summary>
/// <remarks>
/// <c>FLOOD_SOAK=60 dotnet test tests/FloodActors.Store.Tests --filter KilledNodes</c> runs for 60 minutes, and
/// <c>FLOOD_SEED</c> reproduces the random choices. Node output goes to a temporary <c>flood-killed-*</c> folder, which
/// is deleted on success.
/// </remarks>
[Trait("Tier", "Integration")]
public sealed class KilledNodesTests(ITestOutputHelper output)
{
    private const int Count = 5;

    [Fact]
    public async Task Crashes_lose_no_durable_message_and_redeliver_only_the_last_handled_messages()
    {
        var soak = new SoakTestSettings("flood-killed-", output);
        var (random, folder) = (soak.Random, soak.Folder);
        var ports = Enumerable.Range(0, Count).Select(_ => FreePort.Next()).ToArray();
        var nodes = Enumerable.Range(0, Count).Select(i => new KillableNodeProcess($"n{i}", folder)).ToArray();
        void Start(KillableNodeProcess node, bool appends = true)
        {
            var port = ports[Array.IndexOf(nodes, node)];
            var (peers, pauseMs) = (string.Join(',', ports.Except([port])), appends ? soak.Of(50, 20) : 0);
            node.Start(
                typeof(KillableNodeProcess).Assembly.Location,
                ["node", node.Name, folder, $"{port}", peers, $"{pauseMs}"]);
        }
        try
        {
            foreach (var node in nodes) Start(node);
            var clock = Stopwatch.StartNew();
            var kills = 0;
            while (clock.Elapsed < soak.Duration)
            {
                await SoakTestSettings.Wait(random.Next(soak.Of(20_000, 3_000)));
                var count = random.Next(4) switch { 0 => Count, 1 => random.Next(1, Count), _ => 1 };
                var chosen = random.GetItems(nodes, Count).Distinct().Take(count).ToList();
                if (count == Count) chosen = [.. nodes];
                var isClean = random.Next(4) == 0;
                await Task.WhenAll(chosen.Select(node => isClean ? node.Leave() : node.Kill()));
                kills += isClean ? 0 : chosen.Count;
                await SoakTestSettings.Wait(random.Next(soak.Of(20_000, 1_000)));
                chosen.ForEach(node => Start(node));
            }
            await SoakTestSettings.Wait(soak.Of(20_000, 2_000));
            await Task.WhenAll(nodes.Select(node => node.Leave()));
            foreach (var node in nodes) Start(node, appends: false);
            await Eventually.Holds(
                () => SoakTestSettings.FindUnhandled(nodes) is null, "every node has handled all messages");
            await Task.WhenAll(nodes.Select(node => node.Leave()));

            Assert.Null(SoakTestSettings.FindUnhandled(nodes));
            foreach (var node in nodes) Check(node);
            output.WriteLine(
                $"{kills} kills; {nodes.Sum(node => node.Saved.Count)} messages were said to be on a disk, and "
                + $"{nodes[0].Handled.Length} were handled by each.");
        }
        finally
        {
            foreach (var node in nodes) node.Dispose();
        }
        Directory.Delete(folder, recursive: true);
    }

    /// <summary>
    /// Checks that redeliveries after a restart repeat a suffix of the earlier deliveries, and that each origin's
    /// messages are in order.
    /// </summary>
    private static void Check(KillableNodeProcess node)
    {
        List<string> all = [];
        var indexes = new Dictionary<string, int>();
        var next = 0; // index of the next expected redelivery
        var last = new Dictionary<string, int>();
        var isStart = false;
        foreach (var line in node.Handled)
        {
            if (line == AppendAndSubscribeProgram.Started)
            {
                (isStart, next) = (true, all.Count);
                continue;
            }
            if (isStart) next = indexes.GetValueOrDefault(line, all.Count);
            isStart = false;
            if (next < all.Count)
            {
                Assert.True(all[next] == line, $"{node.Name} redelivered '{line}' instead of '{all[next]}'");
                next++;
                continue;
            }
            Assert.True(indexes.TryAdd(line, all.Count), $"{node.Name} handled '{line}' twice");
            all.Add(line);
            next = all.Count;
            var space = line.LastIndexOf(' ');
            var number = int.Parse(line.AsSpan(space + 1), CultureInfo.InvariantCulture);
            Assert.True(
                number > last.GetValueOrDefault(line[..space], -1), $"{node.Name} handled '{line}' after a later one");
            last[line[..space]] = number;
        }
    }
}
