using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests the order in which a Kestrel application starts and stops its handlers and its node.</summary>
public sealed class WebHostLifecycleTests : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly Journal _journal = new();
    private readonly LogCollector _log = new();
    private readonly HttpClient _http = new();

    public enum HostKind
    {
        Default,
        ConcurrentStop,
        WebServerRegisteredFirst,
        OwnActorSystem,
        OwnActorSystemWithConcurrentStop,
    }

    public void Dispose()
    {
        _http.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public async Task Handler_does_not_start_before_a_service_that_was_registered_ahead_of_it()
    {
        using var host = await StartAsync(services => services
            .AddFloodSubscriber<Recorder, string>("early")
            .AddSingleton<IHostedService>(provider => new Service(start: async () =>
            {
                await PublishAsync(provider, "late", "during the migration");
                await PublishAsync(provider, "early", "early handler runs");
                await HandledAsync("early handler runs");
            }))
            .AddFloodSubscriber<Recorder, string>("late"));

        await PublishAsync(host.Services, "late", "after the migration");
        await HandledAsync("after the migration");

        Assert.Equal(["early handler runs", "during the migration", "after the migration"], _journal.Handled);
        await host.StopAsync();
    }

    [Fact]
    public async Task Readiness_fails_and_subscribers_run_while_a_consumer_finishes_its_job()
    {
        using var host = await StartAsync(
            services => services
                .AddFloodSubscriber<Recorder, string>("notes").AddFloodConsumer<Recorder, string>("jobs", "workers"),
            HostKind.Default, StoreSettings);
        await PublishAsync(host.Services, "jobs", "wait");
        await _journal.Waiting.Task.WaitAsync(Eventually.DefaultTimeout);
        Assert.Equal(HttpStatusCode.OK, (await _http.GetAsync("/ready")).StatusCode);

        var stop = host.StopAsync();

        Assert.Equal(HttpStatusCode.ServiceUnavailable, (await _http.GetAsync("/ready")).StatusCode);
        Assert.Equal(HttpStatusCode.OK, (await _http.GetAsync("/live")).StatusCode);
        await PublishAsync(host.Services, "notes", "cache update");
        await HandledAsync("cache update");
        _journal.Gate.SetResult();
        await stop;
        Assert.Equal(["cache update", "wait"], _journal.Handled);
    }

    [Theory]
    [InlineData(HostKind.Default), InlineData(HostKind.ConcurrentStop), InlineData(HostKind.WebServerRegisteredFirst)]
    [InlineData(HostKind.OwnActorSystem), InlineData(HostKind.OwnActorSystemWithConcurrentStop)]
    public async Task Request_in_progress_at_shutdown_publishes_and_its_message_is_handled(HostKind kind)
    {
        using var host = await StartAsync(services => services.AddFloodSubscriber<Recorder, string>("notes"), kind);
        var request = _http.PostAsync("/slow", null);
        await _journal.Waiting.Task.WaitAsync(Eventually.DefaultTimeout);

        var stop = host.StopAsync();
        await Eventually.HoldsAsync(RefusesConnectionsAsync, "the web server has stopped listening");
        _journal.Gate.SetResult();

        Assert.Equal(HttpStatusCode.OK, (await request).StatusCode);
        await stop;
        Assert.Equal(["from the request"], _journal.Handled);
        Assert.Equal(FloodEndCause.Left, (await host.Services.GetRequiredService<Flood>().Completion).Cause);
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Shutdown_drains_the_backlog_of_a_subscriber(bool isHandlerClass)
    {
        using var host = await StartAsync(services =>
        {
            if (isHandlerClass) services.AddFloodSubscriber<Recorder, string>("notes");
            services.AddSingleton<IHostedService>(new Service(stop: _journal.Gate.SetResult));
        });
        if (!isHandlerClass)
            await host.Services.GetRequiredService<Flood>()
                .SubscribeAsync<string>("notes", new Recorder(_journal).HandleAsync);
        // This call throws once the node has left, so a message counts only if the shutdown has waited for it.
        _journal.Work = host.Services.GetRequiredService<Flood>().StatsAsync;
        for (var i = 0; i < 60; i++) await PublishAsync(host.Services, "notes", "wait");

        await host.StopAsync();

        Assert.Equal(60, _journal.Handled.Count);
    }

    [Fact]
    public async Task Subscription_keeps_running_through_the_shutdown_phases_before_the_leave()
    {
        using var host = await StartAsync(_ => { }, HostKind.OwnActorSystem);
        await host.Services.GetRequiredService<Flood>()
            .SubscribeAsync<string>("notes", new Recorder(_journal).HandleAsync);
        CoordinatedShutdown.Get(host.Services.GetRequiredService<ActorSystem>()).AddTask(
            CoordinatedShutdown.PhaseServiceRequestsDone, "publish", async () =>
            {
                await PublishAsync(host.Services, "notes", "from a shutdown task");
                return Akka.Done.Instance;
            });

        await host.StopAsync();

        Assert.Equal(["from a shutdown task"], _journal.Handled);
    }

    [Fact]
    public async Task Expired_shutdown_timeout_logs_the_abandoned_backlog_and_the_node_still_leaves()
    {
        using var host = await StartAsync(services => services.AddFloodSubscriber<Recorder, string>("notes")
            .Configure<HostOptions>(options => options.ShutdownTimeout = TimeSpan.FromMilliseconds(100)));
        for (var i = 0; i < 5; i++) await PublishAsync(host.Services, "notes", "wait");
        await _journal.Waiting.Task.WaitAsync(Eventually.DefaultTimeout);

        await host.StopAsync();

        Assert.Contains("'notes'", await _log.ExpectAsync("abandon"), StringComparison.Ordinal);
        Assert.Equal(FloodEndCause.Left, (await host.Services.GetRequiredService<Flood>().Completion).Cause);
    }

    [Fact]
    public async Task Node_hands_over_its_last_message_although_the_shutdown_timeout_has_expired()
    {
        using var peer = await StartAsync(services => services.AddFloodSubscriber<Recorder, string>("notes"));
        var builder = TestHostBuilder.Create();
        builder.Services.AddFloodNode(TestHostHelpers.Configuration(
            ("Peers", TestHostHelpers.AddressOf(peer)), ("LeaveTimeout", "2m"), ("PeerTimeout", "2m")));
        using var host = await builder.BuildAndStartAsync();
        await host.Services.GetRequiredService<Flood>().WhenConnectedAsync().WaitAsync(Eventually.DefaultTimeout);
        await PublishAsync(host.Services, "notes", "last words");

        await host.StopAsync(new CancellationToken(canceled: true));

        var left = await host.Services.GetRequiredService<Flood>().LeaveAsync();
        Assert.Equal(FlushOutcome.Taken, Assert.Single(left.Peers).Outcome);
        await HandledAsync("last words");
        await peer.StopAsync();
    }

    [Fact]
    public async Task Service_that_was_registered_before_the_node_can_publish_while_it_stops()
    {
        Flood? flood = null;
        Task? farewell = null;
        var builder = TestHostBuilder.Create();
        builder.Services.AddSingleton<IHostedService>(
            new Service(stop: () => farewell = flood!.Topic<string>("notes").PublishAsync("closing")));
        builder.Services.AddFloodNode(TestHostHelpers.Configuration());
        using var host = await builder.BuildAndStartAsync();
        flood = host.Services.GetRequiredService<Flood>();

        await host.StopAsync();

        Assert.Null(await Record.ExceptionAsync(() => farewell!));
    }

    [Fact]
    public async Task Every_wait_for_peers_ends_when_the_application_begins_to_stop()
    {
        var peer = $"127.0.0.1:{FreePort.Next()}";
        using var host = await StartAsync(_ => { }, HostKind.Default, [.. StoreSettings, ("Peers", peer)]);
        var flood = host.Services.GetRequiredService<Flood>();
        Task[] waits =
        [
            flood.MapAsync<bool>("flags"), flood.WhenCaughtUpAsync(), flood.WhenConnectedAsync(),
            flood.ConnectAsync(peer), flood.Topic<string>("a").ConsumeAsync("workers", _ => Task.CompletedTask),
            flood.Topic<string>("b").ConsumeAsync("workers", _ => Task.CompletedTask),
            flood.RunSingletonAsync("job", _ => Task.CompletedTask),
        ];

        host.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();

        foreach (var wait in waits)
        {
            var ended = await Assert.ThrowsAsync<OperationCanceledException>(
                () => wait.WaitAsync(Eventually.DefaultTimeout));
            Assert.Contains("the application is stopping", ended.Message, StringComparison.Ordinal);
        }
        await host.StopAsync();
    }

    [Fact]
    public async Task Publish_that_waits_for_replicas_or_for_backpressure_ends_when_the_application_stops()
    {
        using var host = await StartAsync(
            services => services.AddFloodSubscriber<Recorder, string>("notes"), HostKind.Default,
            [
                .. StoreSettings, ("Peers", $"127.0.0.1:{FreePort.Next()}"), ("LeaveTimeout", "0s"), ("OnLag", "wait"),
                ("Capacity", "1"), ("MaxLag", "64KiB"), ("MaxMessageSize", "16KiB"), ("Topics", "notes: store = off"),
            ]);
        var flood = host.Services.GetRequiredService<Flood>();
        var replicated = flood.Topic<string>("orders").PublishAsync(
            "order", new() { Durability = DurabilityLevel.OnPeers(1) with { Timeout = TimeSpan.FromHours(1) } });
        await PublishAsync(host.Services, "notes", "wait");
        await _journal.Waiting.Task.WaitAsync(Eventually.DefaultTimeout);
        var producer = ProduceAsync();
        await Eventually.HoldsAsync(async () => (await flood.StatsAsync()).AppendsWaiting > 0, "a publish is held");

        host.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();

        foreach (var wait in new[] { replicated, producer })
            await Assert.ThrowsAsync<OperationCanceledException>(() => wait.WaitAsync(Eventually.DefaultTimeout));
        _journal.Gate.SetResult();
        await host.StopAsync();

        async Task ProduceAsync()
        {
            for (var i = 0; i < 1000; i++) await PublishAsync(host.Services, "notes", new string('x', 8000));
        }
    }

    [Fact]
    public async Task Map_can_be_opened_during_shutdown_on_a_node_that_has_caught_up()
    {
        using var host = await StartAsync(_ => { }, HostKind.Default, ("LeaveTimeout", "2m"));
        host.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();

        await using (var flags = await host.Services.GetRequiredService<Flood>().MapAsync<bool>("flags"))
            Assert.Empty(flags);
        await host.StopAsync();
    }

    private (string, string)[] StoreSettings =>
        [("MessageId", "sequence"), ("Store:Path", _folder.PathOf("flood.db"))];

    private static Task PublishAsync(IServiceProvider services, string topic, string value) =>
        services.GetRequiredService<Flood>().Topic<string>(topic).PublishAsync(value);

    private Task HandledAsync(string value) =>
        Eventually.Holds(() => _journal.Handled.Contains(value), $"'{value}' has been handled");

    private async Task<bool> RefusesConnectionsAsync()
    {
        using var client = new TcpClient();
        return await Record.ExceptionAsync(() => client.ConnectAsync(IPAddress.Loopback, _http.BaseAddress!.Port))
            is SocketException;
    }

    private async Task<IHost> StartAsync(
        Action<IServiceCollection> configure, HostKind kind = HostKind.Default, params (string, string)[] settings)
    {
        IHost host;
        if (kind == HostKind.WebServerRegisteredFirst)
        {
            host = new HostBuilder()
                .ConfigureWebHost(web => web.UseKestrel().UseUrls("http://127.0.0.1:0")
                    .Configure(app => app.UseRouting().UseEndpoints(MapEndpoints)))
                .ConfigureServices(AddServices).Build();
        }
        else
        {
            var builder = WebApplication.CreateEmptyBuilder(new());
            builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
            AddServices(builder.Services);
            var app = builder.Build();
            MapEndpoints(app);
            host = app;
        }
        await host.StartAsync();
        _http.BaseAddress = new Uri(host.Services.GetRequiredService<IServer>().Features
            .GetRequiredFeature<IServerAddressesFeature>().Addresses.Single());
        return host;

        void AddServices(IServiceCollection services)
        {
            services.AddSingleton(_journal).AddRouting().AddLogging(logging => logging.AddProvider(_log));
            services.AddHealthChecks();
            services.Configure<HostOptions>(options =>
            {
                options.ShutdownTimeout = Eventually.DefaultTimeout;
                options.ServicesStopConcurrently =
                    kind is HostKind.ConcurrentStop or HostKind.OwnActorSystemWithConcurrentStop;
            });
            if (kind is HostKind.OwnActorSystem or HostKind.OwnActorSystemWithConcurrentStop)
                services.AddAkka("own", akka => akka.AddHocon(TestHostHelpers.Remote, HoconAddMode.Prepend).WithFlood())
                    .AddFlood();
            else
                services.AddFloodNode(TestHostHelpers.Configuration(settings), options => options.ReadyPeers = 0);
            configure(services);
        }
    }

    private void MapEndpoints(IEndpointRouteBuilder endpoints)
    {
        endpoints.MapHealthChecks("/ready", new() { Predicate = check => check.Tags.Contains("ready") });
        endpoints.MapHealthChecks("/live", new() { Predicate = check => check.Tags.Contains("live") });
        endpoints.MapPost("/slow", async (HttpContext context) =>
        {
            _journal.Waiting.SetResult();
            await _journal.Gate.Task;
            await PublishAsync(context.RequestServices, "notes", "from the request");
        });
    }

    internal sealed class Journal
    {
        public ConcurrentQueue<string> Handled { get; } = [];

        /// <summary>Completes when a handler or a request has reached the <see cref="Gate"/>.</summary>
        public TaskCompletionSource Waiting { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Gate { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>What a handler does after it has passed the <see cref="Gate"/>.</summary>
        public Func<Task> Work { get; set; } = () => Task.CompletedTask;
    }

    internal sealed class Recorder(Journal journal) : IFloodHandler<string>
    {
        public async Task HandleAsync(MessageContext<string> context)
        {
            if (context.Value == "wait")
            {
                journal.Waiting.TrySetResult();
                await journal.Gate.Task.WaitAsync(context.Cancellation);
                await journal.Work();
            }
            journal.Handled.Enqueue(context.Value);
        }
    }

    private sealed class Service(Func<Task>? start = null, Action? stop = null) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => start?.Invoke() ?? Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken)
        {
            stop?.Invoke();
            return Task.CompletedTask;
        }
    }
}
