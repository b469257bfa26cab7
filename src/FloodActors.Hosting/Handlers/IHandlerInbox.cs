namespace FloodActors.Hosting;

/// <summary>
/// A flood's inbox, as the handler pipeline sees it. It runs inside all filters, so that a filter which calls the
/// handler twice gets two independent calls.
/// </summary>
internal interface IHandlerInbox
{
    /// <summary>Whether the calling code runs in the transaction of an inbox step.</summary>
    bool IsInStep { get; }

    /// <summary>Throws if the inbox's options cannot take effect. It runs before the first handler starts.</summary>
    void Check();

    /// <summary>True if the inbox applies to the consumer groups and durable subscriptions of a name.</summary>
    bool Covers(string flood, string name);

    /// <summary>
    /// Calls the handler, which may meanwhile use its scope's inbox for this message of the consumer group or durable
    /// subscription <paramref name="name"/>. Throws if the handler may have returned with such work unfinished.
    /// </summary>
    Task HandleAsync(
        IServiceProvider scope, string name, FloodMessage message, Func<Task> handler, CancellationToken cancellation);
}
