using Akka.Streams;
using Akka.Streams.Dsl;
using FloodActors.Streams;

namespace FloodActors.Deployments;

/// <summary>
/// Uses one stream peer as a source until the node leaves, and another as a sink. A single peer would not receive its
/// own messages.
/// </summary>
internal static class StreamGateway
{
    public static async Task OpenAsync<TIn, TOut>(
        GatewayClient client, Func<string, FloodStreamOptions?, Flow<TIn, TOut, FloodStream>> create,
        Func<string, TIn> encode, Func<TOut, Task> handle)
    {
        var materializer = client.System.Materializer();
        var (reader, reading) = Source.Never<TIn>().ViaMaterialized(create(client.Name, null), Keep.Right)
            .ToMaterialized(Sink.ForEachAsync(1, handle), Keep.Both).Run(materializer);
        // The stream ends with the actor system, which does not always complete the sink's task.
        _ = client.WatchAsync(reading);
        await reader.Connected;

        client.BeforeSending = async () =>
        {
            var (queue, writer) = Source.Queue<TIn>(0, OverflowStrategy.Backpressure)
                .ViaMaterialized(create($"{client.Name}-writer", new() { CatchUp = false }), Keep.Both)
                .To(Sink.Ignore<TOut>()).Run(materializer);
            await writer.Connected;
            client.Send = async one =>
                Assert.IsType<QueueOfferResult.Enqueued>(await queue.OfferAsync(encode(one.Json)));
            client.BeforeHostStops = async () =>
            {
                // The stream ends when the node has taken all its values.
                queue.Complete();
                Assert.Equal(LinkEnd.Completed, (await writer.Ended).Cause);
            };
        };
    }
}
