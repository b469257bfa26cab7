namespace FloodActors.Nodes;

/// <summary>
/// Tells an overloaded flood from one slow node. The flood is overloaded if a quorum of nodes has recently been
/// starved (see <see cref="ReaderStarvation"/>). Nodes are identified by their incarnation.
/// </summary>
internal sealed class StarvedNodes
{
    /// <summary>How long a node still counts. In an overload, the nodes take turns at being the slowest.</summary>
    public const long MemoryMs = 2000;

    private readonly Dictionary<ulong, long> _countsUntil = [];
    private readonly HashSet<ulong> _current = [];

    /// <summary>Adds a node that is starved now, for the next <see cref="Evaluate"/>.</summary>
    public void Add(ulong node) => _current.Add(node);

    /// <summary>
    /// Returns the most severe state in which a reader is still awaited: <see cref="StarvationState.FarBehind"/> if a
    /// quorum is starved now, <see cref="StarvationState.AtRisk"/> if one was recently, and otherwise none.
    /// </summary>
    /// <param name="quorum">The number of starved nodes that makes an overload.</param>
    /// <param name="essential">The nodes of which one is enough, because the local publishers depend on it.</param>
    /// <param name="memoryMs">How long the nodes that are starved now will count.</param>
    /// <param name="now">Milliseconds of the monotonic clock.</param>
    public StarvationState Evaluate(int quorum, ReadOnlySpan<ulong> essential, long memoryMs, long now)
    {
        foreach (var node in _current) _countsUntil[node] = now + memoryMs;
        foreach (var (node, until) in _countsUntil)
            if (now >= until) _countsUntil.Remove(node);
        var (wasOverloaded, isOverloaded) = (_countsUntil.Count >= quorum, _current.Count >= quorum);
        foreach (var node in essential)
        {
            wasOverloaded |= _countsUntil.ContainsKey(node);
            isOverloaded |= _current.Contains(node);
        }
        _current.Clear();
        return isOverloaded ? StarvationState.FarBehind : wasOverloaded ? StarvationState.AtRisk : StarvationState.None;
    }
}
