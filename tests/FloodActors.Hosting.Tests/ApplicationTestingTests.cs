using System.Collections.Concurrent;
using Akka.Actor;
using FloodActors.Discovery;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests what an application's own tests use: isolated nodes, the publisher and message contexts.</summary>
public sealed class ApplicationTestingTests : InFolder
{
    private static readonly (string, string) Isolated = ("Isolated", "true");

    private readonly int _port = FreePort.Next();

    [Fact]
    public async Task Isolated_nodes_share_nothing_with_a_running_service_whose_configuration_they_have()
    {
        using var service = Build();
        await service.StartAsync();
        await Task.WhenAll(RunTestAsync(1), RunTestAsync(2));
        Assert.Empty(await service.Services.GetRequiredService<Flood>().PeersAsync());
        Assert.Empty(HandlerOf(service).Calls);
        await service.StopAsync();

        async Task RunTestAsync(int job)
        {
            var address = $"127.0.0.1:{_port}";
            using var host = Build(
                Isolated, ("Peers:0", address), ("Seeds", address), ("PublicPort", $"{_port}"),
                ("Discovery:ServiceName", "localhost"), ("Discovery:Method", "missing"));
            await host.StartAsync();
            Assert.Equal((HealthStatus.Healthy, HealthStatus.Healthy), await TestHostHelpers.Health(host));
            var flood = host.Services.GetRequiredService<Flood>();
            Assert.True((await flood.StatsAsync()).IsCaughtUp);
            Assert.NotEqual(address, TestHostHelpers.AddressOf(host));
            var own = Flood.Start(
                host.Services.GetRequiredService<ActorSystem>(), null, s => s with { Peers = [address] }, "own");
            Assert.Empty(own.Settings.Peers);

            await PublishAndWaitAsync(host, "group", job);
            Assert.Equal([$"group {job}", $"durable {job}", $"plain {job}"], HandlerOf(host).Calls);
            await host.StopAsync();
            var folder = Path.GetDirectoryName(flood.Settings.StorePath);
            await Eventually.Holds(() => !Directory.Exists(folder), "the temporary store has been deleted");
        }
    }

    [Fact]
    public async Task Isolated_node_looks_up_nothing_when_the_application_asks_for_its_discovery()
    {
        // Loading this lookup method would throw.
        using var host = Build(Isolated, ("Discovery:ServiceName", "localhost"), ("Discovery:Method", "missing"));
        await host.StartAsync();
        var discovery = DiscoveredFlood.Get(host.Services.GetRequiredService<ActorSystem>());
        await Eventually.HoldsAsync(
            async () => await discovery.ViewAsync() is { IsListed: true, Addresses.Count: 0 }, "the node is alone");
        await TestHostHelpers.WaitUntilReady(host);
        await host.StopAsync();
    }

    [Fact]
    public async Task Isolated_flood_that_the_application_has_started_can_be_injected()
    {
        using var host = Build(Isolated, ("Instances:prices:Store:Path", ""));
        await host.StartAsync();
        var prices = Flood.Get(host.Services.GetRequiredService<ActorSystem>(), "prices");
        Assert.Same(prices, host.Services.GetRequiredKeyedService<Flood>("prices"));
        await host.StopAsync();
    }

    [Fact]
    public async Task Isolation_setting_under_WithFlood_fails_the_start_and_names_the_alternative()
    {
        var error = await Assert.ThrowsAsync<FloodConfigurationException>(() => TestHostHelpers.Start(
            TestHostHelpers.Remote, akka => akka.WithFlood(TestHostHelpers.Configuration(Isolated))));
        Assert.Matches("^Isolated = true requires AddFloodNode.*port 0", error.Message);
    }

    [Fact]
    public async Task Idle_wait_covers_follow_up_messages_and_ends_for_a_topic_without_handlers()
    {
        using var host = Build(Isolated);
        await host.StartAsync();
        await PublishAndWaitAsync(host, "unhandled", 0);
        for (var job = 1; job <= 20; job++)
        {
            await PublishAndWaitAsync(host, "group", job);
            Assert.Equal(3 * job, HandlerOf(host).Calls.Count);
        }
        await host.StopAsync();
    }

    [Theory]
    [InlineData("plain"), InlineData("durable"), InlineData("group")]
    public async Task Idle_wait_names_a_busy_handler_at_its_timeout_and_ends_after_the_last_attempt(string topic)
    {
        using var host = Build(Isolated);
        await host.StartAsync();
        var gate = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        HandlerOf(host).Gate = gate.Task;
        await host.Services.GetRequiredService<IFloodPublisher>().PublishAsync(topic, 1);
        await Eventually.Holds(() => !HandlerOf(host).Calls.IsEmpty, "the handler is running");
        var error = await Assert.ThrowsAsync<TimeoutException>(() => host.Services.WhenFloodIdleAsync(TimeSpan.Zero));
        Assert.Contains($"'{topic}", error.Message, StringComparison.Ordinal);

        gate.SetException(new InvalidOperationException("The handler fails."));
        await host.Services.WhenFloodIdleAsync(Eventually.DefaultTimeout);
        Assert.Equal(topic == "plain" ? 1 : 2, HandlerOf(host).Calls.Count);
        var flood = host.Services.GetRequiredService<Flood>();
        if (topic == "group") Assert.Single(await flood.GroupDeadLetters(topic, "workers").ListAsync());
        if (topic == "durable") Assert.Single(await flood.Store.DeadLetters("audit", topic).ListAsync());
        await host.StopAsync();
    }

    [Fact]
    public async Task Publisher_starts_no_node_until_it_publishes_and_a_keyed_one_uses_its_flood()
    {
        using var service = Build(("Instances:prices:Store:Path", ""));
        await service.StartAsync();
        using (var tool = Build(("Instances:prices:Store:Path", "")))
        {
            // Starting a node would throw, because the service has the port and the store.
            Assert.NotSame(
                tool.Services.GetRequiredService<IFloodPublisher>(),
                tool.Services.GetRequiredKeyedService<IFloodPublisher>("prices"));
        }
        var id = await service.Services.GetRequiredKeyedService<IFloodPublisher>("prices").PublishAsync("tea", 3);
        var prices = service.Services.GetRequiredKeyedService<Flood>("prices").Topic<int>("tea");
        Assert.Equal(id, (await prices.ReadAsync().SingleAsync()).Id);
        await service.StopAsync();
    }

    [Fact]
    public async Task Invalid_isolation_setting_fails_the_start()
    {
        using var host = Build(("Isolated", "maybe"));
        var error = await Assert.ThrowsAsync<FloodConfigurationException>(() => host.StartAsync());
        Assert.Equal("Isolated = maybe is wrong: it must be true or false.", error.Message);
    }

    [Fact]
    public void Created_context_has_a_complete_message_with_a_unique_id()
    {
        var headers = new Dictionary<string, string> { ["tenant"] = "acme" };
        var context = TestMessageContext.Create("orders", 17, headers);
        Assert.Equal((17, 1, "acme"), (context.Value, context.Attempt, context.Headers["tenant"]));
        Assert.Equal(("orders", 17), (context.Message.Topic, context.Message.AsJson().GetInt32()));
        Assert.NotEqual(context.Message.Id, TestMessageContext.Create("orders", 17, headers).Message.Id);

        headers["tenant"] = new string('x', 100_000);
        Assert.Throws<ArgumentException>(() => TestMessageContext.Create("orders", 17, headers));
    }

    private static ChainHandler HandlerOf(IHost host) => host.Services.GetRequiredService<ChainHandler>();

    private static async Task PublishAndWaitAsync(IHost host, string topic, int job)
    {
        await host.Services.GetRequiredService<IFloodPublisher>().PublishAsync(topic, job);
        await host.Services.WhenFloodIdleAsync(Eventually.DefaultTimeout);
    }

    private IHost Build(params (string, string)[] settings)
    {
        var builder = TestHostBuilder.Create();
        builder.Services.AddFloodNode(TestHostHelpers.Configuration(
            [("Port", $"{_port}"), ("Store:Path", Path.Combine(Folder, "flood.db")), .. settings]));
        builder.Services.AddSingleton<ChainHandler>()
            .AddFloodSubscriber<ChainHandler, int>("plain")
            .AddFloodSubscriber<ChainHandler, int>("durable", new() { DurableName = "audit" })
            .AddFloodConsumer<ChainHandler, int>("group", "workers")
            .AddHealthChecks();
        return builder.Build();
    }

    /// <summary>Passes a job from the group to the durable subscription, and from there to the plain one.</summary>
    private sealed class ChainHandler(IFloodPublisher publisher) : IFloodHandler<int>
    {
        public ConcurrentQueue<string> Calls { get; } = [];

        public Task Gate { get; set; } = Task.CompletedTask;

        public async Task HandleAsync(MessageContext<int> context)
        {
            var topic = context.Message.Topic;
            Calls.Enqueue($"{topic} {context.Value}");
            if (context.Attempt > 1) throw new DeadLetterException("The retry fails too.");
            await Gate;
            if (topic != "plain") await publisher.PublishAsync(topic == "group" ? "durable" : "plain", context.Value);
        }
    }
}
