using System.CommandLine;
using System.Diagnostics;

namespace SharedWork;

/// <summary>
/// Measures how a consumer group that was scaled to zero drains a backlog. The consumers restart for each backlog, so
/// their peak memory belongs to that backlog alone. The drain time includes starting the consumers and copying the
/// backlog to their stores.
/// </summary>
internal static class BacklogDrainBenchmark
{
    public static async Task<int> RunAsync(ParseResult options)
    {
        var (runner, results) = (new BenchmarkCaseRunner(options), new List<BacklogDrainResult>());
        for (var run = 1; run <= options.GetValue(CommandLineOptions.Runs); run++)
            await runner.RunAsync(SystemUnderTest.Flood, run, async deployment =>
            {
                var steady = await deployment.MeasureThroughputAsync(options.GetValue(CommandLineOptions.Seconds));
                results.Add(
                    new BacklogDrainResult(0, steady, 1, deployment.ConsumerPeakMiB, deployment.Ledger.Repeated));
                foreach (var size in options.GetValue(CommandLineOptions.Messages)!)
                {
                    var repeated = deployment.Ledger.Repeated;
                    await deployment.StopConsumersAsync();
                    await deployment.PublishAsync($"fill {size}");
                    var clock = Stopwatch.StartNew();
                    await deployment.StartConsumersAsync();
                    var joining = deployment.JoinConsumersAsync();
                    await deployment.DrainAsync();
                    var rate = size / clock.Elapsed.TotalSeconds;
                    // The first consumers can drain the backlog before the last consumer has joined the group.
                    await joining;
                    results.Add(new BacklogDrainResult(
                        size, rate, rate / steady, deployment.ConsumerPeakMiB, deployment.Ledger.Repeated - repeated));
                }
            });

        var table = new Table("backlog", "messages/s", "x steady rate", "peak MiB of a consumer", "repeated");
        foreach (var runs in results.GroupBy(result => result.Size))
            table.Add(
                runs.Key == 0 ? "none (steady)" : Table.Number(runs.Key),
                Table.MedianAndRange(runs.Select(run => run.Rate)),
                runs.Key == 0 ? "" : Table.MedianAndRange(runs.Select(run => run.Ratio)),
                Table.MedianAndRange(runs.Select(run => run.PeakMiB)), $"{runs.Max(run => run.Repeated)}");
        return runner.Report(table, []);
    }

    private sealed record BacklogDrainResult(int Size, double Rate, double Ratio, double PeakMiB, long Repeated);
}
