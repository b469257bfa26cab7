using System.Diagnostics;
using System.Runtime.InteropServices;
using Guides;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace FloodActors.Hosting.Tests;

public sealed class NodeMemoryTests
{
    /// <summary>With more than 60% of this heap in use, server GC runs out of memory even without a node.</summary>
    [Theory, Trait("Tier", "Integration")]
    [InlineData(50, true), InlineData(70, false)]
    public async Task Catch_up_window_gives_way_to_an_application_that_holds_most_of_the_heap(int percent, bool server)
    {
        var start = new ProcessStartInfo("dotnet", [GetType().Assembly.Location, FullHeapProgram.Name, $"{percent}"])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            Environment =
            {
                ["DOTNET_GCHeapHardLimit"] = $"{192 << 20:X}", // as in a container with 256 MiB
                ["DOTNET_gcServer"] = server ? "1" : "0",
                ["DOTNET_gcConcurrent"] = "1",
                ["DOTNET_PROCESSOR_COUNT"] = "2", // With one processor, the runtime ignores gcServer.
            },
        };
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(3));
        var run = await Process.RunAndCaptureTextAsync(start, limit.Token);
        Assert.True(run.ExitStatus.ExitCode == 0, run.StandardOutput + run.StandardError);
        Assert.Contains("close to its memory limit", run.StandardOutput, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Stopped_node_releases_its_messages_although_its_host_is_still_referenced()
    {
        using var host = await StartAsync();
        var flood = host.Services.GetRequiredService<Flood>();
        var payload = await AppendAsync(flood);

        await host.StopAsync();

        await Eventually.Holds(() =>
        {
            GC.Collect();
            return !payload.IsAlive;
        }, "the payload is collected");
        GC.KeepAlive(flood);
    }

    private static async Task<WeakReference> AppendAsync(Flood flood)
    {
        // Small bodies share an array with those that other tests publish on the same thread.
        for (var i = 0; i < 5; i++) await flood.Topic<string>("texts").PublishAsync(new string('x', 1000));
        Assert.True(MemoryMarshal.TryGetArray((await flood.DataAsync()).Messages[0].Body, out var bytes));
        return new WeakReference(bytes.Array);
    }

    private static async Task<IHost> StartAsync()
    {
        var builder = TestHostBuilder.Create();
        builder.Services.AddFloodNode(builder.Configuration.GetSection("Flood"));
        return await builder.BuildAndStartAsync();
    }
}
