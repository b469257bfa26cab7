using FloodActors.Storage;

namespace FloodActors;

/// <summary>Reads the rows of one dead-letter queue in a store.</summary>
internal sealed class DeadLetterRows(IMessageStore store, DeadLetterQuery queue, Action<string> onDamaged)
{
    /// <summary>Describes all rows, or those with one message id.</summary>
    public async Task<IReadOnlyList<DeadLetterSummary>> SummarizeAsync(MessageId? message, DeadLetterDetail detail)
    {
        var query = new LogRangeQuery(0, long.MaxValue)
        {
            DeadLetters = queue with { IsMetadataOnly = true, Message = message, Detail = detail },
        };
        return (await StoreCallRunner.ReadAsync(store, query).ConfigureAwait(false)).DeadLetters!.Summaries;
    }

    /// <summary>Returns the intact entries of the given rows, by row number.</summary>
    public async Task<Dictionary<long, DeadLetterEntry>> ReadAsync(IReadOnlyCollection<long> numbers) =>
        (await SetAsideMessage.ReadAsync(store, queue with { Numbers = numbers }, onDamaged).ConfigureAwait(false))
            .ToDictionary(entry => entry.Number);
}
