using System.Diagnostics;
using System.Globalization;

namespace FloodActors.Groups.Tests;

/// <summary>
/// The start or the end of a handler call in a child process. <c>At</c> is the machine's tick count, so it is
/// comparable across processes.
/// </summary>
internal readonly record struct RecordedHandlerCall(string Node, int Order, long FencingToken, long At);

/// <summary>A group member in a child process, which tests kill, pause and cut off.</summary>
/// <param name="name">The node's name.</param>
/// <param name="folder">The folder of the member's store and of the files in which it records its calls.</param>
/// <param name="peers">The addresses of its peers, separated by spaces.</param>
internal sealed class MemberProcess(string name, string folder, string peers) : IAsyncDisposable
{
    private ChildProcess? _process;
    private Task<string>? _firstLine;

    public string Name => name;

    public string[] Voters { get; init; } = [];

    /// <summary>The member's address on a test network; empty for loopback.</summary>
    public string Host { get; init; } = "";

    /// <summary>If set, the process also publishes orders, starting with this number.</summary>
    public int? FirstOrder { get; init; }

    public string[] Command =>
        ["dotnet", typeof(MemberProcess).Assembly.Location, name, folder, peers, Host, $"{FirstOrder}", .. Voters];

    /// <summary>The member's last status, to explain a failed test.</summary>
    public string Status => File.ReadAllText(Path.Combine(folder, $"{name}.status"));

    public List<RecordedHandlerCall> Started() => Events("started");

    public List<RecordedHandlerCall> Handled() => Events("handled");

    /// <summary>Reads only the end of the file, which becomes large in a soak test.</summary>
    public RecordedHandlerCall? LastHandled() => Events("handled", lastBytes: 200) is [.., var last] ? last : null;

    /// <summary>The orders that the process has published, followed by -1 when it has stopped publishing.</summary>
    public List<int> Published() => Events("published").ConvertAll(one => one.Order);

    public MemberProcess Start(ProcessStartInfo? start = null)
    {
        start ??= new ProcessStartInfo(Command[0], Command[1..]);
        var firstLine = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        (_process, _firstLine) = (new ChildProcess(start, line => firstLine.TrySetResult(line)), firstLine.Task);
        return this;
    }

    public async Task WhenJoinedAsync() =>
        Assert.Equal("joined", await _firstLine!.WaitAsync(Eventually.DefaultTimeout));

    /// <summary>Sends one of the commands of <see cref="MemberProgram"/>.</summary>
    public void Send(string command) => _process!.Input.WriteLine(command);

    public async Task StopAsync()
    {
        Send("stop");
        await _process!.WaitForExitAsync().WaitAsync(Eventually.DefaultTimeout);
    }

    public async Task KillAsync()
    {
        _process!.Kill();
        await _process.WaitForExitAsync();
    }

    public void Pause() => Signal("STOP");

    public void Resume() => Signal("CONT");

    public void DeleteStore()
    {
        foreach (var file in Directory.GetFiles(folder, $"{name}.db*")) File.Delete(file);
    }

    public ValueTask DisposeAsync() => _process?.DisposeAsync() ?? default;

    private void Signal(string signal) => Assert.True(_process!.SignalAsync(signal).GetAwaiter().GetResult());

    private List<RecordedHandlerCall> Events(string kind, int lastBytes = int.MaxValue)
    {
        var path = Path.Combine(folder, $"{name}.{kind}");
        if (!File.Exists(path)) return [];
        using var reader = new StreamReader(new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite));
        if (reader.BaseStream.Seek(Math.Max(0, reader.BaseStream.Length - lastBytes), SeekOrigin.Begin) > 0)
            reader.ReadLine();
        var text = reader.ReadToEnd();
        return
        [
            // The last line may be incomplete.
            .. from line in text[..(text.LastIndexOf('\n') + 1)].Split('\n', StringSplitOptions.RemoveEmptyEntries)
            let numbers = Array.ConvertAll(line.Split(' '), part => long.Parse(part, CultureInfo.InvariantCulture))
            select new RecordedHandlerCall(name, (int)numbers[0], numbers[1], numbers[2]),
        ];
    }
}

/// <summary>
/// The program of a <see cref="MemberProcess"/>. It reads the commands <c>stop</c>, <c>stop-publishing</c>,
/// <c>isolate</c> and <c>reconnect</c> from its standard input.
/// </summary>
internal static class MemberProgram
{
    /// <summary>The port on a test network, where each member has its own address.</summary>
    private const int Port = 4053;

    public static string AddressOf(string host) => $"akka.tcp://groups@{host}:{Port}";

    public static Task Main(string[] arguments) => arguments switch
    {
        ["upgrade", .. var rest] => UpgradeProgram.RunAsync(rest),
        ["singleton", .. var rest] => HostedSingletonProgram.RunAsync(rest),
        ["import", .. var rest] => ImportProgram.RunAsync(rest),
        ["backlog", var folder] => JobQueueTests.ConsumeBacklogAsync(folder),
        ["cost", var scenario, var folder] => GroupCostProgram.RunAsync(scenario, folder),
        _ => RunAsync(arguments),
    };

    private static async Task RunAsync(string[] arguments)
    {
        var (name, folder, host, firstOrder) = (arguments[0], arguments[1], arguments[3], arguments[4]);
        var peers = arguments[2].Split(' ', StringSplitOptions.RemoveEmptyEntries);
        await using var node = new DurableNode(name, folder, peers)
        {
            Host = host.Length > 0 ? host : "127.0.0.1", Port = host.Length > 0
                ? Port : 0, KeepFor = TimeSpan.FromMinutes(1),
        }.Start();
        await using StreamWriter started = Open("started"), handled = Open("handled"), published = Open("published");
        await using var consumer = await node.Orders.ConsumeAsync(
            "billing",
            async order =>
            {
                if (order.Value.Number < 0) throw new DeadLetterException("The order is invalid.");
                Record(started, order.Value.Number, order.FencingToken);
                await Task.Delay(5, order.Cancellation);
                Record(handled, order.Value.Number, order.FencingToken);
            },
            new() { OrderingKey = order => order.Customer, Quorum = arguments[5..] });
        Console.WriteLine("joined");
        await using var status = new Timer(
            _ => File.WriteAllText(Path.Combine(folder, $"{name}.status"), Describe(consumer.Status)), null, 0, 1_000);

        using var stopPublishing = new CancellationTokenSource();
        var publishing = firstOrder.Length == 0
            ? Task.CompletedTask : Task.Run(() => PublishAsync(int.Parse(firstOrder, CultureInfo.InvariantCulture)));
        while (await Task.Factory.StartNew(
            Console.ReadLine, default, TaskCreationOptions.LongRunning, TaskScheduler.Default)
            is { } command and not "stop")
        {
            if (command == "stop-publishing") await stopPublishing.CancelAsync();
            if (command == "isolate") await Task.WhenAll(peers.Select(peer => node.Flood.DisconnectAsync(peer)));
            if (command == "reconnect") await Task.WhenAll(peers.Select(peer => node.Flood.ConnectAsync(peer)));
        }
        await stopPublishing.CancelAsync();
        await publishing;
        await consumer.DisposeAsync();
        await node.Flood.LeaveAsync();

        StreamWriter Open(string kind) =>
            new(Path.Combine(folder, $"{name}.{kind}"), append: true) { AutoFlush = true };

        async Task PublishAsync(int number)
        {
            for (; !stopPublishing.IsCancellationRequested; number++)
            {
                if (await node.Orders.AppendAsync(new Order(number, $"customer {number % 100}")) is Appended)
                    Record(published, number, 0);
                await Task.Delay(4);
            }
            Record(published, -1, 0);
        }
    }

    private static string Describe(GroupStatus status) =>
        $"{status} {string.Join(' ', status.Members)} {string.Join(' ', status.Problems)}";

    private static void Record(StreamWriter file, int order, long fencingToken)
    {
        lock (file) file.Write($"{order} {fencingToken} {Environment.TickCount64}\n");
    }
}

/// <summary>Publishes numbered orders in the background until it is disposed of.</summary>
internal sealed class OrderPublisher : IAsyncDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _publishing;

    public OrderPublisher(DurableNode node) => _publishing = Task.Run(async () =>
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(5));
        for (; !_stop.IsCancellationRequested && await timer.WaitForNextTickAsync(); Count++)
            await node.Orders.PublishAsync(new Order(Count, $"customer {Count % 100}"));
    });

    public int Count { get; private set; }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _publishing;
    }
}
