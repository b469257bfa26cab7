using System.Diagnostics;
using System.Text.Json;
using FloodActors.Benchmarks.Support.Brokers;

namespace DocumentedPath;

/// <summary>The result of publishing for a while, and waiting for the deliveries.</summary>
/// <param name="DeliveriesPerSecond">The total rate, from the first publish to the last delivery.</param>
/// <param name="LatenciesUs">The sorted latencies of messages with a timestamp.</param>
internal sealed record PhaseResult(double DeliveriesPerSecond, double[] LatenciesUs);

/// <summary>The numbers of processes in a <see cref="Deployment"/>, and the time limit of their warm-up.</summary>
internal sealed record DeploymentSize(int Publishers, int Subscribers, double MaxWarmUpSeconds)
{
    public static DeploymentSize Default { get; } = new(1, Deployment.SubscriberCount, 120);

    public static DeploymentSize Large { get; } = new(3, 9, 240);

    /// <summary>The publishers are also the subscribers, as the replicas of one service are.</summary>
    public static DeploymentSize Replicas { get; } = new(5, 5, 120);
}

/// <summary>One system's publishers, subscribers and broker. Disposing kills them.</summary>
internal sealed class Deployment : IAsyncDisposable
{
    /// <summary>The number of subscribers in <see cref="DeploymentSize.Default"/>.</summary>
    public const int SubscriberCount = 3;

    /// <summary>
    /// The compiler counts as idle if it runs for less than this part of the average process's time. Four processes on
    /// two cores then lose less than 2% of the machine to it.
    /// </summary>
    private const double IdleCompilerShare = 0.01;

    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(60);

    /// <summary>Missing messages count as lost when nothing has been delivered for this long.</summary>
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(3);

    private readonly IBroker? _broker;
    private readonly DeploymentSize _size;
    private readonly WorkerProcess[] _publishers;
    private readonly WorkerProcess[] _subscribers;

    public Deployment(string system, DeploymentSize size, IBroker? broker)
    {
        var address = broker?.Url ?? $"127.0.0.1:{FreePortFinder.Free(1)[0]}";
        (_broker, _size) = (broker, size);
        var publisher = size == DeploymentSize.Replicas ? "replica" : "publisher";
        _publishers = [.. Start(publisher, 1), .. Start($"extra-{publisher}", size.Publishers - 1)];
        _subscribers = size == DeploymentSize.Replicas ? _publishers : [.. Start("subscriber", size.Subscribers)];

        IEnumerable<WorkerProcess> Start(string role, int count)
        {
            var start = WorkerProcess.StartInfo([role, system, address], allowsSpinning: true);
            // The application watches its working directory for configuration changes.
            start.WorkingDirectory = AppContext.BaseDirectory;
            return Enumerable.Range(0, count).Select(_ => new WorkerProcess($"{system} {role}", start));
        }
    }

    /// <summary>The highest share of the expected deliveries that did not happen in any phase.</summary>
    public double LostPercent { get; private set; }

    /// <summary>The largest working set that a publisher or a subscriber has had.</summary>
    public double PeakMiB => Workers.Max(worker => worker.Process.PeakMiB());

    private IEnumerable<WorkerProcess> Workers => _subscribers.Union(_publishers);

    /// <summary>Publishes until every subscriber has a message, and returns their mean CPU time in seconds.</summary>
    public async Task<double> ConnectAsync()
    {
        await Task.WhenAll(Workers.Select(worker => worker.ReadAsync("start")));
        var watch = Stopwatch.StartNew();
        while ((await AskSubscribersAsync(WorkerCommandKind.Count)).Any(reply => reply.Messages == 0))
        {
            if (watch.Elapsed > ConnectTimeout) throw new TimeoutException("A subscriber receives no messages.");
            await AskPublishersAsync(new(WorkerCommandKind.Saturate));
            await Task.Delay(200);
        }
        var cpuSeconds = CpuMicroseconds(_subscribers.Select(worker => worker.Process)) / 1e6 / _size.Subscribers;
        // Messages that are still in flight must not count for the first phase.
        do await Task.Delay(300);
        while ((await AskSubscribersAsync(WorkerCommandKind.Reset)).Any(reply => reply.Messages > 0));
        return cpuSeconds;
    }

    /// <summary>Repeats the workloads until the compiler is idle. Returns false at the time limit.</summary>
    public async Task<bool> WarmUpAsync(WorkerCommand[] workloads)
    {
        var idleRounds = 0;
        for (var total = Stopwatch.StartNew(); total.Elapsed.TotalSeconds < _size.MaxWarmUpSeconds;)
        {
            var (before, round) = (await CompilationSecondsAsync(), Stopwatch.StartNew());
            foreach (var workload in workloads) await RunPhaseAsync(workload with { Seconds = 1 });
            var share = (await CompilationSecondsAsync() - before) / round.Elapsed.TotalSeconds;
            BenchmarkOutput.Progress($"  warm-up: compiling {share:P1} of the time");
            // One idle round proves nothing, because the runtime postpones optimization while new code starts to run.
            idleRounds = share < IdleCompilerShare ? idleRounds + 1 : 0;
            if (idleRounds == 2) return true;
        }
        return false;
    }

    public async ValueTask DisposeAsync()
    {
        await WorkerProcess.DisposeAllAsync([.. Workers]);
        if (_broker is not null) await _broker.DisposeAsync();
    }

    private static async Task<WorkerReply> ExecuteAsync(WorkerProcess worker, WorkerCommand command) =>
        JsonSerializer.Deserialize<WorkerReply>(await worker.AskAsync(JsonSerializer.Serialize(command)))!;

    private static double CpuMicroseconds(IEnumerable<Process> processes) =>
        processes.Sum(process => ProcessCpuClock.ReadMicroseconds(process.Id));

    public async Task<PhaseResult> RunPhaseAsync(WorkerCommand command)
    {
        if (command.Kind == WorkerCommandKind.Ask) return await RunQueriesAsync(command);
        var published = await AskPublishersAsync(command);
        var expected = published.Sum(reply => reply.Messages) * _size.Subscribers;
        var (delivered, sinceProgress) = (0L, Stopwatch.StartNew());
        while (delivered < expected && sinceProgress.Elapsed < DrainTimeout)
        {
            await Task.Delay(100);
            var count = (await AskSubscribersAsync(WorkerCommandKind.Count)).Sum(reply => reply.Messages);
            if (count > delivered) sinceProgress.Restart();
            delivered = count;
        }
        var replies = await AskSubscribersAsync(WorkerCommandKind.Reset);
        var elapsed = Stopwatch.GetElapsedTime(
            published.Min(reply => reply.Timestamp), replies.Max(reply => reply.Timestamp));
        if (delivered < expected) BenchmarkOutput.Progress($"  lost {expected - delivered} of {expected}: {command}");
        LostPercent = Math.Max(LostPercent, 100.0 * (expected - delivered) / expected);
        return new PhaseResult(
            delivered / elapsed.TotalSeconds, [.. replies.SelectMany(reply => reply.LatenciesUs).Order()]);
    }

    /// <summary>
    /// Returns the mean share of a core that a client process uses. The median of several seconds leaves out the
    /// runtime's remaining compilation.
    /// </summary>
    public async Task<double> MeasureIdleCpuPercentAsync()
    {
        Process[] clients = [.. Workers.Select(worker => worker.Process)];
        var samples = new List<double>();
        for (var second = 0; second < 3; second++)
        {
            var (before, watch) = (CpuMicroseconds(clients), Stopwatch.StartNew());
            await Task.Delay(TimeSpan.FromSeconds(1));
            samples.Add(100 * (CpuMicroseconds(clients) - before) / watch.Elapsed.TotalMicroseconds / clients.Length);
        }
        return Statistics.Median(samples);
    }

    /// <summary>The first publisher asks the first subscriber. Each answer counts as one delivery.</summary>
    private async Task<PhaseResult> RunQueriesAsync(WorkerCommand command)
    {
        await ExecuteAsync(_subscribers[0], command with { Kind = WorkerCommandKind.Answer });
        var asked = await ExecuteAsync(_publishers[0], command);
        return new PhaseResult(asked.Messages / Stopwatch.GetElapsedTime(asked.Timestamp).TotalSeconds, []);
    }

    private async Task<double> CompilationSecondsAsync() =>
        (await Task.WhenAll(Workers.Select(worker => ExecuteAsync(worker, new(WorkerCommandKind.Count)))))
            .Average(reply => reply.CompilationSeconds);

    private Task<WorkerReply[]> AskPublishersAsync(WorkerCommand command) =>
        Task.WhenAll(_publishers.Select(publisher => ExecuteAsync(publisher, command)));

    private Task<WorkerReply[]> AskSubscribersAsync(WorkerCommandKind kind) =>
        Task.WhenAll(_subscribers.Select(subscriber => ExecuteAsync(subscriber, new WorkerCommand(kind))));
}
