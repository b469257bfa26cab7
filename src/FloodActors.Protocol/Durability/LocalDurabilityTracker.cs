using FloodActors.Deduplication;
using FloodActors.Keys;
using FloodActors.Log;
using FloodActors.Scheduling;
using FloodActors.Storage;
using FloodActors.Wire;

namespace FloodActors.Durability;

/// <summary>
/// Tracks how much of the local log is synced to disk, and answers peers' <c>Sync</c> requests.
/// <para>
/// A <c>Sync</c> request asks whether the messages that the peer sent before it are stored. It is answered once each of
/// them is either durable, or known to be lost or of a topic that is not stored.
/// </para>
/// </summary>
internal sealed class LocalDurabilityTracker(
    FloodLog log, KeyMap keys, SeenSet seen, RecentMessageIdSet refused, UnstoredMessageSet unstored,
    SharedNodeContext shared)
{
    /// <summary>
    /// How long a lost message affects the responses to <c>Sync</c> requests, in milliseconds. No append waits this
    /// long, so older losses do not matter.
    /// </summary>
    private const long LossRelevanceMs = 600_000;

    private const long NotPresent = long.MinValue;

    private const int MaxLoadedIds = 4096;

    private readonly List<PendingDurabilityConfirmation> _pendingSyncs = [];
    private readonly Dictionary<ulong, ulong> _seenBeforeRestart = []; // each origin's highest sequence number
    private readonly HashSet<MessageId> _loaded = [];
    private long? _lostAt;
    private long _lostEnd = SeenSet.NoPosition;
    private long _abandoned;

    /// <summary>How much is durable on disk: a position in the log, and a value of the key update counter.</summary>
    public (long Position, long KeyChange) Durable { get; private set; }

    /// <summary>True if a peer is waiting for this node to confirm that it has stored messages on disk.</summary>
    public bool HasPendingSyncs => _pendingSyncs.Count > 0;

    /// <summary>
    /// Handles a peer's request to confirm that its messages are on disk (<c>Sync</c>). See
    /// <see cref="DurabilityRequestCodec"/>.
    /// </summary>
    public void OnSyncRequest(LinkDurabilityRecordHandler peer, ReadOnlySpan<byte> request)
    {
        // A new request supersedes the peer's previous request. Requests from closed links are dropped too.
        _pendingSyncs.RemoveAll(sync => sync.Requester == peer || sync.Requester.IsClosed);
        _pendingSyncs.Add(new PendingDurabilityConfirmation(
            peer, DurabilityRequestCodec.NumberOf(request), log.End, keys.Changes, Find(request)));
        OnDurable(Durable.Position, Durable.KeyChange);
    }

    /// <summary>Records how much is now durable on disk, and answers the peers that were waiting for that.</summary>
    public void OnDurable(long position, long keyChange)
    {
        Durable = (position, keyChange);
        // When deduplication closes a sequence gap, the missing messages count as seen but never arrive. Record them as
        // lost.
        if (seen.ClosedGapIds != _abandoned) OnLost(0);
        _abandoned = seen.ClosedGapIds;
        _pendingSyncs.RemoveAll(sync =>
        {
            if (sync.Position > position || sync.KeyChange > keyChange) return false;
            sync.Requester.SendResponse(DurabilityRequestCodec.EncodeResponse(
                sync.Number, [.. sync.Messages.Where(IsMissing).Select(message => message.Id)]));
            return true;
        });
    }

    /// <summary>Records that some messages before <c>end</c> will never reach the store.</summary>
    public void OnLost(long end) => (_lostAt, _lostEnd) = (shared.Now, Math.Max(_lostEnd, end));

    /// <summary>
    /// Returns true if a previously seen message will be in the store once the current log has been written.
    /// </summary>
    public bool Has(in MessageId id) => !IsMissing(Find(id, isValue: false));

    /// <summary>
    /// Called after a restart. With sequence ids, the previous run may have rejected messages whose ids still count as
    /// seen. The numbers that it had reached are therefore in doubt, unless their messages were loaded from the store.
    /// </summary>
    public void OnRestart(RecoveredState stored)
    {
        if (!seen.UsesSequenceIds) return;
        foreach (var (origin, numbers) in stored.Origins) _seenBeforeRestart[origin] = numbers[^1].To;
        _loaded.UnionWith(stored.Ids.Concat(stored.Recent.Select(message => message.Id)).TakeLast(MaxLoadedIds));
    }

    private MessagePositionLookupResult[] Find(ReadOnlySpan<byte> request)
    {
        var found = new MessagePositionLookupResult[DurabilityRequestCodec.Count(request)];
        var values = DurabilityRequestCodec.FirstKeyedIndex(request);
        for (var i = 0; i < found.Length; i++)
            found[i] = Find(DurabilityRequestCodec.IdAt(request, i), isValue: i >= values);
        return found;
    }

    private MessagePositionLookupResult Find(in MessageId id, bool isValue)
    {
        var position = SeenSet.NoPosition;
        if (refused.Contains(id) || (!isValue && !seen.Contains(id, shared.Now, out position)))
            return new MessagePositionLookupResult(id, NotPresent);
        // The message is no longer in memory, so only the list of rejected ids can show whether it was accepted. If
        // that list has dropped entries recently, report the message as not present.
        if (position == SeenSet.NoPosition && (IsRecent(refused.ForgottenAt) || (!isValue && IsInDoubt(id))))
            return new MessagePositionLookupResult(id, NotPresent);
        return new MessagePositionLookupResult(id, isValue ? long.MaxValue : position);
    }

    /// <summary>
    /// Returns true if the message is not in the store or may have been lost. In case of doubt, the sender's append
    /// then waits for another peer.
    /// </summary>
    private bool IsMissing(MessagePositionLookupResult message) => message.Position == NotPresent
        || unstored.Contains(message.Id) || (message.Position < _lostEnd && IsRecent(_lostAt));

    private bool IsRecent(long? at) => shared.Now - at <= LossRelevanceMs;

    private bool IsInDoubt(in MessageId id) =>
        IsRecent(shared.StartedAt) && id.Low <= _seenBeforeRestart.GetValueOrDefault(id.High) && !_loaded.Contains(id);

    /// <param name="Id">The requested message.</param>
    /// <param name="Position">
    /// The log position: <see cref="SeenSet.NoPosition"/> if the message was evicted from memory,
    /// <see cref="NotPresent"/> if it never arrived or was rejected, and the maximum value for a keyed value.
    /// </param>
    private readonly record struct MessagePositionLookupResult(MessageId Id, long Position);

    /// <param name="Requester">The requesting link.</param>
    /// <param name="Number">The request number.</param>
    /// <param name="Position">The end of the log when the request arrived.</param>
    /// <param name="KeyChange">The last key change when the request arrived.</param>
    /// <param name="Messages">The requested messages.</param>
    private sealed record PendingDurabilityConfirmation(
        LinkDurabilityRecordHandler Requester, ulong Number, long Position, long KeyChange,
        MessagePositionLookupResult[] Messages);
}
