using System.Text;
using FloodActors.Durability;
using FloodActors.Peers;
using FloodActors.Storage;
using FloodActors.Wire;
using static FloodActors.Tests.NodeStateHarness;

namespace FloodActors.Tests.Durability;

/// <summary>A node that stores every topic learns the <c>store</c> rules of its peers.</summary>
public sealed class StoreRuleComparerTests
{
    private readonly NodeStateHarness _node = new(
        settings => settings with { MaxLag = 1 << 24 }, stored: new RecoveredState(7, default, Next: 0));

    private ulong _number;

    [Fact]
    public void One_rule_causes_one_warning_when_one_of_its_topics_is_used()
    {
        Connect("ticker", "-prices.>\n");
        Append("orders");
        Assert.Empty(_node.Logged.Warnings);
        for (var i = 0; i <= TopicRules.MaxCachedTopics; i++) Append($"prices.{i}");
        Assert.StartsWith(
            "This node and the peer ticker disagree about the topic 'prices.0': the peer has the line "
                + "'prices.>: store = off'",
            Assert.Single(_node.Logged.Warnings));
    }

    [Fact]
    public void Warnings_are_bounded()
    {
        var topics = Enumerable.Range(0, 2 * StoreRuleComparer.MaxWarnings).Select(number => $"t{number}").ToList();
        Connect("peer", string.Concat(topics.Select(topic => $"-{topic}\n")));
        foreach (var topic in topics) Append(topic);
        Assert.Equal(StoreRuleComparer.MaxWarnings, _node.Logged.Warnings.Count);
    }

    [Fact]
    public void Messages_are_inspected_only_while_a_linked_store_has_other_rules()
    {
        Connect("equal", "");
        Assert.Null(_node.State.Shared.MessageAdded);
        var peer = Connect("other", "-prices\n");
        Assert.NotNull(_node.State.Shared.MessageAdded);
        _node.State.Disconnect(peer, keep: true, 0);
        _node.Durability.Tick();
        Assert.Null(_node.State.Shared.MessageAdded);
    }

    [Theory]
    [InlineData("prices", 0), InlineData("orders", 1)]
    public void Confirmation_counts_only_for_a_topic_that_the_peer_stores(string topic, int copies)
    {
        var peer = Connect("peer", "-prices\n");
        var replacedValue = new PendingPeerCopies(new MessageId(1, 1), position: 0, keyChange: 0)
        {
            Header = HeaderOf(topic), Size = 1, IsKeyed = true, IsDuplicate = false, RequiredCopies = 1, OverdueAt = 0,
        };
        _node.Durability.PeerCopies.Await(replacedValue);
        var request = Assert.Single(_node.Pull(peer), record => record.Type == RecordType.Sync).Control;
        var response = DurabilityRequestCodec.EncodeResponse(DurabilityRequestCodec.NumberOf(request.Span), []);
        _node.ReceiveControl(peer, new LinkRecord(RecordType.Synced, null, response));
        Assert.Equal(copies, replacedValue.CopyCount);
    }

    private static byte[] HeaderOf(string topic) => MessageHeader.Create(default, TopicCodecAndKey.Of(topic, "text"));

    private void Append(string topic) =>
        _node.State.Append(PayloadKind.Text, default, new MessageId(9, ++_number), _node.Time, out _, HeaderOf(topic));

    private Peer Connect(string id, string rules)
    {
        var peer = _node.Connect(id);
        peer.Capabilities = ProtocolCapabilities.Own;
        _node.Durability.Begin(peer, peerLog: ++_number, reportedDeleted: 0);
        peer.OnCheckpoint(long.MaxValue);
        _node.ReceiveControl(peer, new LinkRecord(RecordType.StoreRules, null, Encoding.UTF8.GetBytes(rules)));
        return peer;
    }
}
