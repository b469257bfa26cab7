namespace FloodActors.Hosting;

/// <summary>
/// An inbox, as the handler pipeline sees it. It runs inside all filters, so that a filter can prepare the scope before
/// the context is created, and sees a failure only after the rollback.
/// </summary>
internal interface IHandlerInbox
{
    /// <summary>
    /// True if the inbox wraps each handler that it covers in a transaction; false if handlers call the inbox
    /// explicitly. If inboxes of both kinds cover a handler, only the wrapping one is used.
    /// </summary>
    bool WrapsHandlers { get; }

    /// <summary>Throws if the inbox cannot work. Each handler awaits the result before it starts.</summary>
    Task CheckAsync();

    /// <summary>Starts the inbox's metrics and background work.</summary>
    StopHandler Start();

    /// <summary>True if the inbox applies to the consumer groups and durable subscriptions of a name.</summary>
    bool Covers(string flood, string name);

    /// <summary>
    /// Calls the handler. An inbox that <see cref="WrapsHandlers"/> skips the call if its database has a receipt, which
    /// is the record that this message has already been handled under <paramref name="name"/>.
    /// </summary>
    Task HandleAsync(
        IServiceProvider scope, string name, FloodMessage message, Func<Task> handler, CancellationToken cancellation);
}
