using FloodActors.Wire;

namespace FloodActors.Peers;

/// <summary>The addressed messages that wait for one link, in FIFO order.</summary>
internal sealed class AddressedMessageQueue
{
    private readonly Queue<(byte[] Record, long Position, long KeyChange, ulong? Sender)> _queue = new();

    public int Count => _queue.Count;

    /// <summary>The accounted size of the queued records.</summary>
    public long Bytes { get; private set; }

    /// <summary>The sender and the key change of the first record. The queue must not be empty.</summary>
    public (ulong? Sender, long KeyChange) First => (_queue.Peek().Sender, _queue.Peek().KeyChange);

    /// <summary>Queues an encoded <see cref="AddressedRecord"/>.</summary>
    /// <param name="record">The record's body.</param>
    /// <param name="position">The record waits until the log has been sent up to this position.</param>
    /// <param name="keyChange">The record waits until the dirty keys up to this change have been sent.</param>
    /// <param name="sender">The incarnation of the first node on the record's path; null if it is unknown.</param>
    public void Enqueue(byte[] record, long position, long keyChange, ulong? sender)
    {
        _queue.Enqueue((record, position, keyChange, sender));
        Bytes += record.Length + LinkRecord.EntryOverheadBytes;
    }

    /// <summary>Dequeues the next record if the peer has been sent everything that must precede it.</summary>
    public bool TryDequeue(Peer peer, out byte[] record)
    {
        var isReady = _queue.TryPeek(out var next) && next.Position <= peer.Cursor.Sent
            && peer.DirtyKeys?.HasSent(next.KeyChange) != false;
        record = next.Record;
        if (isReady) Bytes -= _queue.Dequeue().Record.Length + LinkRecord.EntryOverheadBytes;
        return isReady;
    }
}
