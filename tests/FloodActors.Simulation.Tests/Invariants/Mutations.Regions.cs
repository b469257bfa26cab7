namespace FloodActors.Simulation.Tests;

/// <summary>Mutations of cross-region key routing.</summary>
internal static partial class Mutations
{
    private static IReadOnlyList<(Func<Mutation> Plant, Guarantee Breaks)> RegionMutations =>
        [(() => new DropsDeferredValues(), Guarantee.NothingSilent)];

    /// <summary>
    /// Discards key updates that a node postponed for a peer because it expected another node to supply them.
    /// </summary>
    public sealed class DropsDeferredValues : Mutation
    {
        public override void Stepped(SimNode node)
        {
            foreach (var peer in node.Node.State.Peers)
            {
                while (peer.DeferredKeys?.TryTake(long.MaxValue, out _) == true)
                {
                }
            }
        }
    }
}
