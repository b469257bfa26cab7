namespace FloodActors;

/// <summary>
/// This node may have missed messages that other nodes published, so state that is derived from messages, such as a
/// cache, may be stale. Every subscriber receives this event, because the topics of the missed messages are unknown.
/// </summary>
/// <remarks>
/// The event is raised about one second after the node finds a gap that no other link fills, and may follow messages
/// that were published after the gap. A subscriber that is too slow for its own node receives
/// <see cref="SubscriberLagged"/> instead.
/// </remarks>
/// <param name="Count">The estimated number of messages in all topics since the previous event; at least 1.</param>
public sealed record MessagesMissed(long Count) : FloodEvent;
