using Akka.Actor;
using Akka.Event;
using Akka.Routing;
using FloodActors.Adapters.Tests.Mediator;
using FloodActors.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace FloodActors.Adapters.Tests;

/// <summary>Tests the diagnostics for habits that work with a mediator, but not with the flood's own API.</summary>
public sealed class NativeApiMistakeTests
{
    public interface IShopEvent;

    [Theory]
    [InlineData("actor", "Receive<TopicMessage<Paid>>")]
    [InlineData("pool", "Receive<TopicMessage<Paid>>")]
    [InlineData("durable", "Receive<MessageContext<Paid>>")]
    [InlineData("group", "Receive<MessageContext<Paid>>")]
    public async Task Actor_that_handles_the_bare_value_causes_one_warning_with_the_fix(string form, string fix)
    {
        using var warnings = new LogCollector();
        var builder = Host.CreateEmptyApplicationBuilder(new()
        {
            Args = ["--Flood:Isolated=true", "--Flood:Store:Path=flood.db"],
        });
        builder.Logging.AddProvider(warnings);
        builder.Services.AddFloodNode(builder.Configuration.GetSection("Flood"));
        using var host = builder.Build();
        await host.StartAsync();
        var system = host.Services.GetRequiredService<ActorSystem>();
        var topic = host.Services.GetRequiredService<Flood>().Topic<Paid>("payments");
        var seen = new RecordingSubscriber(system);
        var props = Props.Create(() => new BareValueActor(seen.Ref));
        var actor = system.ActorOf(form == "pool" ? props.WithRouter(new RoundRobinPool(2)) : props, "billing");
        if (form == "group") await topic.ConsumeAsync("billing", actor);
        else if (form != "durable") await topic.SubscribeAsync(actor);
        else await topic.SubscribeAsync(actor, new SubscriptionOptions { DurableName = "billing" });

        actor.Tell("not a delivery");
        for (var id = 0; id < 3; id++) await topic.PublishAsync(new Paid(id));

        await seen.WaitAsync(4);
        system.Log.Warning("End of the test");
        await Eventually.Holds(() => warnings.Contains("End of the test"), "the log is complete");
        var warning = Assert.Single(warnings.With("did not handle"));
        Assert.All(["/user/billing", nameof(BareValueActor), fix], part => Assert.Contains(part, warning));
        await host.StopAsync();
    }

    [Fact]
    public async Task Errors_for_several_types_and_for_actor_references_name_a_codec_that_sends_them()
    {
        using var system = ActorSystem.Create("shop", "akka.loglevel = OFF");
        var flood = Flood.Get(system);
        var subscriber = new RecordingSubscriber(system);

        Exception[] errors =
        [
            Assert.Throws<NotSupportedException>(() => flood.Topic<IShopEvent>("events")),
            Assert.Throws<NotSupportedException>(() => flood.Topic<Refunded>("events")),
            await Assert.ThrowsAnyAsync<Exception>(
                async () => await flood.Topic<Paid>("events").PublishAsync(new PaidByCard(1, "visa"))),
        ];

        Assert.All(errors, error => Assert.Contains("FloodCodec.Akka<T>(system)", error.Message));
        var topic = flood.Topic("events", FloodCodec.Akka<IShopEvent>(system));
        await topic.SubscribeAsync(subscriber.Ref);
        IShopEvent[] events = [new Paid(1), new PaidByCard(2, "visa"), new Refunded(subscriber.Ref)];
        foreach (var @event in events) await topic.PublishAsync(@event);
        Assert.Equal(events, (await subscriber.WaitAsync(3)).Select(m => ((TopicMessage<IShopEvent>)m).Value));
    }

    public record Paid(int Id) : IShopEvent;

    public sealed record PaidByCard(int Id, string Card) : Paid(Id);

    public sealed record Refunded(IActorRef ReplyTo) : IShopEvent;

    private sealed class BareValueActor : ReceiveActor
    {
        private readonly IActorRef _observer;

        public BareValueActor(IActorRef observer)
        {
            _observer = observer;
            Receive<Paid>(paid => observer.Tell(paid));
        }

        protected override void Unhandled(object message)
        {
            base.Unhandled(message);
            _observer.Tell(message);
            // Without a reply, the next message would have to wait for the handler's timeout.
            if (message is MessageContext<Paid>) Sender.Tell(Akka.Done.Instance);
        }
    }
}
