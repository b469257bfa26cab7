using FloodActors.Together.Fencing;

namespace FloodActors.Hosting.Admin;

/// <summary>
/// Tells the dashboard who holds the lease of each outbox that has <c>KeepUntilFinished</c>. The lease is kept in the
/// outbox's database, and lets only one flood handle that outbox's work.
/// </summary>
internal static class OutboxLeaseView
{
    /// <summary>Returns a sentence for each outbox, which names the instance that holds its lease.</summary>
    public static IEnumerable<string> Describe(Flood flood) => OutboxFences.Of(flood).DescribeLeases();
}
