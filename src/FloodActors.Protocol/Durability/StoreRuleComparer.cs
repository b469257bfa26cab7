using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Wire;

namespace FloodActors.Durability;

/// <summary>
/// Exchanges the <c>store</c> options of the topic rules with other stores, and warns when a message shows that only
/// one of two linked nodes stores its topic. Messages are inspected only while a linked store has different rules.
/// </summary>
internal sealed class StoreRuleComparer(TopicRules own, SharedNodeContext shared)
{
    /// <summary>Bounds the log and the memory, because peers choose their names and rules.</summary>
    internal const int MaxWarnings = 100;

    private readonly byte[] _encoded = StoreRulesCodec.Encode(own);
    private readonly List<LinkDurabilityRecordHandler> _differing = [];
    private readonly HashSet<byte[]> _comparedTopics = new(Utf8NameComparer.Comparer);
    private readonly HashSet<(string Peer, string Pattern)> _warned = [];

    /// <summary>Queues this node's rules for a new link. Must be called before the resume request is queued.</summary>
    public void Send(Peer peer)
    {
        if (_encoded.Length > 0) peer.Outbox.EnqueueControl(new LinkRecord(RecordType.StoreRules, null, _encoded));
    }

    /// <summary>Takes a peer's encoded rules. Only the first call for a link has an effect.</summary>
    public void OnRules(LinkDurabilityRecordHandler link, ReadOnlySpan<byte> rules)
    {
        if (link.PeerRules is not null) return;
        link.PeerRules = rules.SequenceEqual(_encoded) ? own : StoreRulesCodec.Decode(rules);
        if (link.PeerRules == own) return;
        if (_differing.Count == 0) shared.MessageAdded += Compare;
        _differing.Add(link);
        _comparedTopics.Clear();
    }

    /// <summary>Forgets the links that have closed.</summary>
    public void Tick()
    {
        if (_differing.RemoveAll(static link => link.IsClosed) == 0 || _differing.Count > 0) return;
        shared.MessageAdded -= Compare;
        _comparedTopics.Clear();
    }

    private void Compare(FloodMessage message)
    {
        var topic = MessageHeader.TopicOf(message.Header);
        if (_comparedTopics.Count == TopicRules.MaxCachedTopics) _comparedTopics.Clear();
        if (topic.IsEmpty || !_comparedTopics.GetAlternateLookup<ReadOnlySpan<byte>>().Add(topic)) return;
        foreach (var link in _differing)
            if (!link.IsClosed) WarnIfDifferent(link.Peer, link.PeerRules!, topic);
    }

    /// <summary>Warns once for each peer and rule, because one rule can match any number of topics.</summary>
    private void WarnIfDifferent(Peer peer, TopicRules peerRules, ReadOnlySpan<byte> utf8Topic)
    {
        if (_warned.Count == MaxWarnings) return;
        var topic = MessageHeader.TextOf(utf8Topic)!;
        var (here, there) = (own.DisablingRuleOf(topic), peerRules.DisablingRuleOf(topic));
        if ((here is null) == (there is null) || !_warned.Add((peer.Id, (here ?? there)!.Pattern))) return;
        var (owner, line) = here is null ? ("the peer", there!.Line) : ("this node", here.Line);
        shared.LogWarning(
            $"This node and the peer {peer.Id} disagree about the topic '{topic}': {owner} has the line '{line}' in "
            + "flood.topics, so its store is no copy for OnPeers, an outbox or the scheduler. Remove 'store = off' "
            + "from that line, or give all nodes the same rule");
    }
}
