using System.Runtime.CompilerServices;

namespace FloodActors.Nodes;

/// <summary>
/// Tells an overloaded flood from one slow node. The flood is overloaded if a quorum of nodes has recently been
/// starved (see <see cref="ReaderStarvation"/>). Nodes are identified by their incarnation.
/// </summary>
internal sealed class StarvedNodes
{
    /// <summary>How long a node still counts. In an overload, the nodes take turns at being the slowest.</summary>
    public const long MemoryMs = 2000;

    private readonly Dictionary<ulong, long> _lastStarvedAt = [];
    private readonly HashSet<ulong> _current = [];

    public bool IsOverloaded { get; private set; }

    /// <summary>True if a quorum or one essential node is starved now. See <see cref="Evaluate"/>.</summary>
    public bool IsQuorumStarved { get; private set; }

    /// <summary>Adds a node that is starved now, for the next <see cref="Evaluate"/>.</summary>
    public void Add(ulong node) => _current.Add(node);

    /// <param name="quorum">The number of starved nodes that makes an overload.</param>
    /// <param name="essential">The nodes of which one is enough, because the local publishers depend on it.</param>
    /// <param name="now">Milliseconds of the monotonic clock.</param>
    [MethodImpl(Compilation.Untiered)]
    public void Evaluate(int quorum, ReadOnlySpan<ulong> essential, long now)
    {
        foreach (var node in _current) _lastStarvedAt[node] = now;
        foreach (var (node, starvedAt) in _lastStarvedAt)
            if (now - starvedAt >= MemoryMs) _lastStarvedAt.Remove(node);
        (IsOverloaded, IsQuorumStarved) = (_lastStarvedAt.Count >= quorum, _current.Count >= quorum);
        foreach (var node in essential)
        {
            IsOverloaded |= _lastStarvedAt.ContainsKey(node);
            IsQuorumStarved |= _current.Contains(node);
        }
        _current.Clear();
    }
}
