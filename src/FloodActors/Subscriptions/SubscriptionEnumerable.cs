namespace FloodActors.Subscriptions;

/// <summary>
/// A subscription for <c>await foreach</c>. It subscribes only when enumerated, so an unused instance holds no
/// resources. The first enumeration still starts from the log position at which the instance was created.
/// </summary>
internal sealed class SubscriptionEnumerable<T> : IAsyncEnumerable<T>
{
    private readonly Func<SubscriptionStartPoint?, IAsyncEnumerable<T>> _subscribe;
    private readonly AwaitForeachBodyDetector? _loop; // null if appends never wait for subscribers
    private SubscriptionStartPoint? _start;

    /// <param name="subscribe">
    /// Enumerates from a log position, or from the end of the log if the position is null.
    /// </param>
    /// <param name="start">The current end of the log.</param>
    /// <param name="hasBackpressure">True if appends wait for slow subscribers (<c>on-lag = wait</c>).</param>
    public SubscriptionEnumerable(
        Func<SubscriptionStartPoint?, IAsyncEnumerable<T>> subscribe, SubscriptionStartPoint start,
        bool hasBackpressure)
    {
        (_subscribe, _start) = (subscribe, start);
        if (hasBackpressure) (_loop = new AwaitForeachBodyDetector()).MarkCreator();
    }

    public IAsyncEnumerator<T> GetAsyncEnumerator(CancellationToken cancellationToken = default)
    {
        var start = Interlocked.Exchange(ref _start, null);
        var items = _subscribe(start).GetAsyncEnumerator(cancellationToken);
        return _loop is null
            ? items
            : new IterationTrackingEnumerator(items, _loop.TryClaim() ? _loop : new AwaitForeachBodyDetector());
    }

    private sealed class IterationTrackingEnumerator(
        IAsyncEnumerator<T> items, AwaitForeachBodyDetector loop) : IAsyncEnumerator<T>
    {
        public T Current => items.Current;

        // This method must not be async. BeginIteration sets an AsyncLocal for the caller, and an async method would
        // discard that change when it returns.
        public ValueTask<bool> MoveNextAsync() => NextAsync(loop.BeginIteration());

        public ValueTask DisposeAsync()
        {
            loop.End();
            return items.DisposeAsync();
        }

        private async ValueTask<bool> NextAsync(AwaitForeachBodyDetector.IterationMarker iteration)
        {
            if (!await items.MoveNextAsync().ConfigureAwait(false)) return false;
            loop.EnterBody(iteration);
            return true;
        }
    }
}
