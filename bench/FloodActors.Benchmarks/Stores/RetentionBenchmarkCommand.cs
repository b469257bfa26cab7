using System.Diagnostics;
using FloodActors.Benchmarks.Support;
using FloodActors.Benchmarks.Systems;

namespace FloodActors.Benchmarks.Stores;

/// <param name="Jobs">The number of waiting jobs.</param>
/// <param name="PassingRate">Other messages per second, while retention passes the jobs.</param>
/// <param name="Rate">Other messages per second afterwards.</param>
/// <param name="PeakMiB">The largest size of the file.</param>
internal sealed record RetentionMeasurement(int Jobs, double PassingRate, double Rate, double PeakMiB);

/// <summary>Measures another topic's throughput in a full store, beside jobs that wait for a worker.</summary>
internal static class RetentionBenchmarkCommand
{
    private const int KeepBytes = 256 << 20;
    private const int MessageBytes = 1000;
    private const int InFlight = 500;
    private const int MessagesPerStore = KeepBytes / MessageBytes;

    public static async Task<List<RetentionMeasurement>> Run(string folder, int runs)
    {
        var figures = new List<RetentionMeasurement>();
        for (var run = 0; run < runs; run++)
            foreach (var jobs in (int[])[0, 10_000, 100_000]) figures.Add(await Measure(folder, jobs));
        return figures;
    }

    public static string Format(List<RetentionMeasurement> figures)
    {
        var table = new Table(["waiting jobs", "messages/s, passing them", "messages/s, afterwards", "peak MiB"]);
        foreach (var row in figures.GroupBy(figure => figure.Jobs))
            table.Add(
                $"{row.Key}", Table.MedianAndRange(row.Select(one => one.PassingRate)),
                Table.MedianAndRange(row.Select(one => one.Rate)),
                Table.MedianAndRange(row.Select(one => one.PeakMiB)));
        return $"{table}\nkeep-bytes is {KeepBytes >> 20} MiB. {Machine.This()}.";
    }

    private static async Task<RetentionMeasurement> Measure(string under, int jobs)
    {
        var folder = Directory.CreateDirectory(Path.Combine(under, $"flood-retention-{Guid.NewGuid():N}"));
        var system = RemoteActorSystemFactory.Start("remote", $"{AkkaSettings.Quiet}");
        try
        {
            var flood = Flood.Start(system, configure: settings => settings with
            {
                StorePath = Path.Combine(folder.FullName, "flood.db"), StoreKeepBytes = KeepBytes,
            });
            var (work, other) = (flood.Topic("jobs", FloodCodec.Bytes), flood.Topic("other", FloodCodec.Bytes));
            await (await work.ConsumeAsync("workers", _ => Task.CompletedTask)).DisposeAsync();
            var (message, peak) = (new byte[MessageBytes], 0L);
            // Each job lies between other messages, so that retention must split its row.
            await Fill(jobs);
            var (passing, afterwards) = (await Fill(0), await Fill(0));
            var stored = await work.ReadAsync().CountAsync();
            return stored == jobs ? new(jobs, passing, afterwards, peak / (double)(1 << 20))
                : throw new InvalidOperationException($"The store has {stored} of {jobs} jobs.");

            async Task<double> Fill(long jobCount)
            {
                var clock = Stopwatch.StartNew();
                foreach (var batch in Enumerable.Range(0, MessagesPerStore).Chunk(InFlight))
                {
                    await Task.WhenAll(batch.Select(index =>
                        (IsJob(index, jobCount) ? work : other).PublishAsync(
                            message, new() { Durability = DurabilityLevel.OnDisk })));
                    peak = Math.Max(peak, (await flood.StatsAsync()).Store!.Bytes);
                }
                return MessagesPerStore / clock.Elapsed.TotalSeconds;
            }
        }
        finally
        {
            await system.Terminate();
            folder.Delete(recursive: true);
        }
    }

    private static bool IsJob(int index, long jobs) =>
        (index + 1) * jobs / MessagesPerStore > index * jobs / MessagesPerStore;
}
