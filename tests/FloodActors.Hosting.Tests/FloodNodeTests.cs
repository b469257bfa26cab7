using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests <c>AddFloodNode</c> and the message handler classes that run with the host.</summary>
public sealed class FloodNodeTests : InFolder
{
    private readonly HandlerCallLog _journal = new();

    private (string, string)[] StoreSettings =>
        [("MessageId", "sequence"), ("Store:Path", Path.Combine(Folder, "flood.db"))];

    [Fact]
    public async Task Nodes_connect_from_configuration_and_each_message_is_handled_in_its_own_DI_scope()
    {
        using var first = Build(services => services.AddFloodSubscriber<RecordingHandler, string>("notes.*"));
        await first.StartAsync();
        using var second = Build(null, ("Peers:0", TestHostHelpers.AddressOf(first)), ("PUBLIC_HOSTNAME", "127.0.0.1"));
        await second.StartAsync();
        var notes = second.Services.GetRequiredService<Flood>().Topic<string>("notes.a");
        await notes.PublishAsync("x");
        await notes.PublishAsync("x");
        await Eventually.Holds(() => _journal.Lines.Count == 5, "both messages have been handled");
        // The first "disposed" comes from start-up, when the host resolves the handler once to check its dependencies.
        Assert.Equal(["disposed", "x", "disposed", "x", "disposed"], _journal.Lines);
        await TestHostHelpers.WaitUntilReady(second);
        await Task.WhenAll(first.StopAsync(), second.StopAsync());
    }

    [Theory]
    [InlineData("orders: may-repeat", "orders: may-repeat")]
    [InlineData("a, b: keys = 5, may-repeat; c.>: store = off", "a, b: keys = 5, may-repeat", "c.>: store = off")]
    public async Task Topic_rules_are_read_from_one_environment_variable(string value, params string[] rules)
    {
        // The prefix hides the variable from the tests that run in parallel.
        var prefix = $"TEST_{Guid.NewGuid():N}_";
        Environment.SetEnvironmentVariable($"{prefix}FLOOD__TOPICS", value);
        var builder = TestHostBuilder.Create();
        builder.Configuration.AddEnvironmentVariables(prefix);
        builder.Services.AddFloodNode(builder.Configuration.GetSection("Flood"));
        using var host = await builder.BuildAndStartAsync();
        Environment.SetEnvironmentVariable($"{prefix}FLOOD__TOPICS", null);

        Assert.Equal(rules, host.Services.GetRequiredService<Flood>().Settings.Topics);
        await host.StopAsync();
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public async Task Stopping_host_waits_for_a_running_handler_which_can_still_publish(bool hasOwnActorSystem)
    {
        using var host = hasOwnActorSystem
            ? TestHostHelpers.Build(TestHostHelpers.Remote, akka => akka.WithFlood(), AddSubscriberFirst)
            : Build(services => services.AddFloodSubscriber<RecordingHandler, string>("notes"));
        await host.StartAsync();
        var flood = host.Services.GetRequiredService<Flood>();
        await flood.Topic<string>("notes").PublishAsync("wait");
        await Eventually.Holds(() => _journal.Lines.Contains("wait"), "the handler is running");
        var stop = host.StopAsync();
        await flood.StatsAsync();
        Assert.False(stop.IsCompleted);
        _journal.Gate.SetResult();
        await stop;
        Assert.Equal(["disposed", "wait", "published", "disposed"], _journal.Lines);
        Assert.Equal(FloodEndCause.Left, (await flood.Completion).Cause);

        // Moves the handler's service ahead of Akka's, so that the host stops the actor system first.
        void AddSubscriberFirst(IServiceCollection services)
        {
            var handler = new ServiceCollection().AddSingleton(_journal)
                .AddFloodSubscriber<RecordingHandler, string>("notes");
            foreach (var service in handler) services.Insert(0, service);
        }
    }

    [Fact]
    public async Task Group_consumer_runs_in_a_DI_scope_and_finishes_its_message_before_the_host_stops()
    {
        using var host = Build(AddConsumer, StoreSettings);
        await host.StartAsync();
        var flood = host.Services.GetRequiredService<Flood>();
        await flood.Topic<string>("orders").PublishAsync("wait");
        await Eventually.Holds(() => _journal.Lines.Contains("wait"), "the handler is running");
        var stop = host.StopAsync();
        await flood.StatsAsync();
        Assert.False(stop.IsCompleted);
        _journal.Gate.SetResult();
        await stop;
        Assert.Equal(["disposed", "wait", "published", "disposed"], _journal.Lines);
    }

    [Fact]
    public async Task Host_starts_and_stops_while_a_consumer_waits_for_its_peers()
    {
        using var host = Build(AddConsumer, [.. StoreSettings, ("Peers", $"127.0.0.1:{FreePort.Next()}")]);
        await host.StartAsync();
        var flood = host.Services.GetRequiredService<Flood>();
        Assert.DoesNotContain(flood.GetLocalGroups(), group => group.State == GroupState.Active);
        await host.StopAsync();
        Assert.Equal(FloodEndCause.Left, (await flood.Completion).Cause);
    }

    [Fact]
    public async Task Consumer_without_a_store_or_with_a_wildcard_fails_the_start()
    {
        using var noStore = Build(AddConsumer);
        var error = await Assert.ThrowsAsync<FloodConfigurationException>(() => noStore.StartAsync());
        Assert.Contains("\"Store\": { \"Path\":", error.Message, StringComparison.Ordinal);

        using var invalid = Build(
            services => services.AddFloodConsumer<RecordingHandler, string>("orders.*", "billing"), StoreSettings);
        await Assert.ThrowsAsync<InvalidOperationException>(() => invalid.StartAsync());
        await invalid.Services.GetRequiredService<ActorSystem>().Terminate();
    }

    [Fact]
    public async Task Shutdown_deadline_cancels_a_handler()
    {
        using var host = Build(services => services.AddFloodSubscriber<RecordingHandler, string>("notes"));
        await host.StartAsync();
        await host.Services.GetRequiredService<Flood>().Topic<string>("notes").PublishAsync("wait");
        await Eventually.Holds(() => _journal.Lines.Contains("wait"), "the handler is running");
        await host.StopAsync(new CancellationToken(canceled: true));
        await Eventually.Holds(() => _journal.Lines.Count == 3, "the handler has ended");
        Assert.Equal(["disposed", "wait", "disposed"], _journal.Lines);
    }

    [Fact]
    public async Task Handler_can_use_a_registered_Akka_serializer_codec_only_if_Hardened_is_false()
    {
        using var hardened = Build(AddAkkaHandler);
        var refusal = await Assert.ThrowsAsync<FloodConfigurationException>(() => hardened.StartAsync());
        Assert.Contains("\"Hardened\": false", refusal.Message, StringComparison.Ordinal);

        using var host = Build(AddAkkaHandler, ("Hardened", "false"));
        await host.StartAsync();
        await host.Services.GetRequiredService<Flood>()
            .Topic("notes", host.Services.GetRequiredService<IFloodCodec<string>>()).PublishAsync("x");
        await Eventually.Holds(() => _journal.Lines.Contains("x"), "the message has been handled");
        await host.StopAsync();

        static void AddAkkaHandler(IServiceCollection services) => services
            .AddSingleton(provider => FloodCodec.Akka<string>(provider.GetRequiredService<ActorSystem>()))
            .AddFloodSubscriber<RecordingHandler, string>("notes");
    }

    [Fact]
    public async Task Discovery_section_makes_the_node_look_up_its_peers()
    {
        using var first = Build(null);
        await first.StartAsync();
        var builder = TestHostBuilder.Create();
        builder.Services.AddFloodNode(
            TestHostHelpers.Configuration(("Discovery:ServiceName", "nodes"), ("Discovery:Method", "config")),
            configureAkka: akka => akka.AddHocon(
                $"akka.discovery.config.services.nodes.endpoints = [\"{TestHostHelpers.AddressOf(first)}\"]",
                HoconAddMode.Prepend));
        using var second = await builder.BuildAndStartAsync();
        await first.Services.GetRequiredService<Flood>().WhenConnectedAsync().WaitAsync(Eventually.DefaultTimeout);
        await Task.WhenAll(first.StopAsync(), second.StopAsync());
    }

    [Theory]
    [InlineData("Hostname", "0.0.0.0", "\"PublicHostname\": ")]
    [InlineData("Hostname", "node-1:4053", "The port is given with Port")]
    [InlineData("Port", "70000", "Port = 70000 is wrong")]
    [InlineData("Hardened", "maybe", "true or false")]
    [InlineData("Peerz", "x", "peers")]
    [InlineData("Capacity", "10", "\"Store\": { \"Path\"")]
    public async Task Missing_prerequisite_or_invalid_setting_fails_the_start(string key, string value, string remedy)
    {
        using var host = Build(
            services => services.AddFloodSubscriber<RecordingHandler, string>("notes", new() { DurableName = "audit" }),
            (key, value));
        var error = await Assert.ThrowsAsync<FloodConfigurationException>(() => host.StartAsync());
        Assert.Contains(remedy, error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Wrong_service_registration_throws_an_error_that_shows_the_code_to_add()
    {
        var builder = TestHostBuilder.Create();
        builder.Services.AddFloodSubscriber<RecordingHandler, string>("notes");
        using var host = builder.Build();
        var noFlood = await Assert.ThrowsAsync<FloodConfigurationException>(() => host.StartAsync());
        Assert.Contains("builder.Services.AddFloodNode(", noFlood.Message, StringComparison.Ordinal);

        var twoSystems = Assert.Throws<FloodConfigurationException>(
            () => new ServiceCollection().AddAkka("own", _ => { }).AddFloodNode(TestHostHelpers.Configuration()));
        Assert.Contains("akka.WithFlood(", twoSystems.Message, StringComparison.Ordinal);
    }

    private static void AddConsumer(IServiceCollection services) =>
        services.AddFloodConsumer<RecordingHandler, string>("orders", group: "billing");

    private IHost Build(Action<IServiceCollection>? handlers, params (string Key, string Value)[] settings)
    {
        var builder = TestHostBuilder.Create();
        // Handlers are registered before the node, which must not affect their start or stop.
        handlers?.Invoke(builder.Services.AddSingleton(_journal));
        builder.Services.AddFloodNode(TestHostHelpers.Configuration([("PeerTimeout", "2m"), .. settings]));
        builder.Services.AddHealthChecks();
        return builder.Build();
    }

    internal sealed class HandlerCallLog
    {
        public ConcurrentQueue<string> Lines { get; } = new();

        public TaskCompletionSource Gate { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }

    internal sealed class RecordingHandler(HandlerCallLog journal, Flood flood)
        : IFloodHandler<string>, IAsyncDisposable
    {
        public async Task HandleAsync(MessageContext<string> context)
        {
            journal.Lines.Enqueue(context.Value);
            if (context.Value != "wait") return;
            await journal.Gate.Task.WaitAsync(context.Cancellation);
            await flood.Topic<string>("results").PublishAsync("done");
            journal.Lines.Enqueue("published");
        }

        public ValueTask DisposeAsync()
        {
            journal.Lines.Enqueue("disposed");
            return ValueTask.CompletedTask;
        }
    }
}
