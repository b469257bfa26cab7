using FloodActors.Groups.Records;

namespace FloodActors.Groups.Ledger;

/// <summary>
/// Finds the copy that a consumer group keeps of a job that is dead-lettered or postponed (delayed until a later
/// attempt). The copy is a keyed value that is replicated to the other nodes. It remains after retention has deleted
/// the job's message from the log.
/// </summary>
internal static class JobCopies
{
    public static async Task<(FloodMessage Stored, GroupValueDto Value)?> FindAsync(
        Flood flood, string topic, string group, MessageId id) =>
        await FindAsync(flood, [(topic, group)], id).ConfigureAwait(false);

    /// <summary>
    /// Returns the topic of a message that any group keeps as a dead letter or as a postponed message; otherwise null.
    /// </summary>
    public static async Task<string?> FindTopicAsync(Flood flood, MessageId id) =>
        (await FindAsync(flood, await flood.Services.Ledger.AllAsync().ConfigureAwait(false), id)
            .ConfigureAwait(false))?.Value.Topic;

    /// <summary>
    /// Sets a cancellation flag in the copy that a consumer group keeps of a postponed job. The cancellation request
    /// itself is a log record, which retention can delete while the group has no member. Without the flag, a member
    /// that starts later would find only the copy, and would run the cancelled job.
    /// </summary>
    public static async Task MarkCancelledAsync(Flood flood, string topic, string group, MessageId id)
    {
        if (await FindAsync(flood, topic, group, id).ConfigureAwait(false)
            is not (var stored, { Postponed: { IsCancellationRequested: false } mirror } value)) return;
        await GroupValueDto.TopicOf(flood).AppendAsync(
            value with { Postponed = mirror with { IsCancellationRequested = true } },
            new AppendOptions { Key = stored.Key, Lifetime = stored.Lifetime }).OrThrow().ConfigureAwait(false);
    }

    private static async Task<(FloodMessage Stored, GroupValueDto Value)?> FindAsync(
        Flood flood, IEnumerable<(string Topic, string Group)> groups, MessageId id)
    {
        var keys = groups.Select(one => ConsumerGroupKeyFormat.Hash(one.Topic, one.Group)).SelectMany(hash =>
            (string[])[ConsumerGroupKeyFormat.DeadLetter(hash, id), ConsumerGroupKeyFormat.Postponed(hash, id)])
            .ToList();
        var stored = await flood.Invoke(node => keys.Select(key => node.State.Keys.LatestOf(GroupMessageDto.Topic, key))
            .FirstOrDefault(value => value is not null)).ConfigureAwait(false);
        try
        {
            return stored is null ? null : (stored, GroupValueDto.Parse(stored.Key!, stored.Body.Span));
        }
        catch (InvalidDataException)
        {
            // Treat a value that cannot be parsed as missing. It need not be reported here, because the consumer
            // group's members count and log such values.
            return null;
        }
    }
}
