using FloodActors.Wire;

namespace FloodActors.Deduplication;

/// <content>
/// Releases the id of a published message early, and recognizes the message by its origin and nonce from then on. Peers
/// announce only ids, so an id stays for as long as a peer is likely to have the message in memory. After that, an
/// announcement costs a request, and the response is discarded as a duplicate.
/// <para>
/// Nonces are not authenticated, so a peer can forge those that an origin is about to use. A nonce therefore counts
/// only for a message that was appended no later than one whose id has been released, and an id is not released if its
/// message claims a time in the future. Every newer message is judged by its id alone.
/// </para>
/// </content>
internal sealed partial class ContentDeduplicator
{
    private readonly NonceIntervals? _nonces;
    private readonly int _recentCount;
    private readonly Queue<ReleasableId> _releasable = new(); // the messages whose nonces are in _nonces, in log order
    private long _releasedUpToTicks = -1; // the latest append time of a message whose id has been released

    /// <inheritdoc/>
    public override void OnAppended(FloodMessage message)
    {
        if (_nonces is null || message.Header is not { } header
            || NonceEnvelope.NonceOf(header, message.Kind, message.Encoded.Span) is not { } nonce
            || MessageHeader.AppendedAt(header) is not { } appendedTicks
            || !_nonces.TryAdd(message.Author.Incarnation, nonce)) return;
        _releasable.Enqueue(new ReleasableId(_ids.Find(message.Id), (uint)message.Id.Low, appendedTicks));
        if (_releasable.Count > _recentCount) Release(_releasable.Dequeue(), message.ReceivedTicks);
    }

    /// <inheritdoc/>
    public override void RestoreIfReleased(in ReceivedRecord entry, long now)
    {
        if (_releasedUpToTicks >= 0 && MessageHeader.AppendedAt(entry.Header.Span) <= _releasedUpToTicks
            && NonceEnvelope.NonceOf(entry.Header.Span, entry.Kind, entry.Body.Span) is { } nonce
            && _nonces!.Contains(entry.Author.Incarnation, nonce)) TryAdd(entry.Id, NoPosition, now, out _);
    }

    /// <summary>Removes an id from the table if that is safe. Otherwise the id ages like any other.</summary>
    private void Release(ReleasableId id, long nowTicks)
    {
        _ids.PrefetchAfter(id.Slot);
        // If the id has already been evicted, its slot is free or holds another id.
        var key = _ids.KeyOf(id.Slot);
        if ((uint)key.Low != id.LowBits || _ids.Find(key) != id.Slot) return;
        if (_ids.IsPinned(id.Slot) || id.AppendedTicks > nowTicks) return;
        _releasedUpToTicks = Math.Max(_releasedUpToTicks, id.AppendedTicks);
        _ids.Remove(id.Slot);
    }

    private readonly record struct ReleasableId(int Slot, uint LowBits, long AppendedTicks);
}
