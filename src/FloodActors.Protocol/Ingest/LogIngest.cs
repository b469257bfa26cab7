using FloodActors.Deduplication;
using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Routing;
using FloodActors.Subscriptions;
using FloodActors.Wire;

namespace FloodActors.Ingest;

/// <summary>A message that is ready to be ingested, identified by its index in a batch.</summary>
/// <param name="Entries">The batch.</param>
/// <param name="Index">The message's index in the batch.</param>
/// <param name="Carrier">The peer that sent the payload.</param>
/// <param name="InOrderOf">The peer whose link determined the message's place in the delivery order.</param>
internal readonly record struct IngestItem(ReceivedRecord[] Entries, int Index, Peer Carrier, Peer InOrderOf)
{
    public ref ReceivedRecord Entry => ref Entries[Index];
}

/// <summary>
/// Classifies each message that is ready as new, duplicate or refused. New messages go to the
/// <see cref="LogAppender"/>.
/// </summary>
internal sealed class LogIngest(
    FloodSettings settings, Origin self, SeenSet seen, FloodLog log, SharedNodeContext shared,
    ValidationFilter validation, BroadcastTrees routes, PendingMessageTracker pending, Subscribers subscribers,
    GapDetector gaps, HistoryDeduplicator? history, IPayloadDecoder? decoder)
{
    private readonly LogAppender _appender =
        new(self, seen, log, shared, routes, pending, subscribers, history, decoder);
    private ulong _lastSequenceNumber;

    /// <summary>
    /// Appends a local message. Returns false if <c>content</c> ids are used and the value has been seen before.
    /// </summary>
    public bool Append(
        PayloadKind kind, ReadOnlyMemory<byte> body, in MessageId contentId, MonotonicAndWallTime at, out MessageId id,
        byte[]? header)
    {
        id = settings.MessageId == MessageIdMode.Sequence
            ? new MessageId(self.Incarnation, _lastSequenceNumber + 1) : contentId;
        if (seen.TryAdd(id, log.Next, at.Now, out _) != DeduplicationResult.New)
        {
            if (settings.MessageId == MessageIdMode.Sequence) _lastSequenceNumber++;
            shared.Counters.AppendedAgain++;
            return false;
        }
        // With a validator, every message gets a timestamp, because other nodes validate the time of the append.
        if (settings.Validator is not null) header ??= MessageHeader.Create(default);
        if (header is not null) MessageHeader.Stamp(header, at.WallTicks);
        _appender.AppendLocal(id, kind, body, header, NextNumber(), at);
        shared.Counters.Appended++;
        return true;
    }

    /// <summary>
    /// Accepts or refuses a received message. Returns false if only this copy was refused, so that a copy from another
    /// peer can still be accepted.
    /// </summary>
    public bool Ingest(in IngestItem item, long now)
    {
        ref var entry = ref item.Entry;
        var from = item.Carrier;
        seen.RestoreIfReleased(entry, now);
        // Refuse a message that claims to come from this node but has a sequence number that was never issued. Marking
        // it as seen would suppress the real append that later gets the number. Numbers start at 1, so 0 wraps around
        // and is refused too.
        if (settings.MessageId == MessageIdMode.Sequence && entry.Id.High == self.Incarnation
            && entry.Id.Low - 1 >= _lastSequenceNumber)
        {
            shared.Counters.InvalidFromPeer++;
            validation.Refuse(
                from, entry.Id, RefusalCategory.ForgedLocalOrigin,
                "it names this node as its origin, but this node did not append it");
            return true;
        }
        if (history?.IsDuplicate(entry, from) == true && !seen.Contains(entry.Id, now, out _))
        {
            // Do not mark the id as seen, because that would evict the id of a newer message.
            pending.Refuse(entry.Id);
            CountDuplicate(from);
            return true;
        }
        // Each copy to a new store adds a hop without being a loop, so the limit rises by one for each minute of age.
        if (entry.Hops > settings.MaxHops + (entry.Age.Seconds / 60) && RefuseIfLooping(from, entry.Id, now))
        {
            gaps.OnRefused(ref entry, item.InOrderOf, isMissed: true);
            return false;
        }
        if (validation.Applies(entry.Header.Span) && validation.IsRefused(from, entry, entry.Id, now))
        {
            gaps.OnRefused(ref entry, item.InOrderOf, isMissed: false);
            pending.Refuse(entry.Id);
            return true;
        }
        entry.IsLate = gaps.IsLate(entry);
        if (gaps.IsSurplusHistory(entry) && !seen.Contains(entry.Id, now, out _) && !RefutesResumePoint(item))
        {
            // Do not mark the id as seen: no local subscriber has had the value, so an equal value is still new.
            gaps.OnSurplusHistory(ref entry, item.InOrderOf);
            pending.Refuse(entry.Id);
            CountDuplicate(from);
            shared.SurplusObserver?.Invoke(entry.Id);
            return true;
        }
        switch (seen.TryAdd(entry.Id, log.End, now, from.Slot, out var known))
        {
            case DeduplicationResult.New:
                if (seen.ForgottenOrigins != shared.Counters.OriginsForgotten) validation.ReportForgottenOrigin();
                if (from.IsStream) entry.Number = NextNumber();
                else gaps.OnAccepted(ref entry, GapSourceOf(item), MayBeOtherAppend(item));
                _appender.Accept(item);
                break;
            case DeduplicationResult.Duplicate:
                // With content ids, record the duplicate's number. It may be an equal value from another origin, or
                // have first arrived without a number.
                if (settings.MessageId != MessageIdMode.Sequence) gaps.OnDuplicate(ref entry, item.InOrderOf);
                history?.OnDuplicate(entry);
                OnDuplicate(from, entry, known);
                break;
            case var refused:
                if (refused != DeduplicationResult.TooFarAhead)
                    gaps.OnRefused(ref entry, item.InOrderOf, isMissed: true);
                OnNotAdded(refused, from, entry.Id);
                return refused != DeduplicationResult.PeerQuotaFull;
        }
        return true;
    }

    /// <inheritdoc cref="LogAppender.Commit"/>
    public void Commit(MonotonicAndWallTime at) => _appender.Commit(at);

    /// <inheritdoc cref="LogAppender.CountDuplicate"/>
    public void CountDuplicate(Peer from) => _appender.CountDuplicate(from);

    /// <summary>
    /// Issues the next sequence number for a message that this node publishes: either a local append, or a value read
    /// from a plain data stream that is attached as a peer.
    /// </summary>
    private long NextNumber()
    {
        gaps.OnAppended((long)++_lastSequenceNumber);
        return (long)_lastSequenceNumber;
    }

    /// <summary>
    /// Returns the peer whose gap warning explains a jump before a message. With equal values, another link can order
    /// the message ahead of the gap that its sender announced. The sender's promise that its gaps are only history,
    /// however, says nothing about the other link.
    /// </summary>
    private static Peer GapSourceOf(in IngestItem item) =>
        item.Carrier.Gaps is { InboundMayHaveGaps: true, InboundCompleteMs: 0 } ? item.Carrier : item.InOrderOf;

    /// <summary>
    /// True if one peer has sent a new message, and another link has ordered its content id. That link may have
    /// offered an older, equal value, and then knows nothing of the new message's origin.
    /// </summary>
    private bool MayBeOtherAppend(in IngestItem item) =>
        item.Carrier != item.InOrderOf && !item.InOrderOf.InitialSync.IsDone
            && settings.MessageId == MessageIdMode.Content;

    /// <summary>True if a message before an unverified resume point is offered by the peer that set it.</summary>
    private bool RefutesResumePoint(in IngestItem item) =>
        gaps.UnverifiedResumePeerOf(item.Entry) is { } peer
            && (peer == item.InOrderOf
                || (pending.TryFind(item.Entry.Id, out var message) && message.Announced.Holders.Contains(peer.Slot)));

    private bool RefuseIfLooping(Peer from, in MessageId id, long now)
    {
        if (seen.Contains(id, now, out _)) return false;
        shared.Counters.InvalidFromPeer++;
        validation.RefuseFrom(
            from, id, RefusalCategory.HopLimitExceeded,
            $"it has crossed {settings.MaxHops} links, so some nodes forget ids while their messages are still in "
                + $"flight: raise flood.seen.max-count on all nodes");
        return true;
    }

    /// <summary>
    /// Reports why the deduplication set refused a message. The strings are built in this separate method because their
    /// stack space would otherwise be cleared on every call of the hot method <see cref="Ingest"/>.
    /// </summary>
    private void OnNotAdded(DeduplicationResult result, Peer from, in MessageId id)
    {
        switch (result)
        {
            case DeduplicationResult.Full:
                shared.Counters.OriginsFull++;
                validation.Refuse(
                    from, id, RefusalCategory.OriginsFull,
                    $"this node remembers flood.seen.max-origins = {settings.SeenMaxOrigins} origins, "
                    + "and none of them has been silent for flood.seen.max-age");
                break;
            case DeduplicationResult.PeerQuotaFull:
                shared.Counters.OriginsFull++;
                validation.RefuseFrom(
                    from, id, RefusalCategory.PeerQuotaFull,
                    "the peer has reached its origin quota: one peer may use at most half of the available entries "
                    + $"(flood.seen.max-origins = {settings.SeenMaxOrigins})");
                break;
            case DeduplicationResult.TooFarAhead:
                shared.Counters.InvalidFromPeer++;
                validation.Refuse(
                    from, id, RefusalCategory.TooFarAhead,
                    "its sequence number is higher than its origin can have reached");
                break;
        }
    }

    private void OnDuplicate(Peer from, in ReceivedRecord entry, long known)
    {
        var isInLog = log.Holds(known);
        if (isInLog) log.MarkKnown(known, from.Slot);
        // The message is a duplicate that is not in the log, so stop waiting for it.
        else pending.Refuse(entry.Id);
        var isCarrier = isInLog && log.MetadataOf(known).FirstSender == from.Slot;
        // Do not count a duplicate if this very copy is the one in the log. It was added ahead of its link's order,
        // when another peer announced its id.
        if (isCarrier && log.MetadataOf(known).OrderedBy != from.Slot) return;
        if (entry.Type == RecordType.Answer) pending.Schedule.OnUnnecessaryRequest();
        CountDuplicate(from);
        if (isCarrier || LogAppender.IsInitialSyncResponse(entry, from)) return;
        if (isInLog) routes.OnDuplicate(from, known, entry.Hops);
        else routes.OnDuplicate(from, entry.Author);
    }
}
