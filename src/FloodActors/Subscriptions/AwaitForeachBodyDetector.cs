namespace FloodActors.Subscriptions;

/// <summary>
/// Detects appends that are made from the body of a subscriber's <c>await foreach</c> loop. With <c>on-lag = wait</c>,
/// such an append must not wait for that subscriber, or it would deadlock. Each iteration sets an <c>AsyncLocal</c>
/// marker that the loop body inherits.
/// </summary>
/// <remarks>
/// An operator such as <c>Where</c> hides the marker from the loop body, so the code that created the enumerable is
/// marked too. That code might be an ordinary producer, so its appends are treated like an actor's
/// (<see cref="AppendCallerKind.Actor"/>): they may exceed the backpressure limit by a bounded amount, and then wait.
/// </remarks>
internal sealed class AwaitForeachBodyDetector
{
    /// <summary>Bounds the markers of a caller that creates many enumerables without enumerating them.</summary>
    private const int MaxCreatorMarks = 16;

    private static readonly AsyncLocal<IterationMarker?> Marks = new();

    private volatile IterationMarker? _body; // the iteration whose body is running
    private volatile bool _isRunning;
    private volatile bool _hasEnded;
    private int _isClaimed;
    private volatile bool _isBodyVisible; // true once the loop body is known to inherit the iteration's marker

    /// <summary>
    /// Determines from the current <c>AsyncLocal</c> markers whether the caller is inside a subscriber's loop.
    /// </summary>
    public static AppendCallerKind ClassifyCaller()
    {
        var by = AppendCallerKind.Other;
        for (var mark = Marks.Value; mark is not null; mark = mark.Outer)
        {
            if (mark.IsInBody)
            {
                mark.Loop._isBodyVisible = true;
                return AppendCallerKind.Subscriber;
            }
            if (mark.Loop is { _isRunning: true, _isBodyVisible: false }) by = AppendCallerKind.Actor;
        }
        return by;
    }

    /// <summary>Marks the caller as the code that created this loop's enumerable.</summary>
    public void MarkCreator() => MarkCaller(isCreator: true);

    /// <summary>
    /// Reserves this detector for one enumeration, until <see cref="End"/>. Returns false if another enumeration is
    /// using it.
    /// </summary>
    public bool TryClaim()
    {
        if (Interlocked.Exchange(ref _isClaimed, 1) != 0) return false;
        (_hasEnded, _isBodyVisible) = (false, false);
        return true;
    }

    /// <summary>
    /// Records that the <c>await foreach</c> loop has finished its previous item and is requesting the next.
    /// </summary>
    public IterationMarker BeginIteration()
    {
        (_body, _isRunning) = (null, true);
        return MarkCaller(isCreator: false);
    }

    /// <summary>Records that the <c>await foreach</c> loop has received an item and is about to run its body.</summary>
    public void EnterBody(IterationMarker iteration) => _body = iteration;

    /// <summary>Records that the loop has ended.</summary>
    public void End()
    {
        (_body, _isRunning, _hasEnded) = (null, false, true);
        Volatile.Write(ref _isClaimed, 0);
    }

    /// <summary>
    /// Sets this loop's <c>AsyncLocal</c> marker for the caller. Keeps the markers of enclosing loops, and of
    /// enumerables that the caller has created but not finished.
    /// </summary>
    private IterationMarker MarkCaller(bool isCreator)
    {
        var outer = Marks.Value;
        while (outer is { IsInBody: false }
            && outer is not { IsCreator: true, Loop._hasEnded: false, Depth: < MaxCreatorMarks }) outer = outer.Outer;
        return Marks.Value = new IterationMarker(this, outer, isCreator);
    }

    /// <summary>
    /// The <c>AsyncLocal</c> value that identifies one iteration of a subscriber's <c>await foreach</c> loop. It refers
    /// to the value of the enclosing loop, if there is one.
    /// </summary>
    internal sealed class IterationMarker(AwaitForeachBodyDetector loop, IterationMarker? outer, bool isCreator)
    {
        /// <summary>True if the marker identifies the creator of the enumerable instead of an iteration.</summary>
        public bool IsCreator => isCreator;

        public int Depth { get; } = (outer?.Depth ?? 0) + 1;

        public AwaitForeachBodyDetector Loop => loop;

        public IterationMarker? Outer => outer;

        public bool IsInBody => loop._body == this;
    }
}
