using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Recorder = FloodActors.Hosting.Tests.RestartTests.Recorder;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests how requests, handlers and services share the shutdown of a web application.</summary>
public sealed class RequestShutdownTests : InFolder
{
    private readonly Recorder _recorder = new();

    private IConfiguration StoreConfiguration =>
        TestHostHelpers.Configuration(("Store:Path", Path.Combine(Folder, "flood.db")));

    [Theory]
    [InlineData(true, false), InlineData(false, false), InlineData(true, true)]
    public async Task Requests_finish_before_durable_handlers_and_those_before_services(bool isClass, bool isConcurrent)
    {
        var (steps, durable) = (new ConcurrentQueue<string>(), new SubscriptionOptions { DurableName = "audit" });
        await using var app = Build(services =>
        {
            services.Configure<HostOptions>(options => options.ServicesStopConcurrently = isConcurrent);
            if (isClass) services.AddFloodSubscriber<Recorder, int>("numbers", durable);
            // Subscribing throws while the name is in use.
            services.AddStep(start: isClass ? null : SubscribeAsync, stop: async flood =>
            {
                await SubscribeAsync(flood);
                steps.Enqueue("service stopped");
            });
        });
        app.MapGet("/", async (Flood flood) =>
        {
            steps.Enqueue("request began");
            await Eventually.HoldsAsync(
                async () => !await IsListeningAsync(app.Urls.Single()), "the web server is stopping");
            await flood.Topic<int>("numbers").PublishAsync(1);
            await Eventually.Holds(() => !_recorder.Handled.IsEmpty, "the handler has the message");
            steps.Enqueue("request ended");
        });
        await app.StartAsync();
        using var http = new HttpClient();
        var request = http.GetAsync(app.Urls.Single());
        await Eventually.Holds(() => !steps.IsEmpty, "the request is in progress");

        await app.StopAsync();

        Assert.Equal(HttpStatusCode.OK, (await request).StatusCode);
        Assert.Equal(["request began", "request ended", "service stopped"], steps);

        Task SubscribeAsync(Flood flood) => flood.SubscribeAsync<int>("numbers", _recorder.HandleAsync, durable);
    }

    [Fact]
    public async Task Web_server_listens_while_a_service_delays_the_stop_for_a_load_balancer()
    {
        var (observer, wasListening) = (new StoppingObserver(), false);
        await using var app = Build(services => services.AddSingleton<IHostedService>(observer)
            .AddFloodSubscriber<Recorder, int>("numbers", new() { DurableName = "audit" }));
        observer.OnStopping = async () => wasListening = await IsListeningAsync(app.Urls.Single());
        await app.StartAsync();

        await app.StopAsync();

        Assert.True(wasListening);
    }

    [Fact]
    public async Task Service_after_the_web_server_finds_it_listening_and_causes_a_warning()
    {
        var log = new LogCollector();
        var (address, wasListening) = ("", false);
        using var host = new HostBuilder()
            .ConfigureWebHost(web => web.UseKestrelCore().UseUrls("http://127.0.0.1:0").Configure(_ => { }))
            .ConfigureServices(services => services.AddLogging(logging => logging.AddProvider(log))
                .AddFloodNode(StoreConfiguration).AddSingleton(_recorder)
                .AddFloodSubscriber<Recorder, int>("numbers", new() { DurableName = "audit" })
                .AddStep(stop: async _ => wasListening = await IsListeningAsync(address)))
            .Build();
        await host.StartAsync();
        address = host.Services.GetRequiredService<IServer>().Features
            .GetRequiredFeature<IServerAddressesFeature>().Addresses.Single();

        await host.StopAsync();

        Assert.True(wasListening);
        Assert.Single(log.Warnings, line => line.Contains("after the web server", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Drain_uses_the_whole_timeout_if_no_service_has_yet_to_stop()
    {
        var handler = new DeadlineObserver();
        await using var app = Build(services =>
        {
            services.Configure<HostOptions>(options => options.ShutdownTimeout = TimeSpan.FromSeconds(2));
            services.AddHealthChecks();
            services.AddDataProtection().PersistKeysToFileSystem(new DirectoryInfo(Folder));
            services.AddSingleton(handler).AddFloodSubscriber<DeadlineObserver, int>("numbers")
                .AddSingleton<IHostedService>(handler);
        });
        await app.StartAsync();
        await app.Services.GetRequiredService<Flood>().Topic<int>("numbers").PublishAsync(1);
        await Eventually.Holds(() => handler.Call is not null, "the handler is running");

        await app.StopAsync();

        Assert.True(await handler.Call!);
    }

    internal static async Task<bool> IsListeningAsync(string address)
    {
        using var client = new TcpClient();
        var port = new Uri(address).Port;
        return await Record.ExceptionAsync(() => client.ConnectAsync(IPAddress.Loopback, port)) is null;
    }

    private WebApplication Build(Action<IServiceCollection> add)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        add(builder.Services.AddRouting().AddSingleton(_recorder));
        builder.Services.AddFloodNode(StoreConfiguration);
        return builder.Build();
    }

    /// <summary>A handler that runs until it is cancelled, and a service that learns the host's deadline.</summary>
    private sealed class DeadlineObserver : IFloodHandler<int>, IHostedService
    {
        private CancellationToken _deadline;

        /// <summary>Completes with true if the host's deadline had passed when the call was cancelled.</summary>
        public Task<bool>? Call { get; private set; }

        public Task HandleAsync(MessageContext<int> context) => Call =
            Task.Delay(Timeout.Infinite, context.Cancellation)
                .ContinueWith(_ => _deadline.IsCancellationRequested, TaskScheduler.Default);

        public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.FromResult(_deadline = cancellationToken);
    }

    private sealed class StoppingObserver : BackgroundService, IHostedLifecycleService
    {
        public Func<Task> OnStopping { get; set; } = null!;

        public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StoppingAsync(CancellationToken cancellationToken) => OnStopping();

        public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        protected override Task ExecuteAsync(CancellationToken stoppingToken) => Task.CompletedTask;
    }
}
