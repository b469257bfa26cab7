using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Recorder = FloodActors.Hosting.Tests.RestartTests.Recorder;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests a service whose <c>StoppingAsync</c> outlasts that of the library's services.</summary>
public sealed class DelayedStopTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("flood-delay-");

    public void Dispose() => _folder.Delete(recursive: true);

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Web_server_answers_during_the_delay_of_a_concurrent_or_first_service(bool isConcurrent)
    {
        var log = new LogCollector();
        using var delay = new StopDelay();
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        builder.Logging.AddProvider(log);
        builder.Services.AddRouting().AddSingleton<Recorder>()
            .Configure<HostOptions>(options => options.ServicesStopConcurrently = isConcurrent)
            .AddFloodNode(TestHostHelpers.Configuration(("Store:Path", Path.Combine(_folder.FullName, "flood.db"))))
            .AddFloodSubscriber<Recorder, int>("numbers", new() { DurableName = "audit" })
            .Insert(isConcurrent ? builder.Services.Count : 0, ServiceDescriptor.Singleton<IHostedService>(delay));
        await using var app = builder.Build();
        app.MapGet("/", () => "ok");
        TaskCompletionSource begun = new(), released = new();
        app.MapGet("/running", async (Flood node) =>
        {
            begun.SetResult();
            await released.Task;
            return node.DurableSubscriptions.IsEmpty ? "stopped" : "subscribed";
        });
        await app.StartAsync();
        var (flood, address) = (app.Services.GetRequiredService<Flood>(), app.Urls.Single());
        using var http = new HttpClient();
        var running = http.GetStringAsync($"{address}/running");
        await begun.Task;

        var stopped = app.StopAsync();
        await log.ExpectAsync(nameof(StopDelay));
        await Task.Delay(200); // lets a subscription stop if it does not wait for the request
        released.SetResult();
        await Eventually.Holds(() => flood.DurableSubscriptions.IsEmpty, "the durable subscription has stopped");
        var failure = await Record.ExceptionAsync(() => http.GetStringAsync(address));
        delay.End.SetResult();
        await stopped;

        Assert.Null(failure);
        Assert.Equal("subscribed", await running);
    }

    private sealed class StopDelay : BackgroundService, IHostedLifecycleService
    {
        public TaskCompletionSource End { get; } = new();

        public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StoppingAsync(CancellationToken cancellationToken) => End.Task;

        public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        protected override Task ExecuteAsync(CancellationToken stoppingToken) => Task.CompletedTask;
    }
}
