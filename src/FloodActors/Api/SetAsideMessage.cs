using FloodActors.Storage;

namespace FloodActors;

/// <summary>A message in the dead-letter queue of a durable subscription.</summary>
/// <param name="Message">The message.</param>
/// <param name="Reason">The reason for the failure.</param>
/// <param name="Attempts">The number of delivery attempts; 0 if the message was undecodable.</param>
/// <param name="Since">When the message was dead-lettered, by this node's clock.</param>
internal sealed record SetAsideMessage(FloodMessage Message, string Reason, int Attempts, DateTimeOffset Since)
{
    /// <inheritdoc cref="DeadLetteredMessage.ExceptionDetails"/>
    public string? ExceptionDetails { get; init; }

    /// <summary>The message of the innermost exception; null if there is none, or if the reason quotes it.</summary>
    internal string? InnerError { get; init; }

    /// <summary>When the message last failed, in UTC ticks; 0 for a failure that is not stored yet.</summary>
    internal long LastFailureTicks { get; init; }

    internal DateTimeOffset LastFailure =>
        LastFailureTicks > 0 ? new DateTimeOffset(LastFailureTicks, TimeSpan.Zero) : Since;

    /// <summary>The reason and the exception in their stored form.</summary>
    internal string StoredReason => DeadLetterReason.Join(Reason, InnerError, ExceptionDetails);

    internal static SetAsideMessage Of(DeadLetterEntry entry) => Of(
        entry.Message!, entry.Reason, entry.Attempts,
        // Use the current time for a dead letter without a timestamp. Such a dead letter is not yet stored, so it was
        // added moments ago.
        entry.Ticks > 0 ? new DateTimeOffset(entry.Ticks, TimeSpan.Zero) : DateTimeOffset.UtcNow) with
    {
        LastFailureTicks = entry.LastFailureTicks,
    };

    internal static SetAsideMessage Of(FloodMessage message, string storedReason, int attempts, DateTimeOffset since)
    {
        var (reason, exception) = DeadLetterReason.Split(storedReason);
        return new(message, reason, attempts, since)
        {
            InnerError = DeadLetterReason.InnerErrorOf(storedReason), ExceptionDetails = exception,
        };
    }

    /// <summary>
    /// Reads the intact entries. A description of each damaged entry goes to <paramref name="onDamaged"/>.
    /// </summary>
    internal static async Task<IReadOnlyList<DeadLetterEntry>> ReadAsync(
        IMessageStore store, DeadLetterQuery query, Action<string> onDamaged)
    {
        var all = new List<DeadLetterEntry>();
        for (var from = 0L; ;)
        {
            var page = await StoreCallRunner
                .ReadAsync(store, new LogRangeQuery(from, long.MaxValue) { DeadLetters = query })
                .ConfigureAwait(false);
            foreach (var defect in page.DeadLetters!.Defects) onDamaged(defect);
            if (page.DeadLetters.Messages is not { Count: > 0 } found) return all;
            all.AddRange(found);
            from = page.Next;
        }
    }
}
