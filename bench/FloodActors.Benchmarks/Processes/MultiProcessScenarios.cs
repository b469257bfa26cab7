using FloodActors.Benchmarks.Systems;

namespace FloodActors.Benchmarks.Processes;

/// <summary>The scenario of each multi-process command. Each method is a <see cref="MultiProcessScenario"/>.</summary>
internal static class MultiProcessScenarios
{
    /// <summary>The length of the first traffic after a start, during which the runtime is still compiling.</summary>
    public const int StartupSeconds = 20;

    /// <summary>The fault scenario needs its victims, and two survivors that exchange messages.</summary>
    public const int MinFaultNodes = Victims + 2;

    private const int MaxLeadMessages = 10_000;
    private const int MaxLeadBytes = 16_000_000;
    private const int Victims = 3;
    private static readonly TimeSpan s_settle = TimeSpan.FromSeconds(1);

    /// <summary>A FloodActors node adds a timestamp to each message for 30 seconds after it starts.</summary>
    private static readonly TimeSpan s_floodStartupPeriod = TimeSpan.FromSeconds(31);

    /// <summary>
    /// Measures the CPU time until every node has received a message from every other node, then the CPU time and
    /// latency of the first seconds of traffic.
    /// </summary>
    public static async Task Startup(
        NodeProcessCoordinator fleet, WorkerProcessSettings setup, MultiProcessBenchmarkOptions options,
        MeasurementWindowResult window, Action<MeasurementWindowResult> add)
    {
        window = window with { Phase = "start-up", Rate = options.Rates.Max() };
        await fleet.Start(setup);
        if (setup.Contestant.IsBaseline)
        {
            add(await fleet.Watch(window, 0) with { CpuSeconds = double.NaN, P50 = double.NaN, P99 = double.NaN });
            return;
        }
        await fleet.Probe();
        await fleet.Load(new LoadProfile(window.Rate));
        add(await fleet.Finish(await fleet.Watch(window, options.Seconds)));
    }

    /// <summary>
    /// Measures the <see cref="Startup"/>, then cost and latency at each fixed message rate, then the idle cost. Every
    /// node publishes an equal share of the messages, evenly spaced.
    /// </summary>
    public static async Task Rates(
        NodeProcessCoordinator fleet, WorkerProcessSettings setup, MultiProcessBenchmarkOptions options,
        MeasurementWindowResult window, Action<MeasurementWindowResult> add)
    {
        await Startup(fleet, setup, options with { Seconds = StartupSeconds }, window, add);
        if (setup.Contestant.IsBaseline) return;
        await fleet.Load(new LoadProfile(options.Rates.Max()));
        await fleet.WarmUp(options.WarmUp);
        var steady = new List<MeasurementWindowResult>();
        foreach (var rate in options.Rates)
            steady.Add(await Settled(window with { Phase = "moderate load", Rate = rate }));
        // Measure the idle cost last, after its own warm-up. JIT compilation would inflate this baseline, which is
        // subtracted from the other measurements.
        await fleet.Load(LoadProfile.None);
        await fleet.WarmUp(options.WarmUp);
        var idle = await Settled(window with { Phase = "idle" });
        foreach (var one in steady) add(one with { Idle = idle });
        add(idle);

        async Task<MeasurementWindowResult> Settled(MeasurementWindowResult at)
        {
            await fleet.Load(new LoadProfile(at.Rate));
            await Task.Delay(s_settle);
            await fleet.Load(new LoadProfile(at.Rate));
            return await Measure(at, options.Seconds);
        }

        async Task<MeasurementWindowResult> Measure(MeasurementWindowResult at, double seconds) =>
            await fleet.Finish(await fleet.Watch(at, seconds));
    }

    /// <summary>
    /// Measures maximum throughput with one publisher, which pauses when it is too far ahead of the slowest receiver.
    /// </summary>
    public static async Task FullSpeed(
        NodeProcessCoordinator fleet, WorkerProcessSettings setup, MultiProcessBenchmarkOptions options,
        MeasurementWindowResult window, Action<MeasurementWindowResult> add)
    {
        await fleet.Start(setup with { HasOnePublisher = true });
        var startupPeriod = Task.Delay(setup.Contestant.IsFlood ? s_floodStartupPeriod : TimeSpan.Zero);
        await fleet.Probe();
        var ahead = Math.Clamp(MaxLeadBytes / setup.Size, 16, MaxLeadMessages);
        await fleet.Load(new LoadProfile(double.PositiveInfinity, ahead));
        await Task.WhenAll(fleet.WarmUp(options.WarmUp), startupPeriod);
        add(await fleet.Finish(await fleet.Watch(window with { Phase = "throughput" }, options.Seconds)));
    }

    /// <summary>Measures one-way latency while two nodes play ping-pong with one message in flight.</summary>
    public static async Task OneAtATime(
        NodeProcessCoordinator fleet, WorkerProcessSettings setup, MultiProcessBenchmarkOptions options,
        MeasurementWindowResult window, Action<MeasurementWindowResult> add)
    {
        await fleet.Start(setup);
        await fleet.Probe();
        await fleet.StartPingPong();
        await fleet.WarmUp(options.WarmUp);
        await fleet.StartPingPong();
        add(await fleet.Finish(await fleet.Watch(window with { Phase = "ping-pong" }, options.Seconds)));
    }

    /// <summary>
    /// Measures a burst in which every node publishes its share of the messages at full speed as soon as all nodes are
    /// connected.
    /// </summary>
    public static async Task Burst(
        NodeProcessCoordinator fleet, WorkerProcessSettings setup, MultiProcessBenchmarkOptions options,
        MeasurementWindowResult window, Action<MeasurementWindowResult> add)
    {
        var each = options.Messages / setup.Nodes;
        await fleet.Start(setup);
        window = await fleet.Watch(window with { Phase = "burst on new links" }, async () =>
        {
            await fleet.Load(new LoadProfile(double.PositiveInfinity, MaxMessages: each));
            while ((await fleet.Drain()).Sum(tally => tally.Published + tally.Refused) < each * setup.Nodes)
                await Task.Delay(s_settle);
        });
        add(await fleet.Finish(window));
    }

    /// <summary>
    /// Measures delivery between the healthy nodes while three nodes are suspended one after another, and then killed
    /// one after another.
    /// </summary>
    public static async Task Faults(
        NodeProcessCoordinator fleet, WorkerProcessSettings setup, MultiProcessBenchmarkOptions options,
        MeasurementWindowResult window, Action<MeasurementWindowResult> add)
    {
        // Logging is off because the killed nodes would cause expected Akka warnings.
        await fleet.Start(setup with { Hocon = setup.Hocon + "\nakka.loglevel = OFF" });
        await fleet.Probe();
        var pace = new LoadProfile(options.Rates[0]);
        await fleet.Load(pace);
        await fleet.WarmUp(options.WarmUp);
        foreach (var phase in new[] { "SIGSTOP", "kill -9" })
            for (var victim = 0; victim < Victims; victim++)
            {
                await fleet.Load(pace);
                await Task.Delay(s_settle);
                var known = window with
                {
                    Phase = phase, Rate = pace.Rate, Run = (window.Run * Victims) + victim,
                };
                add(await fleet.InjectFault(known, victim, isKilled: phase == "kill -9", options.Seconds));
            }
    }
}
