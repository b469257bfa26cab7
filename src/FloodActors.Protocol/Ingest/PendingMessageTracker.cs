using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;
using FloodActors.Deduplication;
using FloodActors.Links;
using FloodActors.Peers;
using FloodActors.Scheduling;
using FloodActors.Wire;

namespace FloodActors.Ingest;

/// <summary>
/// Tracks messages that were announced or received but are not yet in the log (see <see cref="PendingMessageState"/>).
/// As in Plumtree, an announced message that does not arrive in time is requested from its announcers, one after
/// another.
/// </summary>
/// <remarks>
/// Memory is bounded for each peer: <see cref="InFlightBatches"/> limits the messages and ids in its inbound queue
/// (inbox), and <see cref="MaxOutOfOrderBytes"/> limits the messages buffered outside that queue. The first missing
/// message in an inbox can always be requested; later ones are requested while there is space for the responses. One
/// link therefore never has to wait for another.
/// </remarks>
/// <param name="comparer">A comparer with a salt that peers do not know. See
/// <see cref="SaltedMessageIdHasher"/>.</param>
/// <param name="maxOutOfOrderBytes">See <see cref="MaxOutOfOrderBytes"/>.</param>
internal sealed partial class PendingMessageTracker(
    SaltedMessageIdHasher.SaltedMessageIdComparer comparer, long maxOutOfOrderBytes)
{
    /// <summary>
    /// The bounds of the delay before a missing message is requested. The delay grows when requests turn out to be
    /// unnecessary.
    /// </summary>
    internal const long MinRequestDelayMs = 50;

    /// <inheritdoc cref="MinRequestDelayMs"/>
    internal const long MaxRequestDelayMs = 150;

    /// <summary>
    /// How long to wait for a requested message before asking the next peer. Doubles with each attempt.
    /// </summary>
    internal const long RequestRetryMs = 250;

    /// <summary>
    /// How long to wait for other peers to supply a message after one peer has reported that it dropped the message.
    /// </summary>
    internal const long GoneAfterMs = 1000;

    /// <summary>
    /// Messages that are held back for causal order can be forwarded to peers ahead of that order. Only this many of
    /// the most recently held messages are eligible.
    /// </summary>
    internal const int MaxRecentHeld = 1024;

    /// <summary>How long a message that arrived ahead of causal order is kept if no peer announces its id.</summary>
    internal const long EarlyExpiryMs = 30_000;

    /// <summary>
    /// The bytes added to the size of a message that is buffered outside its sender's inbound queue, because such a
    /// message needs its own arrays and table entry.
    /// </summary>
    internal const int OutOfOrderOverhead = 192;

    private readonly Dictionary<MessageId, PendingMessage> _messages = new(comparer);
    private MessageId[] _recent = [];
    private int _held; // the number of buffered copies

    public RequestSchedule Schedule { get; } = new();

    /// <summary>
    /// The limit, for each peer, on the bytes of messages that are buffered outside the peer's inbox. Responses that
    /// are still expected count too. The limit protects local memory, so it is not negotiated with the peer.
    /// </summary>
    public long MaxOutOfOrderBytes => maxOutOfOrderBytes;

    /// <summary>Returns true while a link is receiving a message that spans several frames.</summary>
    public Func<bool>? IsLargeMessageArriving { get; set; }

    /// <summary>Returns the inbound bandwidth and latency of the slowest link that has been measured.</summary>
    public Func<BandwidthLatencyEstimate> SlowestPath { get; init; } = static () => default;

    /// <summary>Returns false if no other link can bring an announced message, so that it is never just late.</summary>
    public Func<bool> HasSeveralPeers { get; init; } = static () => true;

    /// <summary>
    /// The number of messages known only by id, plus the number that arrived but wait for predecessors.
    /// </summary>
    public int Count => AnnouncedCount + _held;

    /// <summary>True if <see cref="Tick"/> has nothing to do.</summary>
    public bool IsIdle => _messages.Count == 0 && Schedule.IsIdle;

    /// <summary>
    /// The number of messages that have been held back for causal order so far. It also serves as the serial number of
    /// the next one.
    /// </summary>
    public long NextHeld { get; private set; }

    /// <summary>The timer that wakes the node when the next missing message should be requested.</summary>
    public Deadline RequestDeadline { get; init; } = new();

    /// <summary>The number of announced ids that are still waiting in some peer's inbox.</summary>
    private int AnnouncedCount
    {
        get;
        set
        {
            field = value;
            UpdateRequestDeadline();
        }
    }

    /// <summary>The time of the next request, if there is anything to request.</summary>
    private long NextRequestAt
    {
        get;
        set
        {
            field = value;
            UpdateRequestDeadline();
        }
    } = DeadlineRegistry.Never;

    public bool TryFind(in MessageId id, [MaybeNullWhen(false)] out PendingMessage message)
    {
        message = null;
        return _messages.Count > 0 && _messages.TryGetValue(id, out message);
    }

    /// <summary>
    /// Returns the message that was held back for causal order under this serial number, or null if it is no longer
    /// waiting.
    /// </summary>
    public PendingMessage? HeldAt(long number) =>
        TryFind(_recent[number % _recent.Length], out var message) && message.Copy.HasArrived ? message : null;

    /// <summary>
    /// For tests: returns when a message that was forwarded ahead of causal order arrived, or null if no such copy is
    /// buffered.
    /// </summary>
    public long? EarlySince(in MessageId id) =>
        TryFind(id, out var message) && message.Copy.IsEarly ? message.Copy.Since : null;

    /// <summary>Records that a peer announced a message that this node lacks, and schedules a request for it.</summary>
    /// <param name="id">An id that this node has not seen.</param>
    /// <param name="peer">The announcing peer.</param>
    /// <param name="now">Milliseconds of the monotonic clock.</param>
    /// <param name="isOffer">Whether to request the message immediately.</param>
    /// <param name="size">The upper bound of the message's size, if it may already be in flight.</param>
    public void OnAnnounced(in MessageId id, Peer peer, long now, bool isOffer, int size = 0)
    {
        ref var announced = ref FindOrAdd(id).Announced;
        if (announced.StreamCount++ == 0)
        {
            (announced.Since, announced.Size) = (now, size);
            announced.RequestAt = Schedule.ExpectedArrival(size, SlowestPath, now);
            AnnouncedCount++;
            Schedule.Congestion.OnAnnounced(size);
        }
        if (isOffer && announced.Attempts == 0)
            announced.RequestAt = Math.Min(announced.RequestAt, Schedule.ExpectedArrivalOfOffered(now));
        if (size > 0 && peer.Rtt.IsFar && HasSeveralPeers()) announced.ExpectedTransitMs = Math.Max(
            announced.ExpectedTransitMs, CongestionDetector.ExpectedTransitMs(peer, size));
        if (size > 0) peer.Inbox.Wants.NewestAnnounced = id;
        announced.Holders.Add(peer.Slot);
        // A scan reconsiders a longer wait.
        NextRequestAt = Math.Min(NextRequestAt, Math.Min(announced.RequestAt, now + CongestionDetector.BrokenRouteMs));
    }

    /// <summary>
    /// Registers a peer's announcement of a message again, if the message is no longer tracked as missing. That happens
    /// if the message has arrived, and its id has since been forgotten. Returns false if it is still tracked.
    /// </summary>
    public bool EnsureAnnounced(in MessageId id, Peer peer, long now)
    {
        if (TryFindAnnounced(id, out _)) return false;
        peer.Inbox.Wants.Remove(id);
        OnAnnounced(id, peer, now, isOffer: false);
        RestartScans();
        return true;
    }

    /// <summary>
    /// Registers a received message that waits in its sender's inbound queue behind a missing message.
    /// </summary>
    public void Hold(in MessageId id, Peer carrier, ReceivedRecord[] entries, int index, long now) =>
        Hold(id, new MessageAwaitingPredecessors(carrier, entries, index) { Since = now });

    /// <summary>
    /// Buffers a message that arrived out of order, such as a response to a request, until its predecessors have
    /// arrived. The message is kept outside its sender's inbound queue.
    /// </summary>
    public void HoldOutOfOrder(ReceivedRecord entry, Peer carrier, long now)
    {
        // Copy the data, because a slice would keep the whole frame in memory.
        if (!entry.OwnsBody) (entry.Body, entry.OwnsBody) = (entry.Body.ToArray(), true);
        if (!entry.Header.IsEmpty) entry.Header = entry.Header.ToArray();
        var weight = OutOfOrderWeight(InFlightBatches.WeightOf(entry));
        if (Hold(entry.Id, new MessageAwaitingPredecessors(carrier, [entry], 0) { Weight = weight, Since = now }))
            carrier.Inbox.OutOfOrderBytes += weight;
    }

    /// <summary>Returns the bytes that a message counts against its sender's limit on out-of-order messages.</summary>
    public static long OutOfOrderWeight(long size) => size + OutOfOrderOverhead;

    /// <summary>Removes and returns the entry of a message that has been ingested.</summary>
    public PendingMessage? OnIngested(in MessageId id, long now)
    {
        if (_messages.Count == 0 || !_messages.Remove(id, out var message)) return null;
        if (message.Announced.StreamCount > 0) AnnouncedCount--;
        if (!message.Announced.IsAnswered)
            Schedule.Congestion.OnArrived(
                message.Announced, message.Announced.Since, message.Copy.HasArrived ? message.Copy.Since : now);
        if (message.Copy.HasArrived) ReleaseAccounting(message.Copy);
        if (message.Copy.Weight > 0) Resume();
        return message;
    }

    /// <summary>Marks a message as refused from all peers.</summary>
    public void Refuse(in MessageId id)
    {
        if (!TryFind(id, out var message)) return;
        message.Announced.IsRefused = message.Announced.StreamCount > 0;
        DiscardCopy(id, message);
    }

    /// <summary>Refuses one peer's copy of a message. The message is then requested from other peers.</summary>
    public void RefuseFrom(in MessageId id, Peer peer)
    {
        if (TryFind(id, out var message) && message.Copy.Carrier == peer) DiscardCopy(id, message);
        if (peer.Inbox.Wants.Refuse(id)) OnUnavailable(id);
    }

    /// <summary>
    /// Stops waiting for a message that the peer announced, if the message was refused or its announcers have dropped
    /// it. Returns true if the peer's inbox can move past the id.
    /// </summary>
    public bool TrySkip(in MessageId id, Peer peer, long now)
    {
        if (!TryFindAnnounced(id, out var message)) return false;
        var isGone = peer.Inbox.Wants.IsUnavailable(id)
            && (message.Announced.GoneCount >= message.Announced.StreamCount
                || now - message.Announced.Since >= GoneAfterMs);
        if (!isGone && !message.Announced.IsRefused) return false;
        Skip(id, message, peer);
        return true;
    }

    /// <summary>
    /// Lets a peer's inbound queue move past an announced id that is a known duplicate but is not in the log.
    /// </summary>
    public void Skip(in MessageId id, Peer peer)
    {
        Refuse(id);
        if (TryFindAnnounced(id, out var message)) Skip(id, message, peer);
    }

    /// <summary>
    /// Records a response from a peer. Returns true if the message had been requested from that peer.
    /// </summary>
    public bool OnResponse(in MessageId id, Peer peer, long now)
    {
        if (TryFindAnnounced(id, out var message))
        {
            message.Announced.IsAnswered |= !message.Copy.HasArrived;
            if (message.Announced.LastRequestedFrom == peer) MeasureResponse(message.Announced, peer, now);
        }
        if (!peer.Inbox.Wants.Received(id, now)) return false;
        Resume();
        return true;
    }

    /// <summary>Handles a <c>Gone</c> record: the peer has dropped messages that it announced.</summary>
    public void OnGone(Peer peer, ReadOnlySpan<byte> ids, long now)
    {
        for (; ids.Length >= MessageId.Size; ids = ids[MessageId.Size..])
        {
            var id = MessageId.Read(ids);
            if (!peer.Inbox.Wants.OnGone(id, now)) continue;
            peer.History.GoneAt = now;
            if (TryFindAnnounced(id, out var message) && message.Announced.LastRequestedFrom == peer)
                CongestionDetector.OnGone(message.Announced, peer.Inbox.Wants, now);
            OnUnavailable(id);
        }
        RequestNewest(peer, now);
    }

    /// <summary>Continues the scans for overdue messages, after a queue has moved or buffer space was freed.</summary>
    public void Resume()
    {
        if (_isScanUnfinished) NextRequestAt = 0;
    }

    /// <summary>
    /// Gradually shortens the delay before missing messages are requested. Also discards messages that arrived ahead of
    /// causal order if no peer has announced their ids in time.
    /// </summary>
    public void Tick(long now)
    {
        Schedule.Tick();
        var before = _held;
        // Dictionary allows removal during enumeration.
        foreach (var (id, message) in _messages)
            if (message.Copy.IsEarly && message.Announced.StreamCount == 0 && now - message.Copy.Since >= EarlyExpiryMs)
                RemoveCopy(id, message);
        if (_held < before) NextRequestAt = 0;
    }

    /// <summary>Discards the buffered copies and announcements of a peer whose link was lost.</summary>
    public void OnLinkLost(Peer peer)
    {
        foreach (var (id, message) in _messages)
        {
            // Remove the peer from every entry, including those that its inbox has passed, because another peer may
            // reuse its slot.
            message.Announced.Holders.Remove(peer.Slot);
            message.Copy.HaveEarly.Remove(peer.Slot);
            if (message.Copy.Carrier == peer) RemoveCopy(id, message);
        }
        foreach (var (id, _, _) in peer.Inbox.PendingIds())
        {
            if (!TryFindAnnounced(id, out var message)) continue;
            message.Announced.RequestAt = AnnouncedMessageFetchState.Immediately;
            Skip(id, message, peer);
        }
        NextRequestAt = 0;
    }

    private void UpdateRequestDeadline() =>
        RequestDeadline.At = AnnouncedCount == 0 ? DeadlineRegistry.Never : NextRequestAt;

    /// <summary>Records that one announcer cannot supply the message, so that the next is asked immediately.</summary>
    private void OnUnavailable(in MessageId id)
    {
        if (TryFindAnnounced(id, out var message))
            (message.Announced.GoneCount, message.Announced.RequestAt) =
                (message.Announced.GoneCount + 1, AnnouncedMessageFetchState.Immediately);
        NextRequestAt = 0;
    }

    /// <summary>
    /// Stops one peer's inbound queue from waiting for a message. Forgets the announcement if no other queue is waiting
    /// for it.
    /// </summary>
    private void Skip(in MessageId id, PendingMessage message, Peer peer)
    {
        ref var announced = ref message.Announced;
        if (announced.LastRequestedFrom == peer) announced.LastRequestedFrom = null;
        if (announced.GoneCount > 0 && peer.Inbox.Wants.IsUnavailable(id)) announced.GoneCount--;
        if (--announced.StreamCount > 0) return;
        announced = default;
        AnnouncedCount--;
        if (!message.Copy.HasArrived) _messages.Remove(id);
    }

    private bool Hold(in MessageId id, in MessageAwaitingPredecessors copy)
    {
        var message = FindOrAdd(id);
        if (message.Copy.HasArrived) return false;
        message.Copy = copy;
        _held++;
        // The ring grows until it reaches its full size, and only then overwrites entries.
        if (NextHeld == _recent.Length && NextHeld < MaxRecentHeld)
            Array.Resize(ref _recent, Math.Min(MaxRecentHeld, Math.Max(16, 2 * _recent.Length)));
        _recent[NextHeld++ % _recent.Length] = id;
        return true;
    }

    private void DiscardCopy(in MessageId id, PendingMessage message)
    {
        if (!message.Copy.HasArrived) return;
        var isAside = message.Copy.Weight > 0;
        RemoveCopy(id, message);
        if (isAside) Resume();
    }

    private void RemoveCopy(in MessageId id, PendingMessage message)
    {
        ReleaseAccounting(message.Copy);
        message.Copy = default;
        if (message.Announced.StreamCount == 0) _messages.Remove(id);
        else if (!message.Announced.IsRefused) RestartScans();
    }

    private void ReleaseAccounting(in MessageAwaitingPredecessors copy)
    {
        copy.Carrier.Inbox.OutOfOrderBytes -= copy.Weight;
        _held--;
    }

    private PendingMessage FindOrAdd(in MessageId id) =>
        CollectionsMarshal.GetValueRefOrAddDefault(_messages, id, out _) ??= new PendingMessage();

    private bool TryFindAnnounced(in MessageId id, [MaybeNullWhen(false)] out PendingMessage message) =>
        TryFind(id, out message) && message.Announced.StreamCount > 0;
}
