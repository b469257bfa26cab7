using System.Diagnostics;
using System.Globalization;

namespace SharedWork;

/// <summary>Measures three replicas with an empty schedule, and then with many waiting messages.</summary>
internal sealed class ScheduleBenchmark : IAsyncDisposable
{
    public const int Waiting = 100_000;

    private static readonly TimeSpan IdleTime = TimeSpan.FromSeconds(10);

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("schedule-");
    private readonly int[] _ports = FreePortFinder.Free(4);
    private readonly List<WorkerProcess> _replicas = [];
    private readonly List<(string Name, int Waiting, double Value)> _figures = [];

    public static async Task RunAsync(int runs)
    {
        var figures = new List<(string Name, int Waiting, double Value)>();
        for (var run = 0; run < runs; run++)
        {
            await using var benchmark = new ScheduleBenchmark();
            await benchmark.MeasureAsync();
            figures.AddRange(benchmark._figures);
        }
        var table = new Table("figure", "none waiting", "100,000 waiting");
        foreach (var row in figures.GroupBy(figure => figure.Name))
        {
            var cells = row.ToLookup(figure => figure.Waiting, figure => figure.Value);
            table.Add(row.Key, Cell(0), Cell(Waiting));

            string Cell(int waiting) => cells.Contains(waiting) ? Table.MedianAndRange(cells[waiting]) : "";
        }
        Console.WriteLine(table);
        Console.WriteLine(Machine.This());
    }

    public async ValueTask DisposeAsync()
    {
        await WorkerProcess.DisposeAllAsync(_replicas);
        _folder.Delete(recursive: true);
    }

    private async Task MeasureAsync()
    {
        _replicas.Add(Launch(0));
        _figures.Add(("the flood's first message: late, ms", 0, await AskAsync("first")));
        _replicas.AddRange(Launch(1), Launch(2));
        foreach (var waiting in new[] { 0, Waiting })
        {
            if (waiting > 0) Add("calls/s of 100 callers", await AskAsync("fill"));
            Add("100 single messages: latest, ms", await AskAsync("spread"));
            Add("10,000 due together: latest, ms", await AskAsync("burst"));
            await Task.Delay(2 * IdleTime); // lets the JIT compiler finish
            var before = CpuMs();
            await Task.Delay(IdleTime);
            Add("idle CPU of a replica, ms/s", (CpuMs() - before) / IdleTime.TotalSeconds);
            Add("live heap of a replica, MiB", await AskAsync("heap"));
            var started = Stopwatch.GetTimestamp();
            await using var added = Launch(3);
            await added.AskAsync("ready");
            Add("new replica: ready after, s", Stopwatch.GetElapsedTime(started).TotalSeconds);
            Add("new replica: peak MiB", added.Process.PeakMiB());
            await added.StopAsync();

            void Add(string name, double value) => _figures.Add((name, waiting, value));
        }
    }

    private double CpuMs() => _replicas.Average(replica => ProcessCpuClock.ReadMicroseconds(replica.Process.Id)) / 1e3;

    /// <summary>Asks the newest replica. The scheduler runs on the first one.</summary>
    private async Task<double> AskAsync(string command) =>
        double.Parse(await _replicas[^1].AskAsync(command), CultureInfo.InvariantCulture);

    private WorkerProcess Launch(int index) => new(
        $"replica {index}",
        WorkerProcess.StartInfo([
            "schedule-replica", $"Port={_ports[index]}", $"Store:Path={_folder.FullName}/{Guid.NewGuid()}.db",
            .. _ports.Take(index).Select((port, i) => $"Peers:{i}=127.0.0.1:{port}")]),
        line => double.TryParse(line, CultureInfo.InvariantCulture, out _))
    {
        ReplyTimeout = TimeSpan.FromMinutes(5),
    };
}
