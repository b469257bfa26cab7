using FloodActors.Groups.Records;
using static FloodActors.Groups.Tests.RecordingGroupDriver;

namespace FloodActors.Groups.Tests;

/// <summary>Tests the heartbeats and log records that monitor members where presence cannot.</summary>
public sealed class GroupFailureDetectorTests
{
    private static readonly Member Other = new(2, "node2");

    private readonly GroupContext _context = NewContext();
    private readonly GroupFailureDetector _detector;

    public GroupFailureDetectorTests() => _detector = new GroupFailureDetector(_context);

    private long TimeoutMs => _context.Timeouts.HeartbeatTimeoutMs;

    [Fact]
    public void Heartbeats_are_sent_four_times_per_timeout()
    {
        SetPresence(hasSilentNodes: true, Other);
        Assert.Equal(1, HeartbeatsAfter(0));
        Assert.Equal(1, HeartbeatsAfter((TimeoutMs / 4) - 1));
        Assert.Equal(2, HeartbeatsAfter(1));
    }

    [Fact]
    public void No_heartbeat_is_sent_alone_or_before_joining_or_if_every_node_runs_presence()
    {
        SetPresence(hasSilentNodes: true);
        Assert.Equal(0, HeartbeatsAfter(0));
        SetPresence(hasSilentNodes: true, Other);
        Assert.Equal(0, HeartbeatsAfter(0, hasJoined: false));
        SetPresence(hasSilentNodes: false, Other);
        Assert.Equal(0, HeartbeatsAfter(0));
    }

    [Fact]
    public void Member_is_unreachable_from_the_timeout_until_its_next_heartbeat()
    {
        ReceiveFirstHeartbeat();
        SetPresence(hasSilentNodes: true, Other); // a presence update does not end the monitoring
        Assert.True(IsReachableAfter(TimeoutMs - 1));
        Assert.False(IsReachableAfter(1));
        _detector.OnHeartbeat(Other.Id);
        Assert.True(IsReachableAfter(0));
    }

    [Theory, InlineData(true), InlineData(false)]
    public void A_record_from_the_member_or_a_pause_of_this_process_restarts_the_timeout(bool isRecord)
    {
        ReceiveFirstHeartbeat();
        _context.Now += TimeoutMs - 1;
        if (isRecord) _detector.OnRecord(Other, null);
        else _detector.RestartTimeouts();
        Assert.True(IsReachableAfter(TimeoutMs - 1));
        Assert.False(IsReachableAfter(1));
    }

    [Fact]
    public void Member_whose_records_arrive_without_its_heartbeats_is_reachable_but_not_monitored()
    {
        ReceiveFirstHeartbeat();
        Assert.False(IsReachableAfter(TimeoutMs));
        _detector.OnRecord(Other, null);
        Assert.True(IsReachableAfter(2 * TimeoutMs));
        Assert.False(_detector.IsMonitored(Other.Id));
    }

    [Fact]
    public void Heartbeats_are_not_expected_once_every_node_runs_presence()
    {
        ReceiveFirstHeartbeat();
        SetPresence(hasSilentNodes: false, Other);
        _detector.OnHeartbeat(Other.Id); // a late heartbeat
        Assert.True(IsReachableAfter(2 * TimeoutMs));
    }

    [Fact]
    public void Member_without_an_advertisement_is_reachable_from_its_join_record_until_it_leaves()
    {
        _detector.OnRecord(Other, new MemberJoined(""));
        Assert.True(IsReachableAfter(0));
        _detector.OnRecord(Other, new ViewAck(default, "", default, HasLeft: false));
        Assert.True(IsReachableAfter(0));
        _detector.OnRecord(Other, new ViewAck(default, "", default, HasLeft: true));
        Assert.False(IsReachableAfter(0));
    }

    private void ReceiveFirstHeartbeat()
    {
        SetPresence(hasSilentNodes: true, Other);
        _detector.OnHeartbeat(Other.Id);
    }

    private void SetPresence(bool hasSilentNodes, params Member[] others) => _detector.OnPresence(new PresenceSnapshot(
        [.. others.Append(_context.Self).Select(member => new ReachableMember(member, "", IsActive: true))],
        _ => true, hasSilentNodes));

    private bool IsReachableAfter(long elapsedMs)
    {
        _context.Now += elapsedMs;
        _detector.Tick(hasJoined: true);
        return _detector.Reachable.ContainsKey(Other.Id);
    }

    private int HeartbeatsAfter(long elapsedMs, bool hasJoined = true)
    {
        _context.Now += elapsedMs;
        _detector.Tick(hasJoined);
        return CountOf(_context, nameof(IGroupDriver.SendHeartbeat));
    }
}
