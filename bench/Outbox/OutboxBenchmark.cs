using System.CommandLine;
using System.Data.Common;
using System.Diagnostics;
using FloodActors.Benchmarks.Support.Brokers;

namespace Outbox;

/// <summary>
/// Measures the latency from commit to handler, and the drain rate of a backlog. Each case has a fresh deployment. A
/// case that fails is reported, and does not stop the remaining cases.
/// </summary>
internal sealed class OutboxBenchmark(ParseResult options, CancellationToken cancellation)
{
    private readonly List<Result> _latencies = [];
    private readonly List<Result> _drains = [];
    private readonly List<Result> _jobs = [];
    private readonly List<string> _notes = [];
    private readonly List<string> _failures = [];

    public async Task<int> RunAsync()
    {
        if (!PostgresServer.IsInstalled)
        {
            Console.WriteLine("The benchmark was skipped because PostgreSQL is not installed.");
            return 0;
        }
        var (systems, nats) = (options.GetValue(CommandLineOptions.Systems)!, NatsServer.Describe());
        if (systems.Any(IsCap))
            _notes.Add(nats.IsInstalled ? $"CAP uses nats-server {nats.Version}{nats.Remark}." : nats.Note("cap"));
        for (var run = 1; run <= options.GetValue(CommandLineOptions.Runs); run++)
            foreach (var system in systems.Where(system => nats.IsInstalled || !IsCap(system)))
            {
                // The retry loop affects only backlogs.
                if (options.GetValue(CommandLineOptions.Samples) > 0
                    && IOutboxSystem.All[system] is not CapSystem { HasRetryLoop: true })
                    await RunCaseAsync(system, backlog: 0);
                if (options.GetValue(CommandLineOptions.Jobs) || IOutboxSystem.All[system] is WolverineSystem) continue;
                var backlogs = options.GetValue(CommandLineOptions.Backlogs)!.Where(rows => rows > 0).Order();
                // CAP stops after a fixed time, so a smaller backlog would repeat the same measurement.
                foreach (var backlog in IsCap(system) ? backlogs.TakeLast(1) : backlogs)
                    await RunCaseAsync(system, backlog);
            }

        Print(_latencies, "system", "commits/s", "p50 ms", "p99 ms", "CPU ms/row");
        Print(_drains, "system, backlog", "first row, s", "relayed/s", "handled/s", "peak MiB", "CPU ms/row");
        Print(
            _jobs, "system", "first job, s", "restored, s", "jobs/s", "p50 ms", "p99 ms", "idle SQL/s", "failover, s");
        foreach (var line in _notes.Distinct().Concat(_failures).Append($"{Machine.This()}.")) Console.WriteLine(line);
        return _failures.Count == 0 ? 0 : 1;
    }

    private static bool IsCap(string system) => IOutboxSystem.All[system] is CapSystem;

    private static string Cell(double[] runs) => runs.Any(double.IsNaN) ? "n/a" : Table.MedianAndRange(runs);

    private static void Print(List<Result> results, params string[] headers)
    {
        if (results.Count == 0) return;
        var table = new Table([.. headers, "handled", "repeated"]);
        foreach (var runs in results.GroupBy(result => result.Case))
            table.Add([
                runs.Key, .. headers.Skip(1).Select((_, i) => Cell([.. runs.Select(run => run.Figures[i])])),
                $"{runs.Min(run => run.Handled):N0}", $"{runs.Max(run => run.Repeated):N0}"]);
        Console.WriteLine(table);
    }

    private async Task RunCaseAsync(string system, int backlog)
    {
        if (cancellation.IsCancellationRequested) return;
        var name = backlog == 0 ? system : $"{system}, {backlog:N0}";
        BenchmarkOutput.Progress($"{DateTime.UtcNow:T} {name}");
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        deadline.CancelAfter(TimeSpan.FromSeconds(options.GetValue(CommandLineOptions.Timeout)));
        await using var deployment = new Deployment(system, deadline.Token);
        try
        {
            await deployment.PrepareAsync(backlog);
            _notes.Add($"PostgreSQL {await deployment.QueryAsync("SHOW server_version")}, "
                + $"fsync {await deployment.QueryAsync("SHOW fsync")}.");
            var maxSeconds = IsCap(system) ? options.GetValue(CommandLineOptions.CapSeconds) : int.MaxValue;
            var (results, figures) = backlog > 0 ? (_drains, await MeasureDrainAsync(deployment, backlog, maxSeconds))
                : options.GetValue(CommandLineOptions.Jobs) ? (_jobs, await MeasureJobsAsync(deployment, system))
                : (_latencies, await StartAndMeasureLatencyAsync(deployment));
            results.Add(new Result(name, figures, deployment.Tracker.Handled, deployment.Tracker.Repeated));
        }
        catch (Exception e) when (e is OperationCanceledException or IOException or DbException)
        {
            var reason = e is OperationCanceledException ? "The case timed out or was interrupted." : e.Message;
            _failures.Add($"FAILED: {name}, after {deployment.Tracker.Handled:N0} handled events. {reason}");
        }
    }

    private async Task<double[]> MeasureJobsAsync(Deployment deployment, string system)
    {
        var (jobs, isFlood) = (new JobMeasurements(deployment), IOutboxSystem.All[system] is FloodSystem);
        var (firstJob, restored) = await jobs.StartAsync(isFlood);
        // The first saturations only warm up the JIT compiler.
        for (var round = 0; round < 3; round++) await jobs.MeasureThroughputAsync();
        var latency = await MeasureLatencyAsync(deployment);
        var (idle, throughput) = (await jobs.MeasureIdleStatementsAsync(), await jobs.MeasureThroughputAsync());
        var failover = isFlood ? await jobs.MeasureFailoverAsync() : double.NaN;
        return [firstJob, restored, throughput, latency[1], latency[2], idle, failover];
    }

    private async Task<double[]> StartAndMeasureLatencyAsync(Deployment deployment)
    {
        await deployment.StartAsync();
        return await MeasureLatencyAsync(deployment);
    }

    private async Task<double[]> MeasureLatencyAsync(Deployment deployment)
    {
        var (samples, rate) = (options.GetValue(CommandLineOptions.Samples), options.GetValue(CommandLineOptions.Rate));
        var warmUp = options.GetValue(CommandLineOptions.WarmUp) * rate;
        var before = deployment.Tracker.Handled;
        await deployment.AskAllAsync($"write {SharedMemoryDeliveryTracker.MaxSamples} {warmUp} {rate}");
        await deployment.WhenHandledAsync(before + warmUp);
        var (clock, cpuBefore) = (Stopwatch.StartNew(), deployment.CpuMs);
        await deployment.AskAllAsync($"write 0 {samples} {rate}");
        var actualRate = samples / clock.Elapsed.TotalSeconds;
        await deployment.WhenHandledAsync(before + warmUp + samples);
        var cpu = (deployment.CpuMs - cpuBefore) / samples;
        var latencies = Enumerable.Range(0, samples)
            .Select(sample => deployment.Tracker.Latency(sample).TotalMilliseconds).Order().ToArray();
        return [actualRate, Statistics.Percentile(latencies, 0.5), Statistics.Percentile(latencies, 0.99), cpu];
    }

    private static async Task<double[]> MeasureDrainAsync(Deployment deployment, int backlog, int maxSeconds)
    {
        // The polls read one end of the primary key, because counting would scan the table.
        const string Oldest = "min(\"Id\")", Newest = "max(\"Id\")";
        var oldest = await deployment.WaitingAsync(Oldest);
        var clock = Stopwatch.StartNew();
        var starting = deployment.AskAllAsync("start");
        while (deployment.Tracker.Handled == 0 && await deployment.WaitingAsync(Oldest) == oldest)
            await deployment.PauseAsync();
        var (startUp, cpuBefore) = (clock.Elapsed.TotalSeconds, deployment.CpuMs);

        clock.Restart();
        while (clock.Elapsed.TotalSeconds < maxSeconds && await deployment.WaitingAsync(Newest) is not null)
            await deployment.PauseAsync();
        var seconds = clock.Elapsed.TotalSeconds;
        var relayed = backlog - (await deployment.WaitingAsync("count(*)"))!.Value;
        await deployment.WhenHandledAsync(relayed);
        var handledRate = deployment.Tracker.Handled / clock.Elapsed.TotalSeconds;
        var cpu = (deployment.CpuMs - cpuBefore) / relayed;
        await starting;
        return [startUp, relayed / seconds, handledRate, deployment.PeakMiB, cpu];
    }

    private sealed record Result(string Case, double[] Figures, long Handled, long Repeated);
}
