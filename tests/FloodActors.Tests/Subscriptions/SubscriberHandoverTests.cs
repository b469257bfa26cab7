using FloodActors.Core;
using FloodActors.Deduplication;
using FloodActors.Peers;
using FloodActors.Storage;
using FloodActors.Subscriptions;
using FloodActors.Wire;

namespace FloodActors.Tests.Subscriptions;

/// <summary>Passes subscriber positions from one run of a node to the next, in virtual time.</summary>
public sealed class SubscriberHandoverTests
{
    private const long AfterStartupMs = 4000;

    [Fact]
    public void Late_subscribers_get_a_notice_and_further_ones_do_not()
    {
        var first = new Run();
        first.Subscribe();
        first.Subscribe();
        var second = new Run(first.Stop());
        second.Receive(1, 2, 3);
        second.State.Now = AfterStartupMs;

        Assert.Equal([new SubscriberLagged(3)], second.Pull(second.Subscribe()));
        Assert.Equal([new SubscriberLagged(3)], second.Pull(second.Subscribe()));
        Assert.Empty(second.Pull(second.Subscribe()));
    }

    [Fact]
    public void Subscriber_that_was_absent_for_a_whole_run_gets_a_notice()
    {
        var first = new Run();
        first.Subscribe();
        var second = new Run(first.Stop());
        second.Receive(1);
        second.State.Now = AfterStartupMs;
        var third = new Run(second.Stop());

        Assert.Equal([new MessagesMissed(1)], third.Pull(third.Subscribe()));
    }

    [Theory]
    [InlineData(SubscriberIdentity.Lambda), InlineData("/user/other")]
    public void New_subscriber_does_not_erase_the_position_of_an_absent_one(string newcomer)
    {
        var first = new Run();
        first.Subscribe("/user/ledger");
        var second = new Run(first.Stop());
        var subscriber = second.Subscribe(newcomer);
        second.Receive(1);
        second.Pull(subscriber);
        second.State.Now = AfterStartupMs;
        var third = new Run(second.Stop());

        Assert.Equal([new MessagesMissed(1)], third.Pull(third.Subscribe("/user/ledger")));
        Assert.Empty(third.Pull(third.Subscribe(newcomer)));
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void Late_lambda_whose_notice_a_new_one_may_have_taken_is_logged_once_if_it_skips_messages(bool skips)
    {
        var first = new Run();
        first.Subscribe();
        var second = new Run(first.Stop());
        second.Subscribe();
        if (skips) second.Receive(1);
        second.State.Now = AfterStartupMs;

        second.Subscribe("/user/new");
        Assert.Empty(second.Warnings);
        second.Subscribe();
        second.Subscribe();

        Assert.Equal(skips ? 1 : 0, second.Warnings.Count);
    }

    [Fact]
    public void Position_of_a_subscriber_that_stays_away_expires_with_one_warning()
    {
        List<Run> runs = [new()];
        runs[0].Subscribe("Removed");
        while (runs.Count < 12) runs.Add(new Run(runs[^1].Stop()));

        var warning = Assert.Single(runs.SelectMany(run => run.Warnings));
        Assert.Contains("last 9 runs: 'Removed' of 'numbers'", warning, StringComparison.Ordinal);
        Assert.Equal([warning], runs[9].Warnings);
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void Restart_before_the_peers_have_sent_the_history_again_repeats_nothing(bool hasGaps)
    {
        var first = new Run();
        var subscriber = first.Subscribe();
        first.Receive(1, 2);
        first.Pull(subscriber);
        var second = new Run(first.Stop());
        second.Subscribe();
        var third = new Run(second.Stop(hasGaps));
        third.Receive(1, 2, 3);

        Assert.Equal([3L], third.Pull(third.Subscribe()));
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void Listener_gets_handled_history_again_unless_it_starts_after_the_initial_sync(bool isAfterSync)
    {
        var first = new Run();
        var listener = first.Subscribe(SubscriberIdentity.Listener);
        first.Receive(1);
        first.Pull(listener);
        var second = new Run(first.Stop());
        second.State.Subscribers.HasAwaitedSync = isAfterSync;
        listener = second.Subscribe(SubscriberIdentity.Listener);
        second.Receive(1, 2);

        Assert.Equal(isAfterSync ? [2L] : [1L, 2L], second.Pull(listener));
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void Positions_that_arrive_during_the_leave_are_passed_on_unless_a_message_came_first(bool hasMessage)
    {
        var (first, second) = (new Run(), new Run());
        first.Subscribe();
        var positions = first.Stop();
        if (hasMessage) second.Receive(1);
        second.Stop();

        second.State.Subscribers.OnPreviousPositions(positions);

        Assert.Same(hasMessage ? null : positions, second.State.Subscribers.UnusedPositions);
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void Positions_that_arrive_between_the_start_of_a_shutdown_and_the_leave_apply(bool hasStopped)
    {
        var (first, second) = (new Run(), new Run());
        var subscriber = first.Subscribe();
        first.Receive(1);
        first.Pull(subscriber);
        subscriber = second.Subscribe();
        second.State.Subscribers.BeginShutdown(hasStartFailed: false);
        if (hasStopped) second.State.Subscribers.Remove(subscriber);

        second.State.Subscribers.OnPreviousPositions(first.Stop());
        second.Receive(1, 2);

        if (!hasStopped) Assert.Equal([2L], second.Pull(subscriber));
        var third = new Run(second.Stop());
        third.Receive(1, 2, 3);
        Assert.Equal(hasStopped ? [2L, 3L] : [3L], third.Pull(third.Subscribe()));
        third.State.Now = AfterStartupMs;
        Assert.Empty(third.Pull(third.Subscribe())); // Only one subscriber was expected back.
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void Late_positions_rewind_a_stopped_subscriber_only_over_what_it_has_skipped(bool hasSkipped)
    {
        var (first, second) = (new Run(), new Run());
        first.Subscribe();
        if (hasSkipped) second.Receive(1);
        var subscriber = second.Subscribe();
        if (!hasSkipped) second.Receive(1);
        second.Pull(subscriber);
        second.State.Subscribers.BeginShutdown(hasStartFailed: false);
        second.State.Subscribers.Remove(subscriber);

        second.State.Subscribers.OnPreviousPositions(first.Stop());

        var third = new Run(second.Stop());
        third.Receive(1, 2);
        Assert.Equal(hasSkipped ? [1L, 2L] : [2L], third.Pull(third.Subscribe()));
    }

    [Fact]
    public void Position_of_a_renamed_subscriber_does_not_affect_later_subscribers()
    {
        var first = new Run();
        first.Subscribe("First");
        var second = new Run(first.Stop());
        var renamed = second.Subscribe("Second");
        second.Receive(1);
        second.Pull(renamed);
        second.State.Now = AfterStartupMs;
        var third = new Run(second.Stop());
        third.Receive(1, 2);

        Assert.Equal([2L], third.Pull(third.Subscribe("Third")));
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void Stream_whose_place_a_new_one_may_have_taken_is_logged_once_if_it_skips_messages(bool skips)
    {
        var first = new Run();
        first.State.Subscribers.BeginShutdown(hasStartFailed: false);
        first.State.Disconnect(first.OpenStream("old"), keep: false, first.State.Now);
        var second = new Run(first.Stop());
        second.OpenStream("new");
        if (skips) second.Receive(1);

        second.OpenStream("old");
        second.OpenStream("another");

        Assert.Equal(skips ? 1 : 0, second.Warnings.Count);
        Assert.All(second.Warnings, line => Assert.StartsWith("The stream 'old'", line, StringComparison.Ordinal));
    }

    [Fact]
    public void Positions_are_sent_again_if_the_first_link_of_the_next_run_is_forgotten()
    {
        var (node, session) = (new NodeHarness(_ => new FloodSettings()), 0UL);
        byte[] positions = [1, 2, 3];
        var leaving = Link(incarnation: 2);
        leaving.Receive(new LinkRecord(RecordType.SubscriberPositions, null, positions));
        Forget(leaving);
        Forget(Link(incarnation: 3));

        var returned = Link(incarnation: 3).Records.Where(record => record.Type == RecordType.PreviousPositions);

        Assert.Equal(positions, Assert.Single(returned).Control.ToArray());

        FakeRemotePeer Link(ulong incarnation)
        {
            var features = LinkFeatures.Progress | LinkFeatures.Preambles | LinkFeatures.SubscriberPositions;
            var peer = node.Link("peer", incarnation, features, ++session);
            node.Serve();
            return peer;
        }

        void Forget(FakeRemotePeer peer)
        {
            peer.IsStuck = true;
            node.Node.OnEnded(peer.Link, LinkEnd.Disconnected, "the peer has closed the link", node.Time);
            node.Node.OnGone(peer.Link, node.Time);
            Assert.Empty(node.Node.State.Peers);
        }
    }

    [Fact]
    public void Handled_message_that_has_left_memory_is_not_repeated()
    {
        var first = new Run(hasWindow: false);
        var subscriber = first.Subscribe();
        first.Receive(1);
        first.Pull(subscriber);
        first.Receive("other", 2);
        first.Receive(3);
        first.Evict();
        Assert.Null(first.State.Log.Find(0));
        var second = new Run(first.Stop());
        second.Receive(1, 3);

        Assert.Equal([3L], second.Pull(second.Subscribe()));
    }

    [Fact]
    public void Renamed_subscriber_resumes_at_the_earliest_position_of_its_topic()
    {
        var first = new Run();
        var (slow, fast) = (first.Subscribe("Slow"), first.Subscribe("Fast"));
        first.Receive(1, 2, 3);
        first.Pull(slow, count: 1);
        first.Pull(fast);
        var second = new Run(first.Stop());
        second.Receive(1, 2, 3);

        Assert.Empty(second.Pull(second.Subscribe("Fast")));
        Assert.Equal([2L, 3L], second.Pull(second.Subscribe("Renamed")));
    }

    [Fact]
    public void Positions_that_arrive_after_the_subscribers_have_started_still_apply()
    {
        var first = new Run();
        Subscriber[] subscribers = [first.Subscribe("Early"), first.Subscribe("Late")];
        first.Receive(1);
        foreach (var subscriber in subscribers) first.Pull(subscriber);
        var second = new Run();
        second.Receive(1, 2);
        var early = second.Subscribe("Early");
        second.State.Now = AfterStartupMs;
        var late = second.Subscribe("Late");

        second.State.Subscribers.OnPreviousPositions(first.Stop());

        Assert.Equal([2L], second.Pull(early));
        Assert.Equal([new SubscriberLagged(1)], second.Pull(late));
    }

    [Fact]
    public void Unhandled_message_that_arrived_out_of_order_is_delivered_in_the_next_run()
    {
        var first = new Run();
        var subscriber = first.Subscribe();
        first.Receive(1, 3, 2);
        first.Pull(subscriber, count: 2);
        var second = new Run(first.Stop());
        second.Receive(1, 2);

        Assert.Equal([2L], second.Pull(second.Subscribe()));
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void Thousands_of_topics_resume_at_a_cost_of_topics_plus_backlog(bool hasPositions)
    {
        const int Topics = 2000, Messages = 60_000;
        var first = new Run();
        var subscribers = Enumerable.Range(0, Topics).Select(i => first.Subscribe(topic: $"t{i}")).ToList();
        for (var i = 1; i <= Topics; i++) first.Receive($"t{i % Topics}", i);
        foreach (var subscriber in subscribers) first.Pull(subscriber);
        var second = new Run(hasPositions ? first.Stop() : null);
        if (!hasPositions) second.State.Subscribers.BeginStartup();
        second.State.Subscribers.OnRememberedByPeer();
        for (var i = Topics + 1; i <= Topics + Messages; i++) second.Receive($"t{i % Topics}", i);
        // Every read of a packed message allocates, so the allocated bytes show how often the log is scanned.
        second.State.Log.PackBefore(second.State.Log.DataStart);
        var before = GC.GetAllocatedBytesForCurrentThread();

        for (var i = 0; i < Topics; i++)
        {
            second.State.Now += 10;
            Assert.Equal(Messages / Topics, second.Pull(second.Subscribe(topic: $"t{i}")).OfType<long>().Count());
        }
        second.Stop();

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, Messages * 4000L);
    }

    [Fact]
    public void Stored_points_by_topic_are_read_and_written_for_earlier_releases()
    {
        var run = new Run(stored: new RecoveredState(Log: 9, new StoreExtentAndSize(), Next: 0)
        {
            ResumePoints = ResumePoint.Encode([("numbers", new ResumePoint(ResumePoint.NoBacklog, 0))], logEnd: 0),
        });
        run.Receive(1, 2, 3);

        Assert.Equal([1L], run.Pull(run.Subscribe(), count: 1));
        run.State.Subscribers.BeginShutdown(hasStartFailed: false);
        Assert.Equal(1, ResumePoint.Decode(run.State.Subscribers.EncodeResumePoints()!, 3)!["numbers"].Position);
    }

    [Fact]
    public void Damaged_positions_are_rejected_with_a_warning()
    {
        var first = new Run();
        first.Subscribe();
        var (bytes, second, warnings) = (first.Stop(), new Run(), 0);
        second.State.Subscribers.LogWarning = _ => warnings++;

        for (var i = 0; i < bytes.Length / 2; i++)
        {
            second.State.Subscribers.OnPreviousPositions(bytes[..i]);
            second.State.Subscribers.OnPreviousPositions([.. bytes[..i], (byte)~bytes[i], .. bytes[(i + 1)..]]);
            Assert.Equal(2 * (i + 1), warnings);
        }
    }

    /// <summary>One run of a node without a host, whose only peer publishes numbered messages.</summary>
    private sealed class Run
    {
        private readonly Origin _publisher = new(7, "publisher", "");
        private readonly Peer _peer;

        public Run(byte[]? positions = null, RecoveredState? stored = null, bool hasWindow = true)
        {
            var settings = new FloodSettings { MessageId = MessageIdMode.Sequence };
            if (!hasWindow) settings = settings with { Capacity = 1, CatchUpWindow = TimeSpan.Zero };
            State = new FloodState(
                settings, new Origin(1, "self", ""), SeenSet.Create(settings, 1, salt: 1), stored: stored);
            _peer = State.Connect("publisher", _publisher.Incarnation);
            State.Subscribers.LogWarning = Warnings.Add;
            if (positions is not null) State.Subscribers.OnPreviousPositions(positions);
        }

        public FloodState State { get; }

        public List<string> Warnings { get; } = [];

        public Subscriber Subscribe(string identity = SubscriberIdentity.Lambda, string topic = "numbers")
        {
            var subscriber = State.Subscribers.Add(wantsDrops: false, replay: false, topic);
            State.Subscribers.Start(
                subscriber, new(topic) { Identity = identity, Resumes = identity != SubscriberIdentity.Listener });
            return subscriber;
        }

        public Peer OpenStream(string id) =>
            State.ConnectStream(id, incarnation: 9, new StreamPeer(id) { CatchUp = false });

        public void Receive(params int[] numbers) => Array.ForEach(numbers, number => Receive("numbers", number));

        public void Receive(string topic, int number)
        {
            var id = new MessageId(_publisher.Incarnation, (ulong)number);
            var message = new ReceivedRecord(RecordType.Message, id, PayloadKind.Bytes, 1, default)
            {
                Author = _publisher, Number = number,
                Header = MessageHeader.Create(default, TopicCodecAndKey.Of(topic, "bytes")),
            };
            Assert.True(State.Receive(_peer, NodeStateHarness.Batch(message), new(State.Now, 0)));
        }

        /// <summary>Handles one batch, and returns its notices and the numbers of its messages.</summary>
        public List<object> Pull(Subscriber subscriber, int count = 100)
        {
            var batch = new SubscriberBatchDemand();
            State.Subscribers.OnDemand(subscriber, batch, count);
            State.Subscribers.Pull(subscriber, batch.Notices);
            return [.. batch.Notices.Select(item => item.Event ?? (object)item.Message!.Number)];
        }

        /// <summary>Removes the peer, so that only subscribers keep messages in the log.</summary>
        public void Evict()
        {
            State.Disconnect(_peer, keep: false, State.Now);
            State.Retention.Trim();
        }

        public byte[] Stop(bool hasGaps = false)
        {
            State.Subscribers.BeginShutdown(hasStartFailed: false);
            return State.Subscribers.HandOver(wallTicks: 1, hasGaps, State.Gaps.VectorSince(change: 0))!;
        }
    }
}
