using System.Threading.Channels;

namespace FloodActors.TestKit.Tests;

public sealed class ProbePublishTests : LongTimeoutTestKit
{
    [Fact]
    public Task Publish_delivers_equal_JSON_values() => AssertRepeatsAsync(3, 4, 5);

    [Fact]
    public Task Publish_delivers_equal_texts() => AssertRepeatsAsync("3", "4", "5");

    [Fact]
    public Task Publish_delivers_equal_bytes() => AssertRepeatsAsync<byte[]>([3], [4], [5]);

    private async Task AssertRepeatsAsync<T>(T repeated, T other, T last)
    {
        var (flood, probe, received) = (Flood.Get(Sys), FloodProbe.Create(this), Channel.CreateUnbounded<T>());
        await flood.SubscribeAsync<T>("t", context => received.Writer.WriteAsync(context.Value).AsTask());
        await probe.ConnectAsync(flood);
        T[] sent = [repeated, other, repeated, last];

        foreach (var value in sent) probe.Topic<T>("t").Publish(value);
        foreach (var value in sent) probe.Topic<T>("t").Send(value);

        foreach (var value in sent.Concat([repeated, other, last]))
            Assert.Equal(value, await received.Reader.ReadAsync().AsTask().WaitAsync(RemainingOrDefault));
    }
}
