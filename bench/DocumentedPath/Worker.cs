using System.Diagnostics;
using System.Text.Json;
using DocumentedPath.Clients;

namespace DocumentedPath;

/// <summary>A command to a <see cref="Worker"/>. Commands and replies are lines of JSON.</summary>
/// <param name="Kind">The operation.</param>
/// <param name="Seconds">How long to publish.</param>
/// <param name="Loops">The number of concurrent publishing loops.</param>
internal sealed record WorkerCommand(WorkerCommandKind Kind, double Seconds = 0, int Loops = 1);

internal enum WorkerCommandKind
{
    /// <summary>Publishes as fast as each loop's awaited calls complete.</summary>
    Saturate,

    /// <summary>Publishes one message with a timestamp every millisecond.</summary>
    PublishSteadily,

    /// <summary>Publishes at <see cref="Deployment.SustainedRate"/>, or as fast as a slower client can.</summary>
    Sustain,

    /// <summary>Reports the deliveries since the last reset.</summary>
    Count,

    /// <summary>Reports the deliveries and their latencies, and resets them.</summary>
    Reset,
}

/// <summary>The publisher's or a subscriber's reply to a command.</summary>
/// <param name="Messages">The number of published or delivered messages.</param>
/// <param name="Timestamp">The <c>Stopwatch</c> timestamp of the first publish or of the last delivery.</param>
internal sealed record WorkerReply(long Messages, long Timestamp)
{
    public long AllocatedBytes { get; init; }

    public double[] LatenciesUs { get; init; } = [];
}

/// <summary>An ASP.NET Core application that publishes or subscribes, and obeys commands on standard input.</summary>
internal sealed class Worker(IOrderClient client)
{
    private readonly List<double> _latenciesUs = [];
    private long _delivered;
    private long _lastDeliveryAt;

    public async Task RunAsync(bool isPublisher)
    {
        var builder = WebApplication.CreateBuilder(["--urls", "http://127.0.0.1:0"]);
        builder.Logging.SetMinimumLevel(LogLevel.Error)
            .AddConsole(console => console.LogToStandardErrorThreshold = LogLevel.Trace);
        client.Configure(builder);
        var app = builder.Build();
        await app.StartAsync();
        await (isPublisher
            ? client.StartPublisherAsync(app.Services) : client.StartSubscriberAsync(app.Services, OnDelivered));
        // Reading the console blocks, so it must not occupy a thread of the pool.
        await Task.Factory.StartNew(
            Serve, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
    }

    private void Serve()
    {
        Console.WriteLine(JsonSerializer.Serialize(new WorkerReply(0, 0)));
        while (Console.ReadLine() is { } line)
        {
            var command = JsonSerializer.Deserialize<WorkerCommand>(line)!;
            Console.WriteLine(JsonSerializer.Serialize(command.Kind switch
            {
                WorkerCommandKind.Count => new WorkerReply(Volatile.Read(ref _delivered), _lastDeliveryAt),
                WorkerCommandKind.Reset => Reset(),
                _ => PublishAsync(command).GetAwaiter().GetResult(),
            }));
        }
    }

    private async Task<WorkerReply> PublishAsync(WorkerCommand command)
    {
        var (start, allocated) = (Stopwatch.GetTimestamp(), GC.GetTotalAllocatedBytes());
        var end = start + (long)(command.Seconds * Stopwatch.Frequency);
        var isSteady = command.Kind == WorkerCommandKind.PublishSteadily;
        var counts = await Task.WhenAll(Enumerable.Range(0, command.Loops).Select(_ => Task.Run(async () =>
        {
            var count = 0L;
            for (long now; (now = Stopwatch.GetTimestamp()) < end; count++)
            {
                await client.PublishAsync(new Order(count, "Customer 4711", "espresso machine", 3, isSteady ? now : 0));
                // Task.Delay is too coarse for one millisecond.
                if (isSteady || (command.Kind == WorkerCommandKind.Sustain && IsAhead(count, now))) Thread.Sleep(1);
            }
            return count;
        })));
        return new WorkerReply(counts.Sum(), start) { AllocatedBytes = GC.GetTotalAllocatedBytes() - allocated };

        bool IsAhead(long count, long now) => count > (now - start) * Deployment.SustainedRate / Stopwatch.Frequency;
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
