using FloodActors.Groups.Records;

namespace FloodActors.Groups.Tests;

/// <summary>Tests a member of the type "placed" while another member adds the type "cancelled".</summary>
public sealed class AddedTypeTests
{
    private static readonly Member Successor = new(2, "node2");
    private static readonly TypeSet BothTypes = TypeSet.Of("placed", "cancelled");

    private readonly GroupMemberTestHarness _group = new GroupMemberTestHarness
    {
        TypeName = "placed", Types = TypeSet.Of("placed"), UnhandledType = "cancelled",
        Handler = _ => new HandlerCallResult(HandlerCallOutcome.Sibling),
    }.Run(5_000);

    private GroupStatus Status => _group.Member.Status;

    [Theory]
    [InlineData("placed cancelled", 1), InlineData("placed paid", 0), InlineData("paid cancelled", 0)]
    public void Message_is_held_only_for_a_member_that_adds_its_type(string announced, int lag)
    {
        _group.Receive(Successor, new TypesAnnounced(TypeSet.Of(announced.Split(' '))));
        _group.Publish();
        _group.Run(10_000);
        Assert.Equal((lag, 0, GroupState.Active), (Status.Lag, Status.DeadLetters, Status.State));
    }

    [Theory, InlineData("Cancelled", true), InlineData("paid", false)]
    public void Type_is_also_recognized_by_the_abbreviated_name_of_a_full_header(string type, bool isAdded) =>
        Assert.Equal(isAdded, BothTypes.Contains(MessageTypeName.Abbreviate(type)));

    [Fact]
    public void Member_goes_on_standby_with_the_first_held_message_and_not_before()
    {
        _group.Member.OnMemberType(_group.AddResponsiveMember(2), "both", isStopped: false, BothTypes);
        Assert.Equal(GroupState.Active, _group.Run(10_000).Member.Status.State);

        _group.Publish();

        Assert.Equal((GroupState.Standby, 1), (_group.Run(10_000).Member.Status.State, Status.Lag));
        Assert.Empty(_group.Problems);
    }

    [Theory, InlineData("cancelled", GroupState.Standby), InlineData("paid", GroupState.Active)]
    public void Member_goes_on_standby_for_an_unknown_type_only_if_another_member_knows_it(
        string known, GroupState state)
    {
        // The other member lacks the obsolete type, so it is no successor.
        var group = new GroupMemberTestHarness
        {
            Types = TypeSet.Of("placed", "obsolete"), UnhandledType = "cancelled",
            Handler = _ => new HandlerCallResult(HandlerCallOutcome.Unreadable),
        };
        group.Member.OnMemberType(group.AddResponsiveMember(2), null, isStopped: false, TypeSet.Of("placed", known));
        group.Run(10_000);

        for (var i = 0; i < 100; i++) group.Publish();

        Assert.Equal(state, group.Run(3_000).Member.Status.State);
    }

    [Fact]
    public void Held_message_becomes_a_dead_letter_when_the_successor_stops_and_later_ones_are_passed_over()
    {
        _group.Member.OnMemberType(Successor, "both", isStopped: false, BothTypes);
        var held = _group.Publish();
        _group.Run(2_000).Member.OnMemberType(Successor, "both", isStopped: true, BothTypes);
        _group.Publish();
        _group.Run(10_000);

        Assert.Equal(held, Assert.Single(_group.Records.OfType<WorkDeadLettered>()).Id);
        Assert.Equal((0, GroupState.Active), (Status.Lag, Status.State));
        Assert.Single(_group.Events, report => report.Kind == GroupDiagnosticEventKind.TypesDiffer);
    }

    [Fact]
    public void Successor_that_never_joins_is_reported_and_then_given_up()
    {
        _group.Receive(Successor, new TypesAnnounced(BothTypes));
        _group.Publish();

        _group.Run(MemberTypePolicy.JoinTimeoutMs - 1_000);
        Assert.Equal((1, 0), (Status.Lag, Status.DeadLetters));
        Assert.Contains("no such member takes work", Assert.Single(Status.Problems));

        _group.Run(10_000);
        Assert.True(Status is { Lag: 0, DeadLetters: 1, Problems: [] });
    }

    [Theory, InlineData("placed", 1), InlineData("placed cancelled", 0)]
    public void Member_that_adds_a_type_warns_once_of_what_the_others_have_passed_over(string others, int warnings)
    {
        var group = new GroupMemberTestHarness { TypeName = "placed cancelled", Types = BothTypes }.Run(5_000);
        foreach (var member in new[] { Successor, new Member(3, "node3") })
            group.Member.OnMemberType(member, others, isStopped: false, TypeSet.Of(others.Split(' ')));
        Assert.Equal(warnings, group.Run(2_000).Events.Count);
    }
}
