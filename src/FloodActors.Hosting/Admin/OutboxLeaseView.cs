using FloodActors.Together.Fencing;

namespace FloodActors.Hosting.Admin;

/// <summary>Describes for the dashboard the database lease of each outbox that has <c>KeepUntilFinished</c>.</summary>
internal static class OutboxLeaseView
{
    /// <summary>Returns a sentence for each outbox, which names the instance that holds its lease.</summary>
    public static IEnumerable<string> Describe(Flood flood) => OutboxFences.Of(flood).DescribeLeases();
}
