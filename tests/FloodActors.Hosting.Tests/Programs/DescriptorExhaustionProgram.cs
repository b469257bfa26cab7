using Akka.Actor;
using Akka.Configuration;
using FloodActors;

namespace Guides;

/// <summary>Starts a flood while the process has no free file descriptors, then again after releasing them.</summary>
internal static class DescriptorExhaustionProgram
{
    public const string Name = "scarce";

    public static async Task Run()
    {
        // Warm up first, because .NET also needs descriptors to open the console and to load assemblies.
        Console.WriteLine("begins");
        await Start("akka.remote.dot-netty.tcp.flood.threads = off").Terminate();
        await StartAllPoolThreads();
        List<FileStream> files = [];
        try
        {
            while (true) files.Add(new FileStream("/dev/null", FileMode.Open));
        }
        catch (IOException)
        {
            // All descriptors are now in use.
        }
        Exception? refusal = null;
        try
        {
            await Start("").Terminate();
        }
        catch (Exception e)
        {
            refusal = e;
        }
        files.ForEach(file => file.Dispose());
        Console.WriteLine(refusal is null ? "started without descriptors" : $"refused: {refusal}");
        await Start("").Terminate();
        Console.WriteLine("started");
    }

    /// <summary>
    /// Fixes the thread pool's size, and starts all its threads. Starting a thread needs a descriptor, and the pool
    /// aborts the process if that fails.
    /// </summary>
    private static async Task StartAllPoolThreads()
    {
        const int count = 8;
        Assert.True(ThreadPool.SetMinThreads(count, count) && ThreadPool.SetMaxThreads(count, count));
        using var barrier = new Barrier(count);
        await Task.WhenAll(Enumerable.Range(0, count).Select(_ => Task.Run(() => barrier.SignalAndWait())));
    }

    private static ActorSystem Start(string hocon)
    {
        var config = ConfigurationFactory.ParseString(
            $$"""
            akka { loglevel = OFF, stdout-loglevel = OFF, actor.provider = remote }
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
            {{hocon}}
            """);
        var system = ActorSystem.Create("flood", config.WithFallback(FloodRemoting.Config()));
        Flood.Start(system);
        return system;
    }
}
