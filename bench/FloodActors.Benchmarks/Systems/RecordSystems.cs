using System.Text.Json.Serialization;
using Akka.Actor;

namespace FloodActors.Benchmarks.Systems;

/// <summary>The payload of the typed benchmarks. Each system serializes it with its usual serializer.</summary>
public sealed record Price(string Symbol, decimal Rate, long Number)
{
    internal static Price Of(ReadOnlySpan<byte> message)
    {
        var number = TestMessage.IdOf(message).ToNumber();
        return new Price("EUR/USD", 1.0954m + (number % 1000), number);
    }

    internal void Deliver(ITestMessageReceiver receiver)
    {
        Span<byte> message = stackalloc byte[TestMessage.MinSize];
        TestMessage.Stamp(message, TestMessageId.Of(Number), sentAt: 0);
        receiver.OnMessage(message);
    }
}

/// <summary>A source-generated System.Text.Json context, as a FloodActors application would use.</summary>
[JsonSerializable(typeof(Price))]
internal sealed partial class PriceJson : JsonSerializerContext;

/// <summary>A FloodActors node that publishes and receives <c>Price</c> records on a typed topic, as JSON.</summary>
internal sealed class TypedFloodBenchmarkNode(WorkerProcessSettings setup, ITestMessageReceiver receiver)
    : FloodBenchmarkNode(setup, callbacks: null)
{
    private FloodTopic<Price>? _prices;

    private FloodTopic<Price> Prices => _prices ??= Flood.Topic("prices", PriceJson.Default.Price);

    public override async Task Join(WorkerProcessSettings all)
    {
        await Prices.SubscribeAsync(System.ActorOf(Props.Create(() => new PriceSubscriberActor(receiver))));
        await base.Join(all);
    }

    protected override Task<AppendResult> AppendAsync(byte[] message) => Prices.AppendAsync(Price.Of(message));

    private sealed class PriceSubscriberActor(ITestMessageReceiver receiver) : UntypedActor
    {
        protected override void OnReceive(object message)
        {
            if (message is TopicMessage<Price> price) price.Value.Deliver(receiver);
            else Unhandled(message);
        }
    }
}

/// <summary>
/// A DistributedPubSub node that publishes <c>Price</c> records, serialized by Akka's default serializer
/// (Newtonsoft.Json).
/// </summary>
internal sealed class TypedPubSubBenchmarkNode(WorkerProcessSettings setup, ITestMessageReceiver receiver)
    : DistributedPubSubBenchmarkNode(setup, receiver)
{
    protected override object Wrap(byte[] message) => Price.Of(message);
}
