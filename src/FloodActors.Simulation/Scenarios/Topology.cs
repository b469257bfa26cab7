namespace FloodActors.Simulation;

/// <summary>A link between two nodes, by their numbers.</summary>
/// <param name="A">The lower number; in a network this node dials.</param>
/// <param name="B">The higher number.</param>
public readonly record struct TopologyLink(int A, int B);

/// <summary>
/// Which nodes are linked: an undirected graph of nodes 0 .. <see cref="Nodes"/>-1 without loops or double links.
/// Immutable.
/// </summary>
public sealed partial class Topology
{
    private readonly int[] _starts; // where a node's neighbours begin; one more at the end
    private readonly int[] _neighbours;
    private int? _diameter;

    /// <summary>Creates a topology from explicit links, without validation.</summary>
    internal static Topology Of(string name, int nodes, TopologyLink[] links) => new(name, nodes, links);

    private Topology(string name, int nodes, TopologyLink[] links)
    {
        Name = name;
        Nodes = nodes;
        Links = links;
        _starts = new int[nodes + 1];
        foreach (var (a, b) in links)
        {
            _starts[a + 1]++;
            _starts[b + 1]++;
        }
        for (var i = 0; i < nodes; i++) _starts[i + 1] += _starts[i];
        _neighbours = new int[links.Length * 2];
        var next = _starts.AsSpan(0, nodes).ToArray();
        foreach (var (a, b) in links)
        {
            _neighbours[next[a]++] = b;
            _neighbours[next[b]++] = a;
        }
        for (var i = 0; i < nodes; i++) Array.Sort(_neighbours, _starts[i], _starts[i + 1] - _starts[i]);
    }

    /// <summary>
    /// The name, in the form that <c>flood simulate</c> reads where possible, such as <c>ring</c> or <c>random:5</c>.
    /// </summary>
    public string Name { get; }

    /// <summary>N, the number of nodes.</summary>
    public int Nodes { get; }

    /// <summary>The links; their number is E.</summary>
    public IReadOnlyList<TopologyLink> Links { get; }

    /// <summary>The maximum number of transmissions of one message: 2E - N + 1, for E links and N nodes.</summary>
    internal long TransmissionsPerMessage => (2L * Links.Count) - Nodes + 1;

    /// <summary>The largest number of links of a node.</summary>
    internal int MaxDegree => Enumerable.Range(0, Nodes).Max(Degree);

    /// <summary>Whether every node can be reached from every other.</summary>
    internal bool IsConnected => Nodes <= 1 || !Distances(0).AsSpan().Contains(-1);

    /// <summary>
    /// The largest number of hops between two nodes; -1 if some cannot be reached. The first call searches from every
    /// node, which takes N times E steps. For large graphs use <see cref="Eccentricity"/>.
    /// </summary>
    internal int Diameter => _diameter ??= IsConnected ? Enumerable.Range(0, Nodes).Max(Eccentricity) : -1;

    /// <summary>How many links the node has.</summary>
    internal int Degree(int node) => _starts[node + 1] - _starts[node];

    /// <summary>The nodes that this one is linked with, in ascending order.</summary>
    internal ReadOnlySpan<int> NeighboursOf(int node) => _neighbours.AsSpan(_starts[node], Degree(node));

    /// <summary>The number of hops from a node to the farthest one that it can reach.</summary>
    internal int Eccentricity(int node) => Distances(node).Max();

    /// <summary>The number of hops from a node to every other; -1 if there is no path.</summary>
    internal int[] Distances(int node)
    {
        var distances = new int[Nodes];
        Array.Fill(distances, -1);
        var queue = new int[Nodes];
        var (head, tail) = (0, 0);
        queue[tail++] = node;
        distances[node] = 0;
        while (head < tail)
        {
            var current = queue[head++];
            foreach (var neighbour in NeighboursOf(current))
            {
                if (distances[neighbour] >= 0) continue;
                distances[neighbour] = distances[current] + 1;
                queue[tail++] = neighbour;
            }
        }
        return distances;
    }

    /// <inheritdoc/>
    public override string ToString() => $"{Name}: {Nodes} nodes, {Links.Count} links";

    /// <summary>The index at which a node's adjacency list starts in the concatenated lists of all nodes.</summary>
    internal int FirstEnd(int node) => _starts[node];

    /// <summary>The concatenated adjacency lists of all nodes.</summary>
    internal int[] Ends => _neighbours;
}
