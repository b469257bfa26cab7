using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using FloodActors.Subscriptions;

namespace FloodActors.Nodes;

/// <summary>
/// The bounded queue of appends that wait for the node. The queue passes appends on in batches, which saves a mailbox
/// message for each.
/// <para>
/// Appends without a completion are rejected at the configured limit, and the others at twice the limit. Appends from
/// subscribers get one more multiple, because other appends may be waiting for those subscribers. Appends that
/// backpressure holds back stay in the queue and count towards the limit.
/// </para>
/// <para>
/// If the node can neither reject nor delay an append, <see cref="TryAccept"/> spares the caller the round trip to the
/// node. Accepted appends have their own limit, so they never cause another append to be rejected.
/// </para>
/// <para>Adding is thread-safe. Only the node may call the other methods.</para>
/// </summary>
internal sealed class AppendQueue(int maxCount, long maxBytes, bool isForKeyedValues = false)
{
    internal static readonly FloodRejection Left =
        new(RejectReason.Leaving, "This node has left the flood, or is leaving it, and no longer accepts messages.");

    private const int CompactionThreshold = 1000;

    private readonly Lock _gate = new();
    private List<AppendRequest> _added = [];
    private List<AppendRequest> _current = [];
    private readonly List<int> _outOfTurn = []; // indexes in _current that may be processed out of turn
    private int _next; // the next index in _current
    private int _scanned; // how many entries of _current were checked for _outOfTurn
    private int _processed; // how many entries of _current were processed
    private int _done;
    private long _doneBytes;
    private long _doneAcceptedBytes;
    private long _acceptedBytes;
    private int _count;
    private long _bytes;
    private FloodRejection? _closed;
    private bool _wakeRequested;

    /// <summary>
    /// A separate queue, with the same limits, for writes to the replicated key-value map. Those writes are not subject
    /// to backpressure, so they must not queue behind log appends, which are.
    /// </summary>
    public AppendQueue? Values { get; } = isForKeyedValues
        ? null : new AppendQueue(maxCount, maxBytes, isForKeyedValues: true);

    /// <summary>
    /// Determines whether the current append comes from inside a subscriber, from another actor or from elsewhere. Null
    /// if that makes no difference to backpressure.
    /// </summary>
    public Func<AppendCallerKind>? ClassifyCaller { get; init; }

    /// <summary>
    /// The limit on the accounted size of all accepted appends in the queue. The node sets it when it starts, and
    /// leaves it at 0 if it may reject or delay an append.
    /// </summary>
    public long MaxAcceptedBytes { get; set; }

    /// <summary>
    /// The accounted size of the accepted appends in the queue. Their callers rely on them being in the log, so while
    /// there are any, a driver must call <see cref="Node.ProcessAppends"/> before it passes on a user's call.
    /// </summary>
    public long AcceptedBytes => Volatile.Read(ref _acceptedBytes);

    /// <summary>The number of queued appends whose result is not known yet.</summary>
    public int Count => Volatile.Read(ref _count) + (Values?.Count ?? 0);

    /// <summary>
    /// For tests: the length of the list of appends being processed, including finished entries that overtook a blocked
    /// append.
    /// </summary>
    internal int ListLength => _current.Count;

    /// <summary>
    /// Adds a request to the queue. <paramref name="mustWake"/> is true if the caller must wake the node, which is the
    /// case for the first request since the node last read the queue.
    /// </summary>
    /// <returns>Null on success; otherwise the rejection.</returns>
    public FloodRejection? TryAdd(in AppendRequest request, out bool mustWake)
    {
        if (Values is not null && request.HasKey) return Values.TryAdd(request, out mustWake);
        var by = request.By != AppendCallerKind.Other ? request.By : ClassifyCaller?.Invoke() ?? AppendCallerKind.Other;
        var factor = (request.Completion is null ? 1 : 2) + (by == AppendCallerKind.Subscriber ? 1 : 0);
        lock (_gate)
        {
            mustWake = false;
            if (_closed is not null) return _closed;
            if (_count >= (long)maxCount * factor || (_count > 0 && _bytes + request.QueuedBytes > maxBytes * factor))
            {
                return new FloodRejection(
                    RejectReason.Busy,
                    $"{_count} appends ({_bytes} bytes) are already queued: await each AppendAsync before the next, "
                    + "or raise flood.append-queue or flood.append-queue-bytes.");
            }
            _added.Add(by == request.By ? request : request with { By = by });
            _count++;
            _bytes += request.QueuedBytes;
            (mustWake, _wakeRequested) = (!_wakeRequested, true);
            return null;
        }
    }

    /// <summary>
    /// Adds a request if it is certain to enter the log with its content id, so that the caller need not wait.
    /// </summary>
    /// <returns>False if nothing was added. The caller must then use <see cref="TryAdd"/> and await the node.</returns>
    public bool TryAccept(in AppendRequest request, out bool mustWake)
    {
        mustWake = false;
        var size = request.AccountedSize;
        if (size > MaxAcceptedBytes || request.Until is not null || request.HasKey
            || ReservedTopics.Has(request.Header))
            return false;
        lock (_gate)
        {
            if (_closed is not null || _acceptedBytes + size > MaxAcceptedBytes || _count >= maxCount
                || _bytes >= maxBytes)
                return false;
            _added.Add(request with { IsAccepted = true });
            _acceptedBytes += size;
            (mustWake, _wakeRequested) = (!_wakeRequested, true);
            return true;
        }
    }

    /// <summary>
    /// Returns the start point of a subscription that begins now: after the accepted appends, and before all later
    /// appends. If accepted appends are still queued, the node moves the start point once it has processed them.
    /// </summary>
    public SubscriptionStartPoint StartPointOf(Subscribers subscribers, out bool mustWake)
    {
        lock (_gate)
        {
            var start = subscribers.Now;
            mustWake = _acceptedBytes > 0;
            if (!mustWake) return start;
            var marker = new AppendRequest { Marker = () => start.Position = subscribers.Now.Position };
            _added.Add(marker with { IsAccepted = true });
            _acceptedBytes += marker.AccountedSize;
            return start;
        }
    }

    /// <summary>
    /// Makes newly added requests available once all earlier ones are processed. Returns true if any request is
    /// available. The next request that is added wakes the node again.
    /// </summary>
    public bool Load()
    {
        lock (_gate)
        {
            ReleaseCapacity();
            _wakeRequested = false;
            if (_next < _current.Count) return true;
            _current.Clear();
            _outOfTurn.Clear();
            _next = _scanned = _processed = 0;
            (_current, _added) = (_added, _current);
            return _current.Count > 0;
        }
    }

    /// <summary>The available requests. <see cref="Advance"/> clears the first, so copy it beforehand.</summary>
    public ReadOnlySpan<AppendRequest> Available => CollectionsMarshal.AsSpan(_current)[_next..];

    /// <summary>
    /// Marks the next request as processed. It counts towards the limits until <see cref="Release"/> or
    /// <see cref="Load"/>.
    /// </summary>
    public void Advance()
    {
        MarkProcessed(_next);
        SkipProcessed();
    }

    /// <summary>
    /// Lets appends that a subscriber may be waiting for overtake an append that is blocked by backpressure. They are
    /// tried in order, including those that were only just added.
    /// </summary>
    /// <param name="tryProcess">Tries to process a request and returns true on success.</param>
    public void ProcessOutOfTurn(Predicate<AppendRequest> tryProcess)
    {
        lock (_gate)
        {
            _current.AddRange(_added);
            _added.Clear();
            _wakeRequested = false;
        }
        for (; _scanned < _current.Count; _scanned++)
            if (_current[_scanned].By != AppendCallerKind.Other) _outOfTurn.Add(_scanned);
        if (_outOfTurn.Count == 0) return;
        _outOfTurn.RemoveAll(index =>
        {
            if (index < _next) return true;
            var isTaken = tryProcess(_current[index]);
            if (isTaken) MarkProcessed(index);
            return isTaken;
        });
        SkipProcessed();
        // Compact the list. Otherwise it would fill up with finished entries while many appends overtake a blocked one.
        if (_processed < CompactionThreshold || _processed < _current.Count / 2) return;
        _current.RemoveAll(request => request.IsProcessed);
        _outOfTurn.Clear();
        _next = _scanned = _processed = 0;
    }

    /// <summary>Frees the capacity of the processed requests.</summary>
    public void Release()
    {
        if (_done == 0 && _doneAcceptedBytes == 0) return;
        lock (_gate) ReleaseCapacity();
    }

    /// <summary>Rejects all future requests.</summary>
    public void Close(FloodRejection why)
    {
        Values?.Close(why);
        lock (_gate) _closed ??= why;
    }

    /// <summary>Rejects all queued and future requests.</summary>
    /// <returns>The number of rejected appends that no caller awaits, which the caller must count.</returns>
    public int CloseAndReject(FloodRejection why)
    {
        var unawaited = Values?.CloseAndReject(why) ?? 0;
        Close(why);
        while (Load())
        {
            while (Available is [var request, ..])
            {
                Advance();
                if (request is { Completion: null, Marker: null }) unawaited++;
                request.Completion?.Complete(new Rejected(why));
            }
        }
        return unawaited;
    }

    private void MarkProcessed(int index)
    {
        ref var request = ref CollectionsMarshal.AsSpan(_current)[index];
        if (request.IsAccepted) _doneAcceptedBytes += request.AccountedSize;
        else (_done, _doneBytes) = (_done + 1, _doneBytes + request.QueuedBytes);
        request = new AppendRequest { IsProcessed = true };
        _processed++;
    }

    private void SkipProcessed()
    {
        while (!Available.IsEmpty && Available[0].IsProcessed) _next++;
    }

    private void ReleaseCapacity()
    {
        _count -= _done;
        _bytes -= _doneBytes;
        _acceptedBytes -= _doneAcceptedBytes;
        (_done, _doneBytes, _doneAcceptedBytes) = (0, 0, 0);
    }
}
