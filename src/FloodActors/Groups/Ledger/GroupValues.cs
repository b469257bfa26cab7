using FloodActors.Groups.Records;

namespace FloodActors.Groups.Ledger;

/// <summary>The replicated values of all groups at one moment. Any thread may read them.</summary>
/// <param name="keyChanges">The node's count of key changes at that moment.</param>
/// <param name="values">The values.</param>
internal sealed class GroupValues(long keyChanges, FloodMessage[] values)
{
    private readonly Dictionary<string, FloodMessage> _byKey = values.ToDictionary(value => value.Key!);

    public long KeyChanges => keyChanges;

    public IReadOnlyList<FloodMessage> All => values;

    /// <summary>The groups and singleton tasks that have a checkpoint. A singleton task has no topic.</summary>
    public IReadOnlyDictionary<(string? Topic, string Group), GroupProgress> Progress =>
        field ??= GroupProgress.Load(values);

    /// <summary>The messages of which any group has a replicated dead letter or postponed copy.</summary>
    public IEnumerable<MessageId> CopiedIds => Copies.SelectMany(ofGroup => ofGroup).Select(copy => copy.Id);

    private ILookup<string, (MessageId Id, bool IsDeadLetter)> Copies => field ??= (
        from key in _byKey.Keys
        let id = ConsumerGroupKeyFormat.MessageIn(key) ?? ConsumerGroupKeyFormat.PostponedIn(key)
        where id is not null
        select (Key: key, Id: id.Value)).ToLookup(
            copy => ConsumerGroupKeyFormat.HashIn(copy.Key),
            copy => (copy.Id, ConsumerGroupKeyFormat.IsDeadLetter(copy.Key)));

    /// <summary>Returns a group's replicated dead letters and postponed messages, which outlive the log.</summary>
    public IEnumerable<(MessageId Id, bool IsDeadLetter)> CopiesOf(string topic, string group) =>
        Copies[ConsumerGroupKeyFormat.Hash(topic, group)];

    /// <summary>Whether the group with a <see cref="ConsumerGroupKeyFormat.Hash"/> has such a copy.</summary>
    public bool HasCopy(string hash, MessageId id) => _byKey.ContainsKey(ConsumerGroupKeyFormat.DeadLetter(hash, id))
        || _byKey.ContainsKey(ConsumerGroupKeyFormat.Postponed(hash, id));

    /// <summary>Returns the value that an operator's last deletion of a group has left, or null.</summary>
    public FloodMessage? DeletionOf(string? topic, string group) =>
        _byKey.GetValueOrDefault(ConsumerGroupKeyFormat.Deletion(ConsumerGroupKeyFormat.Hash(topic, group)));

    /// <summary>Returns the messages that a group had finished or ended when it was last deleted.</summary>
    public MessageIdRangeSet FinishedAtDeletion(string topic, string group)
    {
        try
        {
            return DeletionOf(topic, group) is { } value
                && GroupValueDto.Parse(value.Key!, value.Body.Span).Deleted is { } finished
                    ? MessageIdRangeSet.Decode(finished) : new();
        }
        catch (InvalidDataException)
        {
            // An invalid value finishes nothing. The group's members count and log it.
            return new();
        }
    }
}
