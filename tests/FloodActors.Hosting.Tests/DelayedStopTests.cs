using System.Collections.Concurrent;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Recorder = FloodActors.Hosting.Tests.RestartTests.Recorder;

namespace FloodActors.Hosting.Tests;

/// <summary>
/// Tests a service whose <c>StoppingAsync</c> outlasts that of the library's services. These tests also fail if .NET
/// changes the field that <c>StoppingBarrier</c> needs.
/// </summary>
public sealed class DelayedStopTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("flood-delay-");
    private readonly LogCollector _log = new();
    private readonly StopDelay _delay = new();
    private readonly HttpClient _http = new();
    private bool? _wasSubscribedWhenServicesStopped;

    public void Dispose()
    {
        _http.Dispose();
        _delay.Dispose();
        _folder.Delete(recursive: true);
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Web_server_answers_during_the_delay_of_a_concurrent_or_first_service(bool isConcurrent)
    {
        await using var app = Build(isConcurrent);
        var begun = new TaskCompletionSource();
        app.MapGet("/{number}", HandleAsync);
        app.MapGet("/running", async (Flood flood, Recorder recorder) =>
        {
            begun.SetResult();
            await Eventually.HoldsAsync(
                async () => !await RequestShutdownTests.IsListeningAsync(app.Urls.Single()), "the server is stopping");
            return await HandleAsync(2, flood, recorder);
        });
        await app.StartAsync();

        var stopped = app.StopAsync();
        await _delay.Begun.Task;
        var duringDelay = await _http.GetStringAsync($"{app.Urls.Single()}/1");
        var afterDelay = _http.GetStringAsync($"{app.Urls.Single()}/running");
        await begun.Task;
        _delay.End.SetResult();
        await stopped;

        Assert.Equal(("handled", "handled"), (duringDelay, await afterDelay));
        Assert.False(_wasSubscribedWhenServicesStopped);
        Assert.Equal(["starting", "started", "stopping", "stopped"], _delay.Calls);
        Assert.DoesNotContain(_log.Warnings, line => line.Contains(nameof(StopDelay), StringComparison.Ordinal));
    }

    [Fact]
    public async Task Every_request_that_a_busy_server_accepts_reaches_the_durable_handler()
    {
        await using var app = Build(isConcurrent: true);
        var (count, outcomes) = (0, new ConcurrentQueue<string>());
        app.MapGet("/", async (Flood flood, Recorder recorder) =>
            outcomes.Enqueue(await HandleAsync(Interlocked.Increment(ref count), flood, recorder)));
        await app.StartAsync();
        var address = app.Urls.Single();
        var clients = Task.WhenAll(Enumerable.Range(0, 16).Select(_ => Record.ExceptionAsync(async () =>
        {
            while (true) await _http.GetStringAsync(address); // until the server closes
        })));
        await Eventually.Holds(() => outcomes.Count > 50, "the server is busy");
        _delay.End.SetResult();

        await Task.WhenAll(app.StopAsync(), clients);

        Assert.Equal(Enumerable.Repeat("handled", count), outcomes);
    }

    [Fact]
    [Trait("Tier", "Integration")]
    public async Task Concurrent_service_has_time_to_end_a_long_running_request()
    {
        TaskCompletionSource begun = new(TaskCreationOptions.RunContinuationsAsynchronously), ended = new();
        await using var app = Build(isConcurrent: true, services => services.AddStep(stop: async _ => ended.SetResult())
            .Configure<HostOptions>(options => options.ShutdownTimeout = TimeSpan.FromSeconds(10)));
        app.MapGet("/", async () =>
        {
            begun.SetResult();
            await ended.Task;
            return "ended";
        });
        await app.StartAsync();
        var request = _http.GetStringAsync(app.Urls.Single());
        await begun.Task;
        _delay.End.SetResult();

        await app.StopAsync();

        Assert.Equal("ended", await request);
    }

    [Fact]
    public async Task Failed_delay_is_reported_and_durable_handlers_still_stop_before_services()
    {
        await using var app = Build(isConcurrent: true);
        await app.StartAsync();
        _delay.End.SetException(new TimeoutException());

        await Assert.ThrowsAsync<TimeoutException>(() => app.StopAsync());

        Assert.False(_wasSubscribedWhenServicesStopped);
    }

    private static async Task<string> HandleAsync(int number, Flood flood, Recorder recorder)
    {
        await flood.Topic<int>("numbers").PublishAsync(number);
        await Eventually.Holds(
            () => recorder.Handled.Contains(number) || flood.DurableSubscriptions.IsEmpty, "the message is handled");
        return recorder.Handled.Contains(number) ? "handled" : "stopped";
    }

    private WebApplication Build(bool isConcurrent, Action<IServiceCollection>? add = null)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        builder.Logging.AddProvider(_log);
        builder.Services.AddRouting().AddSingleton<Recorder>()
            .Configure<HostOptions>(options => options.ServicesStopConcurrently = isConcurrent)
            .AddFloodNode(TestHostHelpers.Configuration(("Store:Path", Path.Combine(_folder.FullName, "flood.db"))))
            .AddFloodSubscriber<Recorder, int>("numbers", new() { DurableName = "audit" })
            .AddStep(stop: flood =>
                Task.FromResult(_wasSubscribedWhenServicesStopped = !flood.DurableSubscriptions.IsEmpty))
            .Insert(isConcurrent ? builder.Services.Count : 0, ServiceDescriptor.Singleton<IHostedService>(_delay));
        add?.Invoke(builder.Services);
        return builder.Build();
    }

    private sealed class StopDelay : BackgroundService, IHostedLifecycleService
    {
        public TaskCompletionSource Begun { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource End { get; } = new();

        public List<string> Calls { get; } = [];

        public async Task StartingAsync(CancellationToken cancellationToken) => Calls.Add("starting");

        public async Task StartedAsync(CancellationToken cancellationToken) => Calls.Add("started");

        public Task StoppingAsync(CancellationToken cancellationToken)
        {
            Calls.Add("stopping");
            Begun.SetResult();
            return End.Task;
        }

        public async Task StoppedAsync(CancellationToken cancellationToken) => Calls.Add("stopped");

        protected override Task ExecuteAsync(CancellationToken stoppingToken) => Task.CompletedTask;
    }
}
