using FloodActors;
using FloodActors.Hosting;
using FloodActors.Jobs;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace SharedWork.Jobs;

/// <summary>
/// A process of the <see cref="JobStatusBenchmark"/>. The web process enqueues jobs and serves their states. The worker
/// runs the jobs, so every poll of a running job crosses the network.
/// </summary>
internal static class JobStatusReplica
{
    private const int Batch = 1_000;

    /// <param name="role">Either <c>web</c> or <c>worker</c>.</param>
    /// <param name="url">The address of the web process.</param>
    /// <param name="settings">The flood's settings, each as <c>Key=Value</c>.</param>
    public static async Task<int> RunAsync(string role, string url, string[] settings)
    {
        var builder = WebApplication.CreateSlimBuilder(["--urls", role == "web" ? url : "http://127.0.0.1:0"]);
        builder.Logging.SetMinimumLevel(LogLevel.Error);
        builder.Services.AddFloodNode(new ConfigurationBuilder().AddCommandLine(settings).Build());
        if (role == "web") builder.Services.AddFloodJob<Export>("export");
        else builder.Services.AddFloodJob<Export, Handler>("export", options => options with { MaxConcurrency = 200 });
        await using var app = builder.Build();
        app.MapGet("/enqueue", EnqueueAsync);
        app.MapGet("/jobs/{id}", (string id, IFloodJobs jobs) => jobs.GetStatusAsync(MessageId.FromText(id)!.Value));
        app.MapGet("/read", async (Flood flood) => await flood.ReadAsync(new() { Before = 100 }).CountAsync());
        await app.StartAsync();
        await app.Services.GetRequiredService<Flood>().WhenCaughtUpAsync();
        Console.WriteLine(IdleJobReplica.Ready);
        await QueueClientCommandLoop.OnOwnThread(Console.ReadLine);
        await app.StopAsync(new CancellationToken(canceled: true));
        return 0;
    }

    /// <summary>Returns the id of the last job.</summary>
    private static async Task<string> EnqueueAsync(IFloodJobs jobs, int count, bool hangs = false)
    {
        var last = default(MessageId);
        foreach (var batch in Enumerable.Range(0, count).Chunk(Batch))
            last = (await Task.WhenAll(batch.Select(number => jobs.EnqueueAsync(new Export(number, hangs)))))[^1];
        return last.ToString();
    }

    private sealed record Export(int Customer, bool Hangs);

    private sealed class Handler : IFloodHandler<Export>
    {
        public Task HandleAsync(MessageContext<Export> context) =>
            context.Value.Hangs ? Task.Delay(Timeout.Infinite, context.Cancellation) : Task.CompletedTask;
    }
}
