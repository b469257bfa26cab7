using FloodActors.Groups.Records;
using static FloodActors.Groups.Tests.RecordingGroupDriver;

namespace FloodActors.Groups.Tests;

/// <summary>Tests when a member may start messages, and how it hands partitions over.</summary>
public sealed class GroupCoordinatorTests
{
    private static readonly Member Self = new(1, "node1");
    private static readonly Member Other = new(2, "node2");
    private static readonly Member Stranger = new(3, "node3");

    private GroupContext _context = NewContext();
    private GroupCoordinator _coordinator = null!;

    private List<ViewAck> Acks => CallsOf<ViewAck>(_context, nameof(IGroupDriver.Append));

    [Fact]
    public void Consumer_resumes_after_a_process_pause_only_when_its_latest_membership_check_is_answered()
    {
        Join(Self, Other);
        _coordinator.OnThawed(gapMs: 10_000);
        var nonce = Assert.Single(CallsOf<AssignmentProbe>(_context, nameof(IGroupDriver.Append))).Nonce;
        _coordinator.OnProbeReply(Other.Id, new AssignmentProbeReply(Stranger.Id, nonce, 10));
        _coordinator.OnProbeReply(Other.Id, new AssignmentProbeReply(Self.Id, nonce - 1, 10));
        Assert.False(MayStartAfter(0));

        _coordinator.OnProbeReply(Other.Id, new AssignmentProbeReply(Self.Id, nonce, 10));
        Assert.True(MayStartAfter(0));
    }

    [Fact]
    public void Consumers_that_were_paused_together_wait_for_their_other_links_although_they_answer_each_other()
    {
        Join(Self, Other);
        _coordinator.OnThawed(gapMs: 10_000);
        _coordinator.OnProbe(Other.Id, new AssignmentProbe(Nonce: 1));
        _coordinator.OnProbeReply(Other.Id, new AssignmentProbeReply(Self.Id, _context.Now, 10));

        Assert.False(MayStartAfter(_context.Timeouts.RelinkMs - 1));
        Assert.True(MayStartAfter(1));
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void Consumer_waits_longer_to_resume_after_a_process_pause_if_the_group_has_other_members(bool isAlone)
    {
        Join(isAlone ? [Self] : [Self, Other]);
        _coordinator.OnThawed(gapMs: 10_000);

        Assert.False(MayStartAfter((isAlone ? _context.Timeouts.RelinkMs : _context.Timeouts.AckTimeoutMs) - 1));
        Assert.True(MayStartAfter(1));
    }

    [Fact]
    public void Consumer_stops_starting_messages_only_when_it_sees_a_newer_group_generation()
    {
        Join(Self, Other);
        _coordinator.OnGeneration(10);
        Assert.True(MayStartAfter(0));

        _coordinator.OnGeneration(11);
        Assert.False(MayStartAfter(_context.Timeouts.SuspicionMs - 1));
        Assert.Empty(CallsOf<View>(_context, nameof(IGroupDriver.Append)));
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void Consumer_stops_starting_messages_when_it_learns_of_an_unknown_group_member(bool isInOlderView)
    {
        Join(Self, Other);
        if (isInOlderView) _coordinator.OnRecord(Other, ViewOf(9, Stranger, Other));
        else _coordinator.OnRecord(Stranger, new WorkCompleted([]));

        Assert.Equal(10, _coordinator.View!.Id.Number);
        Assert.False(MayStartAfter(0));
    }

    [Fact]
    public void New_partition_owner_starts_no_message_while_its_node_is_syncing_until_a_timeout()
    {
        Join(Other, Self);
        Follow(ViewOf(11, Self, Other));

        Assert.False(MayStartAfter(0, isSyncing: true));
        Assert.False(MayStartAfter(_context.Timeouts.AckTimeoutMs - 1, isSyncing: true));
        Assert.True(MayStartAfter(1, isSyncing: true));
    }

    [Fact]
    public void Process_pause_does_not_count_towards_the_wait_for_the_initial_sync()
    {
        Join(Other, Self);
        Follow(ViewOf(11, Self, Other));
        Assert.False(MayStartAfter(0, isSyncing: true));
        _context.Now += 60_000;
        _coordinator.OnThawed(gapMs: 60_000);
        _coordinator.OnProbeReply(Other.Id, new AssignmentProbeReply(Self.Id, _context.Now, 11));

        Assert.False(MayStartAfter(0, isSyncing: true));
        Assert.True(MayStartAfter(_context.Timeouts.AckTimeoutMs, isSyncing: true));
    }

    [Fact]
    public void Wait_for_the_previous_owner_does_not_count_towards_the_wait_for_the_initial_sync()
    {
        Join(Other, Self);
        var view = ViewOf(11, Self, Other);
        _coordinator.OnRecord(Self, view);
        Assert.False(MayStartAfter(0));
        _context.Now += _context.Timeouts.AckTimeoutMs;
        _coordinator.OnRecord(Other, new ViewAck(view.Id, view.Rule, default, HasLeft: false));

        Assert.False(MayStartAfter(0, isSyncing: true));
        Assert.True(MayStartAfter(_context.Timeouts.AckTimeoutMs, isSyncing: true));
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void Reassigned_partition_is_released_only_when_its_last_handler_call_ends(bool hasLeft)
    {
        Join(Self, Other);
        WorkItem[] items = [new(new MessageId(7, 1), 1, keyHash: 5), new(new MessageId(7, 2), 2, keyHash: 5)];
        var partition = items[0].Partition;
        foreach (var item in items)
        {
            _context.Queues.MarkInFlight(item);
            Assert.Equal(10, _coordinator.FencingTokenFor(partition));
        }
        if (hasLeft) _coordinator.Leave();
        Follow(ViewOf(11, Other, Self));
        Assert.True(_coordinator.IsSuperseded(partition));

        foreach (var item in items)
        {
            Assert.Equal((11, PartitionSet.Of([partition])), (Acks[^1].View.Number, Acks[^1].InFlight));
            _context.Queues.Release(item, retryAt: null);
            _coordinator.OnCallEnded(item);
        }
        Assert.True(Acks[^1].InFlight.IsEmpty());
    }

    [Theory, InlineData(0, 10), InlineData(40, 49), InlineData(1000, 120)]
    public void Reachable_owner_keeps_its_partitions_while_a_backlog_may_delay_its_acknowledgement(
        int backlogSeconds, int timeoutSeconds)
    {
        Join(Other, Self);
        _coordinator.OnRecord(Self, ViewOf(11, Self, Other));

        for (var second = 0; second < timeoutSeconds; second++)
        {
            if (second < backlogSeconds) _coordinator.OnBacklog();
            Assert.False(MayStartAfter(1000));
        }
        Assert.True(MayStartAfter(_context.Timeouts.HandoverGraceMs));
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Consumer_replaces_a_missing_view_unless_a_backlog_may_delay_it(bool hasBacklog)
    {
        Join(Self, Other);
        _coordinator.OnGeneration(11);

        for (var second = 0; second < 30; second++)
        {
            if (hasBacklog) _coordinator.OnBacklog();
            MayStartAfter(1000);
        }
        Assert.Equal(hasBacklog, CallsOf<View>(_context, nameof(IGroupDriver.Append)).Count == 0);
    }

    [Fact]
    public void Consumer_loses_its_partitions_when_a_rebalance_excludes_it()
    {
        Join(Self, Other);
        Assert.False(_coordinator.HasLostOwnership);
        Follow(ViewOf(11, Other));
        Assert.True(_coordinator.HasLostOwnership);
    }

    [Theory]
    [InlineData("stays", false), InlineData("drains", false), InlineData("is listed", false)]
    [InlineData("vanishes", true)]
    public void Partition_owner_is_presumed_crashed_only_if_it_disappears_without_leaving(
        string owner, bool isSuspected)
    {
        Join(Other, Self);
        if (owner == "drains") _coordinator.OnRecord(Other, new ViewAck(_coordinator.View!.Id, "", default, true));
        var next = owner == "stays" ? ViewOf(11, Self, Other) : ViewOf(11, Self);

        var orphaned = _coordinator.OnRecord(Self, owner == "is listed" ? next with { Others = [Other] } : next);
        Assert.Equal(isSuspected ? PartitionSet.All : default, orphaned);
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void Quorum_voter_withholds_busy_partitions_or_all_if_the_ordering_keys_differ(bool isSameRule)
    {
        _context = NewContext(voters: ["node1", "node2", "node3"]);
        var view = Join(Other, Self);
        Assert.True(_coordinator.HasLostOwnership); // no lease has been granted
        _coordinator.Quorum!.OnViewStored(view.Id);
        _coordinator.Quorum.OnVote(new LeaseVote(Other, view.Id, Request: 1, new Dictionary<ulong, long>(), default));
        MayStartAfter(QuorumLease.VoterWaitMs);

        var inFlight = PartitionSet.Of([5]);
        _coordinator.OnRecord(Other, new ViewAck(view.Id, isSameRule ? view.Rule : "other", inFlight, false));
        MayStartAfter(1);
        Assert.Equal(
            [default, isSameRule ? inFlight : PartitionSet.All],
            CallsOf<LeaseVote>(_context, nameof(IGroupDriver.SendVote)).Select(vote => vote.Blocked));
    }

    [Theory]
    [InlineData("", 1), InlineData("other", PartitionSet.Capacity)]
    public void Voter_withholds_all_leased_partitions_after_the_ordering_keys_change(string rule, int blocked)
    {
        var lease = new QuorumLease(Self, ["node1", "node2", "node3"], startedAt: 0);
        var owners = new int[PartitionSet.Capacity];
        owners[5] = 1;
        var first = new View(new ViewId(10, Other.Id), "", [Self, Other], owners, []);
        lease.Follow(first, _context.Now);
        lease.OnViewStored(first.Id);
        lease.OnVote(new LeaseVote(Other, first.Id, Request: 1, new Dictionary<ulong, long>(), default));
        lease.Tick(wantsLease: false, _context.Now);
        var second = ViewOf(11, Self) with { Rule = rule };
        lease.Follow(second, _context.Now);
        lease.OnViewStored(second.Id);

        Assert.Equal(blocked, lease.Tick(wantsLease: true, _context.Now)!.Blocked.Count());
    }

    /// <summary>Builds a view in which the first member owns every partition.</summary>
    private View ViewOf(long number, params Member[] members) =>
        new(new ViewId(number, Other.Id), _context.Definition.Rule, members, new int[PartitionSet.Capacity], []);

    private View Join(params Member[] members)
    {
        var directory = new GroupFailureDetector(_context);
        directory.OnPresence(new PresenceSnapshot(
            [.. members.Select(member => new ReachableMember(member, _context.Definition.Rule, IsActive: true))],
            _ => true, HasSilentNodes: false));
        directory.Tick(hasJoined: true);
        _coordinator = new GroupCoordinator(_context, directory);
        _coordinator.Join();
        var view = ViewOf(10, members);
        Follow(view);
        Assert.Equal(members[0] == Self, MayStartAfter(0));
        return view;
    }

    private void Follow(View view)
    {
        _coordinator.OnRecord(view.Members[0], view);
        foreach (var member in view.Members.Where(member => member != Self))
            _coordinator.OnRecord(member, new ViewAck(view.Id, view.Rule, default, HasLeft: false));
    }

    private bool MayStartAfter(long elapsedMs, bool isSyncing = false)
    {
        _context.Now += elapsedMs;
        _coordinator.Tick(isSyncing);
        return !_context.Queues.Startable.IsEmpty();
    }
}
