using static FloodActors.Tests.KeyValueTestHelpers;

namespace FloodActors.Tests.Keys;

/// <summary>Verifies the memory figures for keys in docs/internals/memory.md.</summary>
public sealed class KeyValueMemoryUsageTests
{
    [Fact]
    public void Removed_peers_leave_no_memory_allocated()
    {
        var node = new NodeStateHarness();
        for (var i = 0; i < 5000; i++) Set(node, $"k{i}", "1");
        var before = RetainedMemory.By(node.State);
        node.Receive(node.Connect("stays", 10), [.. Enumerable.Range(0, 20).Select(i => $"{i}")]);
        var withMessages = RetainedMemory.By(node.State) - before;

        node = new NodeStateHarness();
        for (var i = 0; i < 5000; i++) Set(node, $"k{i}", "1");
        before = RetainedMemory.By(node.State);
        for (var i = 0; i < 20; i++)
        {
            var peer = node.Connect($"{i}", (ulong)i + 10);
            node.Receive(peer, $"{i}");
            while (node.Pull(peer).Count > 0) node.State.Acked(peer, peer.LastBatch);
            node.State.Disconnect(peer, keep: false, node.Time.Now);
        }
        Assert.Empty(node.State.Peers);
        // The margin is for the peers' names, which the messages that they sent still reference.
        Assert.InRange(RetainedMemory.By(node.State) - before, 0, withMessages + 2000);
    }

    [Fact]
    public void Per_peer_key_queue_is_released_after_the_keys_are_sent()
    {
        var node = new NodeStateHarness();
        for (var i = 0; i < 5000; i++) Set(node, $"k{i}", "1");
        var before = RetainedMemory.By(node.State);
        var peer = node.Connect("p");
        Assert.Equal(5000, peer.DirtyKeys!.Count);
        Assert.InRange(RetainedMemory.By(node.State) - before, 0, 5000 * 100);
        while (node.Pull(peer, 10_000).Count > 0) node.State.Acked(peer, peer.LastBatch);
        // Apart from fixed costs, only each key's bit set of the peers that have its value remains.
        Assert.InRange(RetainedMemory.By(node.State) - before, 0, (5000 * 32) + 20_000);
    }

    [Fact]
    public void Peer_that_never_acknowledges_keys_uses_bounded_memory()
    {
        var node = new NodeStateHarness();
        var peer = node.Connect("p");
        long early = 0;
        for (var i = 1; i <= 100_000; i++)
        {
            Set(node, "k", "1");
            node.Pull(peer);
            if (i == 10_000) early = RetainedMemory.By(peer.DirtyKeys!);
        }
        Assert.InRange(RetainedMemory.By(peer.DirtyKeys!), 0, early + 1000);
        node.State.Acked(peer, peer.LastBatch);
        Assert.True(peer.IsDoneWith(0, node.State.Keys.Changes));
        Assert.Equal(0, peer.Cursor.Acked);
    }

    [Theory]
    [InlineData(1, 0, false), InlineData(1, 1, false), InlineData(100, 9, false), InlineData(1, 1000, false)]
    [InlineData(1, 0, true), InlineData(100, 0, true)]
    public void Keys_use_at_most_their_accounted_size_plus_their_names(int keySize, int size, bool areRemoved)
    {
        var node = new NodeStateHarness();
        var before = RetainedMemory.By(node.State);
        for (var i = 0; i < 5000; i++)
            Set(node, $"{i:0000}{new string('k', keySize)}", areRemoved ? null : new string('x', size));
        var names = node.State.Keys.Sum(entry => (long)entry.Name.Length);
        Assert.InRange(RetainedMemory.By(node.State) - before, 0, node.State.Keys.Bytes + names);
    }

    [Fact]
    public void Rejected_values_use_at_most_the_documented_memory()
    {
        const int MaxKeys = 1000;
        var node = new NodeStateHarness(s => s with { KeysMaxCount = MaxKeys, Validator = new RejectAllValidator() });
        var peer = node.Connect("p", 9);
        var other = new NodeStateHarness(incarnation: 9);
        var before = RetainedMemory.By(node.State);
        for (var i = 0; i < 5 * MaxKeys; i++)
        {
            Set(other, "k", "1");
            node.State.Receive(
                peer, NodeStateHarness.Batch(Entries(other.State.Keys.Select(k => k.Message))), node.Time);
        }
        Assert.InRange(RetainedMemory.By(node.State) - before, 0, (100 * MaxKeys) + 10_000);
    }

    private sealed class RejectAllValidator : IFloodValidator
    {
        public FloodVerdict Check(in FloodCandidate candidate) => FloodVerdict.Reject("no");
    }
}
