using FloodActors.Groups.Records;
using Xunit.Abstractions;

namespace FloodActors.Groups.Tests;

/// <summary>Tests that the records and checkpoints of a large group grow no faster than its work.</summary>
public sealed class LargeGroupTests(ITestOutputHelper output)
{
    private const int Members = 30;

    [Theory]
    [InlineData(100, 0.125), InlineData(15_000, 1)]
    public void Group_writes_a_checkpoint_for_a_message_at_most_and_about_one_per_second_when_busy(
        long messageIntervalMs, double maxWritesPerMessage)
    {
        const long DurationMs = 30_000;
        var group = new GroupTestCluster().Add(Members);
        foreach (var node in group.Nodes) node.Handler = _ => new(HandlerCallOutcome.Succeeded);
        var before = group.Run(39_000).CheckpointWrites;
        var ids = new List<MessageId>();
        for (var i = 0; i < DurationMs / messageIntervalMs; i++, group.Run(messageIntervalMs)) ids.Add(group.Publish());
        output.WriteLine($"{group.CheckpointWrites - before} checkpoints for {ids.Count} messages");
        Assert.InRange(group.CheckpointWrites - before, 1, maxWritesPerMessage * ids.Count);

        var checkpoints = group.Run(32_000).Nodes.ConvertAll(node => MessageIdRangeSet.Decode(node.LastCheckpoint));
        Assert.All(ids, id => Assert.Contains(checkpoints, finished => finished.Contains(id)));
    }

    [Fact]
    public void Member_checkpoints_the_progress_of_another_member_that_fails_to_do_so()
    {
        var node = new GroupMemberTestHarness();
        var other = node.AddResponsiveMember(2);
        var id = node.Run(10_000).Publish();
        node.Receive(other, new WorkCompleted([id]));
        var position = node.Member.ResumePosition;
        Assert.Equal(position, node.Run(4_000).Member.ResumePosition);

        Assert.True(MessageIdRangeSet.Decode(node.Run(6_000).LastCheckpoint).Contains(id));
        Assert.True(node.Member.ResumePosition > position);
    }

    [Fact]
    public void Members_that_join_on_an_overloaded_network_settle_with_at_most_one_proposal_each()
    {
        var group = new GroupTestCluster { BroadcastsPerSecond = 5 }.Add(Members);
        // Each member learns of the others at its own pace, within 15 seconds.
        group.Run(120_000, sees: (node, other) => node.Now >= (long)(node.Self.Id * other.Self.Id * 7_919 % 15_000));
        output.WriteLine($"{group.Records.OfType<View>().Count()} proposals, {group.Records.Count()} records");

        Assert.Equal(Members, Assert.Single(group.Nodes.Select(node => node.Member.View).Distinct())!.Members.Count);
        Assert.InRange(group.Records.OfType<View>().Count(), 1, Members);
    }

    [Fact]
    public void Paused_members_get_a_few_replies_each_instead_of_one_from_every_member()
    {
        var group = new GroupTestCluster().Add(Members).Run(4_000);
        foreach (var node in group.Nodes) node.Pause(2_000);
        group.Run(1_000);

        Assert.Equal(3 * Members, group.Records.OfType<AssignmentProbeReply>().Count());
        Assert.All(group.Nodes, node => Assert.Equal(GroupState.Active, node.Member.Status.State));
    }
}
