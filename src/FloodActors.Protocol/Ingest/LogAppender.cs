using System.Runtime.InteropServices;
using FloodActors.Deduplication;
using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Routing;
using FloodActors.Subscriptions;
using FloodActors.Wire;

namespace FloodActors.Ingest;

/// <summary>
/// Appends the messages that <see cref="LogIngest"/> has found to be new to the log, and records which peers have them.
/// Received messages are collected, and appended together after their batch has been processed.
/// </summary>
internal sealed class LogAppender(
    Origin self, SeenSet seen, FloodLog log, SharedNodeContext shared, BroadcastTrees routes,
    PendingMessageTracker pending, Subscribers subscribers, HistoryDeduplicator? history, IPayloadDecoder? decoder)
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

    /// <summary>Appends a message that this node has published.</summary>
    public void AppendLocal(
        in MessageId id, PayloadKind kind, ReadOnlyMemory<byte> body, byte[]? header, long number,
        MonotonicAndWallTime at)
    {
        var metadata = new LogEntryMetadata
        {
            FirstSender = LogEntryMetadata.NoPeer,
            OrderedBy = LogEntryMetadata.NoPeer,
            Route = routes.Of(self.Incarnation),
            ArrivedAtMs = (uint)at.Now,
        };
        Add(
            id, kind, body, self, bringsOrigin: false, carrier: null, metadata, hops: 0, at, header, number,
            shared.UptimeMs);
    }

    /// <summary>Collects a new message from a peer for the next <see cref="Commit"/>.</summary>
    public void Accept(in IngestItem item)
    {
        if (_runs.Count == 0 || !_runs[^1].Continues(item))
            _runs.Add(new AcceptedMessageRange(item.Entries, item.Carrier, item.InOrderOf, _new.Count));
        _new.Add(item.Index);
        log.PendingAppendCount++;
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
        shared.Counters.Delivered += indexes.Length;
        _new.Clear();
        _runs.Clear();
        log.PendingAppendCount = 0;
    }

    /// <summary>Counts a duplicate from a peer.</summary>
    public void CountDuplicate(Peer from)
    {
        shared.Counters.Duplicates++;
        from.CountDuplicate();
    }

    /// <summary>
    /// True if the entry is a requested message that arrived during the initial sync. Such a message must not change
    /// the broadcast tree, because history is announced and requested on every link, eager or lazy.
    /// </summary>
    public static bool IsInitialSyncResponse(in ReceivedRecord entry, Peer from) =>
        entry.Type == RecordType.Answer && !from.InitialSync.IsDone;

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
                header, entry.Number, entry.PublishedAtMs(shared.UptimeMs), cameEarly: entry.Type == RecordType.Early,
                entry.IsLate, entry.Age);
            if (IsInitialSyncResponse(entry, run.Carrier)) continue;
            if (entry.Type == RecordType.Answer) routes.OnResponse(run.Carrier, route);
            else routes.OnFirstCopy(run.Carrier, route, entry.Hops);
        }
        run.Carrier.CountReceived(indexes.Length);
    }

    private void Add(
        in MessageId id, PayloadKind kind, ReadOnlyMemory<byte> body, Origin author, bool bringsOrigin, Peer? carrier,
        in LogEntryMetadata metadata, int hops, MonotonicAndWallTime at, byte[]? header, long number,
        long publishedAtMs, bool cameEarly = false, bool isLate = false, MessageAge age = default)
    {
        var position = log.Next;
        var source = _sources.Of(kind, author, carrier?.Id, hops, bringsOrigin, age);
        var message = new FloodMessage(id, body, source, position, shared.NextTicks(at))
        {
            Header = header, Number = number, PublishedAtMs = publishedAtMs,
            IsLate = isLate,
        };
        log.Append(message, metadata);
        seen.OnAppended(message);
        history?.OnAppended(message);
        shared.MessageAdded?.Invoke(message);
        shared.PendingWork |= PendingWork.Dispatch;
        subscribers.OnMessage(message);
        if (cameEarly) log.MarkEarly(position, carrier!.Slot);
        else if (carrier is not null) log.MarkKnown(position, carrier.Slot);
        if (metadata.OrderedBy != LogEntryMetadata.NoPeer) log.MarkKnown(position, metadata.OrderedBy);
        if (shared.PendingWork.HasFlag(PendingWork.MatchPending)) CompletePending(id, position);
    }

    /// <summary>
    /// Stops waiting for a message that was just added to the log, if a peer had announced it or a copy was held back.
    /// </summary>
    private void CompletePending(in MessageId id, long position)
    {
        if (pending.OnIngested(id, shared.Now) is { } waited) ApplyPendingState(waited, position);
        if (pending.Count == 0) shared.PendingWork &= ~PendingWork.MatchPending;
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
