namespace FloodActors;

/// <summary>
/// Optional callbacks for flood events. Callbacks run one at a time, in order, off the flood's thread. Their exceptions
/// are logged and counted.
/// </summary>
/// <remarks>
/// Assign <c>async</c> functions to <see cref="OnMessageAsync"/> or <see cref="OnEventAsync"/>, whose tasks are awaited
/// before the next call. On any other callback an <c>async</c> function is <c>async void</c>, so the next call may
/// start at its first <c>await</c>.
/// </remarks>
public sealed record FloodCallbacks
{
    /// <summary>Called for each new message from a peer.</summary>
    public Action<FloodMessage>? OnMessage { get; init; }

    /// <summary>Called for each new message, whether received or appended.</summary>
    public Action<FloodMessage>? OnChange { get; init; }

    /// <summary>
    /// Called when an old message is evicted from the in-memory log because the log has reached its capacity.
    /// </summary>
    public Action<FloodMessage>? OnDrop { get; init; }

    /// <summary>Called with the peer's id when a link comes up.</summary>
    public Action<string>? OnConnect { get; init; }

    /// <summary>Called with the peer's id and the reason when a link closes.</summary>
    public Action<string, string>? OnDisconnect { get; init; }

    /// <summary>
    /// Called when a slow peer or this subscriber has missed messages. The arguments are the peer's id (null if this
    /// subscriber missed them) and the number of missed messages.
    /// </summary>
    public Action<string?, long>? OnLag { get; init; }

    /// <summary>Called for every event, including events that have no dedicated callback.</summary>
    public Action<FloodEvent>? OnEvent { get; init; }

    /// <summary>Called for each new message from a peer. No other callback runs until the task completes.</summary>
    public Func<FloodMessage, Task>? OnMessageAsync { get; init; }

    /// <summary>Called for every event. No other callback runs until the task completes.</summary>
    public Func<FloodEvent, Task>? OnEventAsync { get; init; }

    /// <summary>
    /// True if any callback receives eviction events (<see cref="OnDrop"/>). Only then does the node keep those events
    /// for this subscriber.
    /// </summary>
    internal bool WantsDrops => OnDrop is not null || OnEvent is not null || OnEventAsync is not null;

    /// <summary>True if any callback returns a task.</summary>
    internal bool IsAwaited => OnMessageAsync is not null || OnEventAsync is not null;

    internal bool WantsMessages => this is not { OnMessage: null, OnChange: null, OnEvent: null, IsAwaited: false };

    /// <summary>True for the callbacks of the CLI and the test kit, whose users cannot choose their start.</summary>
    internal bool BelongsToLibrary { get; init; }
}
