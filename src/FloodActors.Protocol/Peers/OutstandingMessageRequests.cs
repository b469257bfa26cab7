using FloodActors.Deduplication;

namespace FloodActors.Peers;

/// <summary>
/// The messages requested from one peer (IWANT). The peer responds in request order, so the request numbers show
/// whether a response is still queued at the peer.
/// </summary>
internal sealed class OutstandingMessageRequests
{
    private Dictionary<MessageId, TrackedMessageRequest>? _requests;
    private long _lastNumber;
    private long _lastAnswered; // the highest request number that was answered
    private long _answeredAt;

    private enum MessageRequestOutcome : byte
    {
        Pending,
        Received,
        Unavailable,
    }

    /// <summary>
    /// True if any message request is still tracked. A request is removed once this node has processed the peer's
    /// announcement of that message id.
    /// </summary>
    public bool Any => _requests is { Count: > 0 };

    /// <summary>
    /// An upper bound on the total size, in bytes, of the requested messages that have not arrived yet.
    /// </summary>
    public long PendingBytes { get; private set; }

    /// <summary>
    /// The time until which the network path to the peer counts as uncongested, because the peer answered a message
    /// request promptly.
    /// </summary>
    public long UncongestedUntil { get; set; }

    /// <summary>The last id that the peer announced after the initial sync, for a message that was missing.</summary>
    public MessageId NewestAnnounced { get; set; }

    /// <summary>
    /// True if the message may be requested from this peer: it has not been requested yet, or it arrived but was lost
    /// again. A received message is lost if its id expires from the deduplication cache, or if the link that supplied
    /// the buffered copy ends.
    /// </summary>
    public bool MayRequest(in MessageId id) =>
        !TryFind(id, out var request) || request.Outcome == MessageRequestOutcome.Received;

    /// <summary>
    /// True if the peer cannot supply the requested message: it no longer has the message, or this node refused the
    /// copy that it sent.
    /// </summary>
    public bool IsUnavailable(in MessageId id) =>
        TryFind(id, out var request) && request.Outcome == MessageRequestOutcome.Unavailable;

    /// <summary>Records a request and returns its number.</summary>
    /// <param name="id">An id that the peer announced.</param>
    /// <param name="bytes">The upper bound on the response's accounted size.</param>
    /// <param name="comparer">A salted comparer. See <see cref="SaltedMessageIdHasher"/>.</param>
    public long Add(in MessageId id, long bytes, SaltedMessageIdHasher.SaltedMessageIdComparer comparer)
    {
        _requests ??= new Dictionary<MessageId, TrackedMessageRequest>(comparer);
        _requests[id] = new TrackedMessageRequest(++_lastNumber, bytes, MessageRequestOutcome.Pending);
        PendingBytes += bytes;
        return _lastNumber;
    }

    /// <summary>Records a response. Returns true if the request was pending.</summary>
    public bool Received(in MessageId id, long now) => Complete(id, MessageRequestOutcome.Received, now);

    /// <summary>Records that the peer has dropped the message. Returns true if the request was pending.</summary>
    public bool OnGone(in MessageId id, long now) => Complete(id, MessageRequestOutcome.Unavailable, now);

    /// <summary>
    /// Records that this node refused the copy of the message that the peer sent on request. Returns false if the peer
    /// had sent none.
    /// </summary>
    public bool Refuse(in MessageId id)
    {
        if (!TryFind(id, out var request) || request.Outcome != MessageRequestOutcome.Received) return false;
        _requests![id] = request with { Outcome = MessageRequestOutcome.Unavailable };
        return true;
    }

    /// <summary>
    /// Stops tracking a request, because this node has finished processing the peer's announcement of that message id.
    /// </summary>
    public void Remove(in MessageId id)
    {
        if (_requests is { Count: > 0 } && _requests.Remove(id, out var request)) Free(request);
    }

    /// <summary>
    /// Returns the time of the peer's last response if the peer is still working through requests with lower numbers;
    /// otherwise 0.
    /// </summary>
    public long LastProgressBefore(long number) => number > _lastAnswered ? _answeredAt : 0;

    private bool Complete(in MessageId id, MessageRequestOutcome outcome, long now)
    {
        if (!TryFind(id, out var request) || request.Outcome != MessageRequestOutcome.Pending) return false;
        Free(request);
        _requests![id] = request with { Outcome = outcome };
        (_lastAnswered, _answeredAt) = (Math.Max(_lastAnswered, request.Number), now);
        return true;
    }

    private void Free(in TrackedMessageRequest request)
    {
        if (request.Outcome == MessageRequestOutcome.Pending) PendingBytes -= request.Bytes;
    }

    private bool TryFind(in MessageId id, out TrackedMessageRequest request)
    {
        request = default;
        return _requests is { Count: > 0 } && _requests.TryGetValue(id, out request);
    }

    private readonly record struct TrackedMessageRequest(long Number, long Bytes, MessageRequestOutcome Outcome);
}
