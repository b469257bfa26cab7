using FloodActors.Deduplication;
using FloodActors.Ingest;
using FloodActors.Keys;
using FloodActors.Log;
using FloodActors.Retention;
using FloodActors.Storage;
using FloodActors.Subscriptions;

namespace FloodActors.Durability;

/// <summary>
/// Collects the changes that are not yet in the store: new log entries and the state that changed with them. Each batch
/// is written atomically, so the store is always consistent.
/// </summary>
/// <remarks>
/// SQLite writes at least one page for each changed table. Offsets, checkpoints and sequence ranges may be a second
/// stale, so only full batches include them. After a restart, missing sequence ranges are rebuilt from the newest ids.
/// </remarks>
internal sealed class StoreWriteBuffer(
    StoredLog storedLog, FloodLog log, KeyMap keys, SeenSet seen, ReplicationCheckpoints checkpoints,
    DurableSubscriptions subscribers, GapDetector gaps, PeerPositions peerPositions)
{
    /// <summary>
    /// After this many bytes of messages, the next write also saves offsets, checkpoints and sequence ranges (a full
    /// batch). The extra database pages are then a negligible share of the write.
    /// </summary>
    private const long FullBatchBytes = 64 << 10;

    /// <summary>
    /// The number of recent message ids that must be loaded at startup with <c>message-id = sequence</c>, even if fewer
    /// messages are loaded.
    /// <para>
    /// Deduplication ranges are saved only every <see cref="FullBatchBytes"/>, and the unsaved part is rebuilt from
    /// these ids. That many bytes cannot hold more messages than this.
    /// </para>
    /// </summary>
    internal const int MaxIdsWithoutRanges = (int)(FullBatchBytes / FloodMessage.Overhead);

    private readonly HashSet<(string, string?)> _names = []; // subscriptions known to the store
    private readonly HashSet<ulong> _unsavedOrigins = []; // origins with stored messages but unsaved sequence ranges
    private long _fullBatchEnd = storedLog.Stored;
    private long _batchEnd; // end of the log at the last batch

    /// <summary>The record that the next write saves, or null if the stored one is up to date.</summary>
    public DepartureRecord? UnsavedDeparture { get; set; }

    /// <summary>
    /// True if there are unsaved messages, keys, dead letters or new subscriptions. Unlike offsets and checkpoints,
    /// these cannot wait for the next periodic full write. See <see cref="BuildBatch"/>.
    /// </summary>
    public bool HasUrgentChanges => log.Next > storedLog.Stored || keys.Unsaved.Any
        || UnsavedDeparture is not null || (subscribers.CollectUnsaved()
        && (subscribers.DeadLetters.Unsaved.Count + subscribers.DeadLetters.Commands.Count > 0
            || HasNewNames(subscribers.Unsaved(1))));

    /// <summary>
    /// True if so many message bytes have been appended that the next write should also save subscription offsets,
    /// checkpoints and deduplication ranges.
    /// </summary>
    public bool NeedsFullBatch => log.BytesBetween(Math.Max(log.First, _fullBatchEnd), log.Next) >= FullBatchBytes;

    /// <summary>True if the store is up to date.</summary>
    public bool IsEmpty => log.Next == storedLog.End && !keys.Unsaved.Any && !checkpoints.HasUnsaved
        && !subscribers.CollectUnsaved() && !gaps.HasUnsavedLoss && !peerPositions.HasUnsaved
        && UnsavedDeparture is null;

    /// <summary>The size of the messages not yet written.</summary>
    public long Bytes => log.BytesBetween(Math.Max(log.First, storedLog.Stored), log.Next);

    /// <summary>
    /// The number of messages that were evicted from memory before they could be written, as of the last batch.
    /// </summary>
    public long Lost { get; private set; }

    /// <summary>
    /// The log position after the messages that were evicted from memory before they could be written.
    /// </summary>
    public long LostBefore { get; private set; }

    /// <summary>
    /// True once a message has been stored since this node started. The store then also contains the log epoch, which
    /// identifies the messages written by this run of the node.
    /// </summary>
    public bool HasStored { get; private set; }

    /// <summary>
    /// Marks pending changes as saved if they belong to topics that are configured not to be stored. Must not be called
    /// while a write is in progress.
    /// </summary>
    public void SkipUnstored()
    {
        if (!keys.Topics.HasUnstoredTopics) return;
        keys.Unsaved.SkipUnstored(keys.Changes);
        storedLog.SkipUnstored(keys.Topics);
    }

    /// <summary>
    /// After a restart, schedules a write of the deduplication ranges that were rebuilt from the most recent ids.
    /// <para>
    /// Without this write, new messages could displace those ids before the next restart. The ranges of an origin that
    /// has stopped publishing would then be lost.
    /// </para>
    /// </summary>
    public void Restore(RecoveredState stored)
    {
        if (!seen.UsesSequenceIds) return;
        foreach (var id in stored.Ids) _unsavedOrigins.Add(id.High);
        foreach (var message in stored.Recent) _unsavedOrigins.Add(message.Id.High);
    }

    /// <summary>
    /// Builds a batch of the unsaved changes. They remain unsaved until <see cref="OnSaved"/> is called.
    /// </summary>
    /// <param name="at">The current time.</param>
    /// <param name="isFull">True to also write subscription offsets, checkpoints and deduplication ranges.</param>
    public WriteBatch BuildBatch(MonotonicAndWallTime at, bool isFull = true)
    {
        // Messages may be evicted from memory while store writes are failing.
        var from = Math.Max(log.First, storedLog.Stored);
        LostBefore = from;
        Lost = from - storedLog.Stored - storedLog.UnstoredEvicted;
        var messages = MessagesFrom(from);
        gaps.OnStoring(messages);
        keys.Unsaved.BeginBatch();
        _batchEnd = log.Next;
        subscribers.CollectUnsaved();
        var offsets = subscribers.Unsaved(at.WallTicks);
        var first = messages.Length > 0 ? messages[0].Position : log.Next;
        return new WriteBatch
        {
            At = at,
            From = first,
            Messages = messages,
            // Count the messages before this batch that were skipped because their topic is not stored. If messages
            // were also lost, the two kinds cannot be told apart, so all evicted messages count as lost.
            Unstored = first - (Lost > 0 ? from : storedLog.End),
            End = keys.Topics.HasUnstoredTopics ? log.Next : 0,
            Epoch = storedLog.Epoch,
            Keys = keys.Unsaved.Entries,
            DeletedKeys = keys.Unsaved.Deleted,
            EvictedTombstones = keys.Unsaved.Evicted,
            ReplacesAllKeys = keys.Unsaved.NeedsRewrite,
            KeyWatermarks = keys.Watermarks,
            IsFull = isFull,
            Progress = gaps.TakeSnapshot(at.Now),
            SummarySnapshot = storedLog.Summary?.TakeSnapshot(log.Next),
            OffsetsCoverEnd = storedLog.OffsetsCoverEnd,
            PeerPositions = isFull ? peerPositions.TakeSnapshot(at.WallTicks) : null,
            Departure = UnsavedDeparture,
            Origins = isFull || _fullBatchEnd < log.DataStart ? OriginsOf(from) : [],
            Checkpoints = isFull ? [.. checkpoints.Unsaved] : [],
            // Include the offsets whenever the batch has a dead-lettered message. The message and the offset that moves
            // past it must be written atomically.
            Subscribers = isFull || HasNewNames(offsets) || subscribers.DeadLetters.Unsaved.Count > 0 ? offsets : [],
            DeadLetters =
            [
                .. subscribers.DeadLetters.Unsaved.Select(
                    deadLetter => deadLetter.Ticks > 0 ? deadLetter : deadLetter with { Ticks = at.WallTicks }),
            ],
            DeadLetterCommands = [.. subscribers.DeadLetters.Commands],
        };
    }

    /// <summary>Records that the batch has been written.</summary>
    public void OnSaved(WriteBatch writeBatch)
    {
        storedLog.End = _batchEnd;
        storedLog.PublishTimes.Add(writeBatch.Messages);
        if (writeBatch.Progress is not null) gaps.OnSnapshotSaved();
        if (writeBatch.SummarySnapshot is not null) storedLog.Summary!.OnSnapshotSaved();
        if (writeBatch.PeerPositions is not null) peerPositions.OnSnapshotSaved();
        if (writeBatch.Departure == UnsavedDeparture) UnsavedDeparture = null;
        storedLog.Stored = Math.Max(storedLog.Stored, _batchEnd);
        storedLog.UnstoredEvicted = 0;
        HasStored |= writeBatch.Messages.Count > 0;
        if (writeBatch.IsFull || writeBatch.Origins.Count > 0)
        {
            _fullBatchEnd = storedLog.Stored;
            _unsavedOrigins.Clear();
        }
        else
        {
            foreach (var message in writeBatch.Messages) _unsavedOrigins.Add(message.Id.High);
        }
        foreach (var offset in writeBatch.Subscribers)
            if (offset.UsedTicks == 0) _names.Remove((offset.Name, offset.Topic));
            else _names.Add((offset.Name, offset.Topic));
        keys.Unsaved.OnSaved(writeBatch);
        if (writeBatch.Checkpoints.Count > 0) checkpoints.OnSaved(writeBatch.Checkpoints);
        subscribers.OnSaved(writeBatch);
    }

    private FloodMessage[] MessagesFrom(long from)
    {
        var messages = new FloodMessage[log.Next - from];
        var count = 0;
        for (var position = from; position < log.Next; position++)
            if (!keys.Topics.IsUnstored(log[position].Header)) messages[count++] = log[position];
        return count == messages.Length ? messages : messages[..count];
    }

    /// <summary>Returns true if a subscription must be added to or deleted from the store.</summary>
    private bool HasNewNames(SubscriptionOffset[] offsets) =>
        Array.Exists(offsets, offset => offset.UsedTicks == 0 || !_names.Contains((offset.Name, offset.Topic)));

    /// <summary>
    /// Returns the sequence ranges that the store lacks, including those of stored messages that have since been
    /// evicted from memory.
    /// </summary>
    /// <param name="from">The position of the first unwritten message.</param>
    private List<OriginSequenceRanges> OriginsOf(long from)
    {
        if (!seen.UsesSequenceIds) return [];
        var (origins, before) = (new HashSet<ulong>(_unsavedOrigins), 0UL);
        for (var position = from; position < log.Next; position++)
        {
            // Consecutive messages usually have the same origin.
            if (log[position].Id.High != before) origins.Add(before = log[position].Id.High);
        }
        // Leave out publishing nodes that have since been evicted from the deduplication table, because they have no
        // ranges to save.
        return
        [
            .. origins.Select(origin => new OriginSequenceRanges(origin, seen.NumbersOf(origin)))
                .Where(known => known.Numbers.Count > 0),
        ];
    }
}
