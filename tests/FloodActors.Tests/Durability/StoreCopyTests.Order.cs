using FloodActors.Tests.Wire;
using FloodActors.Wire;

namespace FloodActors.Tests.Durability;

/// <content>The order in which a new store takes the logs of peers that have more or less of the history.</content>
public sealed partial class StoreCopyTests
{
    private static readonly NumberRun s_lastTwoOfFive = new(Last: 5, Count: 2);

    private IEnumerable<long> Numbers => Log.Data.Select(message => message.Number);

    [Theory, InlineData(true, 0), InlineData(false, 0), InlineData(true, 4)]
    public void Shorter_log_that_answers_first_waits_for_the_longer_one(bool joinedLate, int dialSeconds)
    {
        var shorter = joinedLate ? Link("b", stored: 2, run: s_lastTwoOfFive) : Link("b", stored: 2, deleted: 3);
        _node.Connect("a");
        shorter.Receive(Old(4), Old(5), s_caughtUp);
        _node.Advance(dialSeconds * s_second);
        Assert.False(_node.Node.HasCaughtUp);

        var longer = Link("a", stored: 5);
        for (var number = 1; number <= 3; number++)
        {
            _node.Advance(4 * s_second);
            longer.Receive(Old(number));
        }

        Assert.Equal([1, 2, 3, 4, 5], Numbers);
    }

    [Fact]
    public void Later_run_of_a_publisher_waits_for_its_earlier_run()
    {
        var restarted = new Origin(LinkSamples.Author.Incarnation + 1, LinkSamples.Author.Name, "");
        Link("b", stored: 1, run: new(Last: 2, Count: 0)).Receive(Old(1, restarted), s_caughtUp);

        Link("a", stored: 3).Receive(Old(1), Old(2));
        _node.Advance(2 * s_second);

        Assert.Equal([1, 2, 1], Numbers);
    }

    [Fact]
    public void Store_tells_its_peers_of_an_origin_whose_messages_it_lacks()
    {
        var vector = new VersionVectorProgressRecord(ProgressRecordFlags.Initial, 0, [new(77, 9, AgeMs: 60_000)]);
        Link("a", stored: 0).Receive(new LinkRecord(RecordType.Progress, null, vector.ToBytes()));

        var request = Assert.Single(SentTo(Link("c", stored: 0)), record => record.Type == RecordType.CatchUpRequest);

        Assert.Equal(new NumberRun(Last: 9, Count: 0), CatchUpRequest.Read(request.Control.Span)!.Received[77]);
    }

    [Fact]
    public void Shorter_log_keeps_waiting_while_the_link_to_the_longer_one_is_restored()
    {
        var longer = Link("a", stored: 5);
        Link("b", stored: 2, run: s_lastTwoOfFive).Receive(Old(4), Old(5));
        _node.Advance(4 * s_second);
        longer.Receive(Old(1));
        _node.Advance(4 * s_second);
        longer.CloseRemotely(LinkEnd.Timeout);
        longer.Terminate();
        _node.Advance(2 * s_second);

        Link("a", stored: 5).Receive(Old(2), Old(3), Old(4));

        Assert.Equal([1, 2, 3, 4, 5], Numbers);
    }

    [Theory, InlineData("absent", 2), InlineData("silent", 6), InlineData("stalled", 7)]
    public void Shorter_log_is_copied_if_no_longer_one_supplies_messages(string longer, int seconds)
    {
        if (longer == "silent") _node.Connect("a");
        if (longer == "stalled") Link("a", stored: 5);
        Link("b", stored: 2, run: s_lastTwoOfFive).Receive(Old(4), Old(5));

        _node.Advance(seconds * s_second);

        Assert.Equal([4, 5], Numbers);
    }

    [Theory, InlineData(0, true), InlineData(3, false)]
    public void Shorter_log_waits_unless_retention_overtakes_the_copy_of_the_longer_one(int stepSeconds, bool waits)
    {
        var longer = Link("a", stored: 5);
        Link("b", stored: 2, deleted: 3).Receive(Old(4), Old(5));
        _node.Advance(stepSeconds * s_second);
        longer.Receive(Old(1));
        _node.Advance(stepSeconds * s_second);

        OfferDeleted(longer, 2);
        _node.Advance(2 * s_second);

        Assert.Equal(waits ? [1] : [1, 4, 5], Numbers);
    }

    [Theory, InlineData(true, true), InlineData(true, false), InlineData(false, false)]
    public void Faster_store_is_asked_first_only_if_it_has_waited(bool hasWaited, bool fastIsLost)
    {
        var (slow, fast) = (Link("a", stored: 100), hasWaited ? Link("b", 99, deleted: 1) : Link("b", 100));
        fast.Receive(OfferOfOld(1, count: 1));
        fast.Receive(Old(1) with { Type = RecordType.Answer });
        slow.Receive(OfferOfOld(1, count: 51));
        _node.Advance(s_second / 10);
        slow.Receive(Old(2) with { Type = RecordType.Answer });

        fast.Receive(OfferOfOld(2, count: 51));
        slow.Receive(OfferOfOld(52, count: 1));
        slow.Receive([.. Enumerable.Range(3, 49).Select(number => Old(number) with { Type = RecordType.Answer })]);
        Assert.Equal(hasWaited ? (50, 2) : (51, 1), (RequestCount(slow), RequestCount(fast)));

        if (fastIsLost) fast.CloseRemotely(LinkEnd.Timeout);
        _node.Advance(s_second);
        Assert.Equal(51, RequestCount(slow));

        static int RequestCount(ScriptedPeerLink link) => SentTo(link)
            .Where(record => record.Type == RecordType.Want).Sum(record => record.Control.Length / MessageId.Size);
    }

    [Fact]
    public void Whole_log_waits_neither_for_a_dial_nor_for_an_equal_log()
    {
        _node.Connect("silent");
        Link("slow", stored: 2, run: new(Last: 2, Count: 2));

        Link("fast", stored: 2, run: new(Last: 2, Count: 2)).Receive(Old(1), Old(2));

        Assert.Equal([1, 2], Numbers);
    }

    [Fact]
    public void Node_that_has_caught_up_holds_no_store_back()
    {
        Link("first", stored: 0).Receive(s_caughtUp);
        _node.Advance(s_second);
        Link("a", stored: 5);

        Link("b", stored: 2, run: s_lastTwoOfFive).Receive(Old(4));

        Assert.Equal([4], Numbers);
    }

    /// <summary>Offers a message, and answers the node's request with the report that the message is gone.</summary>
    private static void OfferDeleted(ScriptedPeerLink link, long number)
    {
        var offer = OfferOfOld(number, count: 1);
        link.Receive(offer);
        link.Receive(new LinkRecord(RecordType.Gone, null, offer.Control[..MessageId.Size]));
    }

    private static LinkRecord OfferOfOld(long first, int count)
    {
        var ids = new byte[count * LinkRecord.AnnouncementSize];
        for (var i = 0; i < count; i++)
            LinkRecord.WriteAnnouncement(Old(first + i).Message!, ids.AsSpan(i * LinkRecord.AnnouncementSize));
        return new LinkRecord(RecordType.Offer, null, ids);
    }

    /// <summary>Returns a message that was published before the node started.</summary>
    private static LinkRecord Old(long number, Origin? origin = null)
    {
        origin ??= LinkSamples.Author;
        var message = new FloodMessage(
            new MessageId(origin.Incarnation, (ulong)number), PayloadKind.Bytes, new byte[1], origin, position: 0,
            receivedTicks: 0, from: null, hops: 0, decoder: null);
        return new LinkRecord(message) { AgeMs = 60_000 };
    }
}
