using FloodActors.Wire;

namespace FloodActors.Tests.Replication;

/// <summary>Checks how a relay handles the deadlines of addressed messages.</summary>
public sealed class AddressedMessageRelayTests
{
    private readonly NodeHarness _node = new();
    private readonly FakeRemotePeer _sender;

    public AddressedMessageRelayTests() => _sender = _node.Link("sender", 2, isNode: true);

    [Fact]
    public void Deadline_matches_the_golden_bytes()
    {
        var record = new AddressedDeadline(3000, 258, IsRetry: true).ToRecord([0xAB]);

        Assert.Equal((52, "00000BB80000010201AB"), ((int)record.Type, Convert.ToHexString(record.Control.Span)));
        Assert.True(record.Type.IsOrdered());
    }

    [Fact]
    public void Relay_deducts_its_wait_and_ignores_copies_only_while_the_message_waits()
    {
        var next = LinkBusyPeer();
        Relay(next, 1, new(3000, 2000, IsRetry: false));
        Relay(next, 1, new(3000, 2000, IsRetry: true));
        Drain(next, afterMs: 1500);
        Relay(next, 1, new(3000, 400, IsRetry: true));

        Assert.Equal(
            [new(3000, 500, IsRetry: false), new(3000, 400, IsRetry: true)],
            Drain(next, afterMs: 0).Select(record => AddressedDeadline.Read(record.Control.Span)));
    }

    [Theory, InlineData(false, 0), InlineData(true, 10)]
    public void Expiry_sheds_late_messages_unless_a_retry_has_expired(bool isRetry, int expected)
    {
        var next = LinkBusyPeer();
        Relay(next, 1, new(3000, 500, isRetry));
        for (var i = 0; i < 10; i++) Relay(next, 2 + i, new(3000, 3000, IsRetry: false));

        Assert.Equal(expected, Drain(next, afterMs: 1500).Count);
    }

    private static byte[] MessageFor(FakeRemotePeer next, int number, int hop = 1) =>
        new AddressedRecord(hop, [1, 2, next.Link.NodeId], $"{number}", new byte[5000]).Encode();

    /// <summary>Links a peer that has an unacknowledged batch, and therefore no demand.</summary>
    private FakeRemotePeer LinkBusyPeer()
    {
        var peer = _node.Link("next", 3, isNode: true);
        _node.Serve();
        peer.IsStuck = true;
        _sender.Receive(new LinkRecord(RecordType.Addressed, null, MessageFor(peer, 0)));
        peer.Records.Clear();
        return peer;
    }

    private void Relay(FakeRemotePeer next, int number, AddressedDeadline deadline) =>
        _sender.Receive(deadline.ToRecord(MessageFor(next, number)));

    private List<LinkRecord> Drain(FakeRemotePeer next, int afterMs)
    {
        next.IsStuck = false;
        _node.Advance(TimeSpan.FromMilliseconds(afterMs));
        return next.Records.FindAll(record => record.Type is RecordType.Addressed or RecordType.AddressedWithDeadline);
    }
}
