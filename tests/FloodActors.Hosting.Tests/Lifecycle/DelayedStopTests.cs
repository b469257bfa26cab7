using System.Collections.Concurrent;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.TestHost;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Recorder = FloodActors.Hosting.Tests.RestartTests.Recorder;

namespace FloodActors.Hosting.Tests;

/// <summary>
/// Tests a service whose <c>StoppingAsync</c> outlasts that of the library's services. These tests also fail if .NET
/// changes the field that <c>StoppingBarrier</c> needs.
/// </summary>
public sealed partial class DelayedStopTests : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly LogCollector _log = new();
    private readonly StopDelay _delay = new();
    private readonly HttpClient _http = new();
    private bool? _wasSubscribedWhenServicesStopped;

    public void Dispose()
    {
        _http.Dispose();
        _delay.Dispose();
        _folder.Dispose();
    }

    [Theory]
    [InlineData(true, false), InlineData(false, false), InlineData(true, true)]
    public async Task Web_server_answers_during_the_delay_of_a_concurrent_or_first_service(
        bool isConcurrent, bool isDecorated)
    {
        await using var app = Build(
            isConcurrent, decorate: isDecorated ? host => new HostDecorator(new HostDecorator(host)) : null);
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
        await _log.ExpectAsync("Running requests have delayed the stop");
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

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Concurrent_service_after_the_web_server_does_not_stop_durable_handlers_early(bool hasDelay)
    {
        var (address, begun) = ("", new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        using var host = new HostBuilder()
            .ConfigureWebHost(web => web.UseKestrelCore().UseUrls("http://127.0.0.1:0")
                .Configure(app => app.Run(AnswerAsync)))
            .ConfigureServices(services =>
            {
                AddNode(services, isConcurrent: true);
                if (hasDelay) services.AddSingleton<IHostedService>(_delay);
            })
            .Build();
        await host.StartAsync();
        address = host.Services.GetRequiredService<IServer>().Features
            .GetRequiredFeature<IServerAddressesFeature>().Addresses.Single();
        var request = _http.GetStringAsync(address);
        await begun.Task;
        _delay.End.SetResult();

        await host.StopAsync();

        Assert.Equal("handled", await request);
        Assert.False(_wasSubscribedWhenServicesStopped);

        async Task AnswerAsync(HttpContext context)
        {
            begun.SetResult();
            await Eventually.HoldsAsync(
                async () => !await RequestShutdownTests.IsListeningAsync(address), "the server is stopping");
            var services = context.RequestServices;
            await context.Response.WriteAsync(
                await HandleAsync(1, services.GetRequiredService<Flood>(), services.GetRequiredService<Recorder>()));
        }
    }

    [Fact]
    public async Task Custom_host_finishes_running_requests_and_listens_during_the_delay()
    {
        await using var app = Build(isConcurrent: true, decorate: host => new CustomHost(() => host));
        var begun = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        app.MapGet("/", async (Flood flood, Recorder recorder) =>
        {
            begun.SetResult();
            await _log.ExpectAsync(nameof(StopDelay));
            return await HandleAsync(1, flood, recorder);
        });
        await app.StartAsync();
        var request = _http.GetStringAsync(app.Urls.Single());
        await begun.Task;

        var stopped = app.StopAsync();
        var outcome = (await request, await RequestShutdownTests.IsListeningAsync(app.Urls.Single()));
        _delay.End.SetResult();
        await stopped;

        Assert.Equal(("handled", true), outcome);
        Assert.False(_wasSubscribedWhenServicesStopped);
    }

    [Fact]
    public async Task Running_request_of_a_test_server_reaches_the_durable_handler()
    {
        await using var app = Build(isConcurrent: true, services => services.AddSingleton<IServer, TestServer>());
        var begun = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        app.MapGet("/", async (Flood flood, Recorder recorder) =>
        {
            begun.SetResult();
            await _delay.Begun.Task;
            for (var i = 1; i < 20; i++) await HandleAsync(i, flood, recorder); // outlasts a stop that does not wait
            return await HandleAsync(20, flood, recorder);
        });
        await app.StartAsync();
        using var client = app.GetTestClient();
        var request = client.GetStringAsync("/");
        await begun.Task;
        _delay.End.SetResult();

        await app.StopAsync();

        Assert.Equal("handled", await request);
    }

    private static async Task<string> HandleAsync(int number, Flood flood, Recorder recorder)
    {
        await flood.Topic<int>("numbers").PublishAsync(number);
        await Eventually.Holds(
            () => recorder.Handled.Contains(number) || flood.DurableSubscriptions.IsEmpty, "the message is handled");
        return recorder.Handled.Contains(number) ? "handled" : "stopped";
    }

    private WebApplication Build(
        bool isConcurrent, Action<IServiceCollection>? add = null, Func<IHost, IHost>? decorate = null)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        if (decorate is not null)
        {
            var create = builder.Services.Last(service => service.ServiceType == typeof(IHost)).ImplementationFactory!;
            builder.Services.AddSingleton(provider => decorate((IHost)create(provider)));
        }
        AddNode(builder.Services, isConcurrent)
            .Insert(isConcurrent ? builder.Services.Count : 0, ServiceDescriptor.Singleton<IHostedService>(_delay));
        add?.Invoke(builder.Services);
        return builder.Build();
    }

    private IServiceCollection AddNode(IServiceCollection services, bool isConcurrent) =>
        services.AddLogging(logging => logging.AddProvider(_log)).AddRouting().AddSingleton<Recorder>()
            .Configure<HostOptions>(options => options.ServicesStopConcurrently = isConcurrent)
            .AddFloodNode(TestHostHelpers.Configuration(("Store:Path", _folder.PathOf("flood.db"))))
            .AddFloodSubscriber<Recorder, int>("numbers", new() { DurableName = "audit" })
            .AddStep(stop: flood =>
                Task.FromResult(_wasSubscribedWhenServicesStopped = !flood.DurableSubscriptions.IsEmpty));

    private sealed class HostDecorator(IHost host) : DelegatingHost
    {
        protected override IHost Inner => host;
    }

    /// <summary>A host in which the library cannot find that of .NET.</summary>
    private sealed class CustomHost(Func<IHost> host) : DelegatingHost
    {
        protected override IHost Inner => host();
    }

    private abstract class DelegatingHost : IHost
    {
        public IServiceProvider Services => Inner.Services;

        protected abstract IHost Inner { get; }

        public Task StartAsync(CancellationToken cancellationToken = default) => Inner.StartAsync(cancellationToken);

        public Task StopAsync(CancellationToken cancellationToken = default) => Inner.StopAsync(cancellationToken);

        public void Dispose() => Inner.Dispose();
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
