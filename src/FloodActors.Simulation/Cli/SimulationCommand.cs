using System.Diagnostics;
using System.Globalization;
using System.Runtime.ExceptionServices;
using System.Text.Json;

namespace FloodActors.Simulation;

/// <summary>
/// Implements <c>flood simulate</c>. The exit code is 0 if all guarantees held, 1 if a guarantee was violated, and 2
/// for invalid arguments.
/// </summary>
internal static class SimulationCommand
{
    /// <summary>
    /// The help text, which is also the only list of the options. The argument parser and the CLI's help and completion
    /// read it: two spaces separate an option and its value from the description, which may continue on further lines.
    /// </summary>
    public const string Usage =
        """
        flood simulate [options]      Simulates a flood under virtual time and checks every guarantee.
          --nodes N                   The number of nodes. Default: 100.
          --topology T                line, ring, star, complete, tree[:BRANCHES], grid[:WIDTH], random[:DEGREE],
                                      small-world[:DEGREE] or clusters[:BRIDGES]. Default: random:5.
          --messages N                The number of messages, each from a random node. Default: 100.
          --size BYTES                The size of a message. Default: 100.
          --interval MS               The time between two messages. Default: 10.
          --latency MS                The latency of every link. Default: 1.
          --jitter MS                 How much the latency varies. Default: 0.
          --loss P                    The share of link messages that are lost, 0 to 1. Default: 0.
          --duplicate P               The share of link messages that arrive twice. Default: 0.
          --reorder P                 The share of link messages that arrive late. Default: 0.
          --bandwidth BYTES           Bytes per second in each direction of a link. Default: no limit.
          --regions N:MS              The nodes are in N regions, and messages between them take MS longer. Default:
                                      one.
          --redundancy N|all          How many redundant copies each node receives; all is plain flooding. With faults,
                                      the run is compared with plain flooding. Default: 0.
          --capacity N                How many messages each node keeps. Default: all of them.
          --message-id content|sequence  How messages are deduplicated. Default: content.
          --seed N                    The seed of all random numbers; the same seed gives the same run. Default: 1.
          --schedules N               Run N random schedules with all fault types instead, starting at --seed. A failing
                                      schedule is shrunk to a minimal case.
          --fault-profile rough|passing|good|mixed  The fault profile for --schedules. rough: continuous faults;
                                      passing: temporary faults; good: no faults, no node may report a problem, and
                                      every operation has a deadline; mixed: half rough, and a quarter each of the
                                      others. Default: mixed.
          --parallel N                With --schedules: how many to run in parallel. Default: one per processor.
          --partition AT:FOR[:SHARE]  From AT, for FOR seconds, partition a SHARE of the nodes (0.5) from the others.
          --crash AT:FOR:NODE         Crash a node at AT, and restart it with an empty log after FOR seconds.
          --freeze AT:FOR:NODE        Pause a node from AT for FOR seconds.
          --blackhole AT:FOR:NODE     From AT, for FOR seconds, drop all traffic to and from a node.
          --slow-link AT:FOR:NODE:NEIGHBOUR:MS  From AT, for FOR seconds, add MS of latency between the two nodes.
          --direct                    Skip the link protocol, to simulate very many nodes without faults.
          --json                      Write the report as one JSON object.
        """;

    private static readonly JsonSerializerOptions Json = new() { PropertyNamingPolicy = JsonNamingPolicy.CamelCase };

    /// <summary>Runs the command.</summary>
    /// <param name="arguments">The arguments after <c>flood simulate</c>.</param>
    /// <param name="output">Receives only the report.</param>
    /// <param name="error">Receives progress and error messages.</param>
    /// <returns>The exit code.</returns>
    public static int Run(IReadOnlyList<string> arguments, TextWriter output, TextWriter error)
    {
        try
        {
            var parsed = SimulationArguments.Parse(arguments);
            if (parsed.Help)
            {
                output.WriteLine(Usage);
                return 0;
            }
            return parsed.Schedules > 0 ? RunSchedules(parsed, output, error) : RunOne(parsed, output, error);
        }
        catch (Exception e) when (e is FormatException or ArgumentException or FloodConfigurationException)
        {
            error.WriteLine($"flood simulate: {e.Message.ReplaceLineEndings(" ")}");
            return 2;
        }
    }

    private static int RunOne(SimulationArguments arguments, TextWriter output, TextWriter error)
    {
        var options = arguments.ToOptions();
        var progress = new TextProgressReporter(error);
        using var memory = NoGcRegion.For(options, arguments.Direct);
        var report = arguments switch
        {
            { Direct: true } => Simulator.RunDirect(options, progress),
            { HasFaults: true } when options.Settings.Redundancy != FloodSettings.EveryRoute =>
                Simulator.RunBesideFlood(options, progress),
            _ => Simulator.Run(options, progress),
        };
        output.WriteLine(arguments.Json
            ? JsonSerializer.Serialize(
                new
                {
                    nodes = options.Topology.Nodes,
                    links = options.Topology.Links.Count,
                    topology = options.Topology.Name,
                    report.Seed,
                    broken = report.Broken?.ToString(),
                    report.Messages,
                    report.Deliveries,
                    report.Transmissions,
                    report.Duplicates,
                    report.DuplicatesPerDelivery,
                    report.Skipped,
                    report.Hops,
                    timeToLastMs = report.TimeToLast.TotalMilliseconds,
                    whole = ToJson(report.Whole),
                    secondHalf = ToJson(report.SecondHalf),
                    repairMs = report.RepairTime?.TotalMilliseconds,
                    repairAtFaultMs = report.RepairTimeAtFault?.TotalMilliseconds,
                    report.PeakLogMessages,
                    report.PeakLogBytes,
                    report.NodesWithAll,
                    report.LinkMessages,
                    report.FramesLost,
                    report.FramesResent,
                    report.Events,
                    virtualSeconds = report.VirtualTime.TotalSeconds,
                    seconds = report.RealTime.TotalSeconds,
                    cpuSeconds = report.CpuTime.TotalSeconds,
                    trace = report.TraceHash.ToString("x16", CultureInfo.InvariantCulture),
                },
                Json)
            : $"{options.Topology}{Environment.NewLine}{report}");
        return report.Broken is null ? 0 : 1;
    }

    private static object? ToJson(DeliveryFigures? figures) => figures is null ? null : new
    {
        figures.Deliveries,
        figures.Payloads,
        figures.PayloadsPerDelivery,
        figures.Crossings,
        figures.MeanExtraHops,
        figures.MostExtraHops,
        medianDelayMs = figures.MedianDelay.TotalMilliseconds,
        delay99Ms = figures.Delay99.TotalMilliseconds,
        longestDelayMs = figures.LongestDelay.TotalMilliseconds,
    };

    private static int RunSchedules(SimulationArguments arguments, TextWriter output, TextWriter error)
    {
        var (failures, done) = (0, 0);
        var watch = Stopwatch.StartNew();
        try
        {
            Parallel.For(
                0, arguments.Schedules, new ParallelOptions { MaxDegreeOfParallelism = arguments.Parallel }, Run);
        }
        catch (AggregateException e)
        {
            // Rethrow the original exception, for example a broken output pipe.
            ExceptionDispatchInfo.Throw(e.Flatten().InnerExceptions[0]);
        }
        output.WriteLine($"{arguments.Schedules} schedules from seed {arguments.Seed}: {failures} broke a guarantee");
        return failures == 0 ? 0 : 1;

        void Run(int i)
        {
            var seed = arguments.Seed + (ulong)i;
            var weather = arguments.Weather ?? RandomSchedule.WeatherOf(seed);
            var options = RandomSchedule.Create(seed, weather);
            var report = new SimWorld(options).Run(isTimed: false);
            var count = Interlocked.Increment(ref done);
            if (count % 1000 == 0)
            {
                var line = string.Create(CultureInfo.InvariantCulture,
                    $"{count} schedules, {count / watch.Elapsed.TotalSeconds:0} a second");
                lock (error) error.WriteLine(line);
            }
            if (report.Broken is null) return;
            Interlocked.Increment(ref failures);
            var (smaller, shrunk) = Shrinker.Shrink(options);
            lock (output)
                output.WriteLine(
                    $"seed {seed}, fault profile {weather}: {report.Broken}"
                    + $"{Environment.NewLine}  shrunk: {shrunk.Broken}"
                    + $"{Environment.NewLine}  {RandomSchedule.Describe(smaller)}");
        }
    }

    private sealed class TextProgressReporter(TextWriter error) : IProgress<SimulationProgress>
    {
        public void Report(SimulationProgress value) => error.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
                $"{value.VirtualTime.TotalSeconds:0.0} s of virtual time, {value.Events:N0} events, "
                + $"{value.Deliveries:N0} deliveries"));
    }

    /// <summary>
    /// Suspends garbage collection if there is enough memory. The simulated nodes' objects live until the end of the
    /// run, so a collection would only copy them. This halves the time of a run with a million nodes.
    /// </summary>
    private sealed class NoGcRegion : IDisposable
    {
        private readonly bool _started;

        private NoGcRegion(long bytes)
        {
            try
            {
                _started = GC.TryStartNoGCRegion(bytes);
            }
            catch (ArgumentOutOfRangeException)
            {
                _started = false; // the runtime cannot reserve that much, so collect as usual
            }
        }

        public static NoGcRegion? For(SimulationOptions options, bool isDirect)
        {
            var ends = options.Topology.Links.Count * 2L;
            var deliveries = options.Topology.Nodes * (long)options.Appends.Count;
            var bytes = isDirect
                ? (options.Topology.Nodes * 2500L) + (ends * 400) + (deliveries * 1000)
                : (ends * 25_000) + (deliveries * 8000);
            var available =
                GC.GetGCMemoryInfo().TotalAvailableMemoryBytes - GC.GetTotalMemory(forceFullCollection: false);
            return bytes > 64 << 20 && bytes < available / 2 ? new NoGcRegion(bytes) : null;
        }

        public void Dispose()
        {
            if (_started && System.Runtime.GCSettings.LatencyMode == System.Runtime.GCLatencyMode.NoGCRegion)
                GC.EndNoGCRegion();
        }
    }
}
