using System.Diagnostics;
using System.Runtime;
using System.Text.Json;
using DocumentedPath.Clients;

namespace DocumentedPath;

/// <summary>A command to a <see cref="Worker"/>. Commands and replies are lines of JSON.</summary>
/// <param name="Kind">The operation.</param>
/// <param name="Seconds">How long to publish; 0 for a single message.</param>
/// <param name="Bytes">The approximate size of each message.</param>
/// <param name="Callers">The number of concurrent callers that send queries.</param>
/// <param name="WorkMs">How long the responder takes for a query.</param>
internal sealed record WorkerCommand(
    WorkerCommandKind Kind, double Seconds = 0, int Bytes = Order.MinBytes, int Callers = 1, int WorkMs = 0);

internal enum WorkerCommandKind
{
    /// <summary>Publishes as fast as the awaited calls complete.</summary>
    Saturate,

    /// <summary>Publishes one message with a timestamp every millisecond.</summary>
    PublishSteadily,

    /// <summary>Starts the responder if necessary, and sets how long it takes.</summary>
    Answer,

    /// <summary>Sends queries. Each caller awaits an answer before its next query.</summary>
    Ask,

    /// <summary>Reports the deliveries since the last reset.</summary>
    Count,

    /// <summary>Reports the deliveries and their latencies, and resets them.</summary>
    Reset,
}

/// <summary>The publisher's or a subscriber's reply to a command.</summary>
/// <param name="Messages">The number of published or delivered messages, or of answered queries.</param>
/// <param name="Timestamp">The <c>Stopwatch</c> timestamp of the first call or of the last delivery.</param>
internal sealed record WorkerReply(long Messages, long Timestamp)
{
    /// <summary>The time that the process has spent in the JIT compiler since its start.</summary>
    public double CompilationSeconds { get; init; } = JitInfo.GetCompilationTime().TotalSeconds;

    public double[] LatenciesUs { get; init; } = [];
}

/// <summary>An ASP.NET Core application that publishes or subscribes, and obeys commands on standard input.</summary>
internal sealed class Worker(IOrderClient client)
{
    private readonly List<double> _latenciesUs = [];
    private long _delivered;
    private long _lastDeliveryAt;
    private Task? _responder;
    private int _workMs;

    public async Task RunAsync(bool isPublisher, bool isSubscriber)
    {
        var builder = WebApplication.CreateBuilder(["--urls", "http://127.0.0.1:0"]);
        builder.Logging.SetMinimumLevel(LogLevel.Error)
            .AddConsole(console => console.LogToStandardErrorThreshold = LogLevel.Trace);
        client.Configure(builder);
        var app = builder.Build();
        await app.StartAsync();
        if (isPublisher) await client.StartPublisherAsync(app.Services);
        if (isSubscriber) await client.StartSubscriberAsync(app.Services, OnDelivered);
        await client.WhenConnectedAsync(app.Services);
        // Reading the console blocks, so it must not occupy a thread of the pool.
        await Task.Factory.StartNew(
            () => Serve(app.Services), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
    }

    private void Serve(IServiceProvider services)
    {
        Console.WriteLine(JsonSerializer.Serialize(new WorkerReply(0, 0)));
        while (Console.ReadLine() is { } line)
        {
            var command = JsonSerializer.Deserialize<WorkerCommand>(line)!;
            Console.WriteLine(JsonSerializer.Serialize(command.Kind switch
            {
                WorkerCommandKind.Count => new WorkerReply(Volatile.Read(ref _delivered), _lastDeliveryAt),
                WorkerCommandKind.Reset => Reset(),
                WorkerCommandKind.Answer => AnswerAsync(services, command).GetAwaiter().GetResult(),
                WorkerCommandKind.Ask => AskAsync(services, command).GetAwaiter().GetResult(),
                _ => Task.Run(() => PublishAsync(command)).GetAwaiter().GetResult(),
            }));
        }
    }

    private async Task<WorkerReply> PublishAsync(WorkerCommand command)
    {
        var product = "espresso machine" + new string('x', command.Bytes - Order.MinBytes);
        var (start, count) = (Stopwatch.GetTimestamp(), 0L);
        var end = start + (long)(command.Seconds * Stopwatch.Frequency);
        var isSteady = command.Kind == WorkerCommandKind.PublishSteadily;
        for (var now = start; now <= end; now = Stopwatch.GetTimestamp())
        {
            await client.PublishAsync(new Order
            {
                Id = count++,
                Customer = "Customer 4711",
                Lines = [new OrderLine(product, 3, 249.9m)],
                SentAt = isSteady ? now : 0,
            });
            // Task.Delay is too coarse for one millisecond.
            if (isSteady) Thread.Sleep(1);
        }
        return new WorkerReply(count, start);
    }

    private async Task<WorkerReply> AnswerAsync(IServiceProvider services, WorkerCommand command)
    {
        _workMs = command.WorkMs;
        await (_responder ??= ((IQueryClient)client).StartResponderAsync(services, async order =>
        {
            await Task.Delay(_workMs);
            return order;
        }));
        return new WorkerReply(0, 0);
    }

    /// <summary>A failed query ends the process, so that the run is reported as failed.</summary>
    private async Task<WorkerReply> AskAsync(IServiceProvider services, WorkerCommand command)
    {
        var ask = await ((IQueryClient)client).FindResponderAsync(services);
        var order = new Order { Customer = "Customer 4711", Lines = [new OrderLine("espresso machine", 3, 249.9m)] };
        var start = Stopwatch.GetTimestamp();
        var counts = await Task.WhenAll(Enumerable.Range(0, command.Callers).Select(_ => Task.Run(async () =>
        {
            var count = 0L;
            for (; Stopwatch.GetElapsedTime(start).TotalSeconds < command.Seconds; count++) await ask(order);
            return count;
        })));
        return new WorkerReply(counts.Sum(), start);
    }

    private void OnDelivered(Order order)
    {
        _lastDeliveryAt = Stopwatch.GetTimestamp();
        if (order.SentAt != 0)
            lock (_latenciesUs) _latenciesUs.Add((_lastDeliveryAt - order.SentAt) * 1e6 / Stopwatch.Frequency);
        Volatile.Write(ref _delivered, _delivered + 1);
    }

    private WorkerReply Reset()
    {
        lock (_latenciesUs)
        {
            var reply = new WorkerReply(Interlocked.Exchange(ref _delivered, 0), _lastDeliveryAt)
            {
                LatenciesUs = [.. _latenciesUs],
            };
            _latenciesUs.Clear();
            return reply;
        }
    }
}
