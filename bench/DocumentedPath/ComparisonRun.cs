using DocumentedPath.Clients;

namespace DocumentedPath;

/// <summary>The figures of one run of one system, by the name of their row.</summary>
internal sealed class RunResult : OrderedDictionary<string, double>
{
    /// <summary>The highest share of missing deliveries in any phase, including the warm-up.</summary>
    public double LostPercent { get; set; }

    /// <summary>True if the warm-up reached its time limit before the compiler was idle.</summary>
    public bool WasCompiling { get; set; }
}

/// <summary>
/// One run with new processes. The systems take turns at each workload, because the speed of a shared machine can
/// change within a minute.
/// </summary>
internal static class ComparisonRun
{
    private const double ColdSeconds = 12;
    private const double SteadySeconds = 3;
    private const double BurstSeconds = 2;

    /// <summary>A run's rate is the median of this many bursts, because a single one varies by a fifth.</summary>
    private const int BurstsPerSize = 3;

    private static readonly WorkerCommand s_steady = new(WorkerCommandKind.PublishSteadily, SteadySeconds);

    private static readonly WorkerCommand[] s_bursts =
    [
        .. new[] { Order.MinBytes, 2_000, 16_000, 200_000 }
            .Select(bytes => new WorkerCommand(WorkerCommandKind.Saturate, BurstSeconds, bytes)),
    ];

    private static readonly WorkerCommand[] s_queries =
    [
        new(WorkerCommandKind.Ask, BurstSeconds),
        new(WorkerCommandKind.Ask, BurstSeconds, Callers: 64),
        new(WorkerCommandKind.Ask, BurstSeconds, Callers: 300, WorkMs: 50),
    ];

    public static async Task<RunResult[]> MeasureAsync(
        IEnumerable<SystemUnderTest> systems, DeploymentSize size, bool isColdOnly, bool areQueries)
    {
        var running = new List<(Deployment Deployment, RunResult Result)>();
        var bursts = size == DeploymentSize.Replicas ? s_bursts[..2] : s_bursts;
        try
        {
            foreach (var system in systems)
            {
                var deployment = new Deployment(system.Name, size, await system.StartBrokerAsync());
                running.Add((deployment, []));
                if (areQueries) await deployment.ConnectAsync();
                else await MeasureColdAsync(deployment, running[^1].Result);
                if (isColdOnly) continue;
                running[^1].Result.WasCompiling =
                    !await deployment.WarmUpAsync(areQueries ? s_queries : [.. bursts, s_steady]);
            }
            if (areQueries) await MeasureRatesAsync(running, s_queries);
            else if (!isColdOnly) await MeasureWarmAsync(running, bursts);
            foreach (var (deployment, result) in running) result.LostPercent = deployment.LostPercent;
            return [.. running.Select(one => one.Result)];
        }
        finally
        {
            foreach (var (deployment, _) in running) await deployment.DisposeAsync();
        }
    }

    private static async Task MeasureColdAsync(Deployment deployment, RunResult result)
    {
        var cpuSeconds = await deployment.ConnectAsync();
        var burst = await deployment.RunPhaseAsync(s_bursts[0] with { Seconds = ColdSeconds });
        result[$"deliveries/s, {Order.MinBytes} B, first {ColdSeconds} s"] = burst.DeliveriesPerSecond;
        result["start-up CPU of a subscriber, s"] = cpuSeconds;
    }

    private static string RowOf(WorkerCommand burst) => burst switch
    {
        { WorkMs: > 0 } => $"queries/s, {burst.Callers} at once, {burst.WorkMs} ms each",
        { Kind: WorkerCommandKind.Ask } => $"queries/s, {burst.Callers} at once",
        { Bytes: < 1000 } => $"deliveries/s, {burst.Bytes} B",
        _ => $"deliveries/s, {burst.Bytes / 1000} kB",
    };

    private static async Task MeasureRatesAsync(
        List<(Deployment Deployment, RunResult Result)> running, WorkerCommand[] bursts)
    {
        foreach (var (row, burst) in bursts.Index())
        {
            var rates = running.ToDictionary(one => one.Deployment, _ => new List<double>());
            for (var turn = 0; turn < BurstsPerSize; turn++)
            {
                foreach (var (deployment, _) in running)
                    rates[deployment].Add((await deployment.RunPhaseAsync(burst)).DeliveriesPerSecond);
            }
            foreach (var (deployment, result) in running)
                result.Insert(row, RowOf(burst), Statistics.Median(rates[deployment]));
        }
    }

    private static async Task MeasureWarmAsync(
        List<(Deployment Deployment, RunResult Result)> running, WorkerCommand[] bursts)
    {
        await MeasureRatesAsync(running, bursts);
        foreach (var (deployment, result) in running)
        {
            var latencies = (await deployment.RunPhaseAsync(s_steady)).LatenciesUs;
            result["p50 latency, us"] = Statistics.Percentile(latencies, 0.5);
            result["p99 latency, us"] = Statistics.Percentile(latencies, 0.99);
            result["peak memory of a process, MiB"] = deployment.PeakMiB;
        }
        await Task.WhenAll(running.Select(async one =>
            one.Result["idle CPU of a process, % of a core"] = await one.Deployment.MeasureIdleCpuPercentAsync()));
    }
}
