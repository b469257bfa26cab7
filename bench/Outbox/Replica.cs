using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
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
    public const string Reply = "done";

    private readonly IOutboxSystem _system = IOutboxSystem.All[settings.System];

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
        {
            await replica.ExecuteAsync(command);
            Console.WriteLine(Reply);
        }
        return 0;
    }

    private static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);

    private Task ExecuteAsync(string command) => command.Split(' ') switch
    {
        ["fill", var rows] => FillAsync(Number(rows)),
        ["start"] => host.StartAsync(),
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
