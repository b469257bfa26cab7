using FloodActors.Groups.Records;

namespace FloodActors.Groups.Tests;

/// <summary>Tests when a member finishes messages of a sibling type, given the types of the other members.</summary>
public sealed class SiblingMessageTests
{
    private static readonly Member Other = new(2, "node2");

    private readonly GroupMemberTestHarness _group = new GroupMemberTestHarness
    {
        TypeName = "refunded", Handler = _ => new HandlerCallResult(HandlerCallOutcome.Sibling),
    }.Run(5_000);

    [Theory]
    [InlineData("refunded", false, 0), InlineData("paid", true, 1)]
    [InlineData(null, false, 0), InlineData(null, true, 0)]
    public void Siblings_are_passed_over_with_a_warning_if_another_member_may_want_them(
        string? type, bool isStopped, int warnings)
    {
        _group.Member.OnMemberType(Other, type, isStopped);
        _group.Publish();
        _group.Publish();
        _group.Run(2_000);

        Assert.Empty(_group.Calls);
        Assert.Equal((0, warnings), (_group.Member.Status.Lag, _group.Events.Count));
    }

    [Theory, InlineData("refunded"), InlineData(null)]
    public void Type_of_a_message_is_decided_once_even_if_the_message_is_retried(string? siblingsOf)
    {
        var group = new GroupMemberTestHarness
        {
            TypeName = siblingsOf, Handler = _ => new HandlerCallResult(HandlerCallOutcome.Failed),
        }.Run(5_000);
        for (var i = 0; i < 3; i++) group.Publish();
        Assert.Equal(3, group.Run(10_000).RouteCount);
    }

    [Theory, InlineData(null, true), InlineData("paid", false)]
    public void Joining_member_passes_over_the_backlog_of_every_partition_unless_types_conflict(
        string? otherType, bool isPassedOver)
    {
        var group = new GroupMemberTestHarness { TypeName = "refunded" };
        group.Member.OnMemberType(group.AddResponsiveMember(2), otherType, isStopped: false);
        for (var i = 0; i < 20; i++) group.Publish();
        group.Member.OnLogEnd(new PeerSyncSnapshot(IsCaughtUp: false, [], []));
        group.Member.Tick();
        Assert.Equal((20, false), (group.LoadedCount, group.Member.HasJoined));

        Assert.Equal(isPassedOver ? 0 : 20, group.Run(5_000).Member.Status.Lag);
    }

    [Theory, InlineData("paid"), InlineData(MemberTypePolicy.AnyType)]
    public void Siblings_are_dead_lettered_until_the_checkpoint_of_a_crashed_member_is_removed(string type)
    {
        _group.Member.OnMemberType(Other, type, isStopped: false);
        var first = _group.Publish();
        Assert.Contains("node2", Assert.Single(_group.Run(2_000).Problems));

        _group.Member.OnCheckpointRemoved(Other.Id);
        _group.Publish();
        _group.Run(2_000);
        Assert.Equal(first, Assert.Single(_group.Records.OfType<WorkDeadLettered>()).Id);
        Assert.True(_group.Member.Status is { Lag: 0, Problems: [] });
    }
}
