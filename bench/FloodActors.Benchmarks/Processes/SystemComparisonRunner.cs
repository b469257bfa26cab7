using System.Globalization;
using System.Reflection;
using System.Text.Json.Serialization;
using FloodActors.Benchmarks.Systems;

namespace FloodActors.Benchmarks.Processes;

/// <summary>
/// Options of a multi-process benchmark. A command exposes only the options for which it has defaults.
/// </summary>
internal sealed record MultiProcessBenchmarkOptions
{
    public IReadOnlyList<string> Systems { get; init; } = [];

    public IReadOnlyList<int> Nodes { get; init; } = [];

    public IReadOnlyList<int> Sizes { get; init; } = [200];

    /// <summary>Messages per second, summed over all nodes.</summary>
    public IReadOnlyList<double> Rates { get; init; } = [];

    public int Runs { get; init; } = 1;

    /// <summary>The duration of each measurement, in seconds.</summary>
    public double Seconds { get; init; } = 10;

    /// <summary>The maximum warm-up time in seconds.</summary>
    public double WarmUp { get; init; } = 60;

    /// <summary>The time in seconds after which one run of one system fails.</summary>
    public double Timeout { get; init; } = 300;

    /// <summary>The total number of messages over all nodes.</summary>
    public int Messages { get; init; }

    public string Topology { get; init; } = BenchmarkedSystemVariant.Auto;

    public string Hocon { get; init; } = "";

    /// <summary>
    /// Whether each FloodActors variant is also measured with a persistent message store on every node.
    /// </summary>
    public bool WithStore { get; init; }
}

/// <param name="Command">The command line that reproduces the run.</param>
/// <param name="Build">The FloodActors version and commit.</param>
/// <param name="Machine">The machine that ran the benchmark.</param>
/// <param name="Windows">The results of every measured interval of every run.</param>
/// <param name="Peers">One note for each third-party system, with its version or the reason it was skipped.</param>
/// <param name="Failures">The runs that failed.</param>
internal sealed record MultiProcessBenchmarkResult(
    string Command, string Build, Machine Machine, IReadOnlyList<MeasurementWindowResult> Windows,
    IReadOnlyList<string> Peers, IReadOnlyList<string> Failures)
{
    [JsonIgnore]
    public bool Failed => Failures.Count > 0;

    /// <summary>Formats the result as Markdown. A brief report omits the diagnostic columns and the command.</summary>
    public string Format(bool isBrief) => ResultTableFormatter.Format(Windows, isBrief) + string.Join(
        Environment.NewLine,
        [
            .. Peers, .. Failures.Select(failure => $"FAILED: {failure}"), $"{Machine}.",
            .. isBrief ? [] : new[] { $"FloodActors {Build}: `{Command}`" },
        ]);
}

/// <summary>Runs a benchmark scenario once on one system.</summary>
/// <param name="fleet">The system's processes, not yet started.</param>
/// <param name="setup">The configuration for the processes.</param>
/// <param name="options">The benchmark options.</param>
/// <param name="window">A result template with the fields that all measurements of the run share.</param>
/// <param name="add">Receives the result of each completed measurement.</param>
internal delegate Task MultiProcessScenario(NodeProcessCoordinator fleet, WorkerProcessSettings setup,
    MultiProcessBenchmarkOptions options, MeasurementWindowResult window, Action<MeasurementWindowResult> add);

/// <summary>
/// Runs one scenario on each of the compared systems. The systems take turns run by run, so that machine noise affects
/// all of them alike, and ratios are computed within a run. All Akka-based systems use the low-idle-CPU settings that
/// FloodActors recommends for applications.
/// </summary>
internal static class SystemComparisonRunner
{
    private static readonly string s_build =
        typeof(Flood).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion ?? "?";

    public static async Task<MultiProcessBenchmarkResult> Run(
        MultiProcessBenchmarkOptions options, string command, MultiProcessScenario scenario)
    {
        var (windows, failures) = (new List<MeasurementWindowResult>(), new List<string>());
        var (systems, peers) = (new List<string>(), new List<string>());
        foreach (var name in options.Systems)
        {
            var peer = BenchmarkedSystemVariant.PeerOf(name);
            if (peer is not null) peers.Add(peer.Note(name));
            if (peer is not { IsInstalled: false }) systems.Add(name);
        }
        foreach (var nodes in options.Nodes)
            foreach (var size in options.Sizes)
                for (var run = 1; run <= options.Runs; run++)
                    foreach (var one in BenchmarkedSystemVariant.Of(systems, options.WithStore))
                    {
                        var contestant = one.With(options.Topology, nodes);
                        var window = new MeasurementWindowResult
                        {
                            System = one.Name, Nodes = nodes, Topology = contestant.Topology, Size = size, Run = run,
                        };
                        try
                        {
                            await RunOnce(contestant, window);
                        }
                        catch (Exception e) when (e is InvalidOperationException or TimeoutException or IOException)
                        {
                            failures.Add($"{one.Name}, {nodes} processes, {size} B, run {run}: {e.Message}");
                            BenchmarkOutput.Progress($"FAILED: {failures[^1]}");
                        }
                    }
        return new MultiProcessBenchmarkResult(command, s_build, Machine.This(), windows, peers, failures);

        async Task RunOnce(BenchmarkedSystemVariant contestant, MeasurementWindowResult window)
        {
            await using var fleet = new NodeProcessCoordinator();
            var setup = new WorkerProcessSettings
            {
                Contestant = contestant, Nodes = window.Nodes, Size = window.Size,
                Hocon = string.Join('\n', AkkaSettings.Quiet, contestant.Hocon, options.Hocon),
            };
            // Disposing the fleet kills its processes, which also ends a scenario that has timed out.
            await scenario(fleet, setup, options, window, Add).WaitAsync(TimeSpan.FromSeconds(options.Timeout));
        }

        void Add(MeasurementWindowResult done)
        {
            windows.Add(done);
            var main = ResultTableFormatter.Columns[done.Phase][0];
            BenchmarkOutput.Progress(string.Create(
                CultureInfo.InvariantCulture,
                $"{done.Nodes} processes, run {done.Run}, {done.System}, {done.Phase} {done.Rate}: "
                + $"{Table.Number(main.Of(done))} {main.Name}, {done.MethodsCompiled} methods compiled"));
        }
    }
}
