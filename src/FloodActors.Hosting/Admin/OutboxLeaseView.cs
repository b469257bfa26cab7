namespace FloodActors.Hosting.Admin;

/// <summary>
/// Tells the dashboard which application instance holds each outbox's lease. An outbox has a lease if its option
/// <c>KeepUntilFinished</c> is set. The lease is a lock in the outbox's database: if several floods (networks of linked
/// nodes) share that database, only the holder's flood handles the outbox's messages.
/// </summary>
internal static class OutboxLeaseView
{
    /// <summary>Returns one sentence per outbox with a lease. The sentence says who holds that lease.</summary>
    public static IEnumerable<string> Describe(Flood flood) => flood.Services.Fences.DescribeLeases();
}
