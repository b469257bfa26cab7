namespace FloodActors.Hosting;

/// <summary>
/// A handler class or another component that <see cref="FloodHandlerService"/> starts. For a consumer,
/// <c>DurableName</c> is the name of its consumer group. <c>Topic</c> is empty unless <see cref="HandlesMessages"/> is
/// true.
/// </summary>
internal sealed record HandlerRegistration(
    Type Handler, string Topic, string FloodName, string? DurableName,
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

    /// <summary>The library's own background work, such as an outbox's relay.</summary>
    Service,
}
