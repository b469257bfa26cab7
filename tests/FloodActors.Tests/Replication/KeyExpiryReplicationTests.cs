using System.Diagnostics;
using FloodActors.Keys;
using FloodActors.Peers;
using FloodActors.Storage;
using FloodActors.Wire;
using static FloodActors.Tests.KeyValueTestHelpers;

namespace FloodActors.Tests.Replication;

/// <summary>Tests TTLs together with revocation, tombstone eviction, node replacement and restarts.</summary>
public sealed class KeyExpiryReplicationTests
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);
    private static readonly RecoveredState EmptyStore = new(1, default, Next: 0);

    private ulong _nodes;

    [Fact]
    public void Revoked_value_stays_removed_after_its_tombstone_was_evicted()
    {
        var (author, revoker) = (Node(), Node(maxKeys: 2));
        var id = SetFor(author, "session", Hour);
        Synchronize(author, revoker);
        Assert.True(revoker.State.Expire("t", "session", id));
        revoker.Advance(Minute);
        Set(revoker, "a", null);
        Set(revoker, "b", null);
        Assert.Null(revoker.State.Keys.EntryOf("t", "session"));

        Synchronize(author, revoker);

        Assert.Equal((null, null), (Value(author, "session"), Value(revoker, "session")));
        Assert.Equal(Hour, author.State.Keys.EntryOf("t", "session")!.Message.Lifetime);
    }

    [Fact]
    public void Key_expires_on_its_publisher_when_an_old_store_supplies_an_expiry_tombstone_without_the_TTL()
    {
        var author = Node();
        var id = SetFor(author, "session", Hour);
        var header = MessageHeader.Create(default, TopicCodecAndKey.Of("t", "text").WithKey("session", removes: true));
        MessageHeader.SetVersion(header, (long)id.Low + 1);
        var tombstone = Entry(header, "", ExpiryTombstones.FinalAuthorOf(author.State.Self));

        author.State.Receive(author.Connect("old"), NodeStateHarness.Batch(tombstone), author.Time);

        Assert.Null(Value(author, "session"));
    }

    [Fact]
    public void Subscriber_receives_the_expiry_of_an_old_value_although_the_table_is_full_of_newer_tombstones()
    {
        var node = Node(maxKeys: 20);
        for (var i = 0; i < 5; i++) SetFor(node, $"session{i}", Hour);
        node.Advance(Minute);
        for (var i = 0; i < 30; i++) Set(node, $"cart{i}", null);
        var subscriber = node.State.Subscribers.Add(wantsDrops: false, replay: false, "t");
        node.Advance(Hour);
        for (var i = 30; i < 40; i++) Set(node, $"cart{i}", null);

        Assert.Equal(5, node.Notices(subscriber).Count(notice => notice.Message?.Lifetime == Hour));
    }

    [Fact]
    public void Value_expires_on_time_after_passing_through_a_chain_of_replacement_nodes()
    {
        var node = Node();
        SetFor(node, "flag", Hour);
        for (var i = 0; i < 5; i++)
        {
            node.Advance(10 * Minute);
            var next = Node(wrongBy: (i - 2) * 1000 * Hour);
            Synchronize(node, next);
            node = next;
        }
        node.Advance((10 * Minute) - TimeSpan.FromMilliseconds(1));
        Assert.Equal(Hour, node.State.Keys.LatestOf("t", "flag")?.Lifetime);
        node.Advance(TimeSpan.FromMilliseconds(10));
        Assert.Null(Value(node, "flag"));
    }

    [Theory]
    [InlineData(55), InlineData(120), InlineData(600_000), InlineData(-600_000)]
    public void Restart_with_a_wrong_clock_changes_the_TTL_on_neither_node(int minutes)
    {
        var (healthy, stopped) = (Node(), Node(stored: EmptyStore));
        SetFor(healthy, "session", Hour);
        Synchronize(healthy, stopped);
        var restarted = Restart(stopped, downtime: minutes * Minute);
        // The restarted node sends first, so that the healthy node receives the wrong age instead of just sending its
        // own copy.
        Synchronize(restarted, healthy);

        AdvanceLinked(healthy, restarted, 59 * Minute);
        Assert.Equal(("x", "x"), (Value(healthy, "session"), Value(restarted, "session")));
        restarted.Advance(2 * Minute);
        Assert.Null(Value(restarted, "session"));
    }

    [Fact]
    public void Key_age_overestimated_after_a_restart_does_not_expire_the_key_on_a_healthy_node()
    {
        var (healthy, stopped, newcomer) = (Node(), Node(stored: EmptyStore), Node());
        SetFor(healthy, "session", Hour);
        Synchronize(healthy, stopped);
        Synchronize(Restart(stopped, downtime: 55 * Minute), newcomer);
        newcomer.Advance(10 * Minute);
        Assert.Null(Value(newcomer, "session"));

        Synchronize(newcomer, healthy);

        Assert.Equal(("x", "x"), (Value(healthy, "session"), Value(newcomer, "session")));
    }

    [Fact]
    public void Ids_only_increase_when_a_value_expires_by_a_wrong_clock_is_reissued_and_expires_for_good()
    {
        var (healthy, stopped) = (Node(), Node(stored: EmptyStore));
        var id = SetFor(healthy, "session", Hour);
        Synchronize(healthy, stopped);
        var restarted = Restart(stopped, downtime: 55 * Minute);
        var subscriber = restarted.State.Subscribers.Add(wantsDrops: false, replay: false, "t");
        List<FloodMessage> updates = [];

        restarted.Advance(10 * Minute);
        Collect();
        Synchronize(restarted, healthy);
        Collect();
        AdvanceLinked(healthy, restarted, Hour);
        Collect();

        Assert.Equal([true, false, true], updates.Select(update => update.IsRemoval));
        var order = updates.Select(update => update.Id).Prepend(id).Select(one => (one.Low, one.High)).ToList();
        Assert.Equal(order.Distinct().Order(), order);

        void Collect() =>
            updates.AddRange(restarted.Notices(subscriber).Select(notice => notice.Message).OfType<FloodMessage>());
    }

    [Fact]
    public void Reissued_value_stays_its_authors_own_and_can_be_revoked_with_its_original_id()
    {
        var (author, stopped) = (Node(), Node(stored: EmptyStore));
        var id = SetFor(author, "session", Hour);
        Synchronize(author, stopped);
        var restarted = Restart(stopped, downtime: 2 * Hour);
        Synchronize(restarted, author);

        var reissued = author.State.Keys.LatestOf("t", "session")!;
        Assert.Equal((new MessageId(id.High + 2, id.Low), true), (reissued.Id, reissued.IsOwn));
        Assert.True(restarted.State.Expire("t", "session", id));
        AdvanceLinked(restarted, author, TimeSpan.Zero);
        Assert.Equal((null, null), (Value(author, "session"), Value(restarted, "session")));
    }

    [Theory]
    [InlineData(999, null), InlineData(1000, "x")]
    public void Estimated_age_refutes_an_expiry_only_if_a_second_remains(int remainingMs, string? expected)
    {
        var (one, other) = (Node(stored: EmptyStore), Node(stored: EmptyStore));
        SetFor(one, "session", Hour);
        Synchronize(one, other);
        (one, other) = (Restart(one, 2 * Hour), Restart(other, Hour - TimeSpan.FromMilliseconds(remainingMs)));

        Synchronize(one, other);

        Assert.Equal((expected, expected), (Value(one, "session"), Value(other, "session")));
    }

    [Fact]
    public void Measured_age_refutes_an_expiry_until_the_deadline()
    {
        var (healthy, stopped) = (Node(), Node(stored: EmptyStore));
        SetFor(healthy, "session", Hour);
        Synchronize(healthy, stopped);
        var restarted = Restart(stopped, downtime: 2 * Hour);
        healthy.Advance(Hour - TimeSpan.FromMilliseconds(1));

        Synchronize(restarted, healthy);
        Assert.Equal("x", Value(healthy, "session"));
        AdvanceLinked(healthy, restarted, TimeSpan.FromMilliseconds(1));
        Assert.Equal((null, null), (Value(healthy, "session"), Value(restarted, "session")));
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public void Wrong_clock_removes_no_value_from_a_peer_even_if_the_tombstone_was_evicted(bool isEvicted)
    {
        var (healthy, stopped) = (Node(), Node(stored: EmptyStore));
        var id = SetFor(healthy, "session", Hour);
        Synchronize(healthy, stopped);
        var restarted = Restart(stopped, downtime: 2 * Hour);
        if (isEvicted)
            for (var i = 0; restarted.State.Keys.EntryOf("t", "session") is not null; i++)
                Set(restarted, $"cart{i}", null);
        restarted.State.KeyReplicator.Reconciler.MinKeysForDigest = int.MaxValue; // Synchronize exchanges no digests

        Synchronize(restarted, healthy);
        Assert.Equal("x", Value(restarted, "session"));
        Synchronize(Restart(restarted, downtime: Minute), healthy);

        Assert.True(ValueReissues.IsSameWrite(id, healthy.State.Keys.LatestOf("t", "session")!.Id));
    }

    [Fact]
    public void Peer_corrects_the_estimated_age_of_a_reissued_value()
    {
        var (healthy, restarted) = (Node(), Node(stored: EmptyStore));
        SetFor(healthy, "session", Hour);
        Synchronize(healthy, restarted);
        Synchronize(restarted = Restart(restarted, downtime: 2 * Hour), healthy);

        Synchronize(restarted = Restart(restarted, downtime: 55 * Minute), healthy);
        restarted.Advance(10 * Minute);

        Assert.Equal("x", Value(restarted, "session"));
    }

    [Fact]
    public void Node_whose_quota_is_full_can_reissue_a_value()
    {
        var stopped = Node(stored: EmptyStore);
        SetFor(stopped, "session", Hour);
        var full = new NodeStateHarness(s => s with { KeysMaxBytes = stopped.State.Keys.Bytes }, ++_nodes << 40);
        Synchronize(stopped, full);

        var restarted = Restart(stopped, downtime: 2 * Hour);
        Synchronize(restarted, full);

        Assert.Equal(("x", "x"), (Value(full, "session"), Value(restarted, "session")));
        Assert.Equal(0, full.State.Counters.KeysFull);
    }

    [Fact]
    public void Downtime_counts_against_the_TTL_when_all_nodes_restart()
    {
        var (one, other) = (Node(stored: EmptyStore), Node(stored: EmptyStore));
        SetFor(one, "session", Hour);
        one.Advance(20 * Minute);
        Synchronize(one, other);
        (one, other) = (Restart(one, downtime: 20 * Minute), Restart(other, downtime: 20 * Minute));
        Synchronize(one, other);

        AdvanceLinked(one, other, 19 * Minute);
        Assert.Equal(("x", "x"), (Value(one, "session"), Value(other, "session")));
        AdvanceLinked(one, other, 2 * Minute);
        Assert.Equal((null, null), (Value(one, "session"), Value(other, "session")));
    }

    [Fact]
    public void Value_that_expired_during_downtime_is_gone_immediately_after_startup()
    {
        var before = new ScriptedNodeHarness(stored: EmptyStore);
        // The value gets a timestamp far in the past, so its 5 s TTL has passed when the next node starts.
        before.Node.State.SetKey(Request("flag", TimeSpan.FromSeconds(5)), before.At with { WallTicks = 1 }, out _);
        var stored = EmptyStore with { Keys = before.Node.State.Keys.Unsaved.Entries };
        Assert.Single(stored.Keys);

        Assert.Empty(new ScriptedNodeHarness(stored: stored).Node.State.Keys.Latest());
    }

    [Fact]
    public void Adding_the_TTL_age_field_to_a_full_header_keeps_the_header_valid_and_keeps_the_trace_id()
    {
        var subject = TopicCodecAndKey.Of(new string('t', TopicCodecAndKey.MaxTopic), "text").WithKey(
            new string('k', 100), Hour);
        var trace = new ActivityContext(
            ActivityTraceId.CreateRandom(), ActivitySpanId.CreateRandom(), ActivityTraceFlags.Recorded);
        var room = MessageHeader.MaxLength - MessageHeader.Create(trace, subject).Length - 2;
        var header = MessageHeader.Create(
            new ActivityContext(trace.TraceId, trace.SpanId, trace.TraceFlags, new string('s', room)), subject);
        MessageHeader.SetVersion(header, 1);
        Assert.Equal(MessageHeader.MaxLength, header.Length);

        var sent = new ElapsedTimeToLive(7, IsEstimate: false).WriteTo(
            new ElapsedTimeToLive(5, IsEstimate: true).WriteTo(header));

        Assert.Equal(new ElapsedTimeToLive(7, IsEstimate: false), ElapsedTimeToLive.Of(sent));
        Assert.Equal([10, 9, 0, 0, 0, 0, 0, 0, 0, 7, 0], sent[^11..]);
        Assert.Equal(trace, MessageHeader.TraceOf(sent) is { } kept
            ? new ActivityContext(kept.TraceId, kept.SpanId, kept.TraceFlags) : default);
        Assert.Null(MessageHeader.Validate(sent));
    }

    [Fact]
    public void Write_after_a_restart_with_an_earlier_clock_continues_from_the_stored_version()
    {
        var node = Node(stored: EmptyStore);
        var before = SetFor(node, "one", Hour);
        // Write a different key, so that the new version can only come from the stored version counter.
        var after = SetFor(Restart(node, downtime: -Hour), "other", Hour);
        Assert.Equal(before.Low + 1, after.Low);
    }

    private NodeStateHarness Node(int maxKeys = 100, TimeSpan wrongBy = default, RecoveredState? stored = null) =>
        new(s => s with { KeysMaxCount = maxKeys }, incarnation: ++_nodes << 40, stored: stored)
        {
            WallShift = wrongBy,
        };

    private NodeStateHarness Restart(NodeStateHarness node, TimeSpan downtime)
    {
        var keys = node.State.Keys;
        var next = Node(stored: EmptyStore with { Keys = keys.Unsaved.Entries, KeyWatermarks = keys.Watermarks });
        next.WallShift = new TimeSpan(node.Time.WallTicks - next.Time.WallTicks) + downtime;
        next.Advance(TimeSpan.Zero);
        return next;
    }

    private static AppendRequest Request(string key, TimeSpan lifetime) =>
        new(PayloadKind.Text, "x"u8.ToArray(), default, null)
        {
            Header = MessageHeader.Create(default, TopicCodecAndKey.Of("t", "text").WithKey(key, lifetime)),
        };

    private static MessageId SetFor(NodeStateHarness node, string key, TimeSpan lifetime)
    {
        Assert.Null(node.State.SetKey(Request(key, lifetime), node.Time, out var id));
        return id;
    }

    private static void AdvanceLinked(NodeStateHarness one, NodeStateHarness other, TimeSpan time)
    {
        one.Advance(time);
        other.Advance(time);
        Synchronize(one, other);
    }

    /// <summary>Links two nodes, exchanges keys until both have nothing to send, and disconnects them.</summary>
    private static void Synchronize(NodeStateHarness one, NodeStateHarness other)
    {
        var toOther = one.Connect(other.State.Self.Name, other.State.Self.Incarnation);
        var toOne = other.Connect(one.State.Self.Name, one.State.Self.Incarnation);
        toOther.Capabilities = toOne.Capabilities = ProtocolCapabilities.Own;
        for (var round = 0; Send(one, toOther, other, toOne) | Send(other, toOne, one, toOther); round++)
            Assert.InRange(round, 0, 5);
        one.State.Disconnect(toOther, keep: false, one.Time.Now);
        other.State.Disconnect(toOne, keep: false, other.Time.Now);
    }

    private static bool Send(NodeStateHarness from, Peer to, NodeStateHarness receiver, Peer source)
    {
        var values = Entries(from.Pull(to).Select(record => record.Message).OfType<FloodMessage>());
        receiver.State.Receive(source, NodeStateHarness.Batch(values), receiver.Time);
        from.State.Acked(to, to.LastBatch);
        return values.Length > 0;
    }
}
