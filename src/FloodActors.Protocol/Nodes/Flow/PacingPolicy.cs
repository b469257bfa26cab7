namespace FloodActors.Nodes;

/// <summary>Why a node limits its <see cref="PublisherKind.Bulk"/> publishers.</summary>
internal enum PacingReason
{
    /// <summary>There is no limit, other than the pacing of a single publishing node.</summary>
    None,

    /// <summary>A reader is falling behind, so the publishing nodes share one <see cref="PacingFloor"/>.</summary>
    SharedFloor,

    /// <summary>The publishers keep to their shares between the waits of an overload, which makes it fair.</summary>
    Overload,

    /// <summary>The publishers wait for a starved reader that is delayed or at risk.</summary>
    StarvedReader,

    /// <summary>
    /// The publishers wait for their own node's store, well before its backlog reaches <c>max-lag</c>. At that limit,
    /// the node would also hold light publishers and everything that its peers send, including group leases.
    /// </summary>
    Store,
}

/// <summary>The state of the flood as one node sees it, by severity.</summary>
internal enum OverloadState
{
    /// <summary>No reader must be awaited, or too few nodes are starved (see <see cref="StarvedNodes"/>).</summary>
    None,

    /// <summary>The flood is overloaded, but no reader must be awaited at present.</summary>
    Recovering,

    /// <summary>A reader must be awaited. The nodes with the highest publish rates wait first.</summary>
    Acute,

    /// <summary>
    /// This node's links cannot carry what it has already published, or a reader has little room left. The node waits
    /// whatever its rate.
    /// </summary>
    Congested,
}

/// <summary>Decides the rate of a node's <see cref="PublisherKind.Bulk"/> publishers.</summary>
internal static class PacingPolicy
{
    /// <summary>
    /// Divides the rate of waiting publishers. The rate stays above zero, so that no publisher stops altogether.
    /// </summary>
    private const int WaitDivisor = 256;

    /// <summary>Returns the number by which the <see cref="PacingFloor"/> is divided, and the reason.</summary>
    /// <param name="overload">The state of the flood.</param>
    /// <param name="isReaderBehind">Whether a reader on any node needs pacing.</param>
    /// <param name="isStoreBehind">Whether this node's store has too much to write.</param>
    /// <param name="shares">See <see cref="PublisherRates.Shares"/>.</param>
    /// <param name="isAmongHighest">Whether this node publishes at least half as much as any other.</param>
    public static (int Divisor, PacingReason Reason) Decide(
        OverloadState overload, bool isReaderBehind, bool isStoreBehind, int shares, bool isAmongHighest)
    {
        if (isStoreBehind) return (shares * WaitDivisor, PacingReason.Store);
        if (overload >= (isAmongHighest ? OverloadState.Acute : OverloadState.Congested))
            return (shares * WaitDivisor, PacingReason.StarvedReader);
        if (overload != OverloadState.None) return (shares, PacingReason.Overload);
        return (shares, isReaderBehind && shares > 1 ? PacingReason.SharedFloor : PacingReason.None);
    }
}
