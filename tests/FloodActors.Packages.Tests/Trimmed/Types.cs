using System.Text.Json.Serialization;
using Akka.Actor;
using FloodActors;
using FloodActors.EntityFrameworkCore;
using FloodActors.Hosting;
using Microsoft.AspNetCore.SignalR;
using Microsoft.EntityFrameworkCore;

// Each registration has a class of its own, so that no other registration keeps the constructor for it.

internal sealed record Order(int Id, string Customer);

internal sealed record Export(int Id);

[JsonSerializable(typeof(Export))]
[JsonSerializable(typeof(Order))]
[JsonSerializable(typeof(Dictionary<FloodNode, string>))]
internal sealed partial class ShopJson : JsonSerializerContext;

internal sealed class Subscriber : IFloodHandler<Order>
{
    public Task HandleAsync(MessageContext<Order> context) => Journal.Add($"subscriber {context.Value.Id}");
}

internal sealed class Consumer : IFloodHandler<Order>
{
    public Task HandleAsync(MessageContext<Order> context) => Journal.Add($"consumer {context.Value.Id}");
}

internal sealed class StepConsumer(Shop db, IFloodInbox inbox) : IFloodHandler<Order>
{
    public Task HandleAsync(MessageContext<Order> context) =>
        inbox.RunOnceAsync(db, "step", () => Journal.Add($"step {context.Value.Id}"));
}

internal sealed class Reminder : IFloodSingleton
{
    public Task RunAsync(SingletonContext context) => Journal.Add("singleton");
}

internal sealed class Exporter : IFloodHandler<Export>
{
    public Task HandleAsync(MessageContext<Export> context) =>
        Journal.Add($"export {context.Value.Id} {context.Message.Id}");
}

internal sealed class Report : IFloodHandler<JobOccurrence>
{
    public Task HandleAsync(MessageContext<JobOccurrence> context) => Journal.Add($"recurring {context.Value.Job}");
}

internal sealed class PublishFilter : IFloodPublishFilter
{
    public Task InvokeAsync<T>(PublishContext<T> context) => Journal.Add("publish filter");
}

internal sealed class HandlerFilter : IFloodHandlerFilter
{
    public Task InvokeAsync<T>(MessageContext<T> context, Func<Task> handler) =>
        Task.WhenAll(Journal.Add("handler filter"), handler());
}

internal sealed class Shop(DbContextOptions<Shop> options) : DbContext(options)
{
    protected override void OnModelCreating(ModelBuilder modelBuilder) =>
        modelBuilder.AddFloodOutbox().AddFloodOutboxState().AddFloodInbox();
}

internal sealed class Chat : Hub;

internal sealed class Shipping : UntypedActor
{
    protected override void OnReceive(object message)
    {
        Journal.Add(message switch
        {
            MessageContext<Order> context => $"actor {context.Value}",
            _ => $"{message}",
        });
        Sender.Tell(Akka.Done.Instance);
    }
}
