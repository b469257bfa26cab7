using FloodActors.Storage;

namespace FloodActors;

/// <summary>
/// The common part of the dead-letter queues of groups, subscriptions and store files. Operations work on the summaries
/// of the dead letters, and read only the messages that they need.
/// </summary>
internal abstract class DeadLetterQueue : IDeadLetterQueue
{
    private const int RowsPerRead = 200;

    /// <summary>The rows to which <see cref="DeadLetterSummary.Number"/> refers.</summary>
    protected abstract DeadLetterRows Rows { get; }

    public Task<IReadOnlyList<DeadLetteredMessage>> ListAsync(CancellationToken cancellation = default) =>
        ListAsync(int.MaxValue, cancellation);

    public async Task<IReadOnlyList<DeadLetteredMessage>> ListAsync(int limit, CancellationToken cancellation = default)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(limit);
        var all = await CancellableWait.Run(() => SummarizeAsync(null, DeadLetterDetail.Metadata), cancellation)
            .ConfigureAwait(false);
        var oldest = await ReadAsync([.. all.OrderBy(DeadLetterCursor.KeyOf)], limit, cancellation)
            .ConfigureAwait(false);
        return oldest.ConvertAll(dead =>
        {
            var (reason, exception) = DeadLetterReason.Split(dead.Summary.StoredReason);
            return new DeadLetteredMessage(dead.Message, reason, dead.Summary.Attempts, dead.Summary.Since)
            {
                ExceptionDetails = exception, LastFailure = dead.Summary.LastFailure,
            };
        });
    }

    public async Task<int> CountAsync(CancellationToken cancellation = default) =>
        (await CancellableWait.Run(() => IdsAsync(null), cancellation).ConfigureAwait(false)).Count;

    public Task<int> RetryAsync(MessageId? message = null, CancellationToken cancellation = default) =>
        ChangeAsync(message is { } id ? [id] : null, discards: false, cancellation);

    public Task<int> DiscardAsync(MessageId? message = null, CancellationToken cancellation = default) =>
        ChangeAsync(message is { } id ? [id] : null, discards: true, cancellation);

    /// <summary>Retries or discards the given dead letters, or all for null. Returns how many there were.</summary>
    public async Task<int> ChangeAsync(HashSet<MessageId>? ids, bool discards, CancellationToken cancellation = default)
    {
        var found = (await CancellableWait.Run(() => IdsAsync(ids?.Count == 1 ? ids.First() : null), cancellation)
            .ConfigureAwait(false)).FindAll(id => ids?.Contains(id) ?? true);
        if (found.Count == 0) return 0;
        var change = discards ? DeadLetterCause.None : DeadLetterCause.Asked;
        // A damaged row may have lost its id, so a change of all rows does not list them.
        await CancellableWait.Run(() => ApplyAsync(ids is null ? null : found.ToHashSet(), change), cancellation)
            .ConfigureAwait(false);
        return found.Count;
    }

    /// <summary>Reads messages and whole reasons in order, up to a limit. Omits damaged and deleted ones.</summary>
    public async Task<List<(DeadLetterSummary Summary, FloodMessage Message)>> ReadAsync(
        List<DeadLetterSummary> summaries, int limit, CancellationToken cancellation)
    {
        var read = new List<(DeadLetterSummary, FloodMessage)>();
        for (var next = 0; next < summaries.Count && read.Count < limit;)
        {
            var batch = summaries.Skip(next).Take(Math.Min(RowsPerRead, limit - read.Count)).ToList();
            next += batch.Count;
            var numbers = batch.Select(one => one.Number).OfType<long>().ToList();
            var stored = numbers.Count == 0 ? []
                : await CancellableWait.Run(() => Rows.ReadAsync(numbers), cancellation).ConfigureAwait(false);
            foreach (var one in batch)
            {
                // The store may have reused the number of a deleted row.
                var (message, reason) =
                    one.Number is { } number && stored.TryGetValue(number, out var row) && row.Message!.Id == one.Id
                        ? (row.Message, row.Reason) : one.InMemory?.Invoke() ?? (null, "");
                if (message is not null) read.Add((one with { StoredReason = reason }, message));
            }
        }
        return read;
    }

    /// <summary>Describes all dead letters, or those with one message id, in any order.</summary>
    public abstract Task<IReadOnlyList<DeadLetterSummary>> SummarizeAsync(MessageId? message, DeadLetterDetail detail);

    /// <summary>Returns the id of each dead letter, or of each one with the given id.</summary>
    protected virtual async Task<List<MessageId>> IdsAsync(MessageId? message) =>
        [.. (await SummarizeAsync(message, DeadLetterDetail.Identity).ConfigureAwait(false)).Select(one => one.Id)];

    /// <summary>Retries or discards dead letters.</summary>
    /// <param name="ids">The dead letters' message ids; null selects the whole queue.</param>
    /// <param name="change">
    /// <see cref="DeadLetterCause.Asked"/> requests a retry, and <see cref="DeadLetterCause.None"/> discards.
    /// </param>
    protected abstract Task ApplyAsync(IReadOnlySet<MessageId>? ids, DeadLetterCause change);
}
