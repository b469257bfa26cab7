using System.Runtime.InteropServices;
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
/// Classifies each message that is ready as new, duplicate or refused. New messages are collected and appended to the
/// log together by <see cref="Commit"/>, after their batch has been processed.
/// </summary>
internal sealed class LogIngest(
    FloodSettings settings, Origin self, SeenSet seen, FloodLog log, SharedNodeContext call,
    ValidationFilter validation,
    BroadcastTrees routes,
    PendingMessageTracker pending, Subscribers subscribers, GapDetector gaps, IPayloadDecoder? decoder)
{
    /// <summary>
    /// Small payloads of one batch share arrays of up to this many bytes. This needs few allocations, and a retained
    /// message keeps little other memory alive.
    /// </summary>
    private const int SlabSize = 4096;

    /// <summary>
    /// A shared array may exceed <see cref="SlabSize"/>, up to this multiple of its shortest payload. The runtime
    /// zeroes small arrays even in <c>AllocateUninitializedArray</c>, which costs more than copying the payloads.
    /// </summary>
    private const int PayloadsPerSlab = 16;

    private readonly List<int> _new = []; // batch indexes of the new messages, in order
    private readonly List<AcceptedMessageRange> _runs = []; // the batches that those indexes refer to
    private readonly SharedMessageMetadataCache _sources = new(decoder);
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
            call.Counters.AppendedAgain++;
            return false;
        }
        // Validators on other nodes need the time of the append, not the time of arrival.
        if (settings.Validator is not null) header ??= MessageHeader.Create(default);
        if (header is not null) MessageHeader.Stamp(header, at.WallTicks);
        var metadata = new LogEntryMetadata
        {
            FirstSender = LogEntryMetadata.NoPeer,
            OrderedBy = LogEntryMetadata.NoPeer,
            Route = routes.Of(self.Incarnation),
            ArrivedAtMs = (uint)at.Now,
        };
        Add(
            id, kind, body, self, bringsOrigin: false, carrier: null, metadata, hops: 0, at, header, NextNumber(),
            call.UptimeMs);
        call.Counters.Appended++;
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
            call.Counters.InvalidFromPeer++;
            validation.Refuse(
                from, entry.Id, RefusalCategory.ForgedLocalOrigin,
                "it names this node as its origin, but this node did not append it");
            return true;
        }
        if (entry.Hops > settings.MaxHops && RefuseIfLooping(from, entry.Id, now))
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
            call.SurplusObserver?.Invoke(entry.Id);
            return true;
        }
        switch (seen.TryAdd(entry.Id, log.End, now, from.Slot, out var known))
        {
            case DeduplicationResult.New:
                if (seen.ForgottenOrigins != call.Counters.OriginsForgotten) validation.ReportForgottenOrigin();
                if (from.IsStream) entry.Number = NextNumber();
                else gaps.OnAccepted(ref entry, GapSourceOf(item), MayBeOtherAppend(item));
                Accept(item);
                break;
            case DeduplicationResult.Duplicate:
                // The duplicate may be an equal value from another origin, or have first arrived without a number.
                if (settings.MessageId != MessageIdMode.Sequence) gaps.OnDuplicate(ref entry, item.InOrderOf);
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

    /// <summary>Appends the accepted messages to the log.</summary>
    public void Commit(MonotonicAndWallTime at)
    {
        if (_new.Count == 0) return;
        var indexes = CollectionsMarshal.AsSpan(_new);
        for (var i = 0; i < _runs.Count; i++)
        {
            var run = _runs[i];
            AddRun(run, indexes[run.Start..(i + 1 < _runs.Count ? _runs[i + 1].Start : indexes.Length)], at);
        }
        call.Counters.Delivered += indexes.Length;
        _new.Clear();
        _runs.Clear();
        log.PendingAppendCount = 0;
    }

    /// <summary>Counts a duplicate from a peer.</summary>
    public void CountDuplicate(Peer from)
    {
        call.Counters.Duplicates++;
        from.CountDuplicate();
    }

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

    private void Accept(in IngestItem item)
    {
        if (_runs.Count == 0 || !_runs[^1].Continues(item))
            _runs.Add(new AcceptedMessageRange(item.Entries, item.Carrier, item.InOrderOf, _new.Count));
        _new.Add(item.Index);
        log.PendingAppendCount++;
    }

    private void AddRun(in AcceptedMessageRange run, ReadOnlySpan<int> indexes, MonotonicAndWallTime at)
    {
        byte[] slab = [];
        var used = 0;
        // Payloads share no array if topics have their own buffers. Messages are then evicted individually, and one
        // remaining message would keep a whole shared array alive.
        var usesSlabs = log.TopicBuffers is null && decoder?.AllowsSharedArrays != false;
        byte[] previousHeader = [];
        for (var n = 0; n < indexes.Length; n++)
        {
            ref var entry = ref run.Entries[indexes[n]];
            var body = entry.Body;
            if (!entry.OwnsBody && !usesSlabs)
            {
                body = body.ToArray();
            }
            else if (!entry.OwnsBody)
            {
                if (body.Length > slab.Length - used)
                {
                    slab = GC.AllocateUninitializedArray<byte>(SlabSizeFor(run.Entries, indexes[n..]));
                    used = 0;
                }
                body.Span.CopyTo(slab.AsSpan(used));
                body = new ReadOnlyMemory<byte>(slab, used, body.Length);
                used += body.Length;
            }
            // Messages that were appended together usually have equal headers, and share one copy.
            var header = entry.Header.IsEmpty ? null
                : entry.Header.Span.SequenceEqual(previousHeader) ? previousHeader
                : previousHeader = entry.Header.ToArray();
            var route = routes.Of(entry.Author.Incarnation);
            var metadata = new LogEntryMetadata
            {
                FirstSender = run.Carrier.Slot, OrderedBy = run.InOrderOf.Slot, Route = route,
                ArrivedAtMs = (uint)at.Now,
            };
            Add(
                entry.Id, entry.Kind, body, entry.Author, entry.BringsOrigin, run.Carrier, metadata, entry.Hops, at,
                header, entry.Number, entry.PublishedAtMs(call.UptimeMs), cameEarly: entry.Type == RecordType.Early,
                entry.IsLate);
            if (IsInitialSyncResponse(entry, run.Carrier)) continue;
            if (entry.Type == RecordType.Answer) routes.OnResponse(run.Carrier, route);
            else routes.OnFirstCopy(run.Carrier, route, entry.Hops);
        }
        run.Carrier.CountReceived(indexes.Length);
    }

    private void Add(
        in MessageId id, PayloadKind kind, ReadOnlyMemory<byte> body, Origin author, bool bringsOrigin, Peer? carrier,
        in LogEntryMetadata metadata, int hops, MonotonicAndWallTime at, byte[]? header, long number,
        long publishedAtMs, bool cameEarly = false, bool isLate = false)
    {
        var position = log.Next;
        var source = _sources.Of(kind, author, carrier?.Id, hops, bringsOrigin);
        var message = new FloodMessage(id, body, source, position, call.NextTicks(at))
        {
            Header = header, Number = number, PublishedAtMs = publishedAtMs,
            IsLate = isLate,
        };
        log.Append(message, metadata);
        seen.OnAppended(message);
        call.PendingWork |= PendingWork.Dispatch;
        subscribers.OnMessage(message);
        if (cameEarly) log.MarkEarly(position, carrier!.Slot);
        else if (carrier is not null) log.MarkKnown(position, carrier.Slot);
        if (metadata.OrderedBy != LogEntryMetadata.NoPeer) log.MarkKnown(position, metadata.OrderedBy);
        if (call.PendingWork.HasFlag(PendingWork.MatchPending)) CompletePending(id, position);
    }

    /// <summary>
    /// Stops waiting for a message that was just added to the log, if a peer had announced it or a copy was held back.
    /// </summary>
    private void CompletePending(in MessageId id, long position)
    {
        if (pending.OnIngested(id, call.Now) is { } waited) ApplyPendingState(waited, position);
        if (pending.Count == 0) call.PendingWork &= ~PendingWork.MatchPending;
    }

    /// <summary>
    /// Copies to a message's log entry what was learnt while it was pending: which peers have it, and how many
    /// duplicates arrived.
    /// </summary>
    private void ApplyPendingState(PendingMessage message, long position)
    {
        foreach (var slot in message.Announced.Holders) log.MarkKnown(position, slot);
        ref var copy = ref message.Copy;
        if (!copy.HasArrived) return;
        ref var metadata = ref log.MetadataOf(position);
        foreach (var slot in copy.HaveEarly) log.MarkEarly(position, slot);
        metadata.DuplicateCount = Math.Max(metadata.DuplicateCount, copy.Copies);
        if (!copy.IsEarly)
        {
            log.MarkKnown(position, copy.Carrier.Slot);
        }
        else if (copy.Carrier.Slot != metadata.FirstSender)
        {
            // Count the copy that a peer forwarded ahead of causal order as a duplicate, because the copy that entered
            // the log came from another peer.
            log.MarkEarly(position, copy.Carrier.Slot);
            CountDuplicate(copy.Carrier);
            routes.OnDuplicate(copy.Carrier, position, copy.Entry.Hops);
        }
    }

    private bool RefuseIfLooping(Peer from, in MessageId id, long now)
    {
        if (seen.Contains(id, now, out _)) return false;
        call.Counters.InvalidFromPeer++;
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
                call.Counters.OriginsFull++;
                validation.Refuse(
                    from, id, RefusalCategory.OriginsFull,
                    $"this node remembers flood.seen.max-origins = {settings.SeenMaxOrigins} origins, "
                    + "and none of them has been silent for flood.seen.max-age");
                break;
            case DeduplicationResult.PeerQuotaFull:
                call.Counters.OriginsFull++;
                validation.RefuseFrom(
                    from, id, RefusalCategory.PeerQuotaFull,
                    "the peer has reached its origin quota: one peer may use at most half of the available entries "
                    + $"(flood.seen.max-origins = {settings.SeenMaxOrigins})");
                break;
            case DeduplicationResult.TooFarAhead:
                call.Counters.InvalidFromPeer++;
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
        if (isCarrier || IsInitialSyncResponse(entry, from)) return;
        if (isInLog) routes.OnDuplicate(from, known, entry.Hops);
        else routes.OnDuplicate(from, entry.Author);
    }

    /// <summary>
    /// True if the entry is a requested message that arrived during the initial sync. Such a message must not change
    /// the broadcast tree, because history is announced and requested on every link, eager or lazy.
    /// </summary>
    private static bool IsInitialSyncResponse(in ReceivedRecord entry, Peer from) =>
        entry.Type == RecordType.Answer && !from.InitialSync.IsDone;

    /// <summary>
    /// Returns the size of a shared payload array that holds exactly the first message and as many following messages
    /// as fit within <see cref="SlabSize"/> or <see cref="PayloadsPerSlab"/> times the shortest one.
    /// </summary>
    private static int SlabSizeFor(ReceivedRecord[] entries, ReadOnlySpan<int> indexes)
    {
        var size = entries[indexes[0]].Body.Length;
        var shortest = size;
        foreach (var index in indexes[1..])
        {
            ref var next = ref entries[index];
            if (next.OwnsBody) continue;
            shortest = Math.Min(shortest, next.Body.Length);
            if (size + next.Body.Length > Math.Max(SlabSize, PayloadsPerSlab * shortest)) break;
            size += next.Body.Length;
        }
        return size;
    }

    /// <summary>
    /// Consecutive new messages of one batch. Their shared references are stored once, because writing references for
    /// each message is expensive.
    /// </summary>
    /// <param name="Entries">The batch.</param>
    /// <param name="Carrier">The peer that sent the payloads.</param>
    /// <param name="InOrderOf">The peer whose link determined their place in the delivery order.</param>
    /// <param name="Start">The index of the run's first message in <c>_new</c>.</param>
    private readonly record struct AcceptedMessageRange(
        ReceivedRecord[] Entries, Peer Carrier, Peer InOrderOf, int Start)
    {
        public bool Continues(in IngestItem next) =>
            next.Entries == Entries && next.Carrier == Carrier && next.InOrderOf == InOrderOf;
    }
}
