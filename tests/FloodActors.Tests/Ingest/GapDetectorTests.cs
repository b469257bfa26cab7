using FloodActors.Core;
using FloodActors.Deduplication;
using FloodActors.Ingest;
using FloodActors.Peers;
using FloodActors.Storage;
using FloodActors.Wire;

namespace FloodActors.Tests.Ingest;

/// <summary>
/// Tests edge cases of <see cref="GapDetector"/>, which reports lost messages from gaps in sequence numbers. The
/// simulator's tests cover loss reports across many nodes.
/// </summary>
public sealed partial class GapDetectorTests
{
    private readonly List<long> _missed = [];
    private readonly NodeLogRecorder _logged = new();
    private FloodState _state = null!;
    private long _now = 60_000;

    [Fact]
    public void Sequence_gap_that_another_link_fills_in_time_is_not_reported_as_a_loss()
    {
        var (lossy, slow) = Start();
        Receive(lossy, origin: 7, 1, 5);
        Wait(GapDetector.SettleMs / 2);
        Receive(slow, origin: 7, 2, 3, 4);
        Wait(GapDetector.MaxSettleMs);
        Assert.Empty(_missed);
    }

    [Theory, InlineData("supplies", 0), InlineData("lacks", 3), InlineData("falls silent", 3), InlineData("lags", 3)]
    public void Gap_is_not_reported_while_the_backlog_of_a_busy_link_may_fill_it(string outcome, int missed)
    {
        var (lossy, busy) = Start();
        Receive(lossy, origin: 7, 1, 5);
        StayBusy(GapDetector.MaxSettleMs + GapDetector.SettleMs);
        Assert.Empty(_missed);

        if (outcome == "supplies") Receive(busy, origin: 7, 2, 3, 4);
        else if (outcome == "lacks") _state.Gaps.OnProgress(busy, new(default, 0, [new(7, 5, 0)]));
        else if (outcome == "falls silent") Wait(GapDetector.MaxSettleMs / 2);
        StayBusy(outcome is "lags" or "supplies" ? GapDetector.MaxBacklogWaitMs : GapDetector.SettleMs);

        Assert.Equal(missed, _missed.Sum());

        void StayBusy(long ms)
        {
            for (var end = _now + ms; _now < end; Wait(500)) lossy.Link!.LastBatchAt = busy.Link!.LastBatchAt = _now;
        }
    }

    [Fact]
    public void Late_messages_are_reported_as_missed_if_their_sequence_gap_was_already_abandoned()
    {
        var (lossy, slow) = Start(new FloodSettings { MessageId = MessageIdMode.Sequence, SeenMaxIntervals = 2 });
        Receive(lossy, origin: 7, 1, 3, 5, 7, 9);
        Receive(slow, origin: 7, 2, 4, 6, 8);
        Wait(GapDetector.MaxSettleMs);
        Assert.True(_state.Counters.GivenUp > 0);
        Assert.Equal([_state.Counters.GivenUp], _missed);
    }

    [Fact]
    public void Continuous_loss_is_reported_completely_and_at_most_once_a_second()
    {
        var (lossy, _) = Start();
        for (var i = 1; i <= 1000; i++)
        {
            Receive(lossy, origin: 7, 2 * i);
            Wait(5);
        }
        Wait(2000);
        Assert.Equal(1000, _missed.Sum());
        Assert.InRange(_missed.Count, 5, 7);
    }

    [Fact]
    public void No_loss_is_reported_when_there_are_more_publishers_than_the_version_vector_holds()
    {
        var (lossy, _) = Start(new FloodSettings { MessageId = MessageIdMode.Sequence, SeenMaxOrigins = 100_000 });
        for (var number = 1; number <= 2; number++)
            for (var origin = 10UL; origin < 2 * VersionVectorProgressRecord.MaxEntries; origin++)
                Receive(lossy, origin, number);
        Wait(GapDetector.MaxSettleMs);
        Assert.Empty(_missed);
        Assert.InRange(_state.Gaps.VectorSince(0).Count, 1, VersionVectorProgressRecord.MaxEntries);
    }

    [Theory]
    [InlineData(0), InlineData(3_600_000)]
    public void Node_warns_once_if_it_stops_tracking_a_publisher(long idleMs)
    {
        var (lossy, _) = Start(new FloodSettings { MessageId = MessageIdMode.Sequence, SeenMaxOrigins = 100_000 });
        var warnings = _logged.Warnings;
        const ulong Limit = VersionVectorProgressRecord.MaxEntries;
        for (var origin = 10UL; origin < 10 + Limit; origin++) Receive(lossy, origin, 1);
        Wait(idleMs);
        Assert.Empty(warnings);

        for (var origin = 10 + Limit; origin < 10 + (Limit * 3 / 2); origin++) Receive(lossy, origin, 1);
        Assert.Single(warnings);
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void Months_old_origin_in_a_peers_vector_is_a_loss_only_if_it_cannot_have_been_evicted(bool hasEvicted)
    {
        var (lossy, _) = Start();
        var origins = hasEvicted ? VersionVectorProgressRecord.MaxEntries + 1UL : 0;
        for (var origin = 10UL; origin < 10 + origins; origin++) Receive(lossy, origin, 1);
        _state.Now = _now += (long)TimeSpan.FromDays(60).TotalMilliseconds;

        _state.Gaps.OnProgress(lossy, new(default, 0, [new VersionVectorEntry(10, 1, _state.Shared.AgeOf(0))]));
        Wait(GapDetector.MaxSettleMs);

        Assert.Equal(hasEvicted ? 0 : 1, _missed.Sum());
    }

    [Fact]
    public void Gap_detector_recovers_progress_since_its_last_snapshot_from_the_stored_messages()
    {
        var (lossy, _) = Start();
        Receive(lossy, origin: 7, 1);
        var snapshot = _state.Gaps.TakeSnapshot(_now);
        _state.Gaps.OnSnapshotSaved();
        Receive(lossy, origin: 7, 2, 3);
        Assert.Null(_state.Gaps.TakeSnapshot(_now));
        var stored = new RecoveredState(1, default, Next: 3)
        {
            Progress = snapshot, Recent = [_state.Log[0], _state.Log[1], _state.Log[2]],
        };
        Start();
        _state.Gaps.Restore(stored);
        Assert.Equal(3, Assert.Single(_state.Gaps.VectorSince(0)).Number);
    }

    [Fact]
    public void Gap_detector_takes_a_snapshot_after_a_message_arrives_out_of_sequence()
    {
        var (_, other) = Start();
        Receive(other, origin: 7, 2);
        _state.Gaps.TakeSnapshot(_now);
        _state.Gaps.OnSnapshotSaved();
        Receive(other, origin: 7, 1);
        Assert.NotNull(_state.Gaps.TakeSnapshot(_now));
    }

    [Fact]
    public void Gap_detector_takes_a_snapshot_when_messages_have_left_the_main_log_for_per_topic_buffers()
    {
        var (_, other) = Start(new FloodSettings
        {
            MessageId = MessageIdMode.Sequence, Capacity = 1, Topics = ["t: capacity = 10"],
        });
        Receive(other, origin: 7, 1);
        _state.Gaps.TakeSnapshot(_now);
        _state.Gaps.OnSnapshotSaved();
        Receive(other, origin: 7, 2, 3);
        Assert.NotNull(_state.Gaps.TakeSnapshot(_now));
    }

    [Fact]
    public void Message_without_a_number_fills_no_hole()
    {
        var (lossy, other) = Start(new FloodSettings());
        Receive(lossy, origin: 7, 2);
        Receive(other, origin: 7, 0);
        Wait(GapDetector.MaxSettleMs);

        Assert.Equal([1], _missed);
    }

    [Fact]
    public void Message_that_arrives_first_without_and_then_with_its_number_fills_only_one_hole()
    {
        var (lossy, other) = Start(new FloodSettings());
        Receive(lossy, origin: 7, 3);
        Receive(other, origin: 7, 0);
        Receive(lossy, new MessageId(7, 0), number: 1);
        Wait(GapDetector.MaxSettleMs);

        Assert.Equal([1], _missed);
    }

    [Fact]
    public void Message_that_fills_a_hole_is_delivered_and_marked_as_late()
    {
        var (lossy, slow) = Start();
        Receive(lossy, origin: 7, 1, 3);
        Receive(slow, origin: 7, 2, 4);

        Assert.Equal(
            [(1, false), (3, false), (2, true), (4, false)], _state.Log.Data.Select(one => (one.Number, one.IsLate)));
    }

    [Theory, InlineData(false, new long[] { 3, 4 }), InlineData(true, new long[] { 3, 1, 2, 4 })]
    public void Older_history_from_a_second_peer_is_accepted_only_if_the_previous_run_has_missed_it(
        bool resumes, long[] delivered)
    {
        var (first, second) = Start();
        var warning = new VersionVectorProgressRecord(ProgressRecordFlags.GapsFollow, 0, []);
        _state.Gaps.OnProgress(first, warning with { CompleteBeforeStartMs = 1 });
        if (resumes) _state.Gaps.OnProgress(second, warning with { Flags = ProgressRecordFlags.Resumes });
        Receive(first, origin: 7, 3);
        Receive(second, origin: 7, 1, 2, 3, 4);
        Wait(GapDetector.MaxSettleMs);

        Assert.Equal(delivered, _state.Log.Data.Select(message => message.Number));
        Assert.Empty(_missed);
    }

    [Fact]
    public void First_version_vector_of_a_link_reveals_a_loss()
    {
        var (lossy, _) = Start();
        Wait(500);
        _state.Gaps.OnProgress(lossy, new VersionVectorProgressRecord(ProgressRecordFlags.Initial, 0, [new(7, 1, 9)]));
        Wait(GapDetector.MaxSettleMs);
        Assert.Equal([1], _missed);
    }

    [Fact]
    public void Topic_subscriber_is_notified_of_a_loss_between_its_start_point_and_its_first_read()
    {
        var (lossy, _) = Start();
        Receive(lossy, origin: 7, 2);
        Wait(GapDetector.MaxSettleMs);
        var start = _state.Subscribers.Now;
        Receive(lossy, origin: 7, 6);
        Wait(GapDetector.MaxSettleMs);
        var subscriber = _state.Subscribers.Add(wantsDrops: false, replay: false, "t");
        _state.Subscribers.Rewind(subscriber, start, isReplay: false);
        Assert.Equal(3, subscriber.MissedByNode);
    }

    [Theory, InlineData(true), InlineData(false)]
    public void Equal_value_that_overtakes_its_origins_earlier_message_does_not_make_it_history(bool isDuplicate)
    {
        var (first, second) = Start(new FloodSettings());
        foreach (var peer in new[] { first, second }) BeginPartialHistory(peer);
        Process(first, Offer("earlier", "equal", "later"));
        // The second peer knows the equal value from another origin.
        Process(second, isDuplicate ? Numbered("equal", origin: 8, 1) : Offer("equal"));
        Process(first, Numbered("equal", origin: 7, 2, RecordType.Answer));
        Process(second, Offer("later"));
        Process(first, Numbered("later", origin: 7, 3, RecordType.Answer));

        Process(first, Numbered("earlier", origin: 7, 1, RecordType.Answer));

        Assert.Contains(NodeStateHarness.IdOf("earlier"), _state.Log.Data.Select(message => message.Id));
    }

    [Fact]
    public void Link_that_has_joined_a_run_does_not_wait_at_a_gap_that_validators_have_left()
    {
        var (first, second) = Start();
        foreach (var peer in new[] { first, second }) BeginPartialHistory(peer);
        Receive(first, origin: 7, 10);
        Receive(second, origin: 7, 10, 11);

        Receive(first, origin: 7, 13);

        Assert.Equal([10, 11, 13], _state.Log.Data.Select(message => message.Number));
    }

    [Fact]
    public void Run_does_not_begin_within_a_peers_backfill()
    {
        var (peer, _) = Start(new FloodSettings());
        BeginPartialHistory(peer);
        _state.Gaps.OnProgress(peer, new VersionVectorProgressRecord(ProgressRecordFlags.Preamble, 0, [new(7, 5, 0)]));
        var old = Numbered("old", origin: 7, 5);
        old.SetAge(int.MaxValue);

        Process(peer, old);
        Receive(peer, origin: 7, 20, 21);

        Assert.Equal([20, 21], _state.Log.Data.Select(message => message.Number));
    }

    private static ReceivedRecord Offer(params string[] texts) =>
        new(RecordType.Offer, default, default, 0, NodeStateHarness.Ids(RecordType.Offer, texts).Control);

    private static ReceivedRecord Numbered(
        string text, ulong origin, int number, RecordType type = RecordType.Message) =>
        new(type, NodeStateHarness.IdOf(text), PayloadKind.Bytes, 1, default)
        {
            Author = new Origin(origin, "origin", ""), Number = number,
        };

    private void Process(Peer from, ReceivedRecord record) =>
        _state.Receive(from, NodeStateHarness.Batch(record), new MonotonicAndWallTime(_now, 0));

    /// <summary>Lets a peer in its initial sync warn of gaps that concern only history.</summary>
    private void BeginPartialHistory(Peer peer)
    {
        peer.InitialSync.IsDone = false;
        _state.Gaps.OnProgress(
            peer, new VersionVectorProgressRecord(ProgressRecordFlags.GapsFollow, 0, []) { CompleteBeforeStartMs = 1 });
    }

    /// <summary>Starts a node with two peers. The first peer has warned that it will skip messages.</summary>
    private (Peer Lossy, Peer Other) Start(FloodSettings? settings = null)
    {
        settings ??= new FloodSettings { MessageId = MessageIdMode.Sequence };
        _state = new FloodState(
            _logged, settings, new Origin(1, "self", ""), SeenSet.Create(settings, 1, salt: 1)) { Now = _now };
        _state.Events.Observer = happened =>
        {
            if (happened is MessagesMissed missed) _missed.Add(missed.Count);
        };
        Peer[] peers = [_state.Connect("lossy", 2), _state.Connect("other", 3)];
        foreach (var peer in peers) (peer.Capabilities, peer.InitialSync.IsDone) = (ProtocolCapabilities.Own, true);
        _state.Gaps.OnProgress(peers[0], new VersionVectorProgressRecord(ProgressRecordFlags.GapsFollow, 0, []));
        return (peers[0], peers[1]);
    }

    private void Receive(Peer from, ulong origin, params int[] numbers)
    {
        var batch = new ReceivedBatch();
        foreach (var number in numbers)
        {
            batch.Add(
                new ReceivedRecord(
                    RecordType.Message, new MessageId(origin, (ulong)number), PayloadKind.Bytes, 1, default)
            {
                Author = new Origin(origin, "origin", ""), Number = number,
            });
        }
        Assert.True(_state.Receive(from, batch, new MonotonicAndWallTime(_now, 0)));
    }

    /// <summary>Receives one message of origin 7, whose id is independent of its number.</summary>
    private void Receive(Peer from, MessageId id, int number)
    {
        var message = new ReceivedRecord(RecordType.Message, id, PayloadKind.Bytes, 1, default)
        {
            Author = new Origin(7, "origin", ""), Number = number,
        };
        Assert.True(_state.Receive(from, NodeStateHarness.Batch(message), new MonotonicAndWallTime(_now, 0)));
    }

    private void Wait(long ms)
    {
        for (var end = _now + ms; _now < end;) _state.Tick(new MonotonicAndWallTime(_now += 5, 0));
    }
}
