using System.Globalization;
using System.Text;
using Akka.Actor;
using Akka.Configuration;
using FloodActors.Core;
using FloodActors.Deduplication;
using FloodActors.Payloads;
using FloodActors.Wire;

namespace FloodActors.Benchmarks.Memory;

/// <summary>The managed memory cost of one kind of item, measured as the growth of the live heap.</summary>
internal sealed record MemoryCostPerItem(string What, long Count, double BytesEach, double TotalBytes, string Note);

internal sealed record MemoryBenchmarkResult(string Command, Machine Machine, IReadOnlyList<MemoryCostPerItem> Rows);

/// <summary>
/// Measures the memory per buffered message, per peer and per message id in the deduplication cache, and the wire
/// overhead per message.
/// </summary>
internal static class MemoryBenchmarkCommand
{
    private static readonly Origin Self = new(1, "node", "");

    private const ulong Salt = 1;
    private const long HourMs = 3_600_000;

    public static async Task<MemoryBenchmarkResult> Run(string command)
    {
        var rows = new List<MemoryCostPerItem>
        {
            BufferedMessages(16),
            BufferedMessages(100),
            BufferedMessages(1000),
            Cursors(),
        };
        rows.Add(await Links());
        rows.Add(SeenIds());
        rows.Add(SeenOrigins());
        foreach (var size in new[] { 100, 1000 })
            foreach (var sequence in new[] { false, true }) rows.Add(FrameOverhead(size, sequence));
        return new MemoryBenchmarkResult(command, Machine.This(), rows);
    }

    public static string Format(MemoryBenchmarkResult result)
    {
        var text = new StringBuilder().AppendLine(CultureInfo.InvariantCulture, $"{result.Machine}")
            .AppendLine(CultureInfo.InvariantCulture, $"`{result.Command}`").AppendLine();
        var table = new Table("what", "count", "bytes each", "total bytes", "note");
        foreach (var row in result.Rows)
            table.Add(
                row.What, Table.Number(row.Count), Table.Number(row.BytesEach), Table.Number(row.TotalBytes), row.Note);
        return text.Append(table).ToString();
    }

    /// <summary>
    /// Measures the memory per message received from a peer: its body (packed into a shared buffer), the message
    /// object, its log entry, and its id in the deduplication cache.
    /// </summary>
    private static MemoryCostPerItem BufferedMessages(int size)
    {
        const int count = 100_000;
        var settings = new FloodSettings { Capacity = count, CapacityBytes = 1L << 40 };
        return Measure($"buffered message, {size} B", count, "payload, message object, log entry and id", () =>
        {
            var state = new FloodState(settings, Self, new ContentDeduplicator(settings.SeenMaxCount, HourMs, Salt));
            var peer = state.Connect("peer", 2);
            var batch = new ReceivedBatch { Entries = new ReceivedRecord[500], Count = 500 };
            var entries = batch.Entries;
            for (var i = 0; i < count; i += entries.Length)
            {
                for (var k = 0; k < entries.Length; k++)
                    entries[k] = new ReceivedRecord(
                        RecordType.Message, new MessageId(7, (ulong)(i + k)), PayloadKind.Bytes, 1, new byte[size])
                    {
                        Author = Self,
                    };
                batch.Next = 0;
                state.Receive(peer, batch, new MonotonicAndWallTime(i, i));
                state.Trim();
            }
            return state;
        });
    }

    private static MemoryCostPerItem Cursors()
    {
        const int count = 60_000;
        return Measure("peer cursor", count, "state of a disconnected peer, kept for flood.peer-grace", () =>
        {
            var state = new FloodState(
                new FloodSettings { MaxPeers = count }, Self, new ContentDeduplicator(1000, HourMs, Salt));
            for (var i = 0; i < count; i++) state.Connect($"host-{i:d6}:4053", (ulong)i);
            return state;
        });
    }

    /// <summary>
    /// Measures the memory per idle connection between nodes in one process. Both ends of each connection are on this
    /// heap, so the total is halved.
    /// </summary>
    private static async Task<MemoryCostPerItem> Links()
    {
        const int peers = 500;
        var system = ActorSystem.Create(
            "bench", ConfigurationFactory.ParseString("akka { loglevel = WARNING, stdout-loglevel = OFF }"));
        Flood Start(int i) => Flood.Start(system, null, s => s with { NodeName = $"n{i}", MaxPeers = peers }, $"n{i}");
        var hub = Start(0);
        var others = Enumerable.Range(1, peers).Select(Start).ToList();
        foreach (var other in others) await other.StatsAsync();
        await hub.StatsAsync();
        var before = LiveHeapBytes();
        foreach (var other in others) await other.ConnectAsync(hub.Actor);
        await hub.WhenConnectedAsync(peers);
        var bytes = LiveHeapBytes() - before;
        await system.Terminate();
        return new MemoryCostPerItem(
            "connected peer, idle", peers, bytes / 2.0 / peers, bytes / 2.0, "actor, link, cursor and timer, one end");
    }

    private static MemoryCostPerItem SeenIds()
    {
        const int count = 1_000_000;
        return Measure("deduplication, content id", count, "a full window of flood.seen.max-count", () =>
        {
            var seen = new ContentDeduplicator(count, HourMs, Salt);
            for (var i = 0; i < count * 2; i++)
                seen.TryAdd(new MessageId(Mix((ulong)i), (ulong)i), SeenSet.NoPosition, i / 1000, out _);
            return seen;
        });
    }

    /// <summary>
    /// Computes the protocol overhead per message by encoding a full frame. Excludes Akka.Remote's per-frame envelope
    /// and TCP headers, which the <c>processes</c> command includes.
    /// </summary>
    private static MemoryCostPerItem FrameOverhead(int size, bool sequence)
    {
        const int maxFrame = 60_000;
        const ulong firstNumber = 1_000_000;
        var writer = new RecordWriter(sequence);
        LinkRecord Record(ulong number) =>
            new(new FloodMessage(
                new MessageId(7, firstNumber + number), PayloadKind.Bytes, new byte[size], Self, 0, 0, null, 0, null));
        writer.Begin(maxFrame);
        ulong count = 0;
        // Write only whole messages, because a message that is split across frames would distort the average.
        while (writer.Length + size + RecordWriter.MaxHeader < maxFrame - LinkCodec.FrameHeader
            && writer.Write(Record(count)))
            count++;
        var frame = writer.ToFrame(Salt, 1000, new AckNumbers(1000, 1000, 1000), false);
        var beyond = frame.Bytes!.Length - ((long)count * size);
        return new MemoryCostPerItem(
            $"wire overhead per message, {size} B, {(sequence ? "sequence" : "content")}", (long)count,
            (double)beyond / count, beyond, "in a full frame, including the frame header");
    }

    private static MemoryCostPerItem SeenOrigins()
    {
        const int count = 100_000;
        return Measure("deduplication, sequence ids", count, "an origin without sequence gaps", () =>
        {
            var seen = new SequenceDeduplicator(ulong.MaxValue, count, 1024, HourMs, Salt);
            for (var i = 0; i < count; i++)
                seen.TryAdd(new MessageId(Mix((ulong)i), 1), SeenSet.NoPosition, i / 1000, out _);
            return seen;
        });
    }

    private static MemoryCostPerItem Measure(string what, long count, string note, Func<object> create)
    {
        BenchmarkOutput.Progress(what);
        var before = LiveHeapBytes();
        var created = create();
        var bytes = LiveHeapBytes() - before;
        GC.KeepAlive(created);
        return new MemoryCostPerItem(what, count, (double)bytes / count, bytes, note);
    }

    private static long LiveHeapBytes() => GC.GetTotalMemory(forceFullCollection: true);

    private static ulong Mix(ulong x)
    {
        x = (x + 0x9E3779B97F4A7C15UL) * 0xBF58476D1CE4E5B9UL;
        return x ^ (x >> 31);
    }
}
