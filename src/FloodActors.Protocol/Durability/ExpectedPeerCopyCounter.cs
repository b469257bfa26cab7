namespace FloodActors.Durability;

/// <summary>
/// Decides how many peers an append waits for on a node that may run alone. A peer still counts for
/// <c>alone-after</c> once its link has closed, because the peer may only be restarting.
/// </summary>
/// <param name="aloneAfterMs">The value of <c>alone-after</c>.</param>
internal sealed class ExpectedPeerCopyCounter(long aloneAfterMs)
{
    // Element i is the time until which the node expects more than i peers.
    private readonly List<long> _expectedUntil = [];
    private long? _startedAt;
    private int _linked;

    /// <summary>Records the current number of links. Returns true if the number has changed.</summary>
    public bool Observe(int linked, long now)
    {
        _startedAt ??= now;
        if (linked == _linked) return false;
        while (_expectedUntil.Count < linked) _expectedUntil.Add(0);
        for (var i = linked; i < _linked; i++) _expectedUntil[i] = now + aloneAfterMs;
        _linked = linked;
        return true;
    }

    /// <summary>Returns the time at which an append stops waiting for further peers to store its message.</summary>
    /// <param name="peers">The number of peers that have stored the message so far.</param>
    /// <param name="hasOtherNodes">Whether the node dials or expects other nodes.</param>
    public long ExpectsMoreUntil(int peers, bool hasOtherNodes)
    {
        if (peers < _linked) return long.MaxValue;
        if (peers < _expectedUntil.Count) return _expectedUntil[peers];
        // A node that has just started waits for its first link.
        return peers == 0 && hasOtherNodes ? (_startedAt ?? 0) + aloneAfterMs : long.MinValue;
    }
}
