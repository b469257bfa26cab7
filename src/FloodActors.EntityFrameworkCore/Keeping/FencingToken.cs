namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Identifies one acquisition of the <see cref="OutboxLease"/> to the database. The acquisition writes a random version
/// to the lease's row, and each renewal adds one. The holder's statements that change outbox rows apply only while the
/// version is in that range. A process that was frozen therefore cannot change its successor's rows.
/// </summary>
/// <param name="FirstVersion">The version that the acquisition has written.</param>
internal sealed record FencingToken(long FirstVersion)
{
    /// <summary>At one renewal every 2 s, this number lasts for 272 years.</summary>
    private const long MaxRenewals = uint.MaxValue;

    public long LastVersion => FirstVersion + MaxRenewals;

    public static FencingToken Create() => new(Random.Shared.NextInt64(long.MaxValue - MaxRenewals));
}
