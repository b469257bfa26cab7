using System.Globalization;
using System.Runtime;
using System.Text.Json;
using System.Text.Json.Serialization;
using FloodActors.Benchmarks.Systems;

namespace FloodActors.Benchmarks.Processes;

/// <summary>A worker's response, written to stdout as one line of JSON.</summary>
internal sealed record WorkerProcessResponse(string Event)
{
    public string? Address { get; init; }

    public string? Problem { get; init; }

    /// <summary>The number of messages from other nodes, and the number of distinct senders.</summary>
    public long Messages { get; init; }

    /// <inheritdoc cref="Messages"/>
    public int Heard { get; init; }

    public long Duplicates { get; init; }

    /// <summary>Microseconds from just before publishing to the callback.</summary>
    public double[] Delays { get; init; } = [];

    public long Published { get; init; }

    /// <summary>The number of messages that the system rejected at the publisher.</summary>
    public long Refused { get; init; }

    /// <summary>Methods compiled since the process started.</summary>
    public long Methods { get; init; }

    /// <summary>Managed bytes allocated since the process started.</summary>
    public double Allocated { get; init; }

    /// <summary>Milliseconds spent in GC pauses since the process started.</summary>
    public double Paused { get; init; }

    /// <summary>Bytes on the process's connections, including TCP and IP headers.</summary>
    public double WireSent { get; init; }

    /// <inheritdoc cref="WireSent"/>
    public double WireReceived { get; init; }

    public Dictionary<string, double> Counters { get; init; } = [];
}

/// <summary>
/// The hidden <c>worker</c> command, which runs one node of the system under test in its own process. The worker reads
/// commands from stdin until EOF and answers each with a line of JSON. WINDOW numbers a measurement interval.
/// <code>
/// setup as JSON -> address: creates the node
/// setup as JSON, with all addresses -> joined: connects to the other nodes
/// load WINDOW RATE MAX_LEAD MAX_MESSAGES -> loading: starts publishing (see <see cref="LoadProfile"/>)
/// answer WINDOW -> answering: starts replying to each received message, for ping-pong
/// serve -> served: publishes the first ping-pong message
/// heard -> heard: reports the number of nodes from which a message has arrived
/// sample -> sample: reports totals since the process started
/// tally EXCEPT -> tally: reports the current window's totals, without the messages from node EXCEPT
/// </code></summary>
internal static class NodeWorkerProgram
{
    public const string Verb = "worker";

    private static readonly JsonSerializerOptions s_json = new(JsonSerializerDefaults.Web)
    {
        NumberHandling = JsonNumberHandling.AllowNamedFloatingPointLiterals,
    };

    public static async Task<int> Run()
    {
        try
        {
            await RunCommands();
            return 0;
        }
        catch (Exception e)
        {
            Respond(new WorkerProcessResponse("failed") { Problem = $"{e.GetType().Name}: {e.Message}" });
            await Console.Error.WriteLineAsync(e.ToString());
            return 1;
        }
    }

    public static string Format<T>(T value) => JsonSerializer.Serialize(value, s_json);

    /// <summary>Distinguishes a response from a log line of the system under test.</summary>
    public static bool IsResponse(string line) => line.StartsWith("{\"event\":", StringComparison.Ordinal);

    public static WorkerProcessResponse Parse(string line) =>
        JsonSerializer.Deserialize<WorkerProcessResponse>(line, s_json)!;

    private static async Task RunCommands()
    {
        var setup = ReadSetup();
        using var progress = new SharedMemoryReceiveCounters(setup.Progress, setup.Nodes);
        var ledger = new DeliveryRecorder(setup.Index, progress);
        await using var system = Create(setup, ledger);
        Respond(new WorkerProcessResponse("address") { Address = system.Address });
        setup = ReadSetup();
        await system.Join(setup);
        Respond(new WorkerProcessResponse("joined"));

        var load = new LoadGenerator(setup, system, progress);
        var traffic = new TcpTrafficMeter();
        while (Console.ReadLine() is { } line)
        {
            switch (line.Split(' '))
            {
                case ["load", var window, var rate, var ahead, var most]:
                    Open(window, new LoadProfile(Number(rate), (int)Number(ahead), (int)Number(most)));
                    Respond(new WorkerProcessResponse("loading"));
                    break;
                case ["answer", var window]:
                    Open(window, LoadProfile.None);
                    ledger.Reply = load.PublishNext;
                    Respond(new WorkerProcessResponse("answering"));
                    break;
                case ["serve"]:
                    load.PublishNext();
                    Respond(new WorkerProcessResponse("served"));
                    break;
                case ["heard"]:
                    Respond(new WorkerProcessResponse("heard") { Heard = ledger.Total.Nodes });
                    break;
                case ["sample"]:
                    Respond(await Sample());
                    break;
                case ["tally", var except]:
                    var (messages, duplicates, delays) = ledger.Tally((int)Number(except));
                    Respond(new WorkerProcessResponse("tally")
                    {
                        Published = load.Published, Refused = load.Refused, Messages = messages,
                        Duplicates = duplicates, Delays = delays,
                    });
                    break;
                default:
                    return;
            }
        }

        void Open(string window, LoadProfile pace)
        {
            ledger.Reply = null;
            ledger.Open((int)Number(window));
            load.Set((int)Number(window), pace);
        }

        async Task<WorkerProcessResponse> Sample()
        {
            traffic.Sample();
            return new WorkerProcessResponse("sample")
            {
                Messages = ledger.Total.Messages, Methods = JitInfo.GetCompiledMethodCount(),
                Allocated = GC.GetTotalAllocatedBytes(), Paused = GC.GetTotalPauseDuration().TotalMilliseconds,
                WireSent = traffic.Sent, WireReceived = traffic.Received, Counters = await system.Counters(),
            };
        }

        static double Number(string text) => double.Parse(text, CultureInfo.InvariantCulture);
    }

    private static IBenchmarkNode Create(
        WorkerProcessSettings setup, DeliveryRecorder receiver) => setup.Contestant.Kind switch
    {
        BenchmarkedSystemVariant.Flood => new FloodBenchmarkNode(setup, receiver),
        BenchmarkedSystemVariant.PubSub => new DistributedPubSubBenchmarkNode(setup, receiver),
        BenchmarkedSystemVariant.Nats => new NatsBenchmarkNode(setup, receiver),
        BenchmarkedSystemVariant.Redis => new RedisBenchmarkNode(setup, receiver),
        BenchmarkedSystemVariant.Zenoh => new ZenohBenchmarkNode(receiver),
        BenchmarkedSystemVariant.EmptyProcess => new StartupBaselineNode(null),
        BenchmarkedSystemVariant.BareActorSystem =>
            new StartupBaselineNode(Systems.RemoteActorSystemFactory.Start("remote")),
        BenchmarkedSystemVariant.Tell => new AkkaTellBenchmarkNode(setup, receiver),
        BenchmarkedSystemVariant.Control => new RawAkkaRemoteBaselineNode(setup, receiver),
        BenchmarkedSystemVariant.Records => new TypedFloodBenchmarkNode(setup, receiver),
        BenchmarkedSystemVariant.PubSubRecords => new TypedPubSubBenchmarkNode(setup, receiver),
        var other => throw new InvalidOperationException($"unknown system {other}"),
    };

    private static WorkerProcessSettings ReadSetup() =>
        JsonSerializer.Deserialize<WorkerProcessSettings>(Console.ReadLine() ?? "null", s_json)
            ?? throw new InvalidOperationException("stdin closed before the setup was received");

    private static void Respond(WorkerProcessResponse what) => Console.Out.WriteLine(Format(what));
}
