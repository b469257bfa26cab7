using System.Buffers.Binary;
using System.Runtime.InteropServices;
using FloodActors.Storage;
using FloodActors.Wire;

namespace FloodActors.Ingest;

/// <content>Saves the version vector in the store, so that a restarted node finds the messages that it missed
/// while it was down. The snapshot has this format:
/// <code>
///   position     8 bytes, big-endian: the end of the log
///   last gap     8 bytes: the log position at which the last hole was found, or -1
///   last missed  8 bytes: see Subscribers.LastMissedAt
///   length       4 bytes: the length of the vector
///   vector       a progress record; GapsFollow means that a link had announced gaps
///   received     a progress record with the end of the backfill and, in place of the age, how many consecutive
///                messages the node has received up to the origin's highest; with the age 0, the number has no meaning;
///                ClockSetbackMs takes the place of gone
/// </code>
/// A message with the next number of its origin needs no new snapshot, because a restarted node counts the messages
/// after the snapshot.</content>
internal sealed partial class GapDetector
{
    private const int SnapshotHeader = (3 * sizeof(long)) + sizeof(int);

    /// <summary>
    /// The most downtime for which the node trusts its wall clock. Nodes that start together then report no loss for
    /// stored history, and a wrong clock can hide a loss only from a peer that started within this time.
    /// </summary>
    internal const long MaxTrustedDowntimeMs = 10_000;

    /// <summary>Added to a new <see cref="ClockSetbackMs"/>, so that clock drift rarely needs a snapshot.</summary>
    private const long SetbackMarginMs = 100;

    private readonly RecoverableLogTail _sinceSnapshot = new(settings, log);

    // Counts the version vector changes that a restarted node could not rebuild from its stored messages. Starts at 1
    // to force a first snapshot.
    private long _irregularChanges = 1;
    private long _savedChanges;
    private (long Changes, long Position, long At) _saving;
    private bool _isSaveUrgent;
    private bool _hasStore;
    private bool _hasRunBefore;
    private long? _lastStoredTicks; // when the newest message of the previous runs arrived
    private long _downtimeMs;
    private long _startTicks;
    private bool _wasInterrupted; // the last run was warned of gaps, but stopped before the version vector arrived
    private bool _hasHadVector;

    /// <summary>True if this node has detected missed messages and has not yet recorded that in its store.</summary>
    public bool HasUnsavedLoss => _isSaveUrgent;

    /// <summary>The most by which a stored receive time is too early, because the wall clock was set back.</summary>
    public long ClockSetbackMs { get; private set; }

    /// <summary>Compares the receive times of the next write's messages with the monotonic clock.</summary>
    public void OnStoring(ReadOnlySpan<FloodMessage> messages)
    {
        foreach (var message in messages)
        {
            var receivedAtMs = (message.ReceivedTicks - _startTicks) / TimeSpan.TicksPerMillisecond;
            var setbackMs = message.PublishedAtMs - receivedAtMs - 1; // both times are rounded
            if (setbackMs <= ClockSetbackMs) continue;
            ClockSetbackMs = Math.Min(setbackMs + SetbackMarginMs, VersionVectorProgressRecord.MaxValue);
            _irregularChanges++;
        }
    }

    /// <summary>
    /// Serializes the version vector (the highest sequence number seen from each publishing node) for the next store
    /// write. Returns null if the saved copy is still sufficient.
    /// </summary>
    /// <param name="now">The monotonic time of the write, in milliseconds.</param>
    public byte[]? TakeSnapshot(long now)
    {
        if (_irregularChanges == _savedChanges && _sinceSnapshot.IsRecoverable(now)) return null;
        _saving = (_irregularChanges, log.Next, now);
        var isInterrupted = (_wasInterrupted && !_hasHadVector)
            || peers.All.Exists(peer => peer.Gaps.InboundMayHaveGaps);
        var vector = new VersionVectorProgressRecord(
            isInterrupted ? ProgressRecordFlags.GapsFollow : ProgressRecordFlags.None, 0, VectorSince(0)).ToBytes();
        var received = new VersionVectorProgressRecord(ProgressRecordFlags.None, ClockSetbackMs,
        [
            .. _origins.Values.Where(static progress => progress.Received.Last == progress.Highest)
                .Select(static run => new VersionVectorEntry(run.Origin, run.BackfillEnd, run.Received.Count)),
        ]);
        var header = new byte[SnapshotHeader];
        BinaryPrimitives.WriteInt64BigEndian(header, log.Next);
        BinaryPrimitives.WriteInt64BigEndian(header.AsSpan(8), _lastGapAt);
        // Ranges of missing messages are not saved, so a restarted node treats any unfilled range as lost.
        BinaryPrimitives.WriteInt64BigEndian(header.AsSpan(16), IsPending ? long.MaxValue : subscribers.LastMissedAt);
        BinaryPrimitives.WriteInt32BigEndian(header.AsSpan(24), vector.Length);
        return [.. header, .. vector, .. received.ToBytes()];
    }

    /// <summary>Records that the last snapshot has been written.</summary>
    public void OnSnapshotSaved()
    {
        _savedChanges = _saving.Changes;
        _sinceSnapshot.Begin(_saving.Position, _saving.At);
        _isSaveUrgent &= _irregularChanges != _savedChanges;
    }

    /// <summary>
    /// Fills in <see cref="RecoveredState.UnloadedSinceProgress"/>. A store calls this method while it loads, because
    /// its first write may delete the messages.
    /// </summary>
    /// <param name="stored">The loaded state.</param>
    /// <param name="read">Reads a page of the stored log.</param>
    public static RecoveredState CountUnloaded(RecoveredState stored, Func<LogRangeQuery, LogRangePage> read)
    {
        if (stored.Progress is not { Length: >= SnapshotHeader } bytes) return stored;
        var (from, before) = (BinaryPrimitives.ReadInt64BigEndian(bytes), stored.Next - stored.Recent.Count);
        // The snapshot is damaged, or an earlier build that did not update it has used the store for a long time.
        if (from < Math.Max(0, before - SettingsTable.MaxCapacity)) return stored;
        Dictionary<ulong, long> counts = [];
        string? failure = null;
        try
        {
            while (from < before)
            {
                var page = read(new LogRangeQuery(from, before));
                foreach (var message in page.Messages)
                    CollectionsMarshal.GetValueRefOrAddDefault(counts, message.Author.Incarnation, out _)++;
                from = page.Next > from ? page.Next : before;
            }
        }
        catch (StoreIOException e)
        {
            failure = e.Message; // damaged messages must not prevent the start
        }
        return stored with { UnloadedSinceProgress = counts, CountFailure = failure };
    }

    /// <summary>
    /// Restores the version vector from the store. If an earlier build wrote the store, there is no snapshot, and the
    /// node is treated as starting for the first time.
    /// </summary>
    public void Restore(RecoveredState stored)
    {
        _hasStore = true;
        if (stored.Next > 0) (_lastStoredTicks, MissingUpToMs) = (stored.LastTicks, -1);
        if (stored.Progress is not { } bytes) return;
        var length = bytes.Length < SnapshotHeader ? -1 : BinaryPrimitives.ReadInt32BigEndian(bytes.AsSpan(24));
        if (length < 0 || length > bytes.Length - SnapshotHeader
            || VersionVectorProgressRecord.Read(bytes.AsSpan(SnapshotHeader, length)) is not { } vector
            || VersionVectorProgressRecord.Read(bytes.AsSpan(SnapshotHeader + length)) is not { } received)
        {
            // The snapshot is damaged, so any message may have been missed.
            subscribers.LastMissedAt = _lastGapAt = stored.Next;
            return;
        }
        var position = BinaryPrimitives.ReadInt64BigEndian(bytes);
        _lastGapAt = BinaryPrimitives.ReadInt64BigEndian(bytes.AsSpan(8));
        subscribers.LastMissedAt = Math.Min(stored.Next, BinaryPrimitives.ReadInt64BigEndian(bytes.AsSpan(16)));
        ClockSetbackMs = received.Gone;
        (_hasRunBefore, _wasInterrupted) = (true, vector.Flags.HasFlag(ProgressRecordFlags.GapsFollow));
        // Restore each entry with the age that it had in the snapshot, because the length of the downtime is unknown.
        foreach (var (origin, number, ageMs) in vector.Entries) Advance(Add(origin), number, -1 - ageMs);
        // A store that has left out messages does not have all that the node has received. Peers may supply them again.
        var hasAll = stored is { LostBefore: 0, State.Unstored: 0 } && !TopicRules.Of(settings).HasUnstoredTopics;
        foreach (var (origin, backfillEnd, count) in received.Entries)
        {
            if (Find(origin) is not { } progress) continue;
            progress.Received = new NumberRun(progress.Highest, hasAll ? count : 0);
            if (count > 0) OnBackfill(progress, backfillEnd);
        }
        if (stored is { Summary: { } summary, LostBefore: 0 }) AddDeletedNumbers(summary, received, stored.Next);
        foreach (var (origin, count) in stored.UnloadedSinceProgress) CountStored(origin, count);
        foreach (var message in stored.Recent.Where(message => message.Position >= position))
        {
            var progress = CountStored(message.Author.Incarnation, 1);
            progress.Received = progress.Received.With(message.Number);
        }
        // A nearly full version vector suggests that idle publishing nodes were evicted from it before the restart.
        // Ignore peers' entries of that age, so that they are not mistaken for missed messages.
        if (_origins.Count >= VersionVectorProgressRecord.MaxEntries * 3 / 4)
            _evictedUpToMs = _origins.Values.Min(progress => progress.PublishedAtMs) + AgeToleranceMs;
    }

    /// <summary>Dates the messages of the previous runs, once the wall clock is known.</summary>
    public void OnStarted(MonotonicAndWallTime at)
    {
        _startTicks = at.WallTicks;
        var downtimeMs = Math.Clamp(
            (at.WallTicks - (_lastStoredTicks ?? 0)) / TimeSpan.TicksPerMillisecond, 1, int.MaxValue);
        // With unstored topics, the node may have received messages for long after the last one that it stored.
        if (_hasRunBefore && !TopicRules.Of(settings).HasUnstoredTopics) _downtimeMs = downtimeMs;
        // A gap after the last stored message has no known time.
        if (_lastStoredTicks is not null && _lastGapAt < log.Next)
            MissingUpToMs = -Math.Min(downtimeMs, MaxTrustedDowntimeMs);
    }

    /// <summary>Adds the messages that retention may have deleted before a snapshot of the summary had them.</summary>
    private void AddDeletedNumbers(LogSummary summary, VersionVectorProgressRecord received, long logEnd)
    {
        foreach (var (origin, _, count) in received.Entries)
            if (count > 0 && Find(origin) is { Highest: var last }) summary.Numbers.Add(origin, last - count + 1, last);
        // An old store has no summary, only each origin's latest range of numbers. In a long log, treat all lower
        // numbers as seen too: the node has received or skipped them, and its subscribers are past them.
        if (summary.IsFromSnapshot || _wasInterrupted || logEnd < settings.SeenMaxCount / 2) return;
        foreach (var progress in _origins.Values.Where(progress => progress.Highest > 0))
            summary.Numbers.Add(progress.Origin, 1, progress.Highest);
    }

    /// <summary>Adds stored messages that follow the snapshot to the version vector.</summary>
    private OriginSequenceTracker CountStored(ulong origin, long count)
    {
        var progress = Find(origin) ?? Add(origin);
        Advance(progress, progress.Highest + count, publishedAtMs: -1);
        return progress;
    }
}
