using System.Diagnostics.Metrics;
using FloodActors.Diagnostics;

namespace FloodActors.Store.Tests;

/// <summary>Tests the public API for reading stored messages and store statistics.</summary>
public sealed class StoredLogReadTests : InFolder
{
    [Fact]
    public async Task Read_returns_stored_and_in_memory_messages_as_one_continuous_log()
    {
        await using var node = Node("a", s => s with { Capacity = 50, MessageId = MessageIdMode.Sequence });
        var even = node.Flood.Topic("even", FloodCodec.Text);
        for (var i = 0; i < 5000; i++)
            if (i % 2 == 0) await even.AppendAsync($"{i}");
            else await node.Append($"{i}");
        await node.Flood.Topic("even", FloodCodec.Text).AppendAsync("a value of a key", key: "k");

        var all = await Read(node.Flood.ReadAsync());
        Assert.Equal(Numbers(0, 5000), all.Select(m => m.AsText()));
        Assert.Equal(Enumerable.Range(0, 5000).Select(i => (long)i), all.Select(m => m.Position));
        Assert.Equal(-1, (await node.Flood.DataAsync()).Latest.Single().Position);

        Assert.Equal(Numbers(1000, 3), await Texts(new() { From = 1000, Before = 1003 }));
        Assert.Equal(Numbers(4000, 900), await Texts(new() { Since = all[4000].Received, Until = all[4900].Received }));
        Assert.Equal(Numbers(4990, 10), await Texts(new() { Last = 10 }));
        Assert.Equal(Numbers(990, 10), await Texts(new() { Last = 10, Before = 1000 }));
        // A query for the last two matches must find them even if they are far from the end of the log.
        Assert.Equal(["1", "3"], await Texts(new() { Last = 2, Where = m => m.Topic is null && m.Position < 4 }));
        var values = new List<string>();
        await foreach (var message in even.ReadAsync(new() { Last = 3 })) values.Add(message.Value);
        Assert.Equal(["4994", "4996", "4998"], values);

        await node.Leave();
        await Assert.ThrowsAsync<ObjectDisposedException>(() => Read(node.Flood.ReadAsync()));
        node.Start();
        Assert.Equal(all.Select(m => (m.Id, m.Position)), (await Read(node.Flood.ReadAsync())).Select(
            m => (m.Id, m.Position)));

        async Task<IEnumerable<string>> Texts(FloodRange range) =>
            (await Read(node.Flood.ReadAsync(range))).Select(m => m.AsText());
    }

    [Fact]
    public async Task Read_excludes_messages_appended_after_it_started()
    {
        await using var node = Node("a", s => s with { Capacity = 10 });
        for (var i = 0; i < 100; i++) await node.Append($"{i}");
        var read = 0;
        await foreach (var _ in node.Flood.ReadAsync())
        {
            read++;
            await node.Append($"more {read}");
        }
        Assert.Equal(100, read);
    }

    [Fact]
    public async Task Log_file_is_readable_while_its_node_runs_and_after_it_stops()
    {
        await using var node = Node("alice");
        using var file = FloodLogFile.Open(node.File);
        Assert.Equal((0, 0, null), (file.Look().First, file.Look().Next, file.Look().Oldest));
        for (var i = 0; i < 10; i++) await node.Append($"{i}");
        await node.Flood.Topic<int[]>("numbers").AppendAsync([1, 2]);
        await node.Flood.AppendAsync("last", DurabilityLevel.OnDisk);

        Assert.Equal("last", (await Read(file.ReadAsync()))[^1].AsText());
        var look = file.Look();
        Assert.Equal(("alice", 0, 12), (look.Node, look.First, look.Next));
        Assert.Equal((await node.Flood.DataAsync()).Messages[0].Received, look.Oldest);
        Assert.InRange(look.Bytes, 1, 1 << 20);
        await foreach (var message in file.ReadAsync("numbers", FloodCodec.Json<int[]>()))
            Assert.Equal([1, 2], message.Value);
        await Assert.ThrowsAsync<UndecodablePayloadException>(async () =>
        {
            await foreach (var _ in file.ReadAsync("numbers", FloodCodec.Text)) { }
        });

        await node.Leave();
        Assert.Equal(12, (await Read(file.ReadAsync())).Count);
        using var closed = FloodLogFile.Open(node.File);
        Assert.Equal(12, (await Read(closed.ReadAsync())).Count);
    }

    [Fact]
    public void Opening_a_file_that_is_not_a_store_fails_and_leaves_it_unchanged()
    {
        var file = Path.Combine(Folder, "notes.txt");
        File.WriteAllText(file, "some notes");
        var refused = Assert.Throws<FloodStoreException>(() => FloodLogFile.Open(file));
        Assert.Contains(file, refused.Message, StringComparison.Ordinal);
        Assert.Equal("some notes", File.ReadAllText(file));
        var missing = Path.Combine(Folder, "missing.db");
        Assert.Throws<FloodStoreException>(() => FloodLogFile.Open(missing));
        Assert.False(File.Exists(missing));
    }

    [UnixFact] // Windows does not delete a file that is open.
    public async Task Statistics_and_gauges_report_store_contents_and_write_failures()
    {
        using var gauges = new MetricGaugeReader();
        await using var node = Node("figures");
        for (var i = 0; i < 10; i++) await node.Append($"{i}");
        await node.Flood.AppendAsync("last", DurabilityLevel.OnDisk);

        var store = (await node.Flood.StatsAsync()).Store!;
        Assert.Equal((11, 0, TimeSpan.Zero, null), (store.Messages, store.Unsaved, store.Behind, store.Failure));
        Assert.Equal((await node.Flood.DataAsync()).Messages[0].Received, store.Oldest);
        await Eventually.Holds(
            () => gauges.Of("flood.store.bytes") == store.Bytes && gauges.Of("flood.store.unsaved") == 0
                && gauges.Of("flood.store.behind") == 0 && gauges.Of("flood.store.failing") == 0,
            "the gauges match the statistics");
        Assert.InRange(gauges.Of("flood.store.age")!.Value, 0, 3600);

        File.Delete(node.File);
        await node.Append("where to?");
        await Eventually.Holds(() => gauges.Of("flood.store.failing") == 1, "the gauge reports failing writes");
        store = (await node.Flood.StatsAsync()).Store!;
        Assert.Equal(1, store.Unsaved);
        Assert.Contains(node.File, store.Failure, StringComparison.Ordinal);
        await Eventually.Holds(() => node.Events.OfType<StoreFailed>().Any(), "an event reports the failure");
        Assert.Equal(store.Failure, Assert.Single(node.Events.OfType<StoreFailed>()).Reason);
    }

    private static async Task<List<FloodMessage>> Read(IAsyncEnumerable<FloodMessage> messages)
    {
        var all = new List<FloodMessage>();
        await foreach (var message in messages) all.Add(message);
        return all;
    }

    private static IEnumerable<string> Numbers(int from, int count) =>
        Enumerable.Range(from, count).Select(i => $"{i}");

    private RestartableNode Node(string name, Func<FloodSettings, FloodSettings>? configure = null)
    {
        var node = new RestartableNode(name, Folder, configure);
        node.Start();
        return node;
    }

    /// <summary>Reads the gauges of the node named "figures".</summary>
    private sealed class MetricGaugeReader : IDisposable
    {
        private readonly MeterListener _listener = new();
        private readonly Dictionary<string, long> _values = [];

        public MetricGaugeReader()
        {
            _listener.InstrumentPublished = (instrument, listener) =>
            {
                if (instrument.Meter.Name == "FloodActors") listener.EnableMeasurementEvents(instrument);
            };
            _listener.SetMeasurementEventCallback<long>((instrument, value, tags, _) =>
            {
                if (!instrument.IsObservable) return;
                foreach (var (tag, node) in tags)
                    if (tag == "flood.node" && (string)node! == "figures") _values[instrument.Name] = value;
            });
            _listener.Start();
        }

        public long? Of(string name)
        {
            _values.Clear();
            _listener.RecordObservableInstruments();
            return _values.TryGetValue(name, out var value) ? value : null;
        }

        public void Dispose() => _listener.Dispose();
    }
}
