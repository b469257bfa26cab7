namespace FloodActors.Storage;

/// <summary>The members that still worked when a node left gracefully, and whose stores are therefore newer.</summary>
/// <param name="Workers">The members; empty if the node knows of no newer store.</param>
/// <param name="SharesWork">True if the members were in this node's own consumer groups or singleton tasks.</param>
internal sealed record DepartureRecord(IReadOnlyList<RemainingWorker> Workers, bool SharesWork)
{
    public static DepartureRecord None { get; } = new([], SharesWork: false);

    /// <summary>The record of a member that was the last to leave, and therefore has the newest store.</summary>
    public static DepartureRecord Last { get; } = None with { WasLast = true };

    public bool WasLast { get; private init; }
}

/// <summary>A member in a <see cref="DepartureRecord"/>.</summary>
/// <param name="Log">The id of the member's log, which identifies its store at any address and under any name.</param>
/// <param name="Name">The member's name, for the operator.</param>
internal readonly record struct RemainingWorker(ulong Log, string Name);
