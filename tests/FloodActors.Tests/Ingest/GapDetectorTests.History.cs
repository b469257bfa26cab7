using FloodActors.Ingest;
using FloodActors.Peers;
using FloodActors.Storage;
using FloodActors.Wire;

namespace FloodActors.Tests.Ingest;

/// <content>Tests that no message is lost silently when the histories of several links overlap.</content>
public sealed partial class GapDetectorTests
{
    private IEnumerable<long> DeliveredNumbers => _state.Log.Data.Select(message => message.Number);

    [Fact]
    public void Announced_gap_is_reported_although_a_link_without_gaps_orders_the_next_message()
    {
        var (lossy, other) = Start(new FloodSettings());
        OvertakeWithEqualValue(carrier: lossy, orderedBy: other);
        Process(lossy, Numbered("earlier", origin: 8, 1, RecordType.Answer));
        Wait(GapDetector.MaxSettleMs);

        Assert.Equal([1], _missed);
    }

    [Fact]
    public void Announced_gap_is_reported_although_a_link_that_skips_only_history_carries_the_next_message()
    {
        var (lossy, other) = Start(new FloodSettings());
        BeginPartialHistory(other);
        OvertakeWithEqualValue(carrier: other, orderedBy: lossy);
        Process(other, Numbered("earlier", origin: 8, 1, RecordType.Answer));
        Wait(GapDetector.MaxSettleMs + GapDetector.SettleMs);

        Assert.Equal([1], _missed);
    }

    [Fact]
    public void Predecessor_of_a_new_message_is_delivered_although_another_peer_offers_an_equal_value_as_history()
    {
        var (syncing, other) = Start(new FloodSettings());
        BeginPartialHistory(syncing);
        OvertakeWithEqualValue(carrier: other, orderedBy: syncing);
        Process(other, Numbered("earlier", origin: 7, 1, RecordType.Answer));

        Assert.Equal([2, 1], DeliveredNumbers);
    }

    [Theory, InlineData(true), InlineData(false)]
    public void Message_dropped_before_a_resume_point_is_reported_unless_the_peer_confirms_that_point(bool confirms)
    {
        var (resuming, other) = Start(new FloodSettings());
        _state.Gaps.OnProgress(resuming, new(ProgressRecordFlags.Resumes, 0, []));
        BeginPartialHistory(resuming);
        OvertakeWithEqualValue(carrier: other, orderedBy: resuming);
        Process(other, FromBeforeStart(Numbered("earlier", origin: 7, 1, RecordType.Answer)));
        _state.Gaps.OnProgress(
            resuming,
            new(ProgressRecordFlags.Initial | ProgressRecordFlags.Resumes, 0, confirms ? [new(7, 2, 0)] : []));
        Wait(GapDetector.MaxSettleMs + GapDetector.SettleMs);

        Assert.Equal([2], DeliveredNumbers);
        Assert.Equal(confirms ? 0 : 1, _missed.Sum());
    }

    [Theory, InlineData(true), InlineData(false)]
    public void Relay_warns_of_a_gap_before_an_unnumbered_message_only_if_its_sender_did(bool hasWarned)
    {
        var (lossy, other) = Start(new FloodSettings());
        Receive(hasWarned ? lossy : other, origin: 7, 0);

        Assert.Equal(hasWarned ? 1 : 0, _state.Gaps.GapCount);
    }

    [Fact]
    public void Relay_warns_of_a_gap_when_it_drops_surplus_history()
    {
        var (_, second) = StartWithRunAt(10);
        var warnings = _state.Gaps.GapCount;
        Receive(second, origin: 7, 9);

        Assert.Equal([10], DeliveredNumbers);
        Assert.Equal(warnings + 1, _state.Gaps.GapCount);
    }

    [Theory, InlineData(true), InlineData(false)]
    public void Link_with_a_shorter_history_waits_for_the_link_that_began_the_run(bool hasSentVector)
    {
        var (first, second) = StartWithRunAt(10);
        if (hasSentVector) _state.Gaps.OnProgress(second, new(ProgressRecordFlags.Initial, 0, [new(7, 12, 0)]));
        Process(second, Numbered("ahead", origin: 7, 13));
        Receive(first, origin: 7, 11, 12);

        Assert.Equal([10, 11, 12, 13], DeliveredNumbers);
    }

    [Fact]
    public void Link_begins_no_run_while_another_link_that_has_begun_one_is_sending_history()
    {
        var (first, second) = StartWithRunAt(10);
        Process(second, Numbered("ahead", origin: 8, 5));
        Receive(first, origin: 8, 3, 4);

        Assert.Equal([10, 3, 4, 5], DeliveredNumbers);
    }

    [Theory, InlineData(true, new long[] { 10 }), InlineData(false, new long[] { 10, 13 })]
    public void Run_ends_with_the_link_that_supplied_it_only_if_the_node_is_leaving(bool isLeaving, long[] delivered)
    {
        var (first, second) = StartWithRunAt(10);
        if (isLeaving) _state.Shared.Phase = FloodActors.Log.ShutdownPhase.Leaving;
        _state.Disconnect(first, keep: true, _now);
        Process(second, Numbered("ahead", origin: 7, 13));

        Assert.Equal(delivered, DeliveredNumbers);
    }

    [Fact]
    public void Link_that_sends_backfill_does_not_take_over_a_run()
    {
        var (first, second) = StartWithRunAt(10);
        _state.Gaps.OnProgress(second, new(ProgressRecordFlags.Preamble, 0, [new(7, 11, 0)]));
        Receive(second, origin: 7, 11);
        Process(second, Numbered("ahead", origin: 7, 13));
        Receive(first, origin: 7, 11, 12);

        Assert.Equal([10, 11, 12, 13], DeliveredNumbers);
    }

    [Fact]
    public void Node_that_stores_older_history_after_newer_announces_where_that_backfill_ends()
    {
        var (first, second) = Start(new FloodSettings());
        _state.Gaps.Restore(new RecoveredState(Log: 1, default, Next: 0));
        Receive(first, origin: 7, 20, 21);
        Assert.Empty(_state.Gaps.Backfills());

        Process(second, FromBeforeStart(Numbered("old", origin: 7, 5)));

        Assert.Equal(19, Assert.Single(_state.Gaps.Backfills()).Number);
    }

    private static ReceivedRecord FromBeforeStart(ReceivedRecord message)
    {
        message.SetAge(int.MaxValue);
        return message;
    }

    /// <summary>Starts a node whose two peers send partial history. The first has begun the run of origin 7.</summary>
    private (Peer First, Peer Second) StartWithRunAt(int number)
    {
        var (first, second) = Start(new FloodSettings());
        BeginPartialHistory(first);
        BeginPartialHistory(second);
        Receive(first, origin: 7, number);
        return (first, second);
    }

    /// <summary>
    /// Lets message 2 of origin 7 wait behind the offer of the value "earlier" on one link. Another link then offers an
    /// equal value, which puts the message in the log.
    /// </summary>
    private void OvertakeWithEqualValue(Peer carrier, Peer orderedBy)
    {
        Process(carrier, Offer("earlier"));
        Process(carrier, Numbered("equal", origin: 7, 2));
        Process(orderedBy, Offer("equal"));
        Assert.Equal([2], DeliveredNumbers);
    }
}
