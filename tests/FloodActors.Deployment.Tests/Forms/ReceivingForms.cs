using FloodActors.Hosting;
using static FloodActors.Deployments.Traits;

namespace FloodActors.Deployments;

/// <summary>Every way to receive messages. <see cref="FormCoverageTests"/> compares them with the public API.</summary>
internal static class ReceivingForms
{
    public static readonly ReceivingForm
        Lambda = new Called("Lambda", to => to.Keep(to.Topic.SubscribeAsync(to.OnContext, to.Options)), StoppedByHost),
        Class = new Registered("Class", (services, to) =>
            services.AddFloodSubscriber<OrderHandler, OrderBody>(to.Subscriber.Topic, to.Options)),
        Actor = new Called("Actor", to => to.Keep(to.Topic.SubscribeAsync(to.Actor())), Batched),
        ActorWithOptions = new Called(
            "ActorWithOptions", to => to.Keep(to.Topic.SubscribeAsync(to.Actor(), to.Options)), Batched),
        PersistentActor = new Called(
            "PersistentActor", to => to.Keep(to.Topic.SubscribeAsync(to.PersistentActor())), MayBeTold | Batched),
        // The two equivalent overloads share a form, because another form would change what every seed draws.
        Enumeration = new Called("Enumeration", to => to.Loop(
            to.Subscriber.Start == StartTime.InService
                ? to.Topic.MessagesAsync(StartPosition.Now, to.OnEvent)
                : to.Topic.MessagesAsync(onEvent: to.OnEvent),
            to.OnTopicMessage));

    public static readonly ReceivingForm Pool = new Called(
        "Pool", to => to.Keep(to.Topic.SubscribeAsync(to.Pool(), to.Options)), Batched | Pooled);

    /// <summary>The non-durable forms that the guides teach, which are drawn most often.</summary>
    public static readonly ReceivingForm[] Taught = [Lambda, Class, Actor, Enumeration, PersistentActor];

    public static readonly ReceivingForm[] OtherPlain =
    [
        ActorWithOptions,
        new StartCallbacks(),
        new Called(
            "Wildcard", to => to.Keep(to.Flood.SubscribeAsync<OrderBody>(to.Pattern, to.OnContext, to.Options)),
            StoppedByHost),
        .. OfAllTopics(
            new("SubscribeAsync(actor)", to => to.Keep(to.Flood.SubscribeAsync(to.Actor())), MayBeTold | Batched),
            new("EventsAsync", to => to.Loop(to.Flood.EventsAsync(), to.OnAny), MayBeTold)),
    ];

    /// <summary>The durable forms. The first three are in the order of <see cref="HandlerKind"/>.</summary>
    public static readonly ReceivingForm[] Durable = As(Consumption.Durable,
    [
        Lambda, Class, ActorWithOptions with { Traits = None },
        new Called("PersistentActor", to => to.Keep(to.Topic.SubscribeAsync(to.PersistentActor(), to.Options))),
    ]);

    /// <summary>The members of a group. The first three are in the order of <see cref="HandlerKind"/>.</summary>
    public static readonly ReceivingForm[] Group = As(Consumption.Group,
    [
        new Called("Lambda", to => to.Keep(to.Topic.ConsumeAsync(to.Name, to.OnContext, Consuming))),
        new Registered("Class", (services, to) =>
            services.AddFloodConsumer<OrderHandler, OrderBody>(to.Subscriber.Topic, to.Name, Consuming)),
        new Called("Actor", to => to.Keep(to.Topic.ConsumeAsync(to.Name, to.Replier(), Consuming))),
        new Configured("WithFloodConsumer", (akka, to) =>
            akka.WithFloodConsumer<OrderActor, OrderBody>(to.Subscriber.Topic, to.Name, Consuming)),
        new Configured("WithFloodConsumer(type)", (akka, to) =>
            akka.WithFloodConsumer<OrderActor, OrderBody>(to.Subscriber.Topic, to.Name, Consuming, OrderBody.Json)),
    ]);

    private static ConsumerOptions<OrderBody> Consuming => new() { OrderingKey = one => one.ToOrder().OrderingKey() };

    public static ReceivingForm Of(HandlerKind handler, Consumption consumption) =>
        (consumption switch { Consumption.Plain => Taught, Consumption.Durable => Durable, _ => Group })[(int)handler];

    private static ReceivingForm[] As(Consumption consumption, ReceivingForm[] forms) =>
        [.. forms.Select(form => form with { Name = $"{consumption} {form}", Consumption = consumption })];

    private static IEnumerable<ReceivingForm> OfAllTopics(params Called[] forms) =>
        forms.Select(form => form with { Name = $"Flood.{form}", Traits = form.Traits | AllTopics });
}
