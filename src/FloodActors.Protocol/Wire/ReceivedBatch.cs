using System.Numerics;
using System.Runtime.CompilerServices;

namespace FloodActors.Wire;

/// <summary>
/// The records of one frame, passed from a link to the node. The link reuses the batch after it is processed. Drivers
/// may derive from this class.
/// </summary>
internal class ReceivedBatch
{
    /// <summary>The initial and minimum length of the array of records.</summary>
    private const int MinCapacity = 4;

    /// <summary>.NET allocates objects from 85,000 bytes on the large object heap.</summary>
    private const int MaxSmallArrayBytes = 84_000;

    /// <summary>
    /// The minimum memory saving, in bytes, for which entries are copied out of a frame's buffer so that the buffer can
    /// be released.
    /// </summary>
    private const int SmallFrame = 256;

    public ReceivedRecord[] Entries = new ReceivedRecord[MinCapacity];
    public int Count;

    /// <summary>The source frame. Entry bodies and headers are slices of its buffer.</summary>
    public Frame? Frame;

    public long Seq;
    public int Size;
    public bool Push;

    /// <summary>The bytes that the peer may have in flight to this node.</summary>
    public int Window;

    /// <summary>True if the batch contains anything other than ordinary messages in log order.</summary>
    public bool HasControlRecords;

    /// <summary>The index of the next entry to process.</summary>
    public int Next;

    /// <summary>
    /// If the next record is a list of announced message ids, how many of those ids have already been processed.
    /// </summary>
    public int NextId;

    /// <summary>The number of entries removed by <see cref="Compact"/>.</summary>
    public int Dropped { get; private set; }

    public ReadOnlySpan<ReceivedRecord> Span => Entries.AsSpan(0, Count);

    /// <summary>
    /// True if the batch still has unprocessed records that must be applied in the sender's log order.
    /// </summary>
    public bool HasOrderedRecords
    {
        get
        {
            for (var i = Next; i < Count; i++)
                if (NeedsOrdering(Entries[i])) return true;
            return false;
        }
    }

    public void Add(in ReceivedRecord entry) => Add() = entry;

    /// <summary>Adds an empty entry, to be filled in.</summary>
    public ref ReceivedRecord Add()
    {
        if (Count == Entries.Length) Grow();
        return ref Entries[Count++];
    }

    /// <summary>Removes the last entry.</summary>
    public ReceivedRecord RemoveLast()
    {
        var last = Entries[--Count];
        Entries[Count] = default;
        return last;
    }

    /// <summary>
    /// Reduces the memory of a batch that is held back for causal ordering. Only the unprocessed records that must wait
    /// are kept.
    /// <para>
    /// If they use little of the frame's buffer, they are copied and the buffer is released. Otherwise a peer could pin
    /// a lot of memory with mostly unneeded frames.
    /// </para>
    /// </summary>
    public void Compact()
    {
        var (kept, bytes) = (0, 0L);
        for (var i = Next; i < Count; i++)
        {
            ref var entry = ref Entries[i];
            if (!NeedsOrdering(entry)) continue;
            if (!entry.OwnsBody) bytes += entry.Body.Length + entry.Header.Length;
            if (kept < i) Entries[kept] = entry;
            kept++;
        }
        Array.Clear(Entries, kept, Count - kept);
        (Dropped, Count, Next) = (Dropped + Count - kept, kept, 0);
        if (Entries.Length > Math.Max(2 * kept, MinCapacity)) Array.Resize(ref Entries, Math.Max(kept, MinCapacity));
        if (Frame?.Bytes is { } memory && memory.Length > (2 * bytes) + SmallFrame) DetachFromFrame();
    }

    public void Clear()
    {
        Array.Clear(Entries, 0, Count);
        (Frame, Count, Next, NextId, HasControlRecords, Dropped) = (null, 0, 0, 0, false, 0);
    }

    private static bool NeedsOrdering(in ReceivedRecord entry) =>
        entry.IsOrdered && (!entry.IsAnnouncement || entry.IdCount > 0);

    // Doubles the array, but stays off the large object heap as long as possible. A link that holds batches back keeps
    // replacing their arrays, and large garbage stays in the working set until a full collection.
    private void Grow()
    {
        var maxSmall = MaxSmallArrayBytes / Unsafe.SizeOf<ReceivedRecord>();
        Array.Resize(
            ref Entries,
            Count < maxSmall ? Math.Min(2 * Count, maxSmall) : (int)BitOperations.RoundUpToPowerOf2(2 * (uint)Count));
    }

    /// <summary>Copies the entries' data out of the frame and releases the frame.</summary>
    private void DetachFromFrame()
    {
        foreach (ref var entry in Entries.AsSpan(0, Count))
        {
            if (entry.OwnsBody) continue;
            (entry.Body, entry.OwnsBody) = (entry.Body.ToArray(), true);
            if (!entry.Header.IsEmpty) entry.Header = entry.Header.ToArray();
        }
        Frame = null;
    }
}

/// <summary>
/// Describes a batch that the node is holding back for causal ordering. The link needs these fields for flow control,
/// while the node keeps the batch itself.
/// </summary>
internal readonly record struct HeldBackBatchInfo(long Seq, int Size, int Count, bool Push)
{
    public HeldBackBatchInfo(ReceivedBatch batch) : this(batch.Seq, batch.Size, batch.Count + batch.Dropped, batch.Push)
    {
    }
}
