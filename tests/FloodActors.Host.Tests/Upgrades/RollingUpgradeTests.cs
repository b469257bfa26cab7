using Xunit.Abstractions;

namespace FloodActors.Host.Tests;

/// <summary>Upgrades a running flood from the baseline, one node at a time.</summary>
[Collection(ExclusiveCollection.Name)]
[Trait("Tier", "Integration")]
[Trait("Stage", "Compatibility")]
public sealed class RollingUpgradeTests(ITestOutputHelper output)
{
    private const int Count = 5;

    [BaselineTheory, InlineData(false), InlineData(true)]
    public async Task Rolling_upgrade_under_load_does_not_lose_duplicate_or_reorder_messages(bool isHardenedWithTls)
    {
        var baseline = await Baseline.CliAsync();
        await using var flood = isHardenedWithTls
            ? await MixedBuildNodes.WithTls(Count, output) : MixedBuildNodes.InCluster(Count, output);
        for (var i = 0; i < Count; i++) await flood.Start(i, baseline);

        // The publisher connects to the first node to be upgraded and to one of the last.
        await using var publisher = await PricePublisher.Start(
            [flood.Nodes[0].Address, flood.Nodes[3].Address], flood.Certificate);
        await using var load = new BackgroundLoadGenerator(flood.Nodes);
        for (var i = 0; i < Count; i++)
        {
            var node = flood.Nodes[i];
            await load.Exclude(i);
            var before = load.Typed;
            await flood.Until(node, "the node has all messages sent so far", () => node.Texts().IsSupersetOf(before));
            await node.Signal("TERM");
            Assert.Equal(0, await node.WaitForExit());
            await flood.Start(i, program: null);
            await load.Exclude(-1);
            // Keep each mix of versions under load for a while.
            var mixed = load.Typed.Count + 50;
            await flood.Until(flood.Nodes[i], "the load continues", () => load.Typed.Count >= mixed);
        }
        await load.Finish();
        await publisher.Finish();

        var typed = load.Typed;
        foreach (var node in flood.Nodes)
        {
            await flood.Until(node, $"the node has all {typed.Count} messages", () => node.Texts().SetEquals(typed));
            var received = node.Received.OfType<string>().ToList();
            Assert.Equal(received.Count, received.Distinct().Count());
            foreach (var writer in received.Select(text => text.Split(' ')).GroupBy(words => words[0]))
            {
                var numbers = writer.Select(words => int.Parse(words[1], null)).ToList();
                Assert.Equal(numbers.Order(), numbers);
            }
            await flood.Until(
                node, "the node has all prices, once and in order", () => publisher.IsReplicatedTo(node));
        }
        output.WriteLine($"{typed.Count} messages and {publisher}, all on all {Count}");
    }

    /// <summary>
    /// Writes a message to the standard input of each node in turn, every few milliseconds. A message contains the node
    /// name, the process id and a sequence number.
    /// </summary>
    private sealed class BackgroundLoadGenerator : IAsyncDisposable
    {
        private readonly NodeProcess[] _nodes;
        private readonly List<string> _typed = [];
        private readonly SemaphoreSlim _gate = new(1);
        private readonly CancellationTokenSource _stop = new();
        private readonly Task _typing;
        private int _excluded = -1;

        public BackgroundLoadGenerator(NodeProcess[] nodes)
        {
            _nodes = nodes;
            _typing = Task.Run(Type);
        }

        /// <summary>The messages written to the nodes so far.</summary>
        public IReadOnlyList<string> Typed
        {
            get
            {
                lock (_typed) return [.. _typed];
            }
        }

        /// <summary>
        /// Excludes a node from the load. No more lines are typed into that node after this call returns.
        /// </summary>
        public async Task Exclude(int node)
        {
            await _gate.WaitAsync();
            _excluded = node;
            _gate.Release();
        }

        /// <summary>Stops the load, and throws if a line could not be written.</summary>
        public async Task Finish()
        {
            await _stop.CancelAsync();
            await _typing;
        }

        // Finish reports a failure to write. An exception here would replace the failure that ended the test.
        public async ValueTask DisposeAsync() => await Finish().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        private async Task Type()
        {
            using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(10));
            for (var i = 0; !_stop.IsCancellationRequested; i++)
            {
                await timer.WaitForNextTickAsync(CancellationToken.None);
                await _gate.WaitAsync();
                try
                {
                    if (i % _nodes.Length == _excluded) continue;
                    var node = _nodes[i % _nodes.Length];
                    var line = $"{node.Name}-{node.Id} {i}";
                    lock (_typed) _typed.Add(line);
                    await node.Type(line);
                }
                finally
                {
                    _gate.Release();
                }
            }
        }
    }
}
