using FloodActors.Wire;

namespace FloodActors.Deduplication;

/// <summary>
/// Keeps the ids of only the newest <c>recentCount</c> messages that have a nonce, and recognizes older ones by origin
/// and nonce. Peers announce only ids, so that count should cover what a peer has in memory. The announcement of a
/// released id costs a request, and the response is discarded as a duplicate.
/// <para>
/// Nonces are not authenticated, so a peer can forge those that an origin is about to use. A nonce therefore counts
/// only for a message that was appended no later than one whose id has been released, and an id is not released if its
/// message claims a time in the future. Every newer message is judged by its id alone.
/// </para>
/// </summary>
internal sealed class NonceDeduplicator(int maxCount, long maxAgeMs, ulong salt, int recentCount)
    : ContentDeduplicator(maxCount, maxAgeMs, salt)
{
    private const long BytesPerReleasableId = 16;

    // A nonce is added when its message enters the log, but maxCount counts the messages that leave after it.
    private readonly NonceIntervals _nonces = new(maxCount + (2L * recentCount), salt);
    private Queue<ReleasableId> _releasable = new(); // the messages whose nonces are in _nonces, in log order
    private long _releasedUpToTicks = -1; // the latest append time of a message whose id has been released

    /// <inheritdoc/>
    public override long AllocatedBytes => base.AllocatedBytes + (_releasable.Capacity * BytesPerReleasableId);

    /// <inheritdoc/>
    public override void Clear()
    {
        base.Clear();
        _releasable = new Queue<ReleasableId>();
    }

    /// <inheritdoc/>
    public override void OnAppended(FloodMessage message)
    {
        if (message.Header is not { } header
            || NonceEnvelope.NonceOf(header, message.Kind, message.Encoded.Span) is not { } nonce
            || MessageHeader.AppendedAt(header) is not { } appendedTicks
            || !_nonces.TryAdd(message.Author.Incarnation, nonce)) return;
        if (_releasable.Count == _releasable.Capacity)
            LargeAllocation.Run(() => _releasable.EnsureCapacity(_releasable.Count + 1));
        _releasable.Enqueue(new ReleasableId(Ids.Find(message.Id), (uint)message.Id.Low, appendedTicks));
        if (_releasable.Count > recentCount) Release(_releasable.Dequeue(), message.ReceivedTicks);
    }

    /// <inheritdoc/>
    public override void RestoreIfReleased(in ReceivedRecord entry, long now)
    {
        if (_releasedUpToTicks >= 0 && MessageHeader.AppendedAt(entry.Header.Span) <= _releasedUpToTicks
            && NonceEnvelope.NonceOf(entry.Header.Span, entry.Kind, entry.Body.Span) is { } nonce
            && _nonces.Contains(entry.Author.Incarnation, nonce)) TryAdd(entry.Id, NoPosition, now, out _);
    }

    /// <summary>Removes an id from the table if that is safe. Otherwise the id ages like any other.</summary>
    private void Release(ReleasableId id, long nowTicks)
    {
        // If the id has already been evicted, its slot is free or holds another id.
        if (!Ids.IsAgeing(id.Slot) || (uint)Ids.KeyOf(id.Slot).Low != id.LowBits || id.AppendedTicks > nowTicks) return;
        _releasedUpToTicks = Math.Max(_releasedUpToTicks, id.AppendedTicks);
        Ids.Remove(id.Slot);
    }

    private readonly record struct ReleasableId(int Slot, uint LowBits, long AppendedTicks);
}
