namespace FloodActors.Hosting;

/// <summary>
/// An inbox, as the handler pipeline sees it. It runs inside all filters, so that a filter can prepare the scope before
/// the context is created, and sees a failure only after the rollback.
/// </summary>
internal interface IHandlerInbox
{
    /// <summary>
    /// True if the inbox itself runs a handler in a database transaction; false if the handler's code must call the
    /// inbox explicitly. If an inbox of each kind applies to a handler (see <see cref="Covers"/>), only the one that
    /// wraps handlers is used.
    /// </summary>
    bool WrapsHandlers { get; }

    /// <summary>Throws if the inbox cannot work. Each handler awaits the result before it starts.</summary>
    Task CheckAsync();

    /// <summary>
    /// Starts the inbox's metrics and any background work, such as deleting old records of handled messages. Returns
    /// the function that stops them.
    /// </summary>
    StopHandler Start();

    /// <summary>True if the inbox applies to the consumer groups and durable subscriptions of a name.</summary>
    bool Covers(string flood, string name);

    /// <summary>
    /// Calls the handler. If <see cref="WrapsHandlers"/> is true, the call is skipped when the inbox's database records
    /// that the consumer group or durable subscription <paramref name="name"/> has already handled this message.
    /// </summary>
    Task HandleAsync(
        IServiceProvider scope, string name, FloodMessage message, Func<Task> handler, IJobCancellation? job,
        CancellationToken cancellation);
}
