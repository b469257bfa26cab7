using System.Text;
using FloodActors.Keys;
using FloodActors.Peers;
using FloodActors.Storage;
using FloodActors.Wire;
using static FloodActors.Tests.NodeStateHarness;

namespace FloodActors.Tests.Durability;

/// <summary>
/// A node answers a <c>Sync</c> request for a topic that it does not store with "missing".
/// </summary>
public sealed class UnstoredCopyTests
{
    private NodeStateHarness _node = null!;
    private Peer _peer = null!;
    private ulong _number;

    [Theory]
    [InlineData(MessageIdMode.Content), InlineData(MessageIdMode.Sequence)]
    public void Only_messages_of_an_unstored_topic_are_missing_also_after_they_have_left_memory(MessageIdMode ids)
    {
        Start(ids);
        MessageId[] messages = [Receive("prices"), Receive("orders"), Receive("prices")];
        Assert.Equal([messages[0], messages[2]], MissingOf(messages, []));
        Assert.Contains("'prices: store = off'", Assert.Single(_node.Logged.Warnings));

        for (var i = 0; i < 5000; i++) Receive("prices");
        Assert.False(_node.State.Log.Holds(2));
        Assert.Equal([messages[0], messages[2]], MissingOf(messages, []));
    }

    [Fact]
    public void Stored_message_is_not_missing_when_it_reuses_the_entry_of_an_unstored_one()
    {
        Start(MessageIdMode.Content);
        for (var i = 0; i < 2 * _node.Settings.SeenMaxCount; i++) Receive("prices");
        Assert.Empty(MissingOf([Receive("orders")], []));
        Assert.DoesNotContain(_node.Logged.Warnings, text => text.Contains("'orders'", StringComparison.Ordinal));
    }

    [Fact]
    public void Message_that_only_the_previous_run_received_is_missing()
    {
        var (stored, unstored) = (IdOf("stored"), IdOf("unstored"));
        Start(MessageIdMode.Content, new RecoveredState(7, default, Next: 0) { Ids = [stored] });
        Assert.Equal([unstored], MissingOf([stored, unstored], []));
    }

    [Fact]
    public void Only_keyed_values_of_an_unstored_topic_are_missing()
    {
        Start(MessageIdMode.Content);
        MessageId[] values = [ReceiveValue("prices"), ReceiveValue("orders"), ReceiveValue("prices")];
        Assert.Equal([values[0], values[2]], MissingOf([], values));
    }

    private void Start(MessageIdMode ids, RecoveredState? stored = null)
    {
        _node = new NodeStateHarness(
            settings => settings with { Capacity = 10, MessageId = ids, Topics = ["prices: store = off"] },
            stored: stored ?? new RecoveredState(7, default, Next: 0));
        _peer = _node.Connect("peer");
        _peer.Capabilities = ProtocolCapabilities.Own;
        _node.Durability.Begin(_peer, peerLog: 9, reportedDeleted: 0);
        _peer.OnCheckpoint(long.MaxValue);
        _node.ReceiveControl(_peer, new LinkRecord(RecordType.StoreRules, null, default));
    }

    private MessageId Receive(string topic)
    {
        var id = new MessageId(5, ++_number);
        var message = new ReceivedRecord(RecordType.Message, id, PayloadKind.Text, 1, default)
        {
            Header = MessageHeader.Create(default, TopicCodecAndKey.Of(topic, "text")),
        };
        _node.State.Receive(_peer, Batch(message), _node.Time);
        _node.State.StoredLog.Stored = _node.State.StoredLog.End = _node.State.Log.Next;
        _node.Send(_peer);
        return id;
    }

    private MessageId ReceiveValue(string topic)
    {
        var header = MessageHeader.Create(default, TopicCodecAndKey.Of(topic, "text").WithKey("key", false));
        MessageHeader.SetVersion(header, HybridClock.MinVersion + (long)++_number);
        var value = new ReceivedRecord(RecordType.Keyed, default, PayloadKind.Text, 1, Encoding.UTF8.GetBytes("1"))
        {
            Header = header, Author = new Origin(5, "author", ""),
        };
        _node.State.Receive(_peer, Batch(value), _node.Time);
        return KeyMap.IdOf(value);
    }

    private HashSet<MessageId> MissingOf(MessageId[] messages, MessageId[] values)
    {
        var request = DurabilityRequestCodec.EncodeRequest(1, messages, values);
        _node.ReceiveControl(_peer, new LinkRecord(RecordType.Sync, null, request));
        _node.Durability.Local.OnDurable(_node.State.Log.Next, _node.State.Keys.Changes);
        return DurabilityRequestCodec.IdsIn(
            Assert.Single(_node.Pull(_peer), record => record.Type == RecordType.Synced).Control.Span);
    }
}
