namespace FloodActors.Nodes;

/// <summary>What the seeds or service discovery say about the other members. Addresses are full actor paths.</summary>
/// <param name="Known">The addresses at which a member may run, including remembered ones.</param>
/// <param name="Listed">The addresses that the latest lookup returned.</param>
/// <param name="MayStartAlone">True if a node that has not joined a flood may start one.</param>
internal sealed record MemberView(IReadOnlySet<string> Known, IReadOnlySet<string> Listed, bool MayStartAlone)
{
    /// <inheritdoc cref="SeedAliases.Advertised"/>
    public IReadOnlyCollection<string> AdvertisedBySeeds { get; init; } = [];

    /// <summary>True if a seed name has listed this node, and therefore lists every replica that is running.</summary>
    public bool ListsReplicas { get; init; }

    /// <summary>
    /// Why the service may have replicas that this one has not reached, with their addresses; or null if it has none.
    /// </summary>
    public string? MissingReplicas { get; init; }

    /// <summary>True if the lookup fails, so that even a node that has joined cannot know that it is alone.</summary>
    public bool IsFailing { get; init; }
}
