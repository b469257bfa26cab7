using System.Diagnostics;
using System.Globalization;
using FloodActors.Benchmarks.Support.Brokers;
using FloodActors.Benchmarks.Systems;

namespace FloodActors.Benchmarks.Processes;

/// <summary>
/// The nodes of one system under test, each in its own process, and their broker if the system has one.
/// </summary>
internal sealed class NodeProcessCoordinator : IAsyncDisposable
{
    private const double ProbesPerSecond = 4; // per node
    private const int JitIdleThreshold = 3;
    private static readonly TimeSpan s_sampleInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan s_probeTimeout = TimeSpan.FromSeconds(60);

    private readonly WorkerProcessPool _workers = new();
    private readonly string _progress = Path.GetTempFileName();
    private IBroker? _server;
    private DirectoryInfo? _folder;
    private bool _hasOnePublisher;
    private int _window;

    private IEnumerable<Process> Processes =>
        _server is null ? _workers.Processes : _workers.Processes.Append(_server.Process);

    /// <summary>Starts the node processes and connects them.</summary>
    public async Task Start(WorkerProcessSettings setup)
    {
        _server = setup.Contestant.Kind switch
        {
            BenchmarkedSystemVariant.Nats => await NatsServer.Start(),
            BenchmarkedSystemVariant.Redis => RedisServer.Start(),
            _ => null,
        };
        setup = setup with { Server = _server?.Url ?? "" };
        if (setup.Contestant.HasStore)
        {
            _folder = Directory.CreateTempSubdirectory("flood-");
            setup = setup with { Folder = _folder.FullName };
        }
        _hasOnePublisher = setup.HasOnePublisher;
        setup = setup with { Progress = _progress };
        for (var i = 0; i < setup.Nodes; i++) _workers.StartWorker();
        string Format(int i) => NodeWorkerProgram.Format(setup with { Index = i });
        var addresses = (await _workers.SendToAll(Format, "address")).Select(said => said.Address!).ToArray();
        setup = setup with { Addresses = addresses };
        await _workers.SendToAll(Format, "joined");
    }

    /// <summary>
    /// Starts publishing at a low rate and waits until each node has received a message from every publisher.
    /// </summary>
    public async Task Probe()
    {
        await Load(new LoadProfile(ProbesPerSecond * _workers.Count));
        var start = Stopwatch.GetTimestamp();
        while ((await _workers.SendToAll(_ => "heard", "heard")).Where((said, i) => said.Heard < Publishers(i)).Any())
        {
            if (Stopwatch.GetElapsedTime(start) > s_probeTimeout)
                throw new TimeoutException(
                    $"some nodes did not receive from every publisher within {s_probeTimeout.TotalSeconds} s");
            await Task.Delay(100);
        }

        int Publishers(int of) => _hasOnePublisher ? Math.Min(of, 1) : _workers.Count - 1;
    }

    /// <summary>Starts a new measurement window in which the nodes together publish at the given rate.</summary>
    public Task Load(LoadProfile pace)
    {
        _window++;
        return SetPace(pace);
    }

    /// <summary>
    /// Waits until the JIT has been almost idle on every node for ten seconds, or until <paramref name="maxSeconds"/>
    /// seconds have passed. Returns the elapsed seconds.
    /// </summary>
    public async Task<double> WarmUp(double maxSeconds)
    {
        var start = Stopwatch.GetTimestamp();
        var before = await Sample();
        for (var quiet = 0; quiet < 2 && Stopwatch.GetElapsedTime(start).TotalSeconds < maxSeconds;)
        {
            var left = maxSeconds - Stopwatch.GetElapsedTime(start).TotalSeconds;
            await Task.Delay(TimeSpan.FromSeconds(Math.Clamp(left, 0, s_sampleInterval.TotalSeconds)));
            var after = await Sample();
            quiet = Compiled(before, after) < JitIdleThreshold ? quiet + 1 : 0;
            before = after;
        }
        return Stopwatch.GetElapsedTime(start).TotalSeconds;
    }

    /// <summary>Starts a new measurement window in which two nodes play ping-pong with one message in flight.</summary>
    public async Task StartPingPong()
    {
        _window++;
        for (var i = 1; i >= 0; i--)
        {
            await _workers.Send(i, $"answer {_window}");
            await _workers.Receive(i, "answering");
        }
        await _workers.Send(0, "serve");
        await _workers.Receive(0, "served");
    }

    /// <summary>Measures CPU time, deliveries, bytes and JIT activity until a task completes.</summary>
    /// <param name="window">The result record to which the measured values are added.</param>
    /// <param name="until">Starts the task that ends the measurement.</param>
    public async Task<MeasurementWindowResult> Watch(MeasurementWindowResult window, Func<Task> until)
    {
        var cpuBefore = Cpu();
        var before = await Sample();
        var (cpu, start) = (Cpu(), Stopwatch.GetTimestamp());
        await until();
        var (cpuAfter, seconds) = (Cpu(), Stopwatch.GetElapsedTime(start).TotalSeconds);
        var after = await Sample();
        return window with
        {
            Seconds = seconds,
            CpuSeconds = cpuAfter - cpu,
            CpuSecondsBefore = cpuBefore,
            Deliveries = after.Sum(s => s.Messages) - before.Sum(s => s.Messages),
            WireBytes = Wire(after) - Wire(before),
            Allocated = after.Sum(s => s.Allocated) - before.Sum(s => s.Allocated),
            Paused = after.Zip(before, (a, b) => a.Paused - b.Paused).Max() / 1000 / seconds,
            MethodsCompiled = Compiled(before, after),
            PeakMiB = Processes.Max(process => process.PeakMiB()),
            Counters = after[0].Counters.Keys.ToDictionary(
                name => name, name => after.Sum(s => s.Counters[name]) - before.Sum(s => s.Counters[name])),
        };
    }

    /// <inheritdoc cref="Watch(MeasurementWindowResult, Func{Task})"/>
    public Task<MeasurementWindowResult> Watch(MeasurementWindowResult window, double seconds) =>
        Watch(window, () => Task.Delay(TimeSpan.FromSeconds(seconds)));

    /// <summary>
    /// Stops publishing and adds loss, duplicate and latency figures to the result. Messages published by node
    /// <c>except</c> are left out of the loss and latency figures.
    /// </summary>
    public async Task<MeasurementWindowResult> Finish(MeasurementWindowResult window, int except = -1)
    {
        await SetPace(LoadProfile.None);
        var tallies = await Drain(except);
        var published = tallies.Sum(tally => tally.Published);
        var delays = tallies.SelectMany(tally => tally.Delays).Order().ToArray();
        return window with
        {
            Published = published,
            Refused = tallies.Sum(tally => tally.Refused),
            Lost = Expected(tallies) - tallies.Sum(tally => tally.Messages),
            Duplicates = tallies.Sum(tally => tally.Duplicates),
            P50 = Statistics.Percentile(delays, 0.5),
            P99 = Statistics.Percentile(delays, 0.99),
            Max = Statistics.Percentile(delays, 1),
        };
    }

    /// <summary>
    /// Waits until all messages have arrived or none has arrived for five seconds. Returns each node's message counts
    /// and latencies.
    /// </summary>
    public async Task<List<WorkerProcessResponse>> Drain(int except = -1)
    {
        var (last, changed) = (-1L, Stopwatch.GetTimestamp());
        while (true)
        {
            var tallies = await _workers.SendToAll(_ => $"tally {except}", "tally");
            var got = tallies.Sum(tally => tally.Messages);
            if (got == Expected(tallies)) return tallies;
            if (got != last) (last, changed) = (got, Stopwatch.GetTimestamp());
            else if (Stopwatch.GetElapsedTime(changed) > s_sampleInterval) return tallies;
            await Task.Delay(100);
        }
    }

    /// <summary>
    /// Kills a node or suspends it for some seconds. Only the remaining nodes count towards the result.
    /// </summary>
    public async Task<MeasurementWindowResult> InjectFault(
        MeasurementWindowResult window, int victim, bool isKilled, double seconds)
    {
        _workers.Unresponsive.Add(victim);
        var process = _workers.Processes.ElementAt(victim);
        if (isKilled) process.Kill();
        else await Signal(process, "STOP");
        await Task.Delay(TimeSpan.FromSeconds(seconds));
        if (!isKilled) await Signal(process, "CONT");
        await Task.Delay(s_sampleInterval);
        window = await Finish(window, victim);
        if (!isKilled) _workers.Unresponsive.Remove(victim);
        return window;
    }

    public async ValueTask DisposeAsync()
    {
        await _workers.DisposeAsync();
        if (_server is not null) await _server.DisposeAsync();
        _folder?.Delete(recursive: true);
        File.Delete(_progress);
    }

    private static async Task Signal(Process process, string signal)
    {
        using var kill = Process.Start("kill", $"-{signal} {process.Id}");
        await kill.WaitForExitAsync();
    }

    private static long Expected(List<WorkerProcessResponse> tallies) =>
        tallies.Sum(tally => tally.Published) * (tallies.Count - 1);

    private static long Compiled(List<WorkerProcessResponse> before, List<WorkerProcessResponse> after) =>
        before.Zip(after, (b, a) => a.Methods - b.Methods).Max();

    /// <summary>
    /// Returns the total TCP bytes. Each byte counts once: traffic from nodes is counted at the sender, and traffic
    /// from the broker at the receiving node.
    /// </summary>
    private double Wire(List<WorkerProcessResponse> samples) =>
        samples.Sum(s => s.WireSent) + (_server is null ? 0 : samples.Sum(s => s.WireReceived));

    private double Cpu() => Processes.Sum(process =>
    {
        process.Refresh();
        return process.TotalProcessorTime.TotalSeconds;
    });

    private Task<List<WorkerProcessResponse>> Sample() => _workers.SendToAll(_ => "sample", "sample");

    private Task SetPace(LoadProfile pace) => _workers.SendToAll(
        i =>
        {
            var share = _hasOnePublisher ? (i == 0 ? 1 : 0) : 1.0 / _workers.Count;
            var rate = share == 0 ? 0 : pace.Rate * share;
            return string.Create(
                CultureInfo.InvariantCulture, $"load {_window} {rate} {pace.MaxLead} {pace.MaxMessages}");
        },
        "loading");
}
