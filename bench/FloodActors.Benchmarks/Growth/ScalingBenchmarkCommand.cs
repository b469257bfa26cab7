using Akka.Actor;
using Akka.Configuration;
using FloodActors.Peers;
using FloodActors.Wire;

namespace FloodActors.Benchmarks.Growth;

/// <summary>
/// The CPU time and allocated bytes per operation at one <c>Count</c> of peers, topics, keys or other scaled items.
/// </summary>
internal sealed record OperationCostAtScale(int Count, double Microseconds, double Bytes);

/// <param name="What">The kind of item whose number is increased, such as peers or topics.</param>
/// <param name="Each">The operation whose cost is measured, such as establishing one link.</param>
/// <param name="Costs">The costs at the baseline count, and at 10 and 100 times that count.</param>
internal sealed record ScalingReportRow(string What, string Each, IReadOnlyList<OperationCostAtScale> Costs);

internal sealed record ScalingBenchmarkResult(string Command, Machine Machine, IReadOnlyList<ScalingReportRow> Rows);

/// <summary>
/// Measures how cost scales with the number of peers, publishing nodes (origins), topics, listeners, keys and
/// concurrent flush callers. Scaling is linear if the cost per operation is the same in every column of the report.
/// </summary>
internal static class ScalingBenchmarkCommand
{
    private static readonly TimeSpan Window = TimeSpan.FromMilliseconds(200);

    public static async Task<ScalingBenchmarkResult> Run(string command, int runs)
    {
        var rows = new List<ScalingReportRow>();
        for (var run = 0; run < runs; run++)
        {
            rows.Add(Row("peers", "a message on one link", 12, Messages));
            rows.Add(Row("peers", "establishing a link", 12, Joins));
            rows.Add(Row("origins", "a message", 100, Origins));
            rows.Add(Row("topics", "a message, with a subscriber to one topic", 10, Topics));
            rows.Add(Row("keys", "a key, for a joining peer", 1000, Keys));
            rows.Add(Row("callers", "a flushed message", 10, Flushes));
            rows.Add(await Listeners("subscribers", 10, i => $"topic.{i}"));
            rows.Add(await Listeners("wildcard subscribers", 100, i => $"*.{i}.>"));
        }
        return new ScalingBenchmarkResult(command, Machine.This(), rows);
    }

    public static string Format(ScalingBenchmarkResult result)
    {
        var table = new Table("count of", "operation", "baseline", "10 times", "100 times");
        foreach (var runs in result.Rows.GroupBy(row => (row.What, row.Each)))
        {
            var cells = runs.SelectMany(row => row.Costs).GroupBy(cost => cost.Count).Select(costs =>
                $"{costs.Key}: {Table.MedianAndRange(costs.Select(cost => cost.Microseconds))}, "
                + $"{Table.Number(Statistics.Median(costs.Select(cost => cost.Bytes)))} B");
            table.Add([runs.Key.What, runs.Key.Each, .. cells]);
        }
        return $"{table}{Environment.NewLine}{result.Machine}.";
    }

    private static Func<int> Messages(int links)
    {
        var node = NodeWith(links);
        var number = 0;
        return () =>
        {
            node.Append($"message {number++}");
            return links;
        };
    }

    private static Func<int> Joins(int links) => () =>
    {
        NodeWith(links);
        return links;
    };

    private static Func<int> Origins(int origins)
    {
        var node = NodeWith(12, MessageIdMode.Sequence);
        var from = node.Link(100);
        var authors = Enumerable.Range(0, origins).Select(i => new Origin(10_000 + (ulong)i, $"far-{i}", "")).ToList();
        var number = 0UL;
        return () =>
        {
            number++;
            foreach (var author in authors)
            {
                var batch = new ReceivedBatch();
                batch.Add(new ReceivedRecord(
                    RecordType.Message, new MessageId(author.Incarnation, number), PayloadKind.Bytes, 1, new byte[20])
                {
                    OwnsBody = true, Author = author,
                });
                node.Tick();
                node.Node.OnBatch(from, batch, node.Time);
                node.AckAll();
            }
            return origins;
        };
    }

    private static Func<int> Topics(int topics)
    {
        var node = NodeWith(12);
        node.Node.State.Subscribers.Add(wantsDrops: false, replay: false, "topic 0");
        var number = 0;
        return () =>
        {
            node.Append($"message {number}", $"topic {1 + (number++ % topics)}");
            return 1;
        };
    }

    private static Func<int> Keys(int keys)
    {
        var node = NodeWith(1);
        for (var i = 0; i < keys; i++) node.Append("value", "topic", $"key {i}");
        var joined = 1;
        return () =>
        {
            node.Link(joined++);
            return keys;
        };
    }

    private static Func<int> Flushes(int callers)
    {
        var node = NodeWith(12);
        var number = 0;
        return () =>
        {
            node.Tick();
            for (var i = 0; i < callers; i++)
            {
                node.Append($"message {number++}");
                node.Node.Flush(new IgnoredFlushCompletion(), node.Time);
            }
            node.AckAll();
            return callers;
        };
    }

    /// <summary>
    /// Measures the cost of publishing as the number of listeners on other topics grows. This case runs a real actor
    /// system, because listener callbacks exist only in the actor layer.
    /// </summary>
    private static async Task<ScalingReportRow> Listeners(string what, int baseline, Func<int, string> topicOf)
    {
        var costs = new List<OperationCostAtScale>();
        foreach (var listeners in new[] { baseline, baseline, 10 * baseline, 100 * baseline })
        {
            using var system = ActorSystem.Create(
                "bench", ConfigurationFactory.ParseString("akka { loglevel = WARNING, stdout-loglevel = OFF }"));
            var flood = Flood.Start(system, configure: s => s with { MessageId = MessageIdMode.Sequence });
            for (var i = 0; i < listeners; i++)
                await flood.Topic<string>(topicOf(i)).SubscribeAsync(static _ => Task.CompletedTask);
            var topic = flood.Topic<string>("topic.without.subscribers");
            for (var i = 0; i < 2000; i++) await topic.AppendAsync("value");
            costs.Add(await MeasureAsync(listeners, async () =>
            {
                await topic.AppendAsync("value");
                return 1;
            }));
            await system.Terminate();
        }
        // The first run is JIT warm-up and is discarded.
        return new ScalingReportRow(what, "a message on another topic", costs[1..]);
    }

    private static NodeWithFakePeers NodeWith(int links, MessageIdMode ids = MessageIdMode.Content)
    {
        var node = new NodeWithFakePeers(new FloodSettings
        {
            MessageId = ids, MaxPeers = 65_535, MaxPendingLinks = 65_535, KeysMaxCount = 1_000_000,
        });
        for (var i = 0; i < links; i++) node.Link(i);
        return node;
    }

    private static ScalingReportRow Row(string what, string each, int baseline, Func<int, Func<int>> prepare)
    {
        BenchmarkOutput.Progress($"{what}: {each}");
        Measure(baseline, prepare(baseline)); // JIT warm-up
        return new ScalingReportRow(
            what, each,
            [.. new[] { baseline, 10 * baseline, 100 * baseline }.Select(count => Measure(count, prepare(count)))]);
    }

    private static OperationCostAtScale Measure(int count, Func<int> work) =>
        MeasureAsync(count, () => Task.FromResult(work())).GetAwaiter().GetResult();

    /// <param name="count">The number of peers, topics or other scaled items, which labels the result.</param>
    /// <param name="work">Runs one step and returns the number of operations performed.</param>
    private static async Task<OperationCostAtScale> MeasureAsync(int count, Func<Task<int>> work)
    {
        await work();
        var (cpu, bytes, done) = (Environment.CpuUsage.TotalTime, GC.GetTotalAllocatedBytes(precise: true), 0L);
        while (Environment.CpuUsage.TotalTime - cpu < Window) done += await work();
        return new OperationCostAtScale(
            count, (Environment.CpuUsage.TotalTime - cpu).TotalMicroseconds / done,
            (GC.GetTotalAllocatedBytes(precise: true) - bytes) / (double)done);
    }

    private sealed class IgnoredFlushCompletion : ICompletion<FlushResult>
    {
        public void Complete(FlushResult outcome)
        {
        }

        public void Abort(string why) => throw new InvalidOperationException(why);
    }
}
