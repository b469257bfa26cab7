using FloodActors.Together.Fencing;

namespace FloodActors.Hosting.Admin;

/// <summary>The leases of the outboxes that keep their rows, as the dashboard shows them.</summary>
internal static class OutboxLeaseView
{
    /// <summary>Returns a sentence for each outbox, which names the instance that holds its lease.</summary>
    public static IEnumerable<string> Describe(Flood flood) => OutboxFences.Of(flood).DescribeLeases();
}
