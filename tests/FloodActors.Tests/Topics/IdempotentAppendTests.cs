using FloodActors.Tests.Actors;

namespace FloodActors.Tests.Topics;

/// <summary>Tests the append that an outbox relay repeats after a crash.</summary>
public sealed class IdempotentAppendTests
{
    [Fact]
    public async Task Idempotent_append_is_deduplicated_even_in_a_topic_that_allows_repeated_values()
    {
        await using var local = new LocalOnlyActorSystem();
        var flood = Flood.Start(local.System, configure: s => s with { Topics = ["orders: may-repeat"] });
        var (orders, once) = (flood.Topic<string>("orders"), new AppendOptions { Idempotent = true });
        Assert.True((await orders.AppendAsync("row 1", once).OrThrow()).IsNew);
        Assert.False((await orders.AppendAsync("row 1", once).OrThrow()).IsNew);
        Assert.True((await orders.AppendAsync("row 1").OrThrow()).IsNew);

        var sequence = Flood.Start(local.System, null, s => s with { MessageId = MessageIdMode.Sequence }, "sequence");
        await Assert.ThrowsAsync<ArgumentException>(() => sequence.Topic<string>("orders").AppendAsync("row 1", once));
    }
}
