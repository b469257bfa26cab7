using FloodActors.Groups.Records;

namespace FloodActors.Groups;

/// <summary>
/// Assigns partitions to members, like Kafka's sticky assignor. The members' shares differ by at most one partition,
/// and as few partitions as possible change owner.
/// </summary>
internal static class StickyPartitionAssignor
{
    /// <summary>Returns the index of each partition's owner in <paramref name="members"/>.</summary>
    /// <param name="members">The members that may own partitions; at least one.</param>
    /// <param name="previous">The previous view, if there is one.</param>
    public static int[] Choose(IReadOnlyList<Member> members, View? previous)
    {
        var indexes = members.Select((member, i) => (member.Id, i)).ToDictionary(pair => pair.Id, pair => pair.i);
        var (share, remainder) = Math.DivRem(PartitionSet.Capacity, members.Count);
        var (owners, counts) = (new int[PartitionSet.Capacity], new int[members.Count]);
        var unassigned = new List<int>();
        for (var partition = 0; partition < owners.Length; partition++)
        {
            // Each owner keeps its lowest partitions. A singleton task uses partition 0, so it never moves just because
            // a member joins.
            if (previous is not null && indexes.TryGetValue(previous.OwnerOf(partition).Id, out var owner)
                && (counts[owner] < share || (counts[owner] == share && remainder > 0)))
            {
                if (counts[owner]++ == share) remainder--;
                owners[partition] = owner;
            }
            else
            {
                unassigned.Add(partition);
            }
        }
        foreach (var partition in unassigned)
        {
            var leastLoaded = 0;
            for (var i = 1; i < counts.Length; i++)
                if (counts[i] < counts[leastLoaded]) leastLoaded = i;
            owners[partition] = leastLoaded;
            counts[leastLoaded]++;
        }
        return owners;
    }
}
