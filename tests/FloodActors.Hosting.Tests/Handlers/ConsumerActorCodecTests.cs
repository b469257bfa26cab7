using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using static FloodActors.Hosting.Tests.TestHostHelpers;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests which encodings a consumer actor reads.</summary>
public sealed class ConsumerActorCodecTests : InFolder
{
    [Theory]
    [InlineData("""{"count":"7"}"""), InlineData("""{"count":7}"""), InlineData("""{"Count":7}""")]
    public async Task Group_with_web_metadata_reads_default_and_web_JSON(string json) => Assert.Equal(
        7, (await Deliver(json, (JsonTypeInfo<Order>)JsonSerializerOptions.Web.GetTypeInfo(typeof(Order)))).Count);

    [Fact]
    public async Task Group_reads_bytes_that_were_encoded_as_JSON() =>
        Assert.Equal(new byte[] { 1, 2, 3 }, await Deliver<byte[]>("\"AQID\""));

    private async Task<T> Deliver<T>(string json, JsonTypeInfo<T>? type = null)
    {
        var received = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var host = await Start(Remote, akka =>
        {
            akka.WithFlood(options => options.Configure = settings => settings with
            {
                MessageId = MessageIdMode.Sequence, StorePath = Path.Combine(Folder, "flood.db"),
            });
            akka.WithActors((system, registry) => registry.Register<CapturingConsumerActor<T>>(
                system.ActorOf(Props.Create(() => new CapturingConsumerActor<T>(received)))));
            if (type is null) akka.WithFloodConsumer<CapturingConsumerActor<T>, T>("orders", "billing");
            else akka.WithFloodConsumer<CapturingConsumerActor<T>, T>("orders", "billing", options: null, type);
        });
        var orders = host.Services.GetRequiredService<Flood>().Topic<JsonElement>("orders");
        await orders.AppendAsync(JsonElement.Parse(json)).OrThrow();
        await Eventually.Holds(() => received.Task.IsCompleted, "the message is handled");
        await host.StopAsync();
        return await received.Task;
    }

    private sealed class Order
    {
        public int Count { get; set; }

        [JsonExtensionData]
        public Dictionary<string, JsonElement>? Rest { get; set; }
    }

    private sealed class CapturingConsumerActor<T> : ReceiveActor
    {
        public CapturingConsumerActor(TaskCompletionSource<T> received) => Receive<MessageContext<T>>(order =>
        {
            received.TrySetResult(order.Value);
            Sender.Tell("done");
        });
    }
}
