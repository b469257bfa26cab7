using FloodActors.Tests.Actors;

namespace FloodActors.Tests.Topics;

/// <summary>Keyed values whose TTL exceeds the maximum delay of a timer.</summary>
public sealed class VeryLongTtlTests
{
    [Fact]
    public async Task Value_with_a_TTL_of_decades_replicates_and_can_be_expired_early()
    {
        await using var node = TestNode.Start("node");
        await using var peer = TestNode.Start("peer");
        Assert.IsType<Connected>(await peer.Flood.ConnectAsync(node.Address));
        var flags = node.Flood.Topic("flags", FloodCodec.Text);
        await flags.SetKeyAsync("beta", "on", TimeSpan.FromDays(20_000));
        var flag = (await flags.KeyedMessageAsync("beta"))!;
        var there = peer.Flood.Topic("flags", FloodCodec.Text);
        await Eventually.HoldsAsync(
            async () => await there.KeyedMessageAsync("beta") is not null, "the peer has the value");

        // ExpireAsync does nothing unless it is given the message id of the key's current value.
        Assert.False(await there.ExpireAsync("beta", default));
        Assert.True(await there.ExpireAsync("beta", flag.Id));
        await Eventually.HoldsAsync(async () => await flags.KeyedMessageAsync("beta") is null, "the value has expired");
        Assert.False(await there.ExpireAsync("beta", flag.Id));
    }
}
