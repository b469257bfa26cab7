using FloodActors.Peers;
using FloodActors.Wire;

namespace FloodActors.Tests.Replication;

/// <summary>
/// A node delays keyed values for a high-latency peer that normally gets them over another link. The peer confirms such
/// values with <c>Have</c> records; unconfirmed values are sent after a timeout.
/// </summary>
public sealed class KeyRouterTests
{
    private const ulong Own = 7UL << 32;

    private readonly NodeStateHarness _node = new(incarnation: Own);
    private readonly Peer _far;
    private readonly long _sparedBefore;

    public KeyRouterTests()
    {
        _far = _node.Connect("far");
        _far.Capabilities = ProtocolCapabilities.Own;
        for (var i = 0; i < 5; i++) _node.MeasureRtt(_far, milliseconds: 80);
        // Warm up, so that the node classifies the peer as high-latency and has a broadcast tree for its own writes.
        for (var i = 0; i < 2; i++) KeyValueTestHelpers.Set(_node, "first", "goes to everybody");
        Assert.NotEmpty(_node.Send(_far));
        _node.Prune(_far, Own);
        _sparedBefore = _node.State.Counters.SparedPeers;
    }

    [Fact]
    public void Deferred_cross_region_value_is_sent_after_a_timeout_if_the_peer_does_not_confirm_having_it()
    {
        KeyValueTestHelpers.Set(_node, "k", "1");
        Assert.Empty(_node.Send(_far));
        long waited = 0;
        for (var texts = _node.Send(_far); texts.Count == 0; texts = _node.Send(_far))
        {
            var wait = _node.State.Deadlines.WakeAt - _node.Time.Now;
            Assert.InRange(wait, 1, 1000);
            waited += wait;
            _node.Advance(TimeSpan.FromMilliseconds(wait));
        }
        Assert.InRange(waited, 400, 1000);
    }

    [Fact]
    public void Cross_region_value_that_the_peer_confirms_having_is_not_sent_and_does_not_block_a_flush()
    {
        KeyValueTestHelpers.Set(_node, "k", "1");
        Assert.False(_far.HasAckedKeys(_node.State.Keys.Changes));
        Confirm("k");
        Assert.True(_far.HasAckedKeys(_node.State.Keys.Changes));
        _node.Advance(TimeSpan.FromSeconds(10));
        Assert.Empty(_node.Send(_far));
    }

    [Fact]
    public void Flush_immediately_sends_values_that_were_deferred_for_a_cross_region_peer()
    {
        KeyValueTestHelpers.Set(_node, "k", "1");
        Assert.Empty(_node.Send(_far));
        _node.State.ExpediteKeys();
        Assert.Equal(["1"], _node.Send(_far));
    }

    [Fact]
    public void Probe_is_sent_every_value_without_deferral()
    {
        _far.Capabilities = ProtocolCapabilities.Probe;
        KeyValueTestHelpers.Set(_node, "k", "1");
        Assert.Equal(["1"], _node.Send(_far));
    }

    [Fact]
    public void Deferred_keyed_values_count_as_peer_lag_only_after_their_deadline()
    {
        for (var i = 0; i < 10; i++) KeyValueTestHelpers.Set(_node, "k", $"{i}");
        Assert.Equal((0, 0L), (_far.KeysBehind(_node.Time.Now), _node.State.Counters.SparedPeers - _sparedBefore));
        _node.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(1, _far.KeysBehind(_node.Time.Now));
        KeyValueTestHelpers.Set(_node, "k", "10");
        Assert.Equal(1, _node.State.Counters.SparedPeers - _sparedBefore);
    }

    [Fact]
    public void Tombstone_of_a_key_revoked_before_its_TTL_is_sent_across_regions_without_deferral()
    {
        var header = MessageHeader.Create(
            default, TopicCodecAndKey.Of("t", "text").WithKey("lock", TimeSpan.FromMinutes(1)));
        var request = new AppendRequest(PayloadKind.Text, "ann"u8.ToArray(), default, null) { Header = header };
        Assert.Null(_node.State.SetKey(request, _node.Time, out var id));
        _node.State.ExpediteKeys();
        Assert.Equal(["ann"], _node.Send(_far));
        Assert.True(_node.State.Expire("t", "lock", id));
        _node.Advance(TimeSpan.FromMilliseconds(1));
        Assert.Contains(_node.Pull(_far), record => record.Message?.IsRemoval == true);
    }

    [Fact]
    public void Burst_of_deferred_values_retains_no_memory()
    {
        for (var i = 0; i < 5000; i++) KeyValueTestHelpers.Set(_node, $"{i}", "1");
        Assert.Equal(5000, _far.DeferredKeys!.Count);
        for (var i = 0; i < 5000; i++) Confirm($"{i}");
        _node.Advance(TimeSpan.FromSeconds(1));
        while (_node.Pull(_far).Count > 0) _node.State.Acked(_far, _far.LastBatch);
        Assert.Equal(0, _far.DeferredKeys.Count);
        Assert.InRange(RetainedMemory.By(_far.DeferredKeys), 0, 20_000);
    }

    [Fact]
    public void Values_acknowledged_by_a_nearby_peer_count_as_replicated_under_continuous_writes()
    {
        var near = _node.Connect("near", 200);
        for (var i = 0; i < 20; i++)
        {
            var before = near.LastBatch;
            KeyValueTestHelpers.Set(_node, $"{i}", "1");
            _node.Pull(near);
            _node.State.Acked(near, before);
        }
        Assert.InRange(_node.State.CountUnreplicated(), 1, 3);
    }

    private void Confirm(string key)
    {
        var id = new byte[MessageId.Size];
        _node.State.Keys.EntryOf("t", key)!.Message.Id.WriteTo(id);
        _node.ReceiveControl(_far, new LinkRecord(RecordType.Have, null, id));
    }
}
