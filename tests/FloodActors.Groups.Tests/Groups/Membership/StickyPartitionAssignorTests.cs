using FloodActors.Groups.Records;

namespace FloodActors.Groups.Tests;

/// <summary>Tests that rebalances are even and move no partition needlessly.</summary>
public sealed class StickyPartitionAssignorTests
{
    [Fact]
    public void Joining_member_takes_a_minimal_share_and_nothing_else_moves()
    {
        var view = Assign([NewMember(1)], null);
        for (var count = 2; count <= 40; count++)
        {
            var joining = NewMember(count);
            var next = Assign([joining, .. view.Members], view);

            Assert.All(Moved(view, next), partition => Assert.Equal(joining, next.OwnerOf(partition)));
            Assert.Equal(PartitionSet.Capacity / count, next.PartitionsOf(joining.Id).Count());
            Assert.Equal(view.OwnerOf(0), next.OwnerOf(0)); // a singleton task stays where it is
            view = next;
        }
    }

    [Fact]
    public void Only_the_partitions_of_a_leaving_member_move()
    {
        var view = Assign([.. Enumerable.Range(1, 40).Select(NewMember)], null);
        while (view.Members.Count > 1)
        {
            var leaving = view.Members[view.Members.Count / 2];
            var next = Assign([.. view.Members.Except([leaving])], view);

            Assert.Equal(view.PartitionsOf(leaving.Id).ToArray(), Moved(view, next));
            view = next;
        }
    }

    private static Member NewMember(int id) => new((ulong)id, $"node{id}");

    private static int[] Moved(View before, View after) =>
        [.. Enumerable.Range(0, PartitionSet.Capacity).Where(one => before.OwnerOf(one) != after.OwnerOf(one))];

    /// <summary>Assigns the partitions, and asserts that the shares differ by at most one.</summary>
    private static View Assign(Member[] members, View? previous)
    {
        var view = new View(default, "", members, StickyPartitionAssignor.Choose(members, previous), []);
        var shares = members.Select(member => view.PartitionsOf(member.Id).Count()).ToList();
        Assert.InRange(shares.Max() - shares.Min(), 0, 1);
        return view;
    }
}
