using Akka.Actor;
using Akka.Event;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Recorder = FloodActors.Hosting.Tests.RestartTests.Recorder;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests how handlers, other services and the log share the end of an application.</summary>
public sealed class StopOrderTests : InFolder
{
    private readonly Recorder _recorder = new();
    private readonly LogCollector _log = new();

    [Fact]
    public async Task Durable_subscribers_have_stopped_when_the_first_service_stops()
    {
        Exception? nameInUse = new InvalidOperationException("The service has not stopped.");
        using var host = await StartAsync(services => services
            .AddFloodSubscriber<Recorder, int>("numbers", new() { DurableName = "class" })
            .AddStep(stop: async flood => nameInUse = await Record.ExceptionAsync(() => Task.WhenAll(
                SubscribeAsync(flood, "class"), SubscribeAsync(flood, "lambda"), SubscribeAsync(flood, "actor")))));
        var node = host.Services.GetRequiredService<Flood>();
        await SubscribeAsync(node, "lambda");
        await node.Topic<int>("numbers").SubscribeAsync(
            host.Services.GetRequiredService<ActorSystem>().ActorOf(Props.Empty),
            new SubscriptionOptions { DurableName = "actor" });

        await host.StopAsync();

        Assert.Null(nameInUse);
    }

    [Fact]
    public async Task Durable_lambda_that_waits_for_a_service_to_stop_does_not_hold_up_that_service()
    {
        var (called, released) = (new TaskCompletionSource(), new TaskCompletionSource());
        using var host = await StartAsync(services => services.AddStep(stop: _ => Task.Run(released.SetResult)));
        var numbers = host.Services.GetRequiredService<Flood>().Topic<int>("numbers");
        await numbers.SubscribeAsync(
            _ => Task.WhenAll(Task.Run(called.SetResult), released.Task), new() { DurableName = "lambda" });
        await numbers.PublishAsync(1);
        await called.Task.WaitAsync(Eventually.DefaultTimeout);

        await host.StopAsync();

        Assert.True(released.Task.IsCompleted);
    }

    [Fact, Trait("Tier", "Integration")]
    public async Task Subscriber_with_a_backlog_leaves_time_for_an_earlier_service()
    {
        var hasSaved = false;
        _recorder.Gate = new TaskCompletionSource();
        using var host = await StartAsync(services => services
            .Configure<HostOptions>(options => options.ShutdownTimeout = TimeSpan.FromSeconds(12))
            .AddStep(stop: _ => Task.FromResult(hasSaved = true)).AddFloodSubscriber<Recorder, int>("numbers"));
        await host.Services.GetRequiredService<Flood>().Topic<int>("numbers").PublishAsync(1);

        await host.StopAsync();

        Assert.True(hasSaved);
        Assert.Contains(_log.Warnings, line => line.Contains("abandoned 1 ", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Disposal_stops_the_handlers_before_the_container_and_then_the_node(bool isAsync)
    {
        _recorder.Gate = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var host = await StartAsync(services => services
            .AddFloodSubscriber<Recorder, int>("numbers").AddFloodConsumer<Recorder, int>("jobs", "workers")
            .AddFloodSubscriber<Recorder, int>("jobs", new() { DurableName = "audit" }));
        var flood = host.Services.GetRequiredService<Flood>();
        for (var i = 1; i <= 30; i++)
        {
            await flood.Topic<int>("numbers").PublishAsync(i);
            await flood.Topic<int>("jobs").PublishAsync(-i);
        }
        host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping
            .Register(_recorder.Gate.SetResult);

        await (isAsync ? ((IAsyncDisposable)host).DisposeAsync().AsTask() : Task.Run(host.Dispose));

        Assert.Equal(Enumerable.Range(1, 30), _recorder.Handled.Where(number => number > 0));
        Assert.True(flood.Completion.IsCompleted);
        Assert.Equal(FloodEndCause.Left, (await flood.Completion).Cause);
        Assert.Empty(_log.Warnings);
    }

    [Fact, Trait("Tier", "Integration")]
    public async Task Disposal_ends_the_calls_of_an_undisposed_consumer_before_the_container()
    {
        var (called, scopeError) = (new TaskCompletionSource(), new TaskCompletionSource<Exception?>());
        var host = await StartAsync(_ => { });
        var jobs = host.Services.GetRequiredService<Flood>().Topic<int>("jobs");
        await jobs.ConsumeAsync("workers", async context =>
        {
            using var onCancel = context.Cancellation.Register(
                () => scopeError.SetResult(Record.Exception(() => host.Services.CreateScope().Dispose())));
            called.SetResult();
            await scopeError.Task;
        });
        await jobs.PublishAsync(1);
        await called.Task.WaitAsync(Eventually.DefaultTimeout);

        await Task.Run(host.Dispose);

        Assert.Null(await scopeError.Task.WaitAsync(Eventually.DefaultTimeout));
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Last_log_entries_reach_the_logger_before_the_stop_returns(bool hasOwnSystem)
    {
        using var host = await StartAsync(_ => { }, hasOwnSystem ? services => AddAkka(services).AddFlood() : null);
        var system = host.Services.GetRequiredService<ActorSystem>();
        CoordinatedShutdown.Get(system).AddTask(CoordinatedShutdown.PhaseBeforeActorSystemTerminate, "log", () =>
        {
            for (var i = 0; i < 5000; i++) system.Log.Warning("farewell");
            return Task.FromResult(Akka.Done.Instance);
        });
        system.RegisterOnTermination(() => system.Log.Warning("farewell"));

        await host.StopAsync();

        Assert.Equal(5001, _log.Warnings.Count(line => line.Contains("farewell", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task Error_about_messages_that_no_peer_took_is_logged_before_the_stop_returns()
    {
        using var host = await StartAsync(_ => { }, services => services.AddFloodNode(TestHostHelpers.Configuration(
            ("Peers", $"127.0.0.1:{FreePort.Next()}"), ("LeaveTimeout", "200ms"))));
        await host.Services.GetRequiredService<Flood>().Topic<int>("numbers").PublishAsync(1);

        await host.StopAsync();

        Assert.Contains(_log.Warnings, line => line.Contains("no peer has acknowledged 1 ", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Node_warns_if_it_cannot_order_the_stop_of_the_actor_system()
    {
        using var host = await StartAsync(_ => { }, services => AddAkka(services.AddFlood()));

        await host.StopAsync();

        Assert.Contains(_log.Warnings, line => line.Contains("AddFlood after AddAkka", StringComparison.Ordinal));
    }

    private static IServiceCollection AddAkka(IServiceCollection services) => services.AddAkka(
        "own", akka => akka.ConfigureLoggers(loggers => loggers.ClearLoggers().AddLoggerFactory()).WithFlood());

    private Task<FloodSubscription> SubscribeAsync(Flood flood, string name) =>
        flood.Topic<int>("numbers").SubscribeAsync(_recorder.HandleAsync, new() { DurableName = name });

    private async Task<IHost> StartAsync(Action<IServiceCollection> add, Action<IServiceCollection>? addNode = null)
    {
        var builder = TestHostBuilder.Create(_log);
        if (addNode is not null) addNode(builder.Services);
        else
            builder.Services.AddFloodNode(TestHostHelpers.Configuration(
                ("MessageId", "sequence"), ("Store:Path", Path.Combine(Folder, "flood.db"))));
        add(builder.Services.AddSingleton(_recorder));
        return await builder.BuildAndStartAsync();
    }
}
