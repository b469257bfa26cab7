using System.Collections.Concurrent;
using System.Globalization;
using FloodActors;
using FloodActors.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace SharedWork;

/// <summary>A process of the <see cref="ScheduleBenchmark"/>. It answers each line of input with a number.</summary>
internal sealed class ScheduleReplica(Flood flood)
{
    private const int ConcurrentCalls = 100;

    private readonly FloodTopic<Reminder> _reminders = flood.Topic<Reminder>("reminders");

    public static async Task<int> RunAsync(string[] settings)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddFloodNode(new ConfigurationBuilder().AddCommandLine(settings).Build());
        using var host = builder.Build();
        await host.StartAsync();
        var flood = host.Services.GetRequiredService<Flood>();
        await flood.WhenCaughtUpAsync();
        var replica = new ScheduleReplica(flood);
        while (await Task.Run(Console.ReadLine) is { } command)
            Console.WriteLine((await replica.RunAsync(command)).ToString(CultureInfo.InvariantCulture));
        await host.StopAsync();
        return 0;
    }

    private async Task<double> RunAsync(string command)
    {
        var now = DateTimeOffset.UtcNow;
        switch (command)
        {
            case "ready": return 0;
            case "heap": return GC.GetTotalMemory(forceFullCollection: true) / 1048576.0;
            case "first": return await MaxLatenessAsync(1, _ => now);
            case "spread": return await MaxLatenessAsync(100, number => now.AddMilliseconds(1000 + (37 * number)));
            case "burst": return await MaxLatenessAsync(10_000, _ => now.AddSeconds(15));
            case "fill":
                await ScheduleAsync(ScheduleBenchmark.Waiting, number => now.AddDays(30).AddSeconds(number));
                return ScheduleBenchmark.Waiting / (DateTimeOffset.UtcNow - now).TotalSeconds;
            default: throw new ArgumentException($"Unknown command: {command}", nameof(command));
        }
    }

    private Task ScheduleAsync(int count, Func<int, DateTimeOffset> dueAt) => Parallel.ForAsync(
        0, count, new ParallelOptions { MaxDegreeOfParallelism = ConcurrentCalls }, async (number, cancellation) =>
            await _reminders.ScheduleAsync(
                new Reminder(number, Guid.NewGuid(), dueAt(number)), dueAt(number), null, cancellation));

    /// <summary>Returns the longest time from a due time to the handler, in milliseconds.</summary>
    private async Task<double> MaxLatenessAsync(int count, Func<int, DateTimeOffset> dueAt)
    {
        var calls = new ConcurrentQueue<(int Number, TimeSpan Lateness)>();
        await using var subscription = await _reminders.SubscribeAsync(
            context =>
            {
                calls.Enqueue((context.Value.Number, DateTimeOffset.UtcNow - context.Value.DueAt));
                return Task.CompletedTask;
            },
            new() { Start = StartPosition.Live });
        await ScheduleAsync(count, dueAt);
        while (calls.Count < count) await Task.Delay(100);
        if (calls.Where(call => call.Lateness >= TimeSpan.Zero).DistinctBy(call => call.Number).Count() != calls.Count)
            throw new InvalidOperationException("A message was early or repeated.");
        return calls.Max(call => call.Lateness.TotalMilliseconds);
    }

    private sealed record Reminder(int Number, Guid Customer, DateTimeOffset DueAt);
}
