using System.Runtime;
using FloodActors;
using FloodActors.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Guides;

/// <summary>
/// Holds a part of the heap limit, and publishes more than a catch-up window to a subscriber that keeps up. The exit
/// code is 0 if the node survives and leaves a fifth of the heap free, or 38% with server GC.
/// </summary>
internal static class FullHeapProgram
{
    public const string Name = "full-heap";

    public static async Task Run(int percent)
    {
        var builder = Host.CreateApplicationBuilder();
        builder.Services.AddFloodNode(builder.Configuration.GetSection("Flood"));
        using var host = builder.Build();
        await host.StartAsync();
        var limit = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;
        var held = Enumerable.Range(0, (int)(limit / 1024 * percent / 100)).Select(_ => new byte[1000]).ToArray();
        var topic = host.Services.GetRequiredService<Flood>().Topic<string>("texts");
        using var credit = new SemaphoreSlim(500);
        await topic.SubscribeAsync(_ => Task.FromResult(credit.Release()));
        var text = new string('x', 500);
        // Stay below twice max-lag, beyond which fast traffic would suspend the window.
        for (var i = 0; i < 80_000; i++)
        {
            await Task.WhenAny(credit.WaitAsync(), topic.Flood.Completion);
            await topic.PublishAsync(text);
        }
        var usedPercent = GC.GetTotalMemory(forceFullCollection: true) * 100 / limit;
        Console.WriteLine($"The heap is {usedPercent}% full.");
        Environment.ExitCode = usedPercent < (GCSettings.IsServerGC ? 62 : 80) ? 0 : 1;
        GC.KeepAlive(held);
        await host.StopAsync();
    }
}
