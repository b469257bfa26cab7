namespace FloodActors.Keys;

/// <summary>Describes the latest change of a scheduled message.</summary>
/// <param name="Version">The version of the value or tombstone.</param>
/// <param name="Author">The incarnation that breaks a tie of versions.</param>
/// <param name="Row">The outbox row that has made the change; null for a direct call, or if it is not known.</param>
internal sealed record ScheduleVersion(long Version, ulong Author, OutboxRowId? Row)
{
    /// <summary>True for one of the <see cref="EvictedTombstones"/>, which record no row.</summary>
    public bool IsEvicted { get; init; }

    /// <summary>
    /// True if this version wins against a change. The tombstone that the scheduler has written after publishing the
    /// change's own message does not count.
    /// </summary>
    public bool Supersedes(ScheduleChange change) =>
        (Version, Author).CompareTo((change.Version, change.Author.Incarnation)) > 0
        && (Version, Author) != (change.Version + 1, ExpiryTombstones.FinalAuthorOf(change.Author).Incarnation);
}
