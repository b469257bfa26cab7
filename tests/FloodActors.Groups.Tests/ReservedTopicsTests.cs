using System.Collections.Concurrent;
using Akka.Actor.Dsl;

namespace FloodActors.Groups.Tests;

/// <summary>The records of reserved topics are hidden from the application.</summary>
public sealed class ReservedTopicsTests : InFolder
{
    [Fact]
    public async Task Listeners_snapshots_and_validators_do_not_see_the_records_of_consumer_groups()
    {
        var validator = new RecordingValidator();
        await using var first = new DurableNode("first", Folder) { Validator = validator }.Start();
        await using var second = new DurableNode("second", Folder, first) { Validator = validator }.Start();
        var delivered = new ConcurrentQueue<FloodMessage>();
        var listener = first.System.ActorOf(actor =>
        {
            actor.Receive<MessageReceived>((received, _) => delivered.Enqueue(received.Message));
            actor.Receive<MessageAppended>((appended, _) => delivered.Enqueue(appended.Message));
            actor.Receive<MessageDropped>((dropped, _) => delivered.Enqueue(dropped.Message));
        });
        await first.Flood.SubscribeAsync(listener, replay: true);
        var handled = new ConcurrentQueue<int>();
        foreach (var node in new[] { first, second })
            await node.Orders.ConsumeAsync("billing", async order =>
            {
                await Task.Yield();
                handled.Enqueue(order.Value.Number);
            });
        for (var number = 0; number < 20; number++) await second.Orders.AppendAsync(new Order(number, ""));
        await Eventually.Holds(() => handled.Count == 20 && delivered.Count >= 20, "all orders are handled");

        Assert.All(delivered, message => Assert.Equal("orders", message.Topic));
        Assert.All(validator.Topics, topic => Assert.Equal("orders", topic));
        var data = await first.Flood.DataAsync();
        Assert.All(data.Messages, message => Assert.Equal("orders", message.Topic));
        Assert.Empty(data.Latest);
        Assert.Equal(20, data.Count);
    }

    private sealed class RecordingValidator : IFloodValidator
    {
        public ConcurrentQueue<string?> Topics { get; } = new();

        public FloodVerdict Check(in FloodCandidate candidate)
        {
            Topics.Enqueue(candidate.Topic);
            return FloodVerdict.Accept;
        }
    }
}
