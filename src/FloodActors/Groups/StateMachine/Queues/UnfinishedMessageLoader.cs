using FloodActors.Groups.Records;

namespace FloodActors.Groups;

/// <summary>One message of this node's log.</summary>
/// <param name="Position">The message's position in the log.</param>
/// <param name="Id">The message's id.</param>
/// <param name="From">The peer that sent the message; null if it was appended on this node.</param>
/// <param name="IsLate">
/// Whether the message arrived seconds after its timestamp, as in a catch-up sync or from a node whose clock is behind.
/// </param>
/// <param name="Payload">The message if the group is to handle it; otherwise null.</param>
/// <param name="Size">The bytes that the message occupies in memory.</param>
internal readonly record struct LogEntry(
    long Position, MessageId Id, string? From, bool IsLate, object? Payload, int Size)
{
    /// <summary>The origin and number of this node's copy of the message. The number is 0 if it is unknown.</summary>
    public MessageId SequenceId { get; init; } = Id;

    /// <summary>
    /// Whether the message belongs to the group's topic but was published before this member's configured start time.
    /// It is not marked as finished, because another member may have an earlier start time.
    /// </summary>
    public bool IsSkipped { get; init; }

    /// <summary>
    /// The time from publication to arrival on this node. It includes the difference between the two nodes' clocks.
    /// </summary>
    public long AgeMs { get; init; }

    /// <summary>When the message arrived on this node, by the wall clock.</summary>
    public long ReceivedUnixMs { get; init; }

    /// <summary>How long other stores had kept the message before this node copied it.</summary>
    public long PriorAgeMs { get; init; }

    /// <summary>When the message entered its first store, by this node's clock. Retention counts from then.</summary>
    public long StoredUnixMs => ReceivedUnixMs - PriorAgeMs;

    /// <summary>When the message entered its publisher's log, but no later than it entered a store.</summary>
    public long AppendedUnixMs => ReceivedUnixMs - Math.Max(PriorAgeMs, AgeMs);

    /// <inheritdoc cref="WorkItem.Rank"/>
    public int Rank { get; init; }

    /// <inheritdoc cref="AgeMs"/>
    public static long AgeOf(FloodMessage message) =>
        (long)((message.Received - message.Appended)?.TotalMilliseconds ?? 0);
}

/// <summary>The state of the node's links while the log was read.</summary>
/// <param name="IsCaughtUp">Whether the node had caught up before the read began.</param>
/// <param name="Synced">The linked peers whose initial sync had completed, with their keyed values loaded.</param>
/// <param name="Syncing">All other linked peers.</param>
internal sealed record PeerSyncSnapshot(
    bool IsCaughtUp, IReadOnlyCollection<string> Synced, IReadOnlyCollection<string> Syncing)
{
    /// <summary>Whether a new node has yet to find its flood, or has copied only part of a peer's log.</summary>
    public bool IsNewcomer { get; init; }

    /// <summary>Whether the node waits for the members that worked after it had left.</summary>
    public bool IsStale { get; init; }

    /// <summary>Whether the group's records may be waiting behind a backlog of other messages.</summary>
    public bool HasBacklog { get; init; }
}

/// <summary>
/// Loads unfinished messages from the log into a bounded in-memory window. It reads with two cursors. The head cursor
/// follows the end of the log, to see the members' records. The backlog cursor trails behind, so that memory does not
/// grow with the backlog.
/// </summary>
/// <remarks>
/// A message is admitted to the window only when any completion record for it would have been read. A completion
/// follows its message in the log, so the head cursor must first reach the end of the log. Old messages from a peer
/// also wait until the initial sync with that peer has ended, because the sync includes the checkpoints. Old messages
/// that a synced peer relays from a third node are recognised by their age, and wait until no more arrive.
/// </remarks>
internal sealed class UnfinishedMessageLoader(GroupContext context, Func<LogEntry, HandlerRoute?, bool> tryDismiss)
{
    private const long MaxBufferBytes = 16 << 20;
    private const long MaxWindowPayloadBytes = 16 << 20;

    private const long AgeToleranceMs = 500;
    private const long ReplayLullMs = 1_000;

    /// <summary>The budget for holding late messages, so that a link that always lags cannot stop the work.</summary>
    private const long MaxReplayHoldMs = 10_000;

    /// <summary>The time without a replay in which the whole budget is restored, at a constant rate.</summary>
    private const long ReplayRecoveryMs = 60_000;

    private readonly Queue<LogEntry> _buffer = new();
    private readonly Queue<(LogEntry Entry, ulong? KeyHash)> _relocated = new(); // without their payloads
    private readonly HashSet<ulong> _publishers = []; // the origins that have published to the group's topic
    private readonly Dictionary<string, (long FromPosition, long? LostAt)> _syncs = [];
    private readonly Dictionary<ulong, long> _lateAges = []; // by origin
    private HandlerRoute? _firstRoute; // of the buffer's first message, which may wait for room in the window
    private long _bufferBytes;
    private long _bufferedUpTo;
    private long _unbuffered; // the group's messages between _bufferedUpTo and Head
    private long _replayHeldMs; // the used part of MaxReplayHoldMs, as of LastLateAt
    private bool _isBacklogRequested;

    /// <summary>The log position of the next message to be read at the end of the log.</summary>
    public long Head { get; private set; }

    /// <summary>The position at which the log ended when the member last read it to its end.</summary>
    public long ConfirmedEnd { get; private set; }

    /// <summary>Every message before this log position has been queued for delivery or skipped.</summary>
    public long AdmittedUpTo => Math.Min(
        _buffer.TryPeek(out var first) ? first.Position : _bufferedUpTo,
        _relocated.TryPeek(out var relocated) ? relocated.Entry.Position : long.MaxValue);

    /// <summary>
    /// The number of the group's messages that are in the log but have not been queued for delivery yet.
    /// </summary>
    public long Pending => _buffer.Count + _unbuffered + _relocated.Count;

    /// <summary>When the first <see cref="Pending"/> message arrived; <c>long.MaxValue</c> if none is read.</summary>
    public long PendingSinceUnixMs => _buffer.TryPeek(out var first) ? first.StoredUnixMs : long.MaxValue;

    /// <summary>When the member last read a message of a replayed history.</summary>
    public long LastLateAt { get; private set; } = long.MinValue / 2;

    /// <summary>Whether the member has reached the end of the log at least once.</summary>
    public bool HasReadLog { get; private set; }

    public bool IsSyncing { get; private set; }

    /// <summary>The peer whose unfinished initial sync holds back the next message.</summary>
    public string? HeldForPeer { get; private set; }

    /// <summary>
    /// Whether old messages are arriving. While they are, a record does not prove that its author is still alive.
    /// </summary>
    public bool IsReplaying => context.Now - LastLateAt < Math.Min(ReplayLullMs, MaxReplayHoldMs - _replayHeldMs);

    public bool IsWindowExhausted => Pending > 0 && context.Queues.Count >= ReadAheadSize;

    public bool HasRoomForPayloads => context.Queues.PayloadBytes < MaxWindowPayloadBytes;

    /// <summary>The position from which the driver is to read the group's messages, up to <see cref="Head"/>.</summary>
    public long? BacklogRequest => _bufferedUpTo < Head && _buffer.Count <= BufferSize / 2
        && _bufferBytes <= MaxBufferBytes / 2 ? _bufferedUpTo : null;

    /// <summary>The most messages that the driver is to read for one request.</summary>
    public int BacklogBatchSize => BufferSize / 2;

    private int BufferSize => Math.Max(2, context.Timeouts.WindowSize / 2);

    private long ReadAheadSize =>
        Math.Max(context.Timeouts.WindowSize + 1, context.Timeouts.ReadAheadBytes / WorkItem.AccountedSize);

    public void StartAt(long position) => Head = ConfirmedEnd = _bufferedUpTo = position;

    public void OnHead(in LogEntry entry)
    {
        var wasBuffering = _bufferedUpTo == Head;
        Head = entry.Position + 1;
        if (entry.IsLate && HasAgeChanged(entry)) OnReplayed();
        if (_publishers.Count >= 4 * MessageIdRangeSet.MaxOrigins) _publishers.Clear();
        if (entry.Payload is not null) _publishers.Add(entry.SequenceId.High);
        else if (!entry.IsSkipped) OnOtherTopic(entry.SequenceId.High, entry.SequenceId.Low, entry.SequenceId.Low);
        var isOpen = entry.Payload is not null && !context.Finished.Match(entry.Id, entry.SequenceId);
        if (wasBuffering && (!isOpen || (_buffer.Count < BufferSize && _bufferBytes < MaxBufferBytes)))
        {
            if (isOpen) Buffer(entry);
            _bufferedUpTo = Head;
        }
        else if (entry.Payload is not null)
        {
            _unbuffered++;
        }
    }

    /// <summary>
    /// Takes a postponed message from its relocation, which the head cursor has read. A message that is not queued yet
    /// bypasses the backlog, because later messages of its ordering key may precede the relocation in the log.
    /// </summary>
    public void OnRelocated(in LogEntry entry)
    {
        if (context.Queues.Find(entry.Id) is { } item) Relocate(item, entry);
        else _relocated.Enqueue((entry with { Payload = null, Size = 0 }, context.Driver.KeyHashOf(entry.Payload!)));
    }

    /// <summary>
    /// Marks a publisher's messages in other topics as finished. That closes the gaps between the checkpoint's ranges,
    /// and keeps it small. A sequence number that this node has not seen stays unfinished, because it may belong to a
    /// message of the group that only other nodes have.
    /// </summary>
    public void OnOtherTopic(ulong origin, ulong first, ulong last)
    {
        if (_publishers.Contains(origin) || context.Finished.Ranges.HasOrigin(origin))
            context.Finished.Ranges.Add(origin, first, last);
    }

    public void OnLogEnd(PeerSyncSnapshot links)
    {
        foreach (var peer in links.Syncing)
            _syncs[peer] = (_syncs.TryGetValue(peer, out var sync) ? sync.FromPosition : ConfirmedEnd, null);
        foreach (var (peer, sync) in _syncs)
        {
            if (links.Synced.Contains(peer)) _syncs.Remove(peer);
            else if (!links.Syncing.Contains(peer)) _syncs[peer] = (sync.FromPosition, sync.LostAt ?? context.Now);
        }
        (ConfirmedEnd, IsSyncing, HasReadLog) = (Head, links.Syncing.Count > 0, true);
    }

    /// <summary>Takes the group's messages from the requested position up to <paramref name="next"/>.</summary>
    public void OnBacklog(IReadOnlyList<LogEntry> entries, long next)
    {
        foreach (var entry in entries)
            if (!context.Finished.Match(entry.Id, entry.SequenceId)) Buffer(entry);
        (_bufferedUpTo, _isBacklogRequested) = (next, false);
        _unbuffered = Math.Max(0, _unbuffered - entries.Count);
        if (_bufferedUpTo < Head || _unbuffered == 0) return;
        // Without that limit, retention has deleted only messages that the group had finished.
        if (context.Timeouts.KeepUnhandledMs < long.MaxValue)
            context.Report(
                GroupDiagnosticEventKind.MessageLost,
                $"Retention deleted up to {_unbuffered} messages from this node's store before they were handled. "
                + "Raise or remove flood.store.keep-unhandled, or add members");
        _unbuffered = 0;
    }

    /// <summary>Keeps the payloads of this member's queued messages that the driver has read again.</summary>
    public void OnPayloads(IReadOnlyList<LogEntry> entries)
    {
        var queues = context.Queues;
        foreach (var entry in entries)
            if (HasRoomForPayloads && queues.Find(entry.Id) is { Payload: null } item && queues.MayStart(item))
                queues.KeepPayload(item, entry);
    }

    /// <summary>
    /// Queues buffered messages for delivery, and asks the driver to read more of the backlog from the log.
    /// </summary>
    /// <param name="isStarved">Whether this member has spare capacity but no queued message that it may start.</param>
    public void Tick(bool isStarved)
    {
        if (_syncs.Count > 0)
        {
            foreach (var (peer, sync) in _syncs)
                if (context.Now - sync.LostAt >= context.Timeouts.AbsentPeerMs) _syncs.Remove(peer);
        }
        var limit = isStarved ? ReadAheadSize : context.Timeouts.WindowSize;
        HeldForPeer = null;
        AdmitRelocated();
        while (_relocated.Count == 0 && _buffer.TryPeek(out var entry))
        {
            if (!context.Finished.Match(entry.Id, entry.SequenceId))
            {
                if (!IsCompletionKnown(entry)) break;
                _firstRoute ??= context.Driver.RouteOf(entry.Payload!);
                if (!tryDismiss(entry, _firstRoute) && context.Queues.Find(entry.Id) is null)
                {
                    if (context.Queues.Count >= limit) break;
                    Admit(entry, _firstRoute, context.Driver.KeyHashOf(entry.Payload!, _firstRoute));
                }
            }
            _bufferBytes -= _buffer.Dequeue().Size;
            _firstRoute = null;
        }
        if (_isBacklogRequested || BacklogRequest is null) return;
        _isBacklogRequested = true;
        context.Driver.RequestBacklog();
    }

    private void AdmitRelocated()
    {
        while (_relocated.TryPeek(out var next) && IsCompletionKnown(next.Entry))
        {
            var (entry, keyHash) = _relocated.Dequeue();
            if (!context.Finished.Match(entry.Id, entry.SequenceId) && !tryDismiss(entry, null))
                Relocate(context.Queues.Find(entry.Id) ?? Admit(entry, route: null, keyHash), entry);
        }
    }

    private void Relocate(WorkItem item, in LogEntry entry)
    {
        // The dead-letter queue has the message of a retry.
        if (item.IsDeadLetterRetry) return;
        item.Relocation = new Relocation(entry.Position, entry.StoredUnixMs);
        item.AppendedUnixMs = entry.AppendedUnixMs;
        if (entry.Rank > 0) context.Queues.SetRank(item, entry.Rank);
    }

    private bool IsCompletionKnown(in LogEntry entry)
    {
        if (entry.From is { } peer && _syncs.TryGetValue(peer, out var sync) && entry.Position >= sync.FromPosition)
            HeldForPeer = peer;
        return HeldForPeer is null && entry.Position < ConfirmedEnd && !(entry.IsLate && IsReplaying);
    }

    /// <summary>Charges the budget for the hold since the last late message, and credits the rest of the gap.</summary>
    private void OnReplayed()
    {
        var gapMs = context.Now - LastLateAt;
        var heldMs = Math.Min(gapMs, ReplayLullMs);
        var restoredMs = (gapMs - heldMs) / (ReplayRecoveryMs / MaxReplayHoldMs);
        _replayHeldMs = Math.Max(0, Math.Min(_replayHeldMs + heldMs, MaxReplayHoldMs) - restoredMs);
        LastLateAt = context.Now;
    }

    /// <summary>
    /// Returns whether a late message shows a replay. During a replay, the age of a publisher's messages changes,
    /// because they arrive at another pace than they were published at. A constant age is only a clock difference.
    /// </summary>
    private bool HasAgeChanged(in LogEntry entry)
    {
        if (_lateAges.TryGetValue(entry.SequenceId.High, out var age) && Math.Abs(entry.AgeMs - age) < AgeToleranceMs)
            return false;
        if (_lateAges.Count >= MessageIdRangeSet.MaxOrigins) _lateAges.Clear();
        _lateAges[entry.SequenceId.High] = entry.AgeMs;
        return true;
    }

    /// <summary>Queues a message for delivery, unless it is queued already.</summary>
    public void Admit(in LogEntry entry)
    {
        if (context.Queues.Find(entry.Id) is not null) return;
        var route = context.Driver.RouteOf(entry.Payload!);
        Admit(entry, route, context.Driver.KeyHashOf(entry.Payload!, route));
    }

    private WorkItem Admit(in LogEntry entry, HandlerRoute? route, ulong? keyHash)
    {
        var queues = context.Queues;
        var item = new WorkItem(entry.Id, entry.Position, keyHash ?? PartitionSet.KeyHashOf(entry.Id))
        {
            SequenceId = entry.SequenceId, IsUnreadable = keyHash is null, AdmittedAt = context.Now,
            ReceivedUnixMs = entry.StoredUnixMs, AppendedUnixMs = entry.AppendedUnixMs, Route = route,
        };
        context.Types.TryHold(item);
        // A message that is read ahead may wait for long, so it leaves room for the payloads that are needed sooner.
        var keepsPayload = queues.Count < context.Timeouts.WindowSize
            ? HasRoomForPayloads : queues.MayStart(item) && queues.PayloadBytes < MaxWindowPayloadBytes / 2;
        if (keepsPayload) queues.KeepPayload(item, entry);
        queues.Add(item);
        return item;
    }

    private void Buffer(in LogEntry entry)
    {
        _buffer.Enqueue(entry);
        _bufferBytes += entry.Size;
    }
}
