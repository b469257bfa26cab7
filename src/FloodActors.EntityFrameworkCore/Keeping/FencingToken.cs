namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Lets the database refuse the writes of an instance that has lost the <see cref="OutboxLease"/>, which allows only
/// one flood to handle the outbox's work. Each new holder of the lease gives one row of <see cref="FloodOutboxState"/>
/// a new version. The holder's updates and deletions of outbox rows apply only while that row still has this version,
/// so a former holder that resumes after a freeze changes nothing.
/// </summary>
/// <remarks>
/// The token has a row of its own because MySQL locks the rows that a statement's condition reads. If the condition
/// read the lease's row, a statement that waits for a locked outbox row would block the lease's renewal.
/// </remarks>
/// <param name="Version">The version that this holder has written.</param>
internal sealed record FencingToken(long Version)
{
    public const string RowName = "fencing token";

    /// <summary>Returns the latest holder's token, or null if the table has none.</summary>
    public static async Task<FencingToken?> ReadAsync(OutboxStateTable state, CancellationToken cancellation) =>
        (await state.ReadAsync(RowName, OutboxStateJson.Default.LeaseHolder, cancellation).ConfigureAwait(false))
            .Version is { } version ? new(version) : null;

    /// <summary>Returns a new token, or null if another instance has already replaced the previous one.</summary>
    public static async Task<FencingToken?> TryReplaceAsync(
        OutboxStateTable state, FencingToken? previous, LeaseHolder holder, CancellationToken cancellation) =>
        await state.TryWriteAsync(RowName, previous?.Version, holder, OutboxStateJson.Default.LeaseHolder, cancellation)
            .ConfigureAwait(false) is { } version ? new(version) : null;
}

/// <summary>The database has refused a statement, because its <see cref="FencingToken"/> has been replaced.</summary>
internal sealed class LeaseLostException() : Exception("This instance no longer holds the lease.");
