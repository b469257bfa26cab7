namespace FloodActors.Subscriptions;

/// <summary>
/// One asynchronous call of a subscription's handler. The static members tell the library's code whether a handler has
/// called it, so that it does not wait for that handler.
/// </summary>
internal sealed class HandlerCall
{
    private const int MaxReactions = 8;

    private static readonly AsyncLocal<HandlerCall?> s_current = new();

    private readonly SubscriberDeliverySink _sink;
    private long _publishes;

    private HandlerCall(SubscriberDeliverySink sink) => _sink = sink;

    /// <summary>The sink that is delivering a batch on this thread, or null.</summary>
    [field: ThreadStatic]
    public static SubscriberDeliverySink? SinkOfThread { get; set; }

    /// <summary>
    /// The call that started the running code, or null. The call may already have ended, because background work that
    /// a handler starts inherits this value.
    /// </summary>
    public static HandlerCall? Current => s_current.Value;

    /// <summary>True if the current code runs inside a handler or one of its awaited continuations.</summary>
    public static bool IsInside => SinkOfThread is not null || Current?._sink.IsBusy == true;

    /// <summary>Completes when the handler's subscription is stopping.</summary>
    public Task Stopping => _sink.Stopping;

    /// <summary>Marks the current async flow as belonging to a new call.</summary>
    public static HandlerCall Begin(SubscriberDeliverySink sink) => s_current.Value = new HandlerCall(sink);

    /// <summary>
    /// Counts a publish, and returns true if it is one of the first few of a non-durable handler's call. Such publishes
    /// follow the handler's input, which is already slowed, and a pause would only make the handler skip messages.
    /// </summary>
    public bool TryCountReaction() => _sink.Name is null && _publishes++ < MaxReactions;
}
