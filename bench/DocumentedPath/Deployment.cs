using System.Diagnostics;
using AdapterBenchmarks.Measurement;
using FloodActors.Benchmarks.Systems;

namespace DocumentedPath;

/// <summary>The result of publishing for a while, and waiting for the deliveries.</summary>
/// <param name="DeliveriesPerSecond">The total rate, from the first publish to the last delivery.</param>
/// <param name="LostPercent">The share of the expected deliveries that did not happen.</param>
/// <param name="CpuUs">The CPU time of all processes for each delivery.</param>
/// <param name="AllocatedBytes">The bytes that the publisher's process allocated for each message.</param>
/// <param name="LatenciesUs">The sorted latencies of messages with a timestamp.</param>
internal sealed record PhaseResult(
    double DeliveriesPerSecond, double LostPercent, double CpuUs, double AllocatedBytes, double[] LatenciesUs);

/// <summary>The results of one run of one system.</summary>
internal sealed record RunResult(
    PhaseResult WarmUp, PhaseResult OneLoop, PhaseResult ManyLoops, PhaseResult Steady, double IdleCpuPercent,
    double PeakMiB, double SustainedMiB);

/// <summary>One system's publisher, subscribers and broker. Disposing kills them.</summary>
internal sealed class Deployment : IAsyncDisposable
{
    public const int ManyLoops = 64;
    public const double WarmUpSeconds = 15;
    public const int SustainedRate = 20_000;

    private const int SubscriberCount = 3;
    private const double PhaseSeconds = 3;

    /// <summary>Enough time at the sustained rate to fill the catch-up window and the deduplication table.</summary>
    private const double SustainedSeconds = 25;

    /// <summary>Missing messages count as lost when nothing has been delivered for this long.</summary>
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(1);

    private readonly IBroker? _broker;
    private readonly WorkerProcess _publisher;
    private readonly WorkerProcess[] _subscribers;

    public Deployment(string system, IBroker? broker)
    {
        var address = broker?.Url ?? $"127.0.0.1:{FreePortFinder.Free(1)[0]}";
        _broker = broker;
        _publisher = new WorkerProcess(system, "publisher", address);
        _subscribers =
            [.. Enumerable.Range(0, SubscriberCount).Select(_ => new WorkerProcess(system, "subscriber", address))];
    }

    private IEnumerable<WorkerProcess> Workers => _subscribers.Append(_publisher);

    private IEnumerable<Process> Processes =>
        Workers.Select(worker => worker.Process).Concat(_broker is null ? [] : [_broker.Process]);

    /// <summary>Returns the largest working set of a process after steady traffic. Needs a new deployment.</summary>
    public async Task<double> MeasureSustainedMiBAsync()
    {
        await Task.WhenAll(Workers.Select(worker => worker.ReadReplyAsync()));
        await RunPhaseAsync(new(WorkerCommandKind.Sustain, SustainedSeconds));
        return Processes.Max(process => process.WorkingSet64) / (1024.0 * 1024);
    }

    public async Task<RunResult> MeasureAsync(double sustainedMiB)
    {
        await Task.WhenAll(Workers.Select(worker => worker.ReadReplyAsync()));
        var warmUp = await RunPhaseAsync(new(WorkerCommandKind.Saturate, WarmUpSeconds));
        // On a small machine, the runtime is still compiling at the end of the first phase.
        await RunPhaseAsync(new(WorkerCommandKind.Saturate, 2 * PhaseSeconds));
        var oneLoop = await RunPhaseAsync(new(WorkerCommandKind.Saturate, PhaseSeconds));
        await RunPhaseAsync(new(WorkerCommandKind.Saturate, PhaseSeconds, ManyLoops));
        var manyLoops = await RunPhaseAsync(new(WorkerCommandKind.Saturate, PhaseSeconds, ManyLoops));
        // Light load takes other code paths, so it has its own warm-up.
        await RunPhaseAsync(new(WorkerCommandKind.PublishSteadily, PhaseSeconds));
        var steady = await RunPhaseAsync(new(WorkerCommandKind.PublishSteadily, PhaseSeconds));
        var peakMiB = Processes.Max(process => process.PeakWorkingSet64) / (1024.0 * 1024);
        return new RunResult(
            warmUp, oneLoop, manyLoops, steady, await MeasureIdleCpuPercentAsync(), peakMiB, sustainedMiB);
    }

    public async ValueTask DisposeAsync()
    {
        // Kill all workers first, so that none logs the loss of another.
        foreach (var worker in Workers) worker.Process.Kill();
        foreach (var worker in Workers) worker.Dispose();
        if (_broker is not null) await _broker.DisposeAsync();
    }

    private static double CpuMicroseconds(IEnumerable<Process> processes) =>
        processes.Sum(process => ProcessCpuClock.ReadMicroseconds(process.Id));

    private async Task<PhaseResult> RunPhaseAsync(WorkerCommand command)
    {
        var cpuBefore = CpuMicroseconds(Processes);
        var published = await _publisher.ExecuteAsync(command);
        var expected = published.Messages * SubscriberCount;
        var (delivered, sinceProgress) = (0L, Stopwatch.StartNew());
        while (delivered < expected && sinceProgress.Elapsed < DrainTimeout)
        {
            await Task.Delay(100);
            var count = (await AskSubscribersAsync(WorkerCommandKind.Count)).Sum(reply => reply.Messages);
            if (count > delivered) sinceProgress.Restart();
            delivered = count;
        }
        var cpu = CpuMicroseconds(Processes) - cpuBefore;
        var replies = await AskSubscribersAsync(WorkerCommandKind.Reset);
        var elapsed = Stopwatch.GetElapsedTime(published.Timestamp, replies.Max(reply => reply.Timestamp));
        return new PhaseResult(
            delivered / elapsed.TotalSeconds, 100.0 * (expected - delivered) / expected, cpu / delivered,
            (double)published.AllocatedBytes / published.Messages,
            [.. replies.SelectMany(reply => reply.LatenciesUs).Order()]);
    }

    /// <summary>
    /// Returns the mean share of a core that a client process uses. The median of several seconds leaves out the
    /// runtime's remaining compilation.
    /// </summary>
    private async Task<double> MeasureIdleCpuPercentAsync()
    {
        Process[] clients = [.. Workers.Select(worker => worker.Process)];
        var samples = new List<double>();
        for (var second = 0; second < 7; second++)
        {
            var (before, watch) = (CpuMicroseconds(clients), Stopwatch.StartNew());
            await Task.Delay(TimeSpan.FromSeconds(1));
            samples.Add(100 * (CpuMicroseconds(clients) - before) / watch.Elapsed.TotalMicroseconds / clients.Length);
        }
        return Statistics.Median(samples);
    }

    private Task<WorkerReply[]> AskSubscribersAsync(WorkerCommandKind kind) =>
        Task.WhenAll(_subscribers.Select(subscriber => subscriber.ExecuteAsync(new WorkerCommand(kind))));
}
