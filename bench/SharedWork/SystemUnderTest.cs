using System.Diagnostics;
using System.Globalization;

namespace SharedWork;

/// <summary>
/// The processes of one system under test: a producer, four consumers, and the servers of a broker. Disposing kills
/// them and deletes their files.
/// </summary>
/// <param name="system">One of <see cref="Systems"/>.</param>
/// <param name="timeout">The time after which every operation throws <see cref="OperationCanceledException"/>.</param>
internal sealed class SystemUnderTest(string system, TimeSpan timeout) : IAsyncDisposable
{
    public const string Flood = "flood";
    public const string FloodQuorum = "flood-quorum";
    public const string FloodManyGroups = "flood-31-groups";
    public const string JetStream = "jetstream";
    public const string RabbitMq = "rabbitmq";

    public const int Consumers = 4;

    /// <summary>The number of servers in a broker cluster, and of voters in a quorum.</summary>
    public const int Servers = 3;

    /// <summary>The maximum number of unacknowledged orders for each consumer.</summary>
    public const int Prefetch = 250;

    /// <summary>The warm-up ends when all clients together spend less time compiling during one round.</summary>
    private const int IdleJitMs = 400;

    private readonly string _folder = Directory.CreateTempSubdirectory("groups-").FullName;
    private readonly CancellationTokenSource _deadline = new(timeout);
    private readonly List<WorkerProcess> _clients = []; // the producer, then the consumers
    private readonly List<string> _addresses = []; // in the order of _clients
    private IAsyncDisposable? _broker;
    private IReadOnlyList<string> _brokerUrls = [];
    private SharedMemoryDeliveryTracker? _ledger;
    private long _published;

    public static string[] Systems { get; } = [Flood, FloodQuorum, FloodManyGroups, JetStream, RabbitMq];

    public SharedMemoryDeliveryTracker Ledger => _ledger ??= new SharedMemoryDeliveryTracker(_folder);

    /// <summary>The largest peak working set of a running consumer process.</summary>
    public double ConsumerPeakMiB => _clients.Skip(1).Max(client => client.Process.PeakMiB());

    /// <summary>The orders per second in the first seconds, while most code is not optimized yet.</summary>
    public double ColdThroughput { get; private set; }

    /// <summary>The current step of the benchmark, such as "starting the consumers", for failure messages.</summary>
    public string Status { get; private set; } = "starting";

    public static string ConsumerName(int index) => $"consumer-{index}";

    public async Task StartAsync()
    {
        _ = Ledger; // creates the file before the clients map it
        if (system == JetStream)
        {
            var cluster = new NatsCluster(_folder, Servers);
            (_broker, _brokerUrls) = (cluster, cluster.Urls);
        }
        else if (system == RabbitMq)
        {
            var cluster = new RabbitCluster(_folder, Servers);
            (_broker, _brokerUrls) = (cluster, cluster.Urls);
            await cluster.StartAsync(_deadline.Token);
        }
        await StartClientAsync("producer");
        await RunAsync(_clients[0], "produce");
        await StartConsumersAsync();
        await JoinConsumersAsync();
    }

    public async Task StartConsumersAsync()
    {
        Status = "starting the consumers";
        for (var i = 0; i < Consumers; i++) await StartClientAsync(ConsumerName(i));
    }

    /// <summary>
    /// Tells every consumer process to start consuming. A FloodActors consumer joins its group only after its node has
    /// copied the backlog.
    /// </summary>
    public Task JoinConsumersAsync()
    {
        Status = "waiting for the consumers to catch up and join";
        return Task.WhenAll(_clients.Skip(1).Select(client => RunAsync(client, "consume")));
    }

    public async Task StopConsumersAsync()
    {
        Status = "stopping the consumers";
        await Task.WhenAll(_clients.Skip(1).Select(client => client.StopAsync(_deadline.Token)));
        foreach (var client in _clients.Skip(1)) await client.DisposeAsync();
        _clients.RemoveRange(1, Consumers);
        _addresses.RemoveRange(1, Consumers);
    }

    /// <summary>Sends a publishing command to the producer, and returns the number of orders published.</summary>
    public async Task<int> PublishAsync(string command)
    {
        Status = $"running '{command}'";
        var count = await RunAsync(_clients[0], command);
        _published += count;
        return count;
    }

    /// <summary>Waits until every published order has been handled.</summary>
    public async Task DrainAsync()
    {
        var before = Status;
        while (Ledger.Handled < _published)
        {
            Status = $"waiting for {_published - Ledger.Handled} of {_published} orders";
            await Task.Delay(10, _deadline.Token);
        }
        Status = before;
    }

    /// <summary>
    /// Publishes at full speed, and returns the orders per second, timed until the last order has been handled.
    /// </summary>
    public async Task<double> MeasureThroughputAsync(int seconds)
    {
        var clock = Stopwatch.StartNew();
        var count = await PublishAsync($"saturate {seconds}");
        await DrainAsync();
        return count / clock.Elapsed.TotalSeconds;
    }

    /// <summary>
    /// Alternates between full speed and <paramref name="rate"/> orders per second until the JIT is idle or the time is
    /// up. All processes share one machine, so tiered compilation takes a large part of its CPU time until then.
    /// </summary>
    public async Task WarmUpAsync(int maxSeconds, int rate)
    {
        var (clock, compiledMs) = (Stopwatch.StartNew(), 0);
        ColdThroughput = await MeasureThroughputAsync(2);
        while (true)
        {
            await PublishAsync($"pace {2 * rate} {rate}");
            var before = compiledMs;
            compiledMs = (await Task.WhenAll(_clients.Select(client => RunAsync(client, "jit")))).Sum();
            if (compiledMs - before < IdleJitMs || clock.Elapsed.TotalSeconds >= maxSeconds) return;
            await MeasureThroughputAsync(2);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await WorkerProcess.DisposeAllAsync(_clients);
        if (_broker is not null) await _broker.DisposeAsync();
        _ledger?.Dispose();
        _deadline.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    /// <summary>
    /// Starts a producer or consumer process. Broker clients are spread over the broker's servers, and a FloodActors
    /// node connects to all nodes that were started before it.
    /// </summary>
    private async Task StartClientAsync(string name)
    {
        string[] endpoints = _broker is null ? [.. _addresses] : [_brokerUrls[_clients.Count % Servers]];
        var start = WorkerProcess.StartInfo(["client", system, name, _folder, .. endpoints]);
        _clients.Add(new WorkerProcess(name, start) { ReplyTimeout = Timeout.InfiniteTimeSpan });
        _addresses.Add(await _clients[^1].ReadAsync("start", _deadline.Token));
    }

    /// <summary>Runs a command of <see cref="QueueClientCommandLoop"/>, and returns its answer.</summary>
    private async Task<int> RunAsync(WorkerProcess client, string command) =>
        int.Parse(await client.AskAsync(command, _deadline.Token), CultureInfo.InvariantCulture);
}
