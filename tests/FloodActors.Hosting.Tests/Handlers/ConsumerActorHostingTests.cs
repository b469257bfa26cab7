using System.Collections.Concurrent;
using System.Text.Json;
using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using static FloodActors.Hosting.Tests.TestHostHelpers;

namespace FloodActors.Hosting.Tests;

public sealed class ConsumerActorHostingTests : InFolder
{
    [Fact]
    public async Task Registered_actor_receives_the_messages_of_its_consumer_group()
    {
        var handled = new ConcurrentQueue<string>();
        using var host = await Start(Remote, akka => akka
            .WithFlood(options => options.Configure = settings => settings with
            {
                MessageId = MessageIdMode.Sequence, StorePath = Path.Combine(Folder, "flood.db"),
            })
            .WithActors((system, registry) => registry.Register<AckingConsumerActor>(
                system.ActorOf(Props.Create(() => new AckingConsumerActor(handled)))))
            .WithFloodConsumer<AckingConsumerActor, string>(
                "orders", "billing", new() { OrderingKey = order => order }));
        var orders = host.Services.GetRequiredService<Flood>().Topic<JsonElement>("orders");
        for (var i = 0; i < 10; i++) await orders.AppendAsync(JsonSerializer.SerializeToElement($"{i}")).OrThrow();
        await Eventually.Holds(() => handled.Count == 10, "all ten messages are handled");
        Assert.Equal(Enumerable.Range(0, 10).Select(i => $"{i}"), handled.Order());
        await host.StopAsync();
    }

    [Fact]
    public async Task WithFloodConsumer_delivers_message_contexts_and_the_shutdown_waits_for_the_reply()
    {
        var received = new TaskCompletionSource<(string Value, IActorRef ReplyTo)>();
        using var host = await Start(Remote, akka => akka
            .WithFlood(options => options.Configure = settings => settings with
            {
                MessageId = MessageIdMode.Sequence, StorePath = Path.Combine(Folder, "flood.db"),
            })
            .WithActors((system, registry) => registry.Register<NeverAckingActor>(
                system.ActorOf(Props.Create(() => new NeverAckingActor(received)))))
            .WithFloodConsumer<NeverAckingActor, string>("orders", "billing", new() { MaxConcurrency = 1 }));
        var flood = host.Services.GetRequiredService<Flood>();
        await flood.Topic<string>("orders").PublishAsync("an order");
        var (value, replyTo) = await received.Task.WaitAsync(Eventually.DefaultTimeout);
        Assert.Equal("an order", value);

        var stopping = host.StopAsync();
        await Eventually.Holds(
            () => flood.GetLocalGroups() is [{ State: GroupState.Leaving, InFlight: 1 }], "the member is leaving");
        replyTo.Tell("done");
        await stopping.WaitAsync(Eventually.DefaultTimeout);
    }

    [Fact]
    public async Task Consumer_group_without_a_store_fails_startup()
    {
        var refused = await Assert.ThrowsAnyAsync<Exception>(() => Start(Remote, akka => akka.WithFlood()
            .WithActors((system, registry) => registry.Register<AckingConsumerActor>(system.ActorOf(Props.Empty)))
            .WithFloodConsumer<AckingConsumerActor, string>("orders", "billing")));
        Assert.Contains("store.path", refused.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Tier", "Integration")]
    public async Task Shutdown_waits_for_an_in_flight_message_beyond_the_Akka_shutdown_phase_timeout()
    {
        var received = new TaskCompletionSource<(string Value, IActorRef ReplyTo)>();
        using var host = await Start(
            Remote + "\nakka.coordinated-shutdown.default-phase-timeout = 100ms",
            akka => akka
                .WithFlood(options => options.Configure = settings => settings with
                {
                    MessageId = MessageIdMode.Sequence, StorePath = Path.Combine(Folder, "flood.db"),
                })
                .WithActors((system, registry) => registry.Register<NeverAckingActor>(
                    system.ActorOf(Props.Create(() => new NeverAckingActor(received)))))
                .WithFloodConsumer<NeverAckingActor, string>("orders", "billing"),
            services => services.Configure<HostOptions>(options => options.ShutdownTimeout = TimeSpan.FromMinutes(5)));
        var flood = host.Services.GetRequiredService<Flood>();
        await flood.Topic<string>("orders").PublishAsync("an order");
        var (value, replyTo) = await received.Task.WaitAsync(Eventually.DefaultTimeout);
        Assert.Equal("an order", value);

        var stopping = host.StopAsync();
        await Eventually.Holds(
            () => flood.GetLocalGroups() is [{ State: GroupState.Leaving }], "the member is leaving its group");
        // Let one second pass on Akka's scheduler, by which time the 100 ms shutdown phase timeout would have expired.
        await Assert.ThrowsAsync<AskTimeoutException>(
            () =>
                host.Services.GetRequiredService<ActorRegistry>().Get<NeverAckingActor>().Ask(
                    "ignored", TimeSpan.FromSeconds(1)));
        var status = Assert.Single(flood.GetLocalGroups());
        Assert.Equal((GroupState.Leaving, 1), (status.State, status.InFlight));
        replyTo.Tell("done");
        await stopping.WaitAsync(Eventually.DefaultTimeout);
    }

    [Fact]
    [Trait("Tier", "Integration")]
    public async Task Shutdown_cancels_a_message_that_outlasts_the_hosts_deadline()
    {
        var received = new TaskCompletionSource<(string Value, IActorRef ReplyTo)>();
        using var host = await Start(
            Remote,
            akka => akka
                .WithFlood(options => options.Configure = settings => settings with
                {
                    MessageId = MessageIdMode.Sequence, StorePath = Path.Combine(Folder, "flood.db"),
                })
                .WithActors((system, registry) => registry.Register<NeverAckingActor>(
                    system.ActorOf(Props.Create(() => new NeverAckingActor(received)))))
                .WithFloodConsumer<NeverAckingActor, string>(
                    "orders", "billing", new() { HandlerTimeout = TimeSpan.FromHours(1) }),
            services => services.Configure<HostOptions>(options => options.ShutdownTimeout = TimeSpan.FromSeconds(1)));
        var flood = host.Services.GetRequiredService<Flood>();
        await flood.Topic<string>("orders").PublishAsync("an order");
        await received.Task.WaitAsync(Eventually.DefaultTimeout);

        await host.StopAsync().WaitAsync(Eventually.DefaultTimeout);
        Assert.Equal(FloodEndCause.Left, (await flood.Completion.WaitAsync(Eventually.DefaultTimeout)).Cause);
    }

    private sealed class NeverAckingActor : ReceiveActor
    {
        public NeverAckingActor(TaskCompletionSource<(string Value, IActorRef ReplyTo)> received) =>
            Receive<MessageContext<string>>(order => received.SetResult((order.Value, Sender)));
    }

    private sealed class AckingConsumerActor : ReceiveActor
    {
        public AckingConsumerActor(ConcurrentQueue<string> handled) => Receive<MessageContext<string>>(order =>
        {
            handled.Enqueue(order.Value);
            Sender.Tell("done");
        });
    }
}
