using FloodActors.Peers;

namespace FloodActors.Tests.Retention;

/// <summary>Tests the count of locally appended messages that no peer has acknowledged yet.</summary>
public sealed class UnreplicatedAppendCounterTests
{
    [Fact]
    public void Messages_skipped_by_the_only_peer_count_as_unreplicated()
    {
        var node = new NodeHarness(s => s with { Capacity = 1, MaxLag = 2048 });
        var peer = node.Link("p", 10);
        node.Append("taken");
        peer.IsStuck = true;
        for (var i = 0; i < 20; i++) node.Append($"{i:00} {new string('.', 500)}");
        peer.IsStuck = false;
        peer.AckAll();
        node.Serve();
        Assert.InRange(node.Node.State.Counters.Skipped, 10, 20);
        Assert.Equal(node.Node.State.Counters.Skipped, node.Node.State.CountUnreplicated());
    }

    [Fact]
    public void Message_too_large_for_one_peer_is_replicated_once_another_peer_has_it()
    {
        var node = new NodeStateHarness(s => s with { MaxMessageSize = 1024 });
        var (small, large) = (node.Connect("small", 2), node.Connect("large", 3));
        small.MaxMessageSize = 100;
        node.Append(new string('.', 200));
        node.Append("for both");
        SendAll(node, small);
        Assert.Equal(1, node.State.CountUnreplicated());
        SendAll(node, large);
        Assert.Equal(0, node.State.CountUnreplicated());
    }

    [Theory, InlineData(1), InlineData(300)]
    public void Records_of_the_library_are_not_counted_after_eviction_or_packing(int capacity)
    {
        var state = new NodeStateHarness(s => s with { Capacity = capacity }).State;
        for (var i = 0; i < 300; i++)
        {
            var header = MessageHeader.Create(default, TopicCodecAndKey.Of(i % 3 == 0 ? "a" : "$flood.shared", "text"));
            state.Append(PayloadKind.Text, new byte[200], NodeStateHarness.IdOf($"{i}"), default, out _, header);
            state.Trim();
        }
        state.Log.PackBefore(state.Log.Next);
        Assert.Equal(capacity, state.Log.Next - state.Log.First);
        Assert.Equal(100, state.CountUnreplicated());
    }

    private static void SendAll(NodeStateHarness node, Peer peer)
    {
        node.Pull(peer);
        node.State.Acked(peer, peer.LastBatch);
    }
}
