namespace FloodActors.Hosting;

/// <summary>
/// An inbox, as the handler pipeline sees it. It runs inside all filters, so that a filter can prepare the scope before
/// the context is created, and sees a failure only after the rollback.
/// </summary>
internal interface IHandlerInbox
{
    /// <summary>
    /// True if the inbox wraps each handler that it covers in a transaction. If such an inbox covers a handler, the
    /// inbox that handlers call explicitly is not used for it.
    /// </summary>
    bool WrapsHandlers { get; }

    /// <summary>Throws if the inbox cannot work. Each handler awaits the result before it starts.</summary>
    Task CheckAsync();

    /// <summary>Starts the inbox's metrics and background work.</summary>
    StopHandler Start();

    /// <summary>True if the inbox applies to the consumer groups and durable subscriptions of a name.</summary>
    bool Covers(string flood, string name);

    /// <summary>Calls the handler, unless the inbox wraps it and the message has a receipt.</summary>
    Task HandleAsync(
        IServiceProvider scope, string name, FloodMessage message, Func<Task> handler, CancellationToken cancellation);
}
