namespace FloodActors.Simulation;

/// <summary>How many surviving nodes a message reached after many nodes failed at once.</summary>
/// <param name="Failed">The fraction of nodes that failed, from 0 to 1.</param>
/// <param name="Reached">The fraction of survivors reached by a message from the largest component.</param>
/// <param name="Theory">The fraction of survivors in the giant component of an infinite random regular graph.</param>
internal sealed record MassFailureResult(double Failed, double Reached, double Theory);

/// <summary>
/// Measures how many nodes a message reaches after a fraction of all nodes fails at once. This is the experiment of the
/// HyParView paper (Leitao, Pereira, Rodrigues 2007), except that no new links are made. With k links per node, the
/// network falls apart when more than 1 - 1/(k-1) of the nodes fail.
/// </summary>
internal static class MassFailure
{
    /// <summary>Removes nodes from a random regular graph and floods one message.</summary>
    /// <param name="topology">A graph in which every node has the same number of links.</param>
    /// <param name="failed">The fraction of nodes that fail.</param>
    /// <param name="seed">The seed that selects the failing nodes.</param>
    public static MassFailureResult Run(Topology topology, double failed, ulong seed)
    {
        var random = new SeededRandom(seed);
        var order = Enumerable.Range(0, topology.Nodes).ToArray();
        random.Shuffle(order.AsSpan());
        var absent = order.Take((int)Math.Round(topology.Nodes * failed)).ToHashSet();
        var survivors = topology.Nodes - absent.Count;
        var report = Simulator.RunDirect(new SimulationOptions
        {
            Topology = topology,
            Seed = seed,
            Absent = absent,
            Appends = [new SimulatedAppend(TimeSpan.Zero, NodeInLargestComponent(topology, absent), 8, 1)],
        }).Verify();
        return new MassFailureResult(failed, (report.Deliveries + 1) / (double)survivors,
            GiantComponent(topology.Degree(0), failed));
    }

    /// <summary>
    /// The share of survivors in the giant component of an infinite random graph with <paramref name="degree"/> links
    /// each.
    /// </summary>
    /// <remarks>
    /// u is the probability that a link does not lead to the giant component: the node at its end failed, or none of
    /// that node's other links leads there, so u = f + (1-f) u^(k-1). A survivor is outside of the giant component with
    /// probability u^k.
    /// </remarks>
    public static double GiantComponent(int degree, double failed)
    {
        var u = 0.0;
        for (var i = 0; i < 100_000; i++) u = failed + ((1 - failed) * Math.Pow(u, degree - 1));
        return 1 - Math.Pow(u, degree);
    }

    private static int NodeInLargestComponent(Topology topology, HashSet<int> absent)
    {
        var seen = new bool[topology.Nodes];
        var stack = new Stack<int>();
        var (best, bestSize) = (0, 0);
        for (var start = 0; start < topology.Nodes; start++)
        {
            if (seen[start] || absent.Contains(start)) continue;
            seen[start] = true;
            stack.Push(start);
            var size = 0;
            while (stack.TryPop(out var node))
            {
                size++;
                foreach (var neighbour in topology.NeighboursOf(node))
                {
                    if (seen[neighbour] || absent.Contains(neighbour)) continue;
                    seen[neighbour] = true;
                    stack.Push(neighbour);
                }
            }
            if (size > bestSize) (best, bestSize) = (start, size);
        }
        return best;
    }
}
