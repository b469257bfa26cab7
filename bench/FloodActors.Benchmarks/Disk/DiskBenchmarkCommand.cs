using System.Diagnostics;
using System.Globalization;
using System.Text;
using FloodActors.Storage;
using FloodActors.Store;

namespace FloodActors.Benchmarks.Disk;

/// <summary>The throughput of one store operation, and the process CPU time per message.</summary>
internal sealed record StoreOperationMeasurement(
    string What, long Messages, double PerSecond, double CpuMicros, string Note);

internal sealed record DiskBenchmarkResult(
    string Command, Machine Machine, string Folder, IReadOnlyList<StoreOperationMeasurement> Rows);

/// <summary>Benchmarks the SQLite message store without a node or a network: writes, startup and reads.</summary>
internal sealed class DiskBenchmarkCommand(string folder, int size, TimeSpan window)
{
    private const int MessagesToRead = 1_000_000;

    private static readonly Origin s_origin = new(1, "node", "");

    private readonly FloodMessage[] _messages = [.. Enumerable.Range(0, 10_000).Select(i => Message(i, size))];

    public DiskBenchmarkResult Run(string command, long messages)
    {
        var rows = new List<StoreOperationMeasurement>();
        foreach (var fsync in new[] { false, true })
            foreach (var batchSize in new[] { 1, 100, 1000 }) rows.Add(Write(batchSize, fsync));
        rows.AddRange(Large(messages));
        return new DiskBenchmarkResult(command, Machine.This(), folder, rows);
    }

    public static string Format(DiskBenchmarkResult result)
    {
        var text = new StringBuilder().AppendLine(CultureInfo.InvariantCulture, $"{result.Machine}")
            .AppendLine(CultureInfo.InvariantCulture, $"`{result.Command}`").AppendLine();
        var table = new Table("what", "messages", "messages/s", "CPU us each", "note");
        foreach (var row in result.Rows)
        {
            table.Add(
                row.What, Table.Number(row.Messages), Table.Number(row.PerSecond), Table.Number(row.CpuMicros),
                row.Note);
        }
        return text.Append(table).ToString();
    }

    private StoreOperationMeasurement Write(int batchSize, bool fsync)
    {
        using var disk = Open("writing.db", new StoreOpenOptions(""));
        disk.Load();
        Write(disk, batchSize, fsync, 0, TimeSpan.FromSeconds(0.5), long.MaxValue);
        return Measure(
            $"write, {batchSize} at a time", fsync ? "survives a power failure" : "survives a crash",
            () => Write(disk, batchSize, fsync, disk.Load().Next, window, long.MaxValue));
    }

    private IEnumerable<StoreOperationMeasurement> Large(long messages)
    {
        var setup = new StoreOpenOptions("") { Recent = 10_000, RecentBytes = 32 << 20, Ids = 1_000_000 };
        using (var disk = Open("large.db", setup))
        {
            disk.Load();
            yield return Measure(
                "write, 1000 at a time", "survives a crash",
                () => Write(disk, 1000, fsync: false, 0, TimeSpan.MaxValue, messages));
        }
        var before = GC.GetTotalMemory(forceFullCollection: true);
        var clock = Stopwatch.StartNew();
        using var again = Reopen("large.db", setup);
        var node = again.Load();
        var took = clock.Elapsed;
        var held = GC.GetTotalMemory(forceFullCollection: true) - before;
        yield return new StoreOperationMeasurement(
            "start", messages, messages / took.TotalSeconds, double.NaN,
            string.Create(
                CultureInfo.InvariantCulture,
                $"{took.TotalSeconds:F2} s, {held >> 20} MiB for {node.Recent.Count:N0} messages and "
                + $"{node.Ids.Count:N0} ids; file {node.State.Bytes >> 20:N0} MiB"));
        yield return Measure("read back", "pages of 256 KiB", () =>
        {
            var position = messages / 3;
            var count = 0L;
            while (count < MessagesToRead)
            {
                var page = again.Read(new LogRangeQuery(position, long.MaxValue));
                if (page.Messages.Count == 0) break;
                (position, count) = (page.Next, count + page.Messages.Count);
            }
            return count;
        });
    }

    private long Write(IMessageStore disk, int batchSize, bool fsync, long from, TimeSpan time, long maxMessages)
    {
        var clock = Stopwatch.StartNew();
        var count = 0L;
        for (; count < maxMessages && clock.Elapsed < time; count += batchSize)
        {
            disk.Write(new WriteBatch
            {
                From = from + count,
                Messages = new ArraySegment<FloodMessage>(_messages, (int)(count % _messages.Length), batchSize),
                RequiresSync = fsync,
            });
        }
        return count;
    }

    private IMessageStore Open(string name, StoreOpenOptions setup)
    {
        foreach (var file in Directory.GetFiles(folder, $"{name}*")) File.Delete(file);
        return Reopen(name, setup);
    }

    private IMessageStore Reopen(string name, StoreOpenOptions setup) =>
        SqliteStore.Open(setup with { Path = Path.Combine(folder, name) });

    private static StoreOperationMeasurement Measure(string what, string note, Func<long> run)
    {
        BenchmarkOutput.Progress(what);
        var (clock, cpu) = (Stopwatch.StartNew(), Environment.CpuUsage.TotalTime);
        var messages = run();
        var seconds = clock.Elapsed.TotalSeconds;
        return new StoreOperationMeasurement(
            what, messages, messages / seconds, (Environment.CpuUsage.TotalTime - cpu).TotalMicroseconds / messages,
            note);
    }

    private static FloodMessage Message(int number, int size) => new(
        new MessageId((ulong)number, (ulong)number), PayloadKind.Bytes, new byte[size], s_origin, number,
        number * 1000L, number % 2 == 0 ? null : "peer", 1, decoder: null);
}
