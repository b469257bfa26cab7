namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Lets the database reject the writes of an instance that has lost the <see cref="OutboxLease"/>, which allows only
/// one flood to handle the outbox's work. Acquiring the lease writes a random <see cref="FirstVersion"/> to the lease's
/// row, and each renewal adds one. Each SQL statement with which the holder updates or deletes outbox rows requires the
/// lease's version to lie between <see cref="FirstVersion"/> and <see cref="LastVersion"/>. The next holder writes
/// another random version, almost certainly outside that range. A former holder that resumes after a long pause
/// therefore changes no rows.
/// </summary>
/// <param name="FirstVersion">
/// The version that this instance writes to the lease's row when it acquires the lease.
/// </param>
internal sealed record FencingToken(long FirstVersion)
{
    /// <summary>
    /// The number of renewals that a token's range of versions allows. At one renewal every 2 s, that lasts 272 years.
    /// </summary>
    private const long MaxRenewals = uint.MaxValue;

    public long LastVersion => FirstVersion + MaxRenewals;

    public static FencingToken Create() => new(Random.Shared.NextInt64(long.MaxValue - MaxRenewals));
}
