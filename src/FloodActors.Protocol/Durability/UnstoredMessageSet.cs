using FloodActors.Deduplication;
using FloodActors.Log;
using FloodActors.Scheduling;

namespace FloodActors.Durability;

/// <summary>
/// Remembers the messages and keyed values that a topic rule keeps out of the store. A <c>Sync</c> request lists only
/// ids, and can arrive long after its message has left memory. The set needs no persistence, because a restarted node
/// does not know these messages at all.
/// </summary>
internal sealed class UnstoredMessageSet(FloodSettings settings, SeenSet seen, SharedNodeContext shared)
{
    private readonly TopicRules _topics = TopicRules.Of(settings);
    private readonly MessageNumberSet _sequenceIds = new(settings.SeenMaxOrigins);
    private readonly RecentMessageIdSet _values = new();

    /// <summary>Records a new keyed value or sequence id. <see cref="SeenSet"/> marks the content ids.</summary>
    public void OnAdded(FloodMessage message)
    {
        if (!_topics.IsUnstored(message.Header)) return;
        var id = message.Id;
        if (!MessageHeader.KeyOf(message.Header).IsEmpty) _values.Add(id, shared.Now);
        else if (seen.UsesSequenceIds) _sequenceIds.Add(id.High, (long)id.Low, (long)id.Low);
    }

    public bool Contains(in MessageId id) => _topics.HasUnstoredTopics
        && (seen.IsUnstored(id) || _sequenceIds.Contains(id.High, (long)id.Low) || _values.Contains(id));

    /// <inheritdoc cref="SeenSet.TryForgetUnstored"/>
    public bool TryForget(in MessageId id) => seen.TryForgetUnstored(id);
}
