namespace FloodActors.Subscriptions;

/// <summary>A subscriber's figures since it subscribed. Scripts read them as JSON, so the names must stay.</summary>
internal sealed record SubscriberStatistics(
    string Name, string Kind, long Handled, long Failed, long Waiting, long PassedOver);

/// <content>Describes the subscriber for the view of topics.</content>
internal abstract partial class SubscriberDeliverySink
{
    private long _failedCalls;
    private long _passedOver;
    private bool _countsAsHandled; // the current message was passed to the subscriber, and has not failed

    /// <summary>False for the library's own subscribers, and for those that take no messages.</summary>
    public virtual bool IsListed =>
        !Description.IsObserver && !Description.Subject.StartsWith(ReservedTopics.Prefix, StringComparison.Ordinal);

    public string DisplayName => Label.Name;

    public virtual long FinishedCount => Progress.Finished;

    protected long HandledMessages { get; set; }

    /// <summary>The messages that the application has handled, and all messages that no longer wait for it.</summary>
    protected virtual (long Handled, long Finished) Progress => (HandledMessages, FinishedMessages);

    protected virtual (string Kind, string Name) Label =>
        ("handler", Filter?.Options.HandlerClass?.Name ?? HandlerFailureLog.NameOf(Handler));

    /// <summary>Reads the figures on any thread. They can be a message apart while the subscriber runs.</summary>
    /// <param name="due">The result of <see cref="Subscribers.CountDue"/>.</param>
    public SubscriberStatistics Statistics(long due)
    {
        var (kind, name) = Name is null ? Label : ("durable", Name);
        var (handled, finished) = Progress;
        return new(
            name, kind, Math.Max(0, handled), Volatile.Read(ref _failedCalls), Math.Max(0, due - finished),
            Volatile.Read(ref _passedOver));
    }

    /// <summary>Counts a failed call or an undecodable message. The message is null if it is unknown.</summary>
    protected void CountFailure(FloodMessage? message)
    {
        if (message is not null) _countsAsHandled = false;
        Interlocked.Increment(ref _failedCalls);
    }
}
