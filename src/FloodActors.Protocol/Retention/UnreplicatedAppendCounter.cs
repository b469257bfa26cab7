using FloodActors.Keys;
using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Storage;

namespace FloodActors.Retention;

/// <summary>
/// Counts local appends that no peer has acknowledged and that are not in the local store. A peer's cursor can pass a
/// message that the peer never received, because it skipped or does not accept that kind or size.
/// </summary>
/// <remarks>The library's own records are left out, because they are of no use without a peer.</remarks>
internal sealed class UnreplicatedAppendCounter(FloodLog log, StoredLog storedLog, KeyMap keys)
{
    // The log positions of locally published messages that a peer's cursor has moved past although the peer never
    // received them.
    private readonly SortedSet<long> _passed = [];
    private readonly SortedSet<long> _buffered = []; // unreplicated messages that remain only in a topic buffer
    private long _end; // some cursor has passed every position before this one
    private long _evicted; // unreplicated messages that have left memory
    private long _keysSet;
    private long _keysReplicated;
    private long _keyChangeAcked;
    // Once a peer acknowledges key change number Change, the first Set values written by this node count as replicated.
    private (long Change, long Set) _next;

    /// <summary>The number of unreplicated messages and keyed values.</summary>
    public long Count
    {
        get
        {
            var count = _evicted + _passed.Concat(_buffered).Count(position => position >= storedLog.Stored);
            if (!storedLog.HasStore || keys.Unsaved.Any) count += _keysSet - _keysReplicated;
            for (var position = Math.Max(_end, FirstUnstored); position < log.Next; position++)
                if (IsCounted(position)) count++;
            return count;
        }
    }

    /// <summary>The position of the oldest own message that no cursor has passed, or the end of the log.</summary>
    public long FirstUnacknowledged
    {
        get
        {
            _end = Math.Max(_end, log.First);
            while (_end < log.Next && !IsOwn(_end)) _end++;
            return _end;
        }
    }

    /// <summary>
    /// Returns the application's messages and keyed values from this node that no peer has acknowledged, stored or not.
    /// </summary>
    public IEnumerable<FloodMessage> Unacknowledged(Origin self)
    {
        for (var position = FirstUnacknowledged; position < log.Next; position++)
            if (IsCounted(position)) yield return log[position];
        if (!HasKeys) yield break;
        foreach (var entry in keys)
        {
            if (entry.Message is var value && value.Author.Incarnation == self.Incarnation
                && value.KeyChange > _keyChangeAcked && !ReservedTopics.Has(value.Header)) yield return value;
        }
    }

    /// <summary>
    /// Excludes the messages loaded from the store from the count, because an earlier run of this node appended them.
    /// </summary>
    public void Restore() => _end = log.Next;

    /// <summary>Records that a peer has acknowledged a range of the log.</summary>
    public void OnAck(Peer peer, long from, long to)
    {
        if (_passed.Count > 0 && from < to) RemoveReceived(peer, from, to);
        if (_buffered.Count > 0) _buffered.RemoveWhere(position => position >= from && position < to);
        for (var position = Math.Max(_end, log.First); position < to; position++)
            if (IsOwn(position) && !Has(peer, position, from) && IsCounted(position)) _passed.Add(position);
        _end = Math.Max(_end, to);
    }

    /// <summary>Records that this node has set or removed a key.</summary>
    public void OnKeySet(ReadOnlySpan<byte> header)
    {
        if (!ReservedTopics.Has(header)) _keysSet++;
    }

    /// <summary>True if some local keyed values are not known to be on any peer.</summary>
    public bool HasKeys => _keysReplicated < _keysSet;

    /// <summary>
    /// The key change number that a peer must acknowledge before more local values count as replicated. The target
    /// stays fixed until it is reached, because under continuous writes no peer ever has the very latest change.
    /// </summary>
    public long KeysUpTo => _next.Change;

    /// <summary>
    /// Records that a peer has all keyed values up to <see cref="KeysUpTo"/>, and sets the next target.
    /// </summary>
    public void OnKeysAcked() =>
        (_keyChangeAcked, _keysReplicated, _next) = (_next.Change, _next.Set, (keys.Changes, _keysSet));

    /// <summary>Records that all messages before a position leave memory.</summary>
    /// <param name="end">The position.</param>
    /// <param name="sentUpTo">Messages before this position are in flight to a peer and are assumed to arrive.</param>
    public void OnEvicted(long end, long sentUpTo)
    {
        if (end <= _end && _passed.Count == 0) return;
        for (var position = Math.Max(Math.Max(_end, sentUpTo), FirstUnstored); position < end; position++)
            if (IsCounted(position)) RecordEvicted(position);
        _end = Math.Max(_end, end);
        while (_passed.Count > 0 && _passed.Min is var oldest && oldest < end)
        {
            _passed.Remove(oldest);
            if (oldest >= storedLog.Stored) RecordEvicted(oldest);
        }
    }

    /// <summary>
    /// Records that a message was evicted from its topic's buffer after it had already left the shared log.
    /// </summary>
    public void OnEvicted(long position)
    {
        if (_buffered.Remove(position)) _evicted++;
    }

    private void RecordEvicted(long position)
    {
        if (log.TopicBuffers?.Has(log[position]) == true) _buffered.Add(position);
        else _evicted++;
    }

    private void RemoveReceived(Peer peer, long from, long to)
    {
        foreach (var position in _passed.GetViewBetween(from, to - 1).ToList())
            if (Has(peer, position, from)) _passed.Remove(position);
    }

    /// <summary>
    /// True if the peer has a message that its cursor has passed. <c>from</c> is the start of the range that was sent
    /// to the peer.
    /// </summary>
    private bool Has(Peer peer, long position, long from) =>
        log.IsKnown(position, peer.Slot) || (position >= from
            && (peer.AcceptsAll(log.BytesBetween(position, position + 1)) || peer.Accepts(log[position])));

    /// <summary>The first in-memory position that is not in the store.</summary>
    private long FirstUnstored => Math.Max(log.First, storedLog.Stored);

    private bool IsCounted(long position) => IsOwn(position) && !ReservedTopics.Has(log.HeaderOf(position));

    private bool IsOwn(long position) => log.MetadataOf(position).FirstSender == LogEntryMetadata.NoPeer;
}
