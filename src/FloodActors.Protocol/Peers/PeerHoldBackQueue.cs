using System.Diagnostics.CodeAnalysis;
using FloodActors.Wire;

namespace FloodActors.Peers;

/// <summary>
/// The hold-back queue for one peer. When the peer announces a message that has not arrived, everything after that
/// announcement waits here. The class also counts the bytes of the peer's messages that are buffered outside the queue.
/// </summary>
internal sealed class PeerHoldBackQueue
{
    private readonly Queue<ReceivedBatch> _batches = new();
    private ReceivedBatch? _last;

    /// <summary>The number of this peer's batches that are held back until earlier messages arrive.</summary>
    public int Length => _batches.Count;

    /// <summary>
    /// The size in bytes, including overhead, of the batches that are held back. The sender's
    /// <see cref="InFlightBatches"/> limits this size.
    /// </summary>
    public long OrderedBytes { get; private set; }

    /// <summary>
    /// The bytes of this peer's messages that arrived out of log order and are buffered outside the queue: requested
    /// messages, and messages forwarded ahead of their predecessors. They share one limit with
    /// <see cref="OutstandingMessageRequests.PendingBytes"/>.
    /// </summary>
    public long OutOfOrderBytes { get; set; }

    /// <summary>The number of bytes that the peer may have in flight to this node, as of its last batch.</summary>
    public int Window { get; private set; }

    /// <summary>The messages requested from the peer.</summary>
    public OutstandingMessageRequests Wants { get; } = new();

    /// <summary>The local log position of the last message that the peer announced, if it was in the log.</summary>
    public long LastAnnouncedPosition { get; set; }

    /// <summary>Where the next scan for overdue messages begins. No earlier id needs a request to this peer.</summary>
    public QueuedIdPosition ScanStart { get; set; }

    /// <summary>The position after the last queued record.</summary>
    public QueuedIdPosition End => _batches.Count == 0 ? default : new QueuedIdPosition(_last, _last!.Count, Id: 0);

    /// <summary>
    /// Enumerates the message ids that the peer announced in the queued batches and that have not been processed yet,
    /// with the announced message sizes and their positions.
    /// </summary>
    public IEnumerable<(MessageId Id, int Size, QueuedIdPosition Position)> PendingIds(QueuedIdPosition start = default)
    {
        foreach (var batch in _batches)
        {
            if (start.Batch is not null && batch != start.Batch) continue;
            // The queue may have moved past the start.
            var (i, n) = (start.Entry, start.Id).CompareTo((batch.Next, batch.NextId)) > 0
                ? (start.Entry, start.Id) : (batch.Next, batch.NextId);
            for (start = default; i < batch.Count; (i, n) = (i + 1, 0))
            {
                for (; batch.Entries[i].IsAnnouncement && n < batch.Entries[i].IdCount; n++)
                {
                    var id = batch.Entries[i].IdAt(n, out var size);
                    yield return (id, size, new QueuedIdPosition(batch, i, n));
                }
            }
        }
    }

    public void Add(ReceivedBatch batch)
    {
        Window = batch.Window;
        _batches.Enqueue(batch);
        _last = batch;
        Count(batch, 1);
    }

    /// <summary>
    /// Merges a batch that has no records left to process into the last queued batch, so that both are acknowledged
    /// together.
    /// </summary>
    public void Absorb(ReceivedBatch batch)
    {
        _last!.Seq = batch.Seq;
        _last.Push |= batch.Push;
    }

    public bool TryPeek([MaybeNullWhen(false)] out ReceivedBatch batch) => _batches.TryPeek(out batch);

    public void RemoveFirst()
    {
        if (_batches.Peek() == ScanStart.Batch) ScanStart = default;
        Count(_batches.Dequeue(), -1);
    }

    public void Clear()
    {
        _batches.Clear();
        (OrderedBytes, ScanStart) = (0, default);
    }

    private void Count(ReceivedBatch batch, int sign)
    {
        OrderedBytes += sign * InFlightBatches.BatchOverhead;
        for (var i = 0; i < batch.Count; i++)
            if (batch.Entries[i].IsOrdered) OrderedBytes += sign * InFlightBatches.WeightOf(batch.Entries[i]);
    }
}

/// <summary>The position of an announced id in a <see cref="PeerHoldBackQueue"/>. The default is the head.</summary>
/// <param name="Batch">The queued batch.</param>
/// <param name="Entry">The index of the record in the batch.</param>
/// <param name="Id">The index of the id in the record.</param>
internal readonly record struct QueuedIdPosition(ReceivedBatch? Batch, int Entry, int Id);
