using System.CommandLine;
using BenchmarkDotNet.Configs;
using BenchmarkDotNet.Diagnosers;
using BenchmarkDotNet.Jobs;
using BenchmarkDotNet.Running;
using BenchmarkDotNet.Toolchains.InProcess.Emit;
using FloodActors.Benchmarks.Disk;
using FloodActors.Benchmarks.Growth;
using FloodActors.Benchmarks.Memory;
using FloodActors.Benchmarks.Processes;
using FloodActors.Benchmarks.Stores;
using FloodActors.Benchmarks.Systems;

namespace FloodActors.Benchmarks;

/// <summary>
/// Defines one command per benchmark. Each prints tables (or JSON with --json) to stdout and progress to stderr.
/// </summary>
internal static class Commands
{
    private static readonly Option<bool> s_json =
        new("--json") { Description = "Print one JSON object instead of tables." };
    private static readonly Option<FileInfo?> s_output =
        new("--output") { Description = "Also write the JSON result to this file." };
    private static readonly Option<bool> s_store = new("--store")
    {
        Description = "Also measure each flood with a store on every node. The store files are temporary.",
    };

    public static RootCommand Root() =>
        new("Benchmarks FloodActors against alternatives. Run a Release build on an otherwise idle machine.")
    {
        FleetVerb(
            "scale", "Measure start-up, then cost and latency at moderate rates, then idle cost. Every node publishes.",
            new MultiProcessBenchmarkOptions
            {
                Systems = ["flood", BenchmarkedSystemVariant.PubSub, BenchmarkedSystemVariant.Nats], Nodes = [12],
                Rates = [60, 240],
            },
            MultiProcessScenarios.Rates),
        FleetVerb(
            "startup", "Measure the CPU time until all nodes are connected, and the latency in the first seconds.",
            new MultiProcessBenchmarkOptions
            {
                Systems = ["flood", BenchmarkedSystemVariant.BareActorSystem, BenchmarkedSystemVariant.EmptyProcess,
                    BenchmarkedSystemVariant.Nats],
                Nodes = [12], Rates = [240], Seconds = MultiProcessScenarios.StartupSeconds,
            },
            MultiProcessScenarios.Startup),
        FleetVerb(
            "latency", "Measure one-way latency between two processes, one message at a time.",
            new MultiProcessBenchmarkOptions
            {
                Systems = ["flood", BenchmarkedSystemVariant.PubSub, BenchmarkedSystemVariant.Nats], Nodes = [2]
            },
            MultiProcessScenarios.OneAtATime),
        FleetVerb(
            "processes", "Measure maximum throughput with one publisher.",
            new MultiProcessBenchmarkOptions
            {
                Systems = ["flood-star", "flood-complete", BenchmarkedSystemVariant.PubSub,
                    BenchmarkedSystemVariant.Control], Nodes = [4],
                Sizes = [100, 1000], Runs = 3, Seconds = 5,
            },
            MultiProcessScenarios.FullSpeed),
        FleetVerb(
            "burst", "Measure a burst in which all nodes publish as soon as they are linked.",
            new MultiProcessBenchmarkOptions { Systems = ["flood"], Nodes = [8], Messages = 10_000 },
            MultiProcessScenarios.Burst),
        FleetVerb(
            "faults", "Measure the delay at the other nodes when a process is suspended or killed.",
            new MultiProcessBenchmarkOptions
            {
                Systems = ["flood-0", "flood-1"], Nodes = [12], Rates = [240], Seconds = 3, Topology = "random:6",
            },
            MultiProcessScenarios.Faults, minNodes: MultiProcessScenarios.MinFaultNodes),
        MemoryVerb(),
        GrowthVerb(),
        DiskVerb(),
        StoreVerb(),
        RetentionVerb(),
        MicroVerb(),
        StoreReaderVerb(),
    };

    /// <summary>
    /// Creates a benchmark command that runs each node in its own process. The command has the options --rates and
    /// --messages only if <c>defaults</c> gives them a value.
    /// </summary>
    private static Command FleetVerb(
        string name, string description, MultiProcessBenchmarkOptions defaults, MultiProcessScenario play,
        int minNodes = 2)
    {
        var systems = Values("--systems", "The systems to compare.", defaults.Systems);
        systems.AcceptOnlyFromAmong(BenchmarkedSystemVariant.Names);
        var nodes = Values("--nodes", "Numbers of node processes.", defaults.Nodes);
        var sizes = Values("--sizes", "Message sizes in bytes, at least 16.", defaults.Sizes);
        AtLeast(nodes, minNodes);
        AtLeast(sizes, TestMessage.MinSize);
        var runs = Value("--runs", "Runs per case; the median is reported.", defaults.Runs);
        var seconds = Value("--seconds", "Length of each measurement window in seconds.", defaults.Seconds);
        var warmUp = Value(
            "--warm-up", "Maximum warm-up in seconds. Warm-up ends once the JIT is idle.", defaults.WarmUp);
        var topology = Value(
            "--topology",
            "The flood's topology: auto (full mesh up to 12 nodes, then 6 links per node), overlay:RINGS "
                + "(the cluster overlay), or any topology that flood simulate accepts.",
            defaults.Topology);
        var hocon = Value("--hocon", "Extra HOCON for every node. Overrides other settings.", defaults.Hocon);
        var rates = Values("--rates", "Messages per second, summed over all nodes.", defaults.Rates);
        var timeout = Value("--timeout", "Seconds after which one run of one system fails.", defaults.Timeout);
        var brief = new Option<bool>("--brief") { Description = "Omit the diagnostic columns." };
        var messages = Value("--messages", "Total number of messages over all nodes.", defaults.Messages);
        var command = new Command(name, description)
        {
            systems, nodes, sizes, runs, seconds, warmUp, topology, hocon, timeout, brief, s_store, s_json, s_output,
        };
        if (defaults.Rates.Count > 0) command.Add(rates);
        if (defaults.Messages > 0) command.Add(messages);
        command.SetAction(async (parsed, _) =>
        {
            T Get<T>(Option<T> option, T defaultValue) =>
                command.Options.Contains(option) ? parsed.GetValue(option)! : defaultValue;
            var options = new MultiProcessBenchmarkOptions
            {
                Systems = parsed.GetValue(systems)!,
                Nodes = parsed.GetValue(nodes)!,
                Sizes = parsed.GetValue(sizes)!,
                Runs = parsed.GetValue(runs),
                Seconds = parsed.GetValue(seconds),
                WarmUp = parsed.GetValue(warmUp),
                Topology = parsed.GetValue(topology)!,
                Hocon = parsed.GetValue(hocon)!,
                WithStore = parsed.GetValue(s_store),
                Rates = Get(rates, []),
                Timeout = parsed.GetValue(timeout),
                Messages = Get(messages, 0),
            };
            var result = await SystemComparisonRunner.Run(options, CommandLineOf(parsed), play);
            var text = result.Format(parsed.GetValue(brief));
            BenchmarkOutput.Write(result, text, parsed.GetValue(s_json), parsed.GetValue(s_output));
            return result.Failed ? 1 : 0;
        });
        return command;
    }

    private static Command MemoryVerb()
    {
        var command = new Command("memory", "Measure memory per message, peer and message id.")
        {
            s_json, s_output,
        };
        command.SetAction(async (parsed, _) =>
        {
            var result = await MemoryBenchmarkCommand.Run(CommandLineOf(parsed));
            BenchmarkOutput.Write(
                result, MemoryBenchmarkCommand.Format(result), parsed.GetValue(s_json), parsed.GetValue(s_output));
        });
        return command;
    }

    private static Command GrowthVerb()
    {
        var runs = Value("--runs", "Number of runs; the median is reported.", 1);
        var command = new Command(
            "growth", "Measure how cost scales with peers, origins, topics, listeners, keys and callers.")
        {
            runs, s_json, s_output,
        };
        command.SetAction(async (parsed, _) =>
        {
            var result = await ScalingBenchmarkCommand.Run(CommandLineOf(parsed), parsed.GetValue(runs));
            BenchmarkOutput.Write(
                result, ScalingBenchmarkCommand.Format(result), parsed.GetValue(s_json), parsed.GetValue(s_output));
        });
        return command;
    }

    private static Command DiskVerb()
    {
        var folder = Value("--folder", "Folder for the store files, on the disk to measure.", Path.GetTempPath());
        var messages = Value("--messages", "Number of messages in the store that is read back.", 10_000_000L);
        var size = Value("--size", "Message size in bytes.", 200);
        var seconds = Value("--seconds", "Length of each measurement window in seconds.", 3.0);
        var command = new Command("disk", "Measure store writes, startup from a store, and reads.")
        {
            folder, messages, size, seconds, s_json, s_output,
        };
        command.SetAction(parsed =>
        {
            var directory = Directory.CreateDirectory(
                Path.Combine(parsed.GetValue(folder)!, $"flood-disk-{Environment.ProcessId}"));
            try
            {
                var window = TimeSpan.FromSeconds(parsed.GetValue(seconds));
                var result = new DiskBenchmarkCommand(directory.FullName, parsed.GetValue(size), window)
                    .Run(CommandLineOf(parsed), parsed.GetValue(messages));
                BenchmarkOutput.Write(
                    result, DiskBenchmarkCommand.Format(result), parsed.GetValue(s_json), parsed.GetValue(s_output));
            }
            finally
            {
                directory.Delete(recursive: true);
            }
        });
        return command;
    }

    private static Command StoreVerb()
    {
        var folder = Value("--folder", "Folder for the store files.", Path.GetTempPath());
        var size = Value("--size", "Message size in bytes.", 200);
        var runs = Value("--runs", "Number of runs; the median is reported.", 1);
        var seconds = Value("--seconds", "Length of each publishing window in seconds.", 5.0);
        var replayed = Value("--replayed", "Number of messages replayed to a new subscriber.", 1_000_000);
        var missed = Value("--missed", "Number of messages published while a subscriber is offline.", 100_000);
        var command = new Command("store", "Compare durable publishing and replay with NATS JetStream.")
        {
            folder, size, runs, seconds, replayed, missed, s_json, s_output,
        };
        command.SetAction(async (parsed, _) =>
        {
            var options = new StoreComparisonOptions(parsed.GetValue(folder)!)
            {
                Size = parsed.GetValue(size), Runs = parsed.GetValue(runs), Seconds = parsed.GetValue(seconds),
                Replayed = parsed.GetValue(replayed), Missed = parsed.GetValue(missed),
            };
            var result = await new StoreComparisonCommand(options).Run(CommandLineOf(parsed));
            BenchmarkOutput.Write(
                result, StoreComparisonCommand.Format(result), parsed.GetValue(s_json), parsed.GetValue(s_output));
        });
        return command;
    }

    private static Command RetentionVerb()
    {
        var folder = Value("--folder", "Folder for the store files.", Path.GetTempPath());
        var runs = Value("--runs", "Number of runs; the median is reported.", 3);
        var command = new Command("retention", "Measure a full store beside 10,000 and 100,000 waiting jobs.")
        {
            folder, runs, s_json, s_output,
        };
        command.SetAction(async (parsed, _) =>
        {
            var result = await RetentionBenchmarkCommand.Run(parsed.GetValue(folder)!, parsed.GetValue(runs));
            BenchmarkOutput.Write(
                result, RetentionBenchmarkCommand.Format(result), parsed.GetValue(s_json), parsed.GetValue(s_output));
        });
        return command;
    }

    private static Command MicroVerb()
    {
        var command = new Command(
            "micro", "Run microbenchmarks of the core. Further arguments go to BenchmarkDotNet: --filter NAME.")
        {
            TreatUnmatchedTokensAsErrors = false,
        };
        command.SetAction(parsed =>
        {
            // The in-process toolchain needs no rebuild, so the benchmarks run wherever this program runs.
            var config = DefaultConfig.Instance
                .AddJob(Job.ShortRun.WithToolchain(InProcessEmitToolchain.Instance))
                .AddDiagnoser(MemoryDiagnoser.Default)
                .WithArtifactsPath(Path.Combine(Path.GetTempPath(), "flood-benchmarks"))
                .WithOptions(ConfigOptions.DisableOptimizationsValidator);
            string[] arguments = parsed.UnmatchedTokens.Count > 0 ? [.. parsed.UnmatchedTokens] : ["--filter", "*"];
            BenchmarkSwitcher.FromAssembly(typeof(Commands).Assembly).Run(arguments, config);
        });
        return command;
    }

    private static Command StoreReaderVerb()
    {
        var folder = new Argument<string>("folder");
        var address = new Argument<string>("address");
        var last = new Argument<int>("last");
        var command = new Command(
            CatchUpSubscriberProcess.Verb, "Run a durable subscriber for the store benchmark.")
            { folder, address, last };
        command.Hidden = true;
        command.SetAction((parsed, _) => CatchUpSubscriberProcess.Run(
            parsed.GetValue(folder)!, parsed.GetValue(address)!, parsed.GetValue(last)));
        return command;
    }

    private static Option<T> Value<T>(string name, string description, T defaultValue) =>
        new(name) { Description = description, DefaultValueFactory = _ => defaultValue };

    private static Option<T[]> Values<T>(string name, string description, IReadOnlyList<T> defaultValue) => new(name)
    {
        Description = description,
        AllowMultipleArgumentsPerToken = true,
        DefaultValueFactory = _ => [.. defaultValue],
    };

    private static void AtLeast(Option<int[]> option, int min) => option.Validators.Add(result =>
    {
        if (result.GetValueOrDefault<int[]>()!.Any(value => value < min))
            result.AddError($"{option.Name} must be at least {min}.");
    });

    /// <summary>Returns the command line that reproduces this run.</summary>
    private static string CommandLineOf(ParseResult parsed) =>
        "dotnet run -c Release --project bench/FloodActors.Benchmarks "
        + "-- " + string.Join(' ', parsed.Tokens.Select(token => token.Value));
}
