using System.Text.Json.Serialization;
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

    [Fact]
    public async Task Probe_writes_the_discriminator_and_does_not_take_a_sibling_for_its_type()
    {
        var (flood, probe) = (Flood.Get(Sys), FloodProbe.Create(this));
        await probe.ConnectAsync(flood);
        var events = flood.Topic<OrderEvent>("t").MessagesAsync();

        probe.Topic<Paid>("t").Publish(new Paid(17));
        Assert.Equal(new Paid(17), (await events.FirstAsync().AsTask().WaitAsync(RemainingOrDefault)).Value);
        await flood.Topic<OrderEvent>("t").PublishAsync(new Paid(18));
        await Assert.ThrowsAnyAsync<Exception>(() => probe.Topic<Refunded>("t").ExpectAsync());
    }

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

    [JsonDerivedType(typeof(Paid), "paid"), JsonDerivedType(typeof(Refunded), "refunded")]
    public abstract record OrderEvent;

    public sealed record Paid(int Id) : OrderEvent;

    public sealed record Refunded(int Id) : OrderEvent;
}
