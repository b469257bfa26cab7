using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using FloodActors.Hosting;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Outbox;

internal sealed record ReplicaSettings(
    string System, int Index, string Folder, string Database, string? Broker, int[] Ports)
{
    public string Name => $"replica-{Index}";
}

/// <summary>One process of the service. It reads commands from stdin, and replies when each has completed.</summary>
internal sealed class Replica(IHost host, ReplicaSettings settings, SharedMemoryDeliveryTracker tracker)
{
    public const int Count = 3;
    public const string Reply = "done ";

    private const int Writers = 16;

    private readonly IOutboxSystem _system = IOutboxSystem.All[settings.System];

    // Each replica numbers its jobs in a range of its own, above the orders of the latency case.
    private int _lastJob = (settings.Index + 1) * (SharedMemoryDeliveryTracker.MaxOrders / (Count + 1));

    public static async Task<int> RunAsync(string json)
    {
        var settings = JsonSerializer.Deserialize<ReplicaSettings>(json)!;
        using var tracker = new SharedMemoryDeliveryTracker(settings.Folder);
        var builder = Host.CreateEmptyApplicationBuilder(null);
        // The dispatcher warns about each row that is written before the start, which is how a backlog is made.
        builder.Logging.AddSimpleConsole().SetMinimumLevel(LogLevel.Warning)
            .AddFilter("DotNetCore.CAP.Processor.Dispatcher", LogLevel.Error);
        builder.Services.AddSingleton(tracker).AddDbContext<ShopDb>(db => db.UseNpgsql(settings.Database));
        IOutboxSystem.All[settings.System].Register(builder.Services, settings);
        using var host = builder.Build();
        var replica = new Replica(host, settings, tracker);
        // Reading stdin blocks, so it must not occupy a thread of the pool.
        while (await Task.Factory.StartNew(Console.ReadLine, TaskCreationOptions.LongRunning) is { } command)
            Console.WriteLine($"{Reply}{await replica.AnswerAsync(command)}");
        return 0;
    }

    private static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);

    /// <summary>Counts the commands that Npgsql sends, each of which asks whether to start an activity.</summary>
    private static async Task<int> CountStatementsAsync(int seconds)
    {
        var count = 0;
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == "Npgsql",
            Sample = (ref _) =>
            {
                Interlocked.Increment(ref count);
                return ActivitySamplingResult.None;
            },
        };
        ActivitySource.AddActivityListener(listener);
        await Task.Delay(TimeSpan.FromSeconds(seconds));
        return count;
    }

    /// <summary>Runs a command, and returns its count, or 0 if it has none.</summary>
    private async Task<int> AnswerAsync(string command)
    {
        switch (command.Split(' '))
        {
            case ["saturate", var seconds]: return await SaturateAsync(Number(seconds));
            case ["count-statements", var seconds]: return await CountStatementsAsync(Number(seconds));
            case ["count-relays"]: return FloodSystem.IsRelaying(host.Services) ? 1 : 0;
            default:
                await ExecuteAsync(command);
                return 0;
        }
    }

    private Task ExecuteAsync(string command) => command.Split(' ') switch
    {
        ["fill", var rows] => FillAsync(Number(rows)),
        ["start"] => host.StartAsync(),
        ["await-idle"] => host.Services.WhenFloodIdleAsync(Timeout.InfiniteTimeSpan),
        ["stop"] => host.StopAsync(),
        ["enqueue"] => EnqueueAsync(),
        ["write", var first, var count, var rate] => WriteAsync(Number(first), Number(count), Number(rate)),
        _ => throw new InvalidOperationException($"Unknown command '{command}'."),
    };

    private async Task FillAsync(int rows)
    {
        await using var scope = host.Services.CreateAsyncScope();
        var db = scope.ServiceProvider.GetRequiredService<ShopDb>();
        await db.Database.EnsureCreatedAsync();
        await _system.FillAsync(scope.ServiceProvider, db, rows);
    }

    private async Task EnqueueAsync()
    {
        await using var scope = host.Services.CreateAsyncScope();
        await _system.EnqueueAsync(scope.ServiceProvider, Order.Of(Interlocked.Increment(ref _lastJob)));
    }

    /// <summary>Enqueues jobs from concurrent writers without a pause, and returns their number.</summary>
    private async Task<int> SaturateAsync(int seconds)
    {
        var (clock, before) = (Stopwatch.StartNew(), _lastJob);
        await Task.WhenAll(Enumerable.Range(0, Writers).Select(_ => Task.Run(async () =>
        {
            while (clock.Elapsed.TotalSeconds < seconds) await EnqueueAsync();
        })));
        return _lastJob - before;
    }

    /// <summary>Commits this replica's share of the orders. The replicas take turns.</summary>
    private async Task WriteAsync(int first, int count, double rate)
    {
        var clock = Stopwatch.StartNew();
        for (var i = settings.Index; i < count; i += Count)
        {
            var early = TimeSpan.FromSeconds(i / rate) - clock.Elapsed;
            if (early > TimeSpan.Zero) await Task.Delay(early);
            await using var scope = host.Services.CreateAsyncScope();
            var db = scope.ServiceProvider.GetRequiredService<ShopDb>();
            var order = db.Orders.Add(Order.Of(first + i)).Entity;
            await _system.CommitAsync(scope.ServiceProvider, db, order, () =>
            {
                if (order.Id < SharedMemoryDeliveryTracker.MaxSamples) tracker.OnPublishing(order.Id);
            });
        }
    }
}
