using System.Diagnostics;

namespace SharedWork.Jobs;

/// <summary>
/// Measures lookups of job states in a store with many finished jobs. This process plays the browsers, so that the
/// CPU time of the <see cref="JobStatusReplica"/> processes is only that of the service.
/// </summary>
internal sealed class JobStatusBenchmark(int jobs) : IDisposable
{
    private const int Browsers = 100;
    private const int UnknownLookups = 8;

    private static readonly TimeSpan Phase = TimeSpan.FromSeconds(30);

    private readonly HttpClient _http = new() { Timeout = TimeSpan.FromMinutes(30) };

    public async Task RunAsync()
    {
        var (folder, ports) = (Directory.CreateTempSubdirectory("job-status-"), FreePortFinder.Free(3));
        _http.BaseAddress = new Uri($"http://127.0.0.1:{ports[2]}");
        List<WorkerProcess> replicas = [Launch("web", ports[0]), Launch("worker", ports[1])];
        try
        {
            foreach (var replica in replicas) await replica.ReadAsync("start");
            Console.WriteLine(await MeasureAsync(replicas));
            Console.WriteLine(Machine.This());
        }
        finally
        {
            await WorkerProcess.DisposeAllAsync(replicas);
            folder.Delete(recursive: true);
        }

        WorkerProcess Launch(string role, int port)
        {
            string[] arguments =
            [
                "job-status-replica", role, $"{_http.BaseAddress}", $"Port={port}", $"Seeds=127.0.0.1:{ports[0]}",
                $"Store:Path={Path.Combine(folder.FullName, $"{role}.db")}",
            ];
            return new(role, WorkerProcess.StartInfo(arguments, allowsSpinning: true), IdleJobReplica.Ready.Equals);
        }
    }

    public void Dispose() => _http.Dispose();

    private async Task<Table> MeasureAsync(List<WorkerProcess> replicas)
    {
        var table = new Table($"{jobs:N0} stored jobs", "result");
        var oldest = await _http.GetStringAsync("/enqueue?count=1");
        var newest = await _http.GetStringAsync($"/enqueue?count={jobs}");
        while (!await HasStateAsync(newest, "succeeded")) await Task.Delay(100);
        var running = new List<string>();
        for (var i = 0; i < Browsers; i++) running.Add(await _http.GetStringAsync("/enqueue?count=1&hangs=true"));
        foreach (var id in running)
            while (!await HasStateAsync(id, "running")) await Task.Delay(100);

        await PollAsync(); // warms up
        await PollAsync();
        table.Add("CPU without polls, % of a core (web, worker)", await CpuAsync(() => Task.Delay(Phase)));
        table.Add($"CPU with {Browsers} polls a second", await CpuAsync(PollAsync));
        table.Add("first lookup of the oldest job, ms", $"{await TimeAsync($"/jobs/{oldest}"):F0}");
        table.Add("first lookup of an unknown id, ms", $"{await TimeAsync($"/jobs/{Guid.NewGuid():N}"):F0}");
        foreach (var (name, path) in new[] { ("durable enqueue", "/enqueue?count=1"), ("read of the store", "/read") })
        {
            table.Add($"{name}, median and p99 ms", await LatencyAsync(path, lookups: 0));
            table.Add($"{name} beside {UnknownLookups} unknown ids", await LatencyAsync(path, UnknownLookups));
        }
        return table;

        Task PollAsync() => Task.WhenAll(running.Select(async (id, index) =>
        {
            await Task.Delay(1_000 * index / Browsers);
            using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1));
            for (var second = 0; second < Phase.TotalSeconds; second++, await timer.WaitForNextTickAsync())
                if (!await HasStateAsync(id, "running")) throw new InvalidOperationException($"{id} is not running.");
        }));

        async Task<string> CpuAsync(Func<Task> load)
        {
            var (before, started) = (ReadCpu(), Stopwatch.GetTimestamp());
            await load();
            var elapsed = Stopwatch.GetElapsedTime(started).TotalMicroseconds;
            return string.Join(", ", ReadCpu().Zip(before, (now, earlier) => $"{100 * (now - earlier) / elapsed:F1}"));
        }

        List<double> ReadCpu() => replicas.ConvertAll(one => ProcessCpuClock.ReadMicroseconds(one.Process.Id));
    }

    private async Task<bool> HasStateAsync(string id, string state) =>
        (await _http.GetStringAsync($"/jobs/{id}")).StartsWith($"{{\"state\":\"{state}\"", StringComparison.Ordinal);

    /// <summary>Times 300 requests, while some clients look up new unknown ids without a pause.</summary>
    private async Task<string> LatencyAsync(string path, int lookups)
    {
        var times = new List<double>();
        var timing = Task.Run(async () =>
        {
            for (var i = 0; i < 300; i++, await Task.Delay(10)) times.Add(await TimeAsync(path));
        });
        await Task.WhenAll(Enumerable.Range(0, lookups).Select(async _ =>
        {
            while (!timing.IsCompleted) await TimeAsync($"/jobs/{Guid.NewGuid():N}");
        }).Append(timing));
        times.Sort();
        return $"{times[times.Count / 2]:F1}, {times[times.Count * 99 / 100]:F1}";
    }

    private async Task<double> TimeAsync(string path)
    {
        var started = Stopwatch.GetTimestamp();
        await _http.GetStringAsync(path);
        return Stopwatch.GetElapsedTime(started).TotalMilliseconds;
    }
}
