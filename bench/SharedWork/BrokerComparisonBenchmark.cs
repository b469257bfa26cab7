using System.CommandLine;
using FloodActors.Benchmarks.Support.Brokers;

namespace SharedWork;

/// <summary>Compares the throughput and publish-to-handler latency of consumer groups in interleaved runs.</summary>
internal static class BrokerComparisonBenchmark
{
    public static async Task<int> RunAsync(ParseResult options)
    {
        var (samples, rate) = (options.GetValue(CommandLineOptions.Samples), options.GetValue(CommandLineOptions.Rate));
        var notes = new List<string> { $"Each run took {Table.Number(samples)} latency samples at {rate} messages/s." };
        var systems = new List<string>();
        foreach (var system in options.GetValue(CommandLineOptions.Systems)!)
        {
            var peer = system switch
            {
                SystemUnderTest.JetStream => NatsServer.Describe(),
                SystemUnderTest.RabbitMq => RabbitCluster.Describe(),
                _ => null,
            };
            if (peer is not null) notes.Add(peer.Note(system));
            if (peer is not { IsInstalled: false }) systems.Add(system);
        }

        var (runner, results) = (new BenchmarkCaseRunner(options), new List<BrokerComparisonResult>());
        for (var run = 1; run <= options.GetValue(CommandLineOptions.Runs); run++)
            foreach (var system in systems)
                await runner.RunAsync(system, run, async deployment =>
                {
                    var throughput =
                        await deployment.MeasureThroughputAsync(options.GetValue(CommandLineOptions.Seconds));
                    // Let the acknowledgements and checkpoints of the throughput test finish before sampling latency.
                    await Task.Delay(TimeSpan.FromSeconds(1));
                    await deployment.PublishAsync($"sample {samples} {rate}");
                    await deployment.DrainAsync();
                    var latencies = Enumerable.Range(0, samples)
                        .Select(sample => deployment.Ledger.Latency(sample).TotalMilliseconds).Order().ToArray();
                    results.Add(new BrokerComparisonResult(
                        system, throughput, deployment.ColdThroughput, Statistics.Percentile(latencies, 0.5),
                        Statistics.Percentile(latencies, 0.99), deployment.Ledger.Repeated));
                });

        var table = new Table("system", "messages/s", "in the first 2 s", "p50 ms", "p99 ms", "repeated");
        foreach (var runs in results.GroupBy(result => result.System))
            table.Add(
                runs.Key, Table.MedianAndRange(runs.Select(run => run.Throughput)),
                Table.MedianAndRange(runs.Select(run => run.ColdThroughput)),
                Table.MedianAndRange(runs.Select(run => run.P50)), Table.MedianAndRange(runs.Select(run => run.P99)),
                $"{runs.Max(run => run.Repeated)}");
        return runner.Report(table, notes);
    }

    private sealed record BrokerComparisonResult(
        string System, double Throughput, double ColdThroughput, double P50, double P99, long Repeated);
}
