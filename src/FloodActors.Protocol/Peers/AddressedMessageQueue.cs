using FloodActors.Wire;

namespace FloodActors.Peers;

/// <summary>The addressed messages that wait for one link, in FIFO order.</summary>
/// <remarks>
/// An overloaded FIFO queue would send only messages that are about to expire. After a message has expired here, the
/// queue therefore also sheds the late ones, until it has shed none for one timeout. Messages with a longer timeout
/// than the missed one are exempt, so that an impatient caller cannot make them fail.
/// </remarks>
internal sealed class AddressedMessageQueue
{
    /// <summary>How long the result of <see cref="IsCongested"/> is reused, to save scans of the queue.</summary>
    private const int CongestionCheckMs = 50;

    private readonly Queue<Entry> _queue = new();
    private readonly HashSet<ulong> _relayedHashes = [];
    private (long MissedTimeoutMs, long Until) _overload;
    private (bool IsCongested, long Until) _lastCheck;
    private long _graceUntil;

    public int Count => _queue.Count;

    /// <summary>The accounted size of the queued records.</summary>
    public long Bytes { get; private set; }

    /// <summary>When a message was last dropped because the queue was full.</summary>
    public long OverflowedAt { get; set; } = long.MinValue;

    /// <summary>The sender and the key change of the first record. The queue must not be empty.</summary>
    public (ulong? Sender, long KeyChange) First => (_queue.Peek().Sender, _queue.Peek().KeyChange);

    /// <summary>True if a message with this <see cref="AddressedMessageTicket.RelayedHash"/> is waiting.</summary>
    public bool HasRelayed(ulong hash) => _relayedHashes.Contains(hash);

    /// <summary>Queues an encoded <see cref="AddressedRecord"/>.</summary>
    /// <param name="record">The record's body.</param>
    /// <param name="position">The record waits until the log has been sent up to this position.</param>
    /// <param name="keyChange">The record waits until the dirty keys up to this change have been sent.</param>
    /// <param name="sender">The incarnation of the first node on the record's path; null if it is unknown.</param>
    /// <param name="ticket">The message's ticket; null if the message has no known deadline.</param>
    public void Enqueue(byte[] record, long position, long keyChange, ulong? sender, AddressedMessageTicket? ticket)
    {
        var entry = new Entry(record, position, keyChange, sender, ticket);
        _queue.Enqueue(entry);
        Bytes += entry.Bytes;
        if (ticket is not null) (ticket.Queue, ticket.SentAt) = (this, null);
        if (ticket?.RelayedHash is { } hash) _relayedHashes.Add(hash);
    }

    /// <summary>Dequeues the next record if the peer has been sent everything that must precede it.</summary>
    public bool TryDequeue(Peer peer, long now, out LinkRecord record)
    {
        record = default;
        if (!_queue.TryPeek(out var next) || !next.IsReady(peer)) return false;
        record = next.ToRecord(peer, now);
        RemoveFirst();
        if (next.Ticket?.Queue == this) next.Ticket.SentAt = now;
        next.Ticket?.IsRetry = true;
        return true;
    }

    /// <summary>Drops the first records while <see cref="Sheds"/> applies to them. Returns their number.</summary>
    public int Shed(Peer peer, long now)
    {
        var before = Count;
        while (_queue.TryPeek(out var next) && next.Ticket is { } ticket && now > ticket.LateAt)
        {
            // Shedding cannot shorten a wait for the log or for values, so the queue gets time to drain after one.
            if (!next.IsReady(peer)) _graceUntil = Math.Max(_graceUntil, now + (ticket.TimeoutMs / 2));
            if (!Sheds(ticket, now)) break;
            RemoveFirst();
            if (ticket.Queue == this) ticket.Queue = null;
        }
        return before - Count;
    }

    /// <summary>Returns true, and begins or extends an overload, if the message must not be sent now.</summary>
    public bool Sheds(AddressedMessageTicket ticket, long now)
    {
        if (now <= ticket.LateAt) return false;
        if (now > _overload.Until) _overload = default;
        if (now <= ticket.ExpiresAt && (ticket.TimeoutMs > _overload.MissedTimeoutMs || !IsCongested(now)))
            return false;
        // Drop a relayed retry without declaring an overload, because its first copy has probably arrived in time. That
        // does not hold if the queue has recently overflowed.
        if (ticket is { RelayedHash: not null, IsRetry: true } && OverflowedAt < now - ticket.TimeoutMs) return true;
        if (ticket.TimeoutMs >= _overload.MissedTimeoutMs) _overload = (ticket.TimeoutMs, now + ticket.TimeoutMs);
        return true;
    }

    /// <summary>
    /// True if shedding would shorten the wait. False if the queue is short, or most messages are exempt.
    /// </summary>
    private bool IsCongested(long now)
    {
        if (now < _graceUntil) return false;
        if (now < _lastCheck.Until) return _lastCheck.IsCongested;
        long bytes = 0;
        foreach (var entry in _queue)
            if (entry.Ticket?.TimeoutMs <= _overload.MissedTimeoutMs) bytes += entry.Bytes;
        _lastCheck = (bytes > Math.Max(Bytes / 2, AddressedRecord.MaxBodyBytes), now + CongestionCheckMs);
        return _lastCheck.IsCongested;
    }

    private void RemoveFirst()
    {
        var entry = _queue.Dequeue();
        Bytes -= entry.Bytes;
        if (entry.Ticket?.RelayedHash is { } hash) _relayedHashes.Remove(hash);
    }

    private readonly record struct Entry(
        byte[] Record, long Position, long KeyChange, ulong? Sender, AddressedMessageTicket? Ticket)
    {
        public long Bytes => Record.Length + LinkRecord.EntryOverheadBytes;

        public bool IsReady(Peer peer) => Position <= peer.Cursor.Sent && peer.DirtyKeys?.HasSent(KeyChange) != false;

        public LinkRecord ToRecord(Peer peer, long now) =>
            Ticket is { } ticket && AddressedRecord.HasRelay(Record)
                && peer.Capabilities.Has(LinkFeatures.RelayDeadlines)
                ? ticket.DeadlineAt(now).ToRecord(Record) : new LinkRecord(RecordType.Addressed, null, Record);
    }
}
