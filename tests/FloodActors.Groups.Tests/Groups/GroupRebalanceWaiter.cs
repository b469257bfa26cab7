namespace FloodActors.Groups.Tests;

/// <summary>A member's join completes before the rebalance that gives it partitions.</summary>
internal static class GroupRebalanceWaiter
{
    /// <summary>Waits until every node sees all the nodes own partitions in the group "billing".</summary>
    public static Task UntilAllOwnPartitionsAsync(params DurableNode[] nodes) => Eventually.Holds(
        () => nodes.All(node => node.Flood.Services.Members.Find("orders/billing")!.Status.Members
            .Count(member => member.Partitions > 0) == nodes.Length),
        "every member owns partitions");
}
