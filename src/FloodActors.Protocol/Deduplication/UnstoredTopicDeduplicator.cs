using System.Collections;

namespace FloodActors.Deduplication;

/// <summary>
/// The content ids of a node whose store leaves out some topics. One bit for each id says whether its message was left
/// out, so the node knows that for as long as it knows the id.
/// </summary>
internal sealed class UnstoredTopicDeduplicator(int maxCount, long maxAgeMs, ulong salt, TopicRules topics)
    : ContentDeduplicator(maxCount, maxAgeMs, salt)
{
    private readonly BitArray _isUnstored = new(0); // by slot

    /// <inheritdoc/>
    public override void OnAppended(FloodMessage message)
    {
        if (_isUnstored.Length <= Capacity) _isUnstored.Length = Capacity + 1;
        _isUnstored[Ids.Find(message.Id)] = topics.IsUnstored(message.Header);
    }

    /// <inheritdoc/>
    public override bool IsUnstored(in MessageId id) => IsUnstored(Ids.Find(id));

    /// <inheritdoc/>
    public override bool TryForgetUnstored(in MessageId id)
    {
        var slot = Ids.Find(id);
        if (!IsUnstored(slot) || Ids.IsPinned(slot)) return false;
        Ids.Remove(slot);
        return true;
    }

    private bool IsUnstored(int slot) =>
        slot != ExpiringLruTable.None && slot < _isUnstored.Length && _isUnstored[slot];
}
