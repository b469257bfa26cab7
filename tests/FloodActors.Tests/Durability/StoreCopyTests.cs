using FloodActors.Log;
using FloodActors.Storage;
using FloodActors.Tests.Wire;
using FloodActors.Wire;

namespace FloodActors.Tests.Durability;

/// <summary>Tests a new store that copies a log which is longer than its deduplication window.</summary>
public sealed partial class StoreCopyTests
{
    private const int Window = 1000;
    private static readonly TimeSpan s_second = TimeSpan.FromSeconds(1);
    private static readonly LinkRecord s_caughtUp = new(RecordType.CaughtUp, null, new byte[] { 1 });
    private static readonly LinkRecord s_cold = new(RecordType.Age, null, new byte[] { 0, 0, 0, 1 });

    private ScriptedNodeHarness _node = new(
        new FloodSettings { SeenMaxCount = Window, Capacity = 10 },
        stored: new RecoveredState(Log: 1, default, Next: 0) { Summary = new LogSummary(maxOrigins: 10) });

    private FloodLog Log => _node.Node.State.Log;

    [Fact]
    public void Long_copy_logs_its_progress_and_no_warning()
    {
        var source = Link("source", stored: 5000);
        for (var number = 1; number <= 11; number++)
        {
            source.Receive(Message(number));
            _node.Advance(s_second);
        }
        source.Receive(s_caughtUp);
        _node.Advance(30 * s_second);

        Assert.Matches("messages of source, and has received 1[01] of about 5000$", Assert.Single(_node.Information));
        Assert.Empty(_node.Warnings);
        Assert.True(_node.Node.HasCaughtUp);
    }

    [Fact]
    public void Node_whose_source_leaves_is_not_ready_until_another_store_has_supplied_the_rest()
    {
        var source = Link("source", stored: 5000);
        source.Receive(Message(1));
        _node.Advance(s_second);
        Link("client", stored: null).Receive(s_caughtUp);
        source.CloseRemotely(LinkEnd.Timeout);
        source.Terminate();
        _node.Advance(40 * s_second);

        Assert.False(_node.Node.HasCaughtUp);
        Assert.Contains("Start a node that has", _node.Node.Stats().WaitReason, StringComparison.Ordinal);
        Assert.Single(_node.Warnings, text => text.Contains("unfinished jobs", StringComparison.Ordinal));

        Link("other", stored: 5000).Receive(Message(2), s_caughtUp);
        Assert.True(_node.Node.HasCaughtUp);
    }

    [Theory, InlineData(true), InlineData(false)]
    public void Message_from_a_peer_without_a_store_waits_only_while_the_copy_makes_progress(bool isCopied)
    {
        var source = Link("source", stored: 5000);
        Link("client", stored: null).Receive(Message(2));
        Assert.Equal(0, Log.Next);

        if (isCopied) source.Receive(Message(1));
        else _node.Advance(6 * s_second);

        Assert.Equal(isCopied ? [1, 2] : [2], Log.Data.Select(message => message.Number));
    }

    [Fact]
    public void Cold_message_is_sent_to_a_store_but_not_to_a_peer_without_one()
    {
        var (source, store, client) = (LinkColdSource(), Link("store", stored: 0), Link("client", stored: null));

        for (var number = 1; number <= Window; number++)
        {
            if (number == (Window / 2) + 1) source.Receive(new LinkRecord(RecordType.Age, null, new byte[4]));
            source.Receive(Message(number));
        }

        Assert.Equal(Enumerable.Range(1, Window), NumbersSentTo(store));
        Assert.Equal(Enumerable.Range((Window / 2) + 1, Window / 2), NumbersSentTo(client));
    }

    [Theory, InlineData(true, 0, 5), InlineData(true, Window, 0), InlineData(false, 0, 0)]
    public void Cold_history_is_offered_to_a_peer_without_a_store_only_after_the_copy_and_if_its_log_is_short(
        bool isCopied, int dropped, int offered)
    {
        // Most of the source's positions belong to a topic that it does not store.
        var source = LinkColdSource();
        source.Receive([.. Enumerable.Range(1, 5).Select(number => Message(number))]);
        if (isCopied) source.Receive(s_caughtUp);
        source.CloseRemotely(LinkEnd.Timeout);
        source.Terminate();

        var offers = SentTo(Link("later", null, deleted: dropped)).Where(record => record.Type == RecordType.Offer);

        Assert.Equal(offered, offers.SelectMany(NodeStateHarness.AnnouncedIds).Count());
    }

    [Theory, InlineData(true, 0, 5), InlineData(true, Window, 0), InlineData(false, 0, 0)]
    public void Withheld_history_is_offered_once_the_copy_shows_that_it_is_recent(
        bool isCopied, int dropped, int offered)
    {
        var (source, peer) = (LinkColdSource(), Link("peer", stored: null, deleted: dropped));
        source.Receive([.. Enumerable.Range(1, 5).Select(number => Message(number))]);
        Assert.Empty(OfferedTo(peer));

        if (isCopied) source.Receive(s_caughtUp);
        else source.CloseRemotely(LinkEnd.Timeout);

        Assert.Equal(Enumerable.Range(1, offered).Select(number => Message(number).Message!.Id), OfferedTo(peer));
        Assert.Equal(offered, OfferedTo(peer).Count);
    }

    [Theory, InlineData(10, 5), InlineData(Window / 2, 0)]
    public void Live_messages_that_overtake_a_copy_count_as_newer_than_its_history(int live, int offered)
    {
        var (source, other) = (LinkColdSource(), Link("other", stored: 0));
        var history = Enumerable.Range(1, 5).Select(number => Message(number)).ToArray();
        for (var number = 6; number < 6 + live; number++) other.Receive(Message(number));
        _node.Advance(6 * s_second);
        source.Receive([.. history, s_caughtUp]);
        Assert.Equal(live + 5, Log.Next);

        var ids = OfferedTo(Link("later", stored: null));

        Assert.Equal(offered, history.Count(record => ids.Contains(record.Message!.Id)));
    }

    [Theory, InlineData(true), InlineData(false)]
    public void Restarted_node_knows_whether_its_copy_was_complete(bool isCopied)
    {
        var source = LinkColdSource();
        source.Receive(isCopied ? [Message(1), s_caughtUp] : [Message(1)]);
        _node.Advance(s_second);
        var snapshot = _node.Node.State.StoredLog.Summary!.TakeSnapshot(Log.Next, isFinal: true);

        var stored = new RecoveredState(Log: 1, default, Log.Next) { SummarySnapshot = snapshot };
        var summary = LogSummary.Load(stored, maxOrigins: 10, _ => throw new InvalidOperationException()).Summary!;

        Assert.Equal(isCopied, summary.RecentFrom <= 0);
        Assert.True(summary.Numbers.Contains(LinkSamples.Author.Incarnation, 1));
    }

    [Fact]
    public void Peer_without_a_store_is_offered_only_the_newest_withheld_history()
    {
        var (source, client) = (LinkColdSource(), Link("client", stored: null));

        source.Receive([.. Enumerable.Range(1, 30).Select(number => Message(number)), s_caughtUp]);

        Assert.Equal(Enumerable.Range(21, 10).Select(number => Message(number).Message!.Id), OfferedTo(client));
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Known_number_suppresses_history_but_no_live_message(bool isLive)
    {
        var source = Link("source", stored: Window);
        for (var number = 1; number <= Window; number++) source.Receive(Message(number));

        source.Receive(Message(1, content: 99) with { Type = isLive ? RecordType.Message : RecordType.Answer });

        Assert.Equal(isLive ? Window + 1 : Window, Log.Next);
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Number_from_an_earlier_run_suppresses_only_a_cold_message(bool isCold)
    {
        var summary = new LogSummary(maxOrigins: 10);
        summary.Numbers.Add(LinkSamples.Author.Incarnation, 1, Window);
        var stored = new RecoveredState(Log: 1, new(First: Window, 0, 0), Next: Window) { Summary = summary };
        _node = new(_node.Settings, stored: stored);

        Link("source", stored: 0).Receive(
            new LinkRecord(RecordType.Age, null, new byte[] { 0, 0, 0, (byte)(isCold ? 1 : 0) }),
            Message(900) with { Type = RecordType.Answer });

        Assert.Equal(isCold ? Window : Window + 1, Log.Next);
    }

    [Fact]
    public void Ids_that_are_forgotten_while_their_link_waits_are_requested_together()
    {
        var node = new NodeStateHarness(settings => settings with { SeenMaxCount = 100, Capacity = 1, MaxLag = 1000 });
        var (slow, fast) = (node.Connect("slow", 100), node.Connect("fast", 101));
        var texts = Enumerable.Range(0, 300).Select(i => $"m{i}").ToArray();
        node.ReceiveControl(slow, NodeStateHarness.Ids(RecordType.Offer, ["first", .. texts[..50]]));
        node.Receive(fast, texts);
        slow.Outbox.Wants.Clear();

        node.Receive(fast, "first");
        node.Advance(s_second);

        Assert.Equal(texts[..50].Select(NodeStateHarness.IdOf), slow.Outbox.Wants);
    }

    [Fact]
    public void Age_record_applies_to_the_following_messages_and_is_passed_on()
    {
        var (source, other) = (Link("source", stored: 5), Link("other", stored: 0));
        byte[] body = [0, 0, 0x01, 0x01];

        source.Receive(Message(1), new LinkRecord((RecordType)51, null, body), Message(2));
        source.Receive(Message(3));

        var age = new MessageAge(seconds: 128, isCold: true);
        Assert.Equal([default, age, age], Log.Data.Select(message => message.AgeOnArrival));
        Assert.Equal(body, Assert.Single(SentTo(other), record => record.Type == RecordType.Age).Control.ToArray());
    }

    [Theory, InlineData(50, 900, 900), InlineData(900, 50, 900), InlineData(900, 900, 50)]
    public void Age_from_a_peer_without_a_store_is_the_lowest_of_three_measures(int stated, int uptime, int stamped)
    {
        _node.Advance(1000 * s_second); // the wall clock starts in 1970, and earlier timestamps are invalid
        var source = Link("source", stored: null, uptime * 1000);
        var header = MessageHeader.Create(default);
        MessageHeader.Stamp(header, _node.At.WallTicks - (stamped * TimeSpan.TicksPerSecond));

        source.Receive(new LinkRecord(Message(1).Message!.WithHeader(header)) { AgeMs = stated * 1000 });

        Assert.InRange(Log[0].AgeOnArrival.Seconds, 49, 50);
    }

    /// <summary>Links a store that marks even its newest messages as cold, as it has stored them.</summary>
    private ScriptedPeerLink LinkColdSource()
    {
        var source = Link("source", stored: 5000);
        source.Receive(s_cold);
        return source;
    }

    /// <summary>Links a peer that has so many messages in its store alone, or that has no store.</summary>
    private ScriptedPeerLink Link(
        string name, long? stored, long uptimeMs = 1, NumberRun run = default, long deleted = 0)
    {
        _node.Connect(name);
        var (link, id) = (_node.Links[^1], 100 + (ulong)_node.Links.Count);
        var info = ScriptedNodeHarness.InfoOf(name, id);
        link.Ready(info with { Log = stored is null ? 0 : id, Dropped = deleted + (stored ?? 0), Deleted = deleted });
        var checkpoint = new WireReplicationCheckpoint(0, 0, Window / 2).ToBytes(WireReplicationCheckpoint.Size);
        var request = new CatchUpRequest(uptimeMs, []);
        if (run != default) request.Received.Add(LinkSamples.Author.Incarnation, run);
        link.Receive(
            new LinkRecord(RecordType.CatchUpRequest, null, request.ToBytes()),
            new LinkRecord(RecordType.Place, null, checkpoint));
        link.AckAll();
        return link;
    }

    // The scripted link takes a message's number from the low half of its id.
    private static LinkRecord Message(long number, ulong content = 7) => new(new FloodMessage(
        new MessageId(content, (ulong)number), PayloadKind.Bytes, new byte[1], LinkSamples.Author, position: 0,
        receivedTicks: 0, from: null, hops: 0, decoder: null));

    private static IEnumerable<LinkRecord> SentTo(ScriptedPeerLink link)
    {
        link.AckAll();
        return link.Sent.SelectMany(batch => batch);
    }

    /// <summary>Returns the ids that have been offered on a link, after the node has had time to send more.</summary>
    private List<MessageId> OfferedTo(ScriptedPeerLink link)
    {
        link.AckAll();
        _node.Advance(s_second);
        link.AckAll();
        var offers = SentTo(link).Where(record => record.Type == RecordType.Offer);
        return [.. offers.SelectMany(NodeStateHarness.AnnouncedIds)];
    }

    private static List<int> NumbersSentTo(ScriptedPeerLink link) =>
        [.. SentTo(link).Where(record => record.Message is not null).Select(record => (int)record.Message!.Number)];
}
