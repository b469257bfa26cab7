using static FloodActors.Groups.Tests.RecordingGroupDriver;

namespace FloodActors.Groups.Tests;

/// <summary>
/// Tests that a consumer group member queues messages for its handler in log order, and only after any record that
/// marks them as finished would have arrived.
/// </summary>
public sealed class UnfinishedMessageLoaderTests
{
    private static readonly PeerSyncSnapshot NoPeers = new(IsCaughtUp: true, [], []);

    private readonly GroupContext _context = NewContext(new() { WindowSize = 8 });
    private readonly UnfinishedMessageLoader _intake;

    public UnfinishedMessageLoaderTests() =>
        _intake = new UnfinishedMessageLoader(_context, tryDismiss: (_, _) => false);

    [Fact]
    public void Message_is_not_queued_for_the_handler_until_the_log_has_been_read_to_its_end()
    {
        _intake.OnHead(Entry(0));
        Assert.Equal(0, AdmittedAfter(0));

        _intake.OnLogEnd(NoPeers);
        Assert.Equal(1, AdmittedAfter(0));
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void Messages_from_a_syncing_peer_are_held_until_the_sync_ends_or_the_peer_times_out(bool isCompleted)
    {
        _intake.OnHead(Entry(0) with { From = "peer" });
        _intake.OnLogEnd(NoPeers);
        _intake.OnHead(Entry(1) with { From = "peer" });
        _intake.OnLogEnd(NoPeers with { Syncing = ["peer"] });
        Assert.Equal((1, true), (AdmittedAfter(10 * _context.Timeouts.AbsentPeerMs), _intake.IsSyncing));

        _intake.OnLogEnd(NoPeers with { Synced = isCompleted ? ["peer"] : [] });
        Assert.Equal(isCompleted ? 2 : 1, AdmittedAfter(_context.Timeouts.AbsentPeerMs - 1));
        _intake.OnLogEnd(NoPeers);
        Assert.Equal(2, AdmittedAfter(1));
    }

    [Theory]
    [InlineData(1, 1_000), InlineData(100, 10_000)]
    public void Late_messages_are_held_until_no_more_arrive_or_for_ten_seconds_at_most(int lateEntries, long waitMs)
    {
        _intake.OnHead(Entry(0) with { IsLate = true });
        _intake.OnLogEnd(NoPeers);
        var start = _context.Now;
        for (var i = 1; AdmittedAfter(500) == 0 && i < 100; i++)
            if (i < lateEntries) _intake.OnHead(Entry(i) with { IsLate = true, Payload = null, AgeMs = i * 500 });

        Assert.Equal(waitMs, _context.Now - start);
    }

    [Fact]
    public void Each_of_many_short_replays_holds_its_late_messages()
    {
        for (var position = 0; position < 30; position++)
        {
            _intake.OnHead(Entry(position) with { IsLate = true, AgeMs = position * 500 });
            _intake.OnLogEnd(NoPeers);
            Assert.Equal((0, 1), (AdmittedAfter(999), AdmittedAfter(1)));
            _context.Queues.Close(_context.Queues.Items.Single());
            _context.Now += 10_000;
        }
    }

    [Theory]
    [InlineData(100, 4), InlineData(8 << 20, 2)]
    public void New_message_does_not_overtake_the_backlog(int size, int buffered)
    {
        for (var position = 0; position < 6; position++) _intake.OnHead(Entry(position) with { Size = size });
        _intake.OnLogEnd(NoPeers);
        Assert.Equal(buffered, AdmittedAfter(0));

        _intake.OnHead(Entry(6));
        _intake.OnLogEnd(NoPeers);
        Assert.Equal((buffered, buffered), (AdmittedAfter(0), _intake.BacklogRequest));
    }

    [Theory]
    [InlineData(0, 1_000, 0), InlineData(1, 1_000, 1), InlineData(1, long.MaxValue, 0)]
    public void Gap_in_the_backlog_is_a_loss_only_if_unhandled_messages_expire(int deleted, long keepMs, int reports)
    {
        var context = NewContext(new() { WindowSize = 8, KeepUnhandledMs = keepMs });
        var intake = new UnfinishedMessageLoader(context, tryDismiss: (_, _) => false);
        for (var position = 0; position < 6; position++) intake.OnHead(Entry(position));
        intake.OnBacklog([.. Enumerable.Range(4 + deleted, 2 - deleted).Select(Entry)], next: 6);

        Assert.Equal(6 - deleted, intake.Pending);
        Assert.Equal(
            Enumerable.Repeat(GroupDiagnosticEventKind.MessageLost, reports),
            CallsOf<GroupDiagnosticEvent>(context, nameof(IGroupDriver.Report)).Select(report => report.Kind));
    }

    private static LogEntry Entry(int position) =>
        new(position, new MessageId(7, (ulong)position + 1), From: null, IsLate: false, Payload: 1UL, Size: 100);

    private int AdmittedAfter(long elapsedMs)
    {
        _context.Now += elapsedMs;
        _intake.Tick(isStarved: false);
        return _context.Queues.Count;
    }
}
