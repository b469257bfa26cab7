using System.Runtime.CompilerServices;
using FloodActors.Replication;
using FloodActors.Wire;

namespace FloodActors.Nodes;

/// <summary>
/// Moves queued appends into the log or the key map. Log appends are subject to backpressure; keyed values are not.
/// </summary>
internal sealed class AppendProcessor(
    NodeServices node, AppendQueue queue, RejectedAppendCounters rejectedAppends, StoreWriteScheduler writeScheduler,
    FlowController flow)
{
    private const int MaxConsecutivePasses = 16;

    /// <summary>
    /// The most that callers may publish ahead of the node, in accounted bytes. This is several hundred small messages,
    /// enough to fill a frame, and little enough to stay in the processor's cache.
    /// </summary>
    private const long MaxAcceptedBytes = 256 * 1024;

    private readonly Action<FloodEvent> _raise = node.Raise;
    private Predicate<AppendRequest>? _tryProcessOutOfTurn;
    private bool _areHeld;
    private int _consecutivePasses;
    private long? _startupEndsAt;
    private (byte[]? Original, long WallTicks, byte[]? Copy) _lastHeader;

    /// <summary>True while backpressure holds appends back.</summary>
    public bool AreHeld => _areHeld;

    /// <summary>The number of queued appends.</summary>
    public int Count => queue.Count;

    /// <summary>The number of rejected appends for each reason.</summary>
    public IReadOnlyDictionary<RejectReason, long> Refused => rejectedAppends.All();

    /// <summary>True if some rejections have not been reported yet.</summary>
    public bool HasRefused => rejectedAppends.HasUnreported;

    /// <summary>Raises events for rejected appends.</summary>
    public void ReportRejections() => rejectedAppends.Report(_raise);

    /// <summary>
    /// Processes queued appends until backpressure stops them. Returns true if any log append was processed.
    /// </summary>
    public bool Process()
    {
        if (_startupEndsAt is null) Start();
        ProcessKeyedValues();
        if (_consecutivePasses == MaxConsecutivePasses)
        {
            // Yield, because subscribers may append as fast as this loop runs and would starve the node's other work.
            _consecutivePasses = 0;
            return false;
        }
        var state = node.State;
        var before = state.Log.Next + state.Counters.AppendedAgain;
        var (taken, bytes) = (0, 0L);
        // Check for timed-out slow consumers first, so that appends blocked only by them proceed in this call.
        if (node.Settings.OnLag == LagPolicy.Wait) flow.CheckBlockingReaders(_areHeld);
        // While backpressure blocked appends, newly added requests were not loaded from the queue. Load twice now: once
        // for the blocked requests, and once for those added since.
        var wereHeld = _areHeld;
        _areHeld = false;
        for (var loads = wereHeld ? 2 : 1; loads > 0 && !_areHeld && queue.Load(); loads--)
        {
            while (queue.Available is [var request, ..])
            {
                if (MustWait(request))
                {
                    _areHeld = true;
                    queue.ProcessOutOfTurn(_tryProcessOutOfTurn ??= TryProcessOutOfTurn);
                    break;
                }
                taken++;
                queue.Advance();
                bytes += request.AccountedSize;
                if (request.Marker is { } marker) marker();
                else Process(request);
            }
        }
        flow.OnAppended(taken, bytes);
        queue.Release();
        if (_areHeld && !wereHeld) node.Links.RequestAcks();
        var hasTaken = state.Log.Next + state.Counters.AppendedAgain > before;
        _consecutivePasses = hasTaken && taken == 0 ? _consecutivePasses + 1 : 0;
        return hasTaken;
    }

    /// <inheritdoc cref="Node.ForceAppend"/>
    /// <remarks>The append counts as a subscriber's, which extends retention so that no subscriber skips.</remarks>
    public void Force(in AppendRequest request) =>
        Append(request with { By = AppendCallerKind.Subscriber }, StampedHeader(request.Header));

    /// <summary>
    /// Closes the append queue for a graceful shutdown, and processes the appends that are already queued.
    /// </summary>
    public void Close()
    {
        queue.Close(AppendQueue.Left);
        Process();
    }

    /// <summary>Rejects all queued and future appends.</summary>
    public void Refuse(FloodRejection why)
    {
        rejectedAppends.Count(why, queue.CloseAndReject(why));
        _areHeld = false;
    }

    /// <summary>
    /// Lets the queue accept appends on the node's behalf if their result is certain. A validator can reject an append,
    /// backpressure can delay it, a store can do both, and a sequence id is known only when the append is processed.
    /// </summary>
    private void Start()
    {
        _startupEndsAt = node.At.Now + InitialSyncTracker.MaxSyncMs;
        if (node.Settings is { MessageId: MessageIdMode.Content, Validator: null, OnLag: not LagPolicy.Wait }
            && !node.State.StoredLog.HasStore)
        {
            // Stay well below max-lag, so that one batch cannot make a reader skip messages.
            queue.MaxAcceptedBytes = Math.Min(MaxAcceptedBytes, node.Settings.MaxLag / 16);
        }
    }

    private bool MustWait(in AppendRequest request) =>
        node.State.Retention.MustAppendWait(request.AccountedSize, request.By);

    private bool TryProcessOutOfTurn(AppendRequest request)
    {
        if (MustWait(request)) return false;
        Process(request);
        return true;
    }

    private void Process(in AppendRequest request)
    {
        var header = StampedHeader(request.Header);
        if ((CheckAppend(request, header) ?? CheckRoom(request)) is { } rejection) Refuse(request, rejection);
        else Append(request, header);
    }

    private void Append(in AppendRequest request, byte[]? header)
    {
        var state = node.State;
        var isNew = state.Append(request.Kind, request.Body, request.ContentId, node.At, out var id, header);
        if (state.DrainedFrom is { } drained) node.Driver.Received(drained);
        if (request.Completion is not null) Complete(request, new Appended(id, isNew));
        if (node.Settings.OnLag != LagPolicy.Wait) return;
        if (request.By != AppendCallerKind.Other) state.Retention.ExtendRetention();
        state.Trim();
    }

    /// <summary>Validates an append, unless no validator, limit or durability requirement applies to it.</summary>
    private FloodRejection? CheckAppend(in AppendRequest request, byte[]? header) =>
        node.AppendRejection ?? (request.Until is null && !node.State.Validation.Applies(header)
            ? null : node.State.Validation.CheckAppend(request with { Header = header }));

    /// <summary>Refuses a message of a topic whose backlog is full. A repeat takes no room.</summary>
    private FloodRejection? CheckRoom(in AppendRequest request)
    {
        var refusal = request.Sequence?.Refusal ?? node.State.Backlogs.Check(MessageHeader.TopicOf(request.Header));
        if (refusal is null
            || (node.Settings.MessageId == MessageIdMode.Content && node.State.HasSeen(request.ContentId))) return null;
        request.Sequence?.Refusal = refusal;
        return refusal;
    }

    /// <summary>
    /// Returns a copy of the header with the append time. Consecutive appends with the same header and time share it.
    /// <para>
    /// A message without a header gets one only if a validator is configured or the node has just started. Validators
    /// on all nodes must see the same time. Nodes that start together use the time to tell new messages from history
    /// (see <see cref="InitialSyncTracker"/>).
    /// </para>
    /// </summary>
    private byte[]? StampedHeader(byte[]? header)
    {
        if (header is null && node.Settings.Validator is null && node.At.Now >= _startupEndsAt) return null;
        if (_lastHeader.Copy is null || _lastHeader.Original != header || _lastHeader.WallTicks != node.At.WallTicks)
        {
            _lastHeader = (header, node.At.WallTicks, header is null ? MessageHeader.Create(default) : [.. header]);
            MessageHeader.Stamp(_lastHeader.Copy!, node.At.WallTicks);
        }
        return _lastHeader.Copy;
    }

    /// <summary>
    /// Processes keyed values. They need no backpressure, because a peer lags by at most one value for each key.
    /// </summary>
    private void ProcessKeyedValues()
    {
        var values = queue.Values!;
        while (values.Load())
        {
            while (values.Available is [var request, ..])
            {
                var id = default(MessageId);
                if (node.Settings.Validator is not null || node.At.Now < _startupEndsAt)
                    MessageHeader.Stamp(request.Header!, node.At.WallTicks);
                var refusal = CheckAppend(request, request.Header) ?? node.State.SetKey(request, node.At, out id);
                values.Advance();
                if (refusal is not null) Refuse(request, refusal);
                else Complete(request, new Appended(id, true));
            }
        }
    }

    private void Complete(in AppendRequest request, Appended appended)
    {
        if (request.Until is null) request.Completion?.Complete(appended);
        else writeScheduler.CompleteWhenDurable(request, appended);
    }

    private void Refuse(in AppendRequest request, FloodRejection why)
    {
        rejectedAppends.Count(why); // reported at the next tick
        request.Completion?.Complete(new Rejected(why));
    }
}
