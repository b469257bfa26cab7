using FloodActors.Storage;

namespace FloodActors;

/// <content>Gives consumer groups access to the state of their postponed messages.</content>
public sealed partial class Flood
{
    internal Diagnostics.ConsumerGroupLagRegistry GroupLags => _shared.GroupLags;

    /// <summary>Enumerates the stored copies in log order, holding one page in memory at a time.</summary>
    internal async IAsyncEnumerable<DeadLetterEntry> ReadPostponedAsync(string group, string? topic)
    {
        var query = new LogRangeQuery(0, long.MaxValue) { DeadLetters = new(PostponedCopies.Prefix + group, topic) };
        while (await StoreCallRunner.ReadAsync(RequiredStore, query).ConfigureAwait(false) is var page
            && page.Next > query.From)
        {
            foreach (var defect in page.DeadLetters!.Defects) LogDamagedDeadLetter(defect);
            foreach (var copy in page.DeadLetters.Messages) yield return copy;
            query = query with { From = page.Next };
        }
    }
}
