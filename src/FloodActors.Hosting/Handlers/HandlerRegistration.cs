namespace FloodActors.Hosting;

/// <summary>
/// Describes a message handler or a background task that <see cref="FloodHandlerService"/> starts with the host. If
/// <see cref="Kind"/> is <see cref="HandlerKind.Consumer"/>, <c>DurableName</c> is the name of the handler's consumer
/// group. <c>Topic</c> is empty unless <see cref="HandlesMessages"/> is true.
/// </summary>
internal sealed record HandlerRegistration(
    Type Handler, string Topic, FloodName FloodName, string? DurableName,
    Func<IServiceProvider, Flood, CancellationToken, Task<StopHandler>> StartAsync)
{
    public required HandlerKind Kind { get; init; }

    /// <summary>Null unless the kind is <see cref="HandlerKind.Consumer"/>.</summary>
    public ConsumerRegistration? Consumer { get; init; }

    public bool IsDurable => DurableName is not null;

    public bool IsSubscriber => Kind == HandlerKind.Subscriber;

    public bool HandlesMessages => Kind is not (HandlerKind.Singleton or HandlerKind.Service);

    /// <summary>The subject of an error message about the registration.</summary>
    public string Description
    {
        get => field ?? (Kind == HandlerKind.Singleton
            ? $"The singleton task {Handler.Name}" : $"The handler {Handler.Name} of '{Topic}'");
        init;
    }
}

/// <summary>The role of a <see cref="HandlerRegistration"/>.</summary>
internal enum HandlerKind
{
    Subscriber,
    Consumer,
    RecurringJob,
    Singleton,

    /// <summary>
    /// The library's own startup or background work, such as the task that publishes the rows of an outbox table.
    /// </summary>
    Service,
}
