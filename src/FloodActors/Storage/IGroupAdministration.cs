using System.Diagnostics.CodeAnalysis;

namespace FloodActors.Storage;

/// <summary>
/// Changes the replicated state of one consumer group. The calls for durable subscriptions use it when their name
/// belongs to a group, because the other nodes would undo a change to the local store alone.
/// </summary>
internal interface IGroupAdministration
{
    /// <summary>Loads the implementation. Returns null if the application lacks FloodActors.Together.</summary>
    [UnconditionalSuppressMessage(
        "Trimming", "IL2026", Justification = "The name of the type is a constant, so it is kept with its package.")]
    static IGroupAdministration? Of(Flood flood, string topic, string group) =>
        new Groups.GroupAdministration(flood, topic, group);

    /// <summary>Returns the names of the reachable nodes that run a member, including this node.</summary>
    Task<IReadOnlyList<string>> FindMembersAsync();

    /// <summary>Deletes the group, which must have no members. Returns false if the flood has no such group.</summary>
    Task<bool> DeleteAsync();

    /// <summary>Marks dead letters as finished on every node.</summary>
    Task DiscardAsync(IReadOnlyCollection<MessageId> ids);

    /// <summary>
    /// Replicates the discards that were made in this node's store. Without a local member, also forwards the store's
    /// retry requests, and removes its copies of finished dead letters.
    /// </summary>
    Task SynchronizeStoreAsync();
}
