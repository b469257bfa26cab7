using FloodActors.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace FloodActors.Groups.Tests;

/// <summary>
/// A service with default hosting that runs a singleton task. It writes the files that <see cref="MemberProcess"/>
/// reads: <c>started</c> when a round starts, and <c>handled</c> when the round's token fires. The first line of its
/// standard input blocks its thread pool for good.
/// </summary>
internal static class HostedSingletonProgram
{
    public static async Task RunAsync(string[] arguments)
    {
        var builder = Host.CreateApplicationBuilder(arguments);
        builder.Logging.ClearProviders();
        builder.Services.AddFloodNode(builder.Configuration.GetSection("Flood"));
        using var host = builder.Build();
        await host.StartAsync();
        var voters = builder.Configuration.GetValue("Voters", "").Split(',', StringSplitOptions.RemoveEmptyEntries);
        await using var task = await host.Services.GetRequiredService<Flood>().RunSingletonAsync(
            "report",
            run =>
            {
                run.Cancellation.Register(() => Record("handled", run));
                Record("started", run);
                return Task.Delay(Timeout.Infinite, run.Cancellation);
            },
            new SingletonOptions { Quorum = voters });
        await Eventually.Holds(
            () => task.Status.State == GroupState.Active
                && task.Status.Members.Count(member => member.State == GroupState.Active) == 3,
            "three members are active");
        Console.WriteLine("joined");
        await Task.Factory.StartNew(
            () =>
            {
                if (Console.ReadLine() is not null) BlockThreadPool();
                Console.ReadLine();
                Environment.Exit(0);
            },
            default, TaskCreationOptions.LongRunning, TaskScheduler.Default);

        void Record(string kind, SingletonContext run) => File.AppendAllText(
            $"{builder.Configuration["Files"]}.{kind}", $"0 {run.FencingToken} {Environment.TickCount64}\n");
    }

    private static void BlockThreadPool()
    {
        ThreadPool.GetMinThreads(out var workers, out var completionPorts);
        Assert.True(ThreadPool.SetMaxThreads(workers, completionPorts));
        for (var i = 0; i < 100 * workers; i++) ThreadPool.QueueUserWorkItem(_ => Thread.Sleep(Timeout.Infinite));
    }
}
