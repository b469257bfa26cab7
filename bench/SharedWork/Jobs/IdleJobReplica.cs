using FloodActors;
using FloodActors.Hosting;
using FloodActors.Jobs;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace SharedWork.Jobs;

/// <summary>
/// A process with a number of job classes. It enqueues one job of each class, prints <see cref="Ready"/> when they have
/// run, and then idles until its stdin closes.
/// </summary>
internal static class IdleJobReplica
{
    public const string Ready = "ready";

    /// <param name="classes">The number of job classes.</param>
    /// <param name="settings">The flood's settings, each as <c>Key=Value</c>.</param>
    public static async Task<int> RunAsync(int classes, string[] settings)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Logging.AddSimpleConsole().SetMinimumLevel(LogLevel.Warning);
        builder.Services.AddFloodNode(new ConfigurationBuilder().AddCommandLine(settings).Build());
        var samples = Register<object>(builder.Services, classes);
        using var host = builder.Build();
        await host.StartAsync();
        foreach (var job in samples) await host.Services.GetRequiredService<IFloodJobs>().EnqueueAsync(job);
        await host.Services.WhenFloodIdleAsync(TimeSpan.FromMinutes(2));
        Console.WriteLine(Ready);
        await QueueClientCommandLoop.OnOwnThread(Console.ReadLine);
        await host.StopAsync();
        return 0;
    }

    /// <summary>Registers distinct classes by nesting a generic one, and returns an instance of each.</summary>
    private static List<object> Register<T>(IServiceCollection services, int count)
    {
        if (count == 0) return [];
        services.AddFloodJob<IdleJob<T>, Handler<T>>($"job-{count}");
        return [new IdleJob<T>(count), .. Register<IdleJob<T>>(services, count - 1)];
    }

    private sealed record IdleJob<T>(int Number);

    private sealed class Handler<T> : IFloodHandler<IdleJob<T>>
    {
        public Task HandleAsync(MessageContext<IdleJob<T>> context) => Task.CompletedTask;
    }
}
