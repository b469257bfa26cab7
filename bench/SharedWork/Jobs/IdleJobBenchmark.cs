using System.Diagnostics;

namespace SharedWork.Jobs;

/// <summary>Measures the CPU time that registered job classes cost an idle instance.</summary>
internal static class IdleJobBenchmark
{
    private static readonly TimeSpan IdleTime = TimeSpan.FromSeconds(30);

    public static async Task RunAsync(int runs, TimeSpan warmUp)
    {
        var table = new Table("idle CPU of an instance, % of a core", "1 class", "100 classes");
        foreach (var (name, instances) in new[] { ("one instance", 1), ("three instances", 3) })
            table.Add(name, await CellAsync(instances, classes: 1), await CellAsync(instances, classes: 100));
        Console.WriteLine(table);
        Console.WriteLine(Machine.This());

        async Task<string> CellAsync(int instances, int classes)
        {
            var values = new List<double>();
            for (var run = 0; run < runs; run++) values.Add(await MeasureAsync(instances, classes, warmUp));
            var cell = Table.MedianAndRange(values);
            BenchmarkOutput.Progress($"{instances} instances, {classes} classes: {cell}%");
            return cell;
        }
    }

    /// <summary>Returns the busiest instance's CPU time, in percent of one core.</summary>
    private static async Task<double> MeasureAsync(int instances, int classes, TimeSpan warmUp)
    {
        var (folder, ports) = (Directory.CreateTempSubdirectory("idle-jobs-"), FreePortFinder.Free(instances));
        var replicas = ports.Select(Launch).ToList();
        try
        {
            foreach (var replica in replicas) await replica.ReadAsync("start");
            await Task.Delay(warmUp);
            var (before, started) = (ReadCpuMicroseconds(), Stopwatch.GetTimestamp());
            await Task.Delay(IdleTime);
            var used = ReadCpuMicroseconds().Zip(before, (now, earlier) => now - earlier).Max();
            return 100 * used / Stopwatch.GetElapsedTime(started).TotalMicroseconds;
        }
        finally
        {
            await WorkerProcess.DisposeAllAsync(replicas);
            folder.Delete(recursive: true);
        }

        List<double> ReadCpuMicroseconds() =>
            replicas.ConvertAll(replica => ProcessCpuClock.ReadMicroseconds(replica.Process.Id));

        WorkerProcess Launch(int port)
        {
            string[] arguments =
            [
                "idle-job-replica", $"{classes}", $"Port={port}", $"Seeds=127.0.0.1:{ports[0]}",
                $"Store:Path={Path.Combine(folder.FullName, $"{port}.db")}",
            ];
            return new($"{port}", WorkerProcess.StartInfo(arguments, allowsSpinning: true), IdleJobReplica.Ready.Equals)
            {
                ReplyTimeout = TimeSpan.FromMinutes(3),
            };
        }
    }
}
