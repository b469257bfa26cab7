using FloodActors.Groups.Records;

namespace FloodActors.Groups;

/// <summary>How busy a member is.</summary>
/// <param name="Index">The member's index in <see cref="View.Members"/>.</param>
/// <param name="Slots">The number of calls that the member may run at once.</param>
/// <param name="Jobs">The member's running calls, and its messages that only wait for a slot.</param>
internal readonly record struct MemberLoad(int Index, int Slots, int Jobs)
{
    public double JobsPerSlotWith(int added) => ((double)Jobs + added) / Slots;
}

/// <summary>Reassigns the partitions in which one member's messages wait to members that have a free slot.</summary>
internal static class LoadAwareAssignor
{
    /// <summary>Returns the index of each partition's owner.</summary>
    /// <param name="view">The current view.</param>
    /// <param name="giver">The member whose slots are all taken.</param>
    /// <param name="takers">The members with a free slot; at least one.</param>
    /// <param name="waiting">The partition of each message that waits for the giver, oldest first.</param>
    /// <param name="spare">The partitions that the giver may take in exchange, in order of preference.</param>
    public static int[] Choose(
        View view, MemberLoad giver, MemberLoad[] takers, IEnumerable<int> waiting, List<int> spare)
    {
        int[] owners = [.. view.Owners];
        var loads = takers.ToDictionary(taker => taker.Index);
        foreach (var (partition, jobs) in waiting.CountBy(partition => partition))
        {
            // Beyond the free slots, level the queues, so that a backlog does not need a view for each message.
            var taker = loads.Values.MinBy(one => one.JobsPerSlotWith(1));
            if (taker.Jobs >= taker.Slots && taker.JobsPerSlotWith(jobs) >= giver.JobsPerSlotWith(0)) continue;
            // Each member keeps its number of partitions, so that new messages are still spread evenly.
            var exchanged = spare.FirstOrDefault(one => owners[one] == taker.Index, -1);
            if (exchanged < 0) continue;
            (owners[partition], owners[exchanged]) = (taker.Index, giver.Index);
            loads[taker.Index] = taker with { Jobs = taker.Jobs + jobs };
            giver = giver with { Jobs = giver.Jobs - jobs };
        }
        return owners;
    }
}
