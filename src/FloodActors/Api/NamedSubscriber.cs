using FloodActors.Nodes;

namespace FloodActors;

/// <summary>The state of a durable subscription on this node.</summary>
/// <param name="Name">The subscription's name.</param>
/// <param name="Topic">The subscription's topic; null if it covers all messages.</param>
/// <param name="IsPresent">True if the subscription is active.</param>
/// <param name="Behind">
/// The consumer lag: the number of log messages after the offset, including messages of other topics. For a consumer
/// group with a member on this node, it is the number of unfinished messages of the group's topic.
/// </param>
/// <param name="LastSeen">When the offset last changed, by this node's clock.</param>
public sealed record NamedSubscriber(string Name, string? Topic, bool IsPresent, long Behind, DateTimeOffset LastSeen)
{
    /// <summary>The number of messages in the dead-letter queue. See <see cref="NodeStore.DeadLetters"/>.</summary>
    public int SetAside { get; init; }

    /// <summary>
    /// The time at which the subscription's oldest unhandled message arrived; null if there is none. If the
    /// subscription is inactive or far behind, the message may have arrived later than this.
    /// </summary>
    public DateTimeOffset? Oldest { get; init; }

    /// <summary>How long the subscription has been handling its current message, including failed attempts.</summary>
    public TimeSpan Running { get; init; }

    /// <summary>
    /// The latest error for the message that the subscription is handling; null if no attempt at that message has
    /// failed. The text can quote an inner exception's message, which can hold a secret, so show it only to operators.
    /// </summary>
    public string? Trouble { get; init; }

    /// <summary>
    /// A version of <see cref="Trouble"/> that is safe for health checks, whose output is often public. It names an
    /// inner exception's type instead of quoting that exception's message, which can hold a secret.
    /// </summary>
    internal string? TroubleForHealthChecks { get; init; }

    /// <summary>If messages were postponed, no unhandled message is due before this time.</summary>
    internal DateTimeOffset? DueAt { get; init; }

    /// <summary>Returns the state for alerts and health checks, whose times start when a message is due.</summary>
    internal NamedSubscriber SinceDue() => DueAt is not { } dueAt ? this : this with
    {
        Oldest = dueAt > Oldest ? dueAt : Oldest,
        Running = TimeSpan.FromTicks(Math.Max(0, Math.Min((DateTimeOffset.UtcNow - dueAt).Ticks, Running.Ticks))),
    };

    internal static IReadOnlyList<NamedSubscriber> AllOf(Node node)
    {
        var named = node.State.Subscribers.Durable;
        return [.. named.Offsets.OrderBy(offset => offset.Name, StringComparer.Ordinal).Select(Of)];

        NamedSubscriber Of(Storage.SubscriptionOffset offset)
        {
            var subscriber = named.Find(offset.Name, offset.Topic);
            var position = subscriber?.CurrentOffset(node.State.Log.Next, node.State.Keys.Changes).Position
                ?? offset.Position;
            return new NamedSubscriber(
                offset.Name, offset.Topic, subscriber is not null, node.State.Log.Next - position,
                // Use the current time for a new subscription, whose offset has no timestamp until it is stored.
                At(offset.UsedTicks > 0 ? offset.UsedTicks : node.At.WallTicks))
            {
                SetAside = named.DeadLetters.CountOf((offset.Name, offset.Topic)),
                Oldest = named.OldestUnhandledTicks(offset, position) is { } ticks ? At(ticks) : null,
                Running = TimeSpan.FromMilliseconds(subscriber?.MsOnCurrentMessage(node.At.Now) ?? 0),
                Trouble = subscriber?.CurrentBatch?.LastError?.ForOperators,
                TroubleForHealthChecks = subscriber?.CurrentBatch?.LastError?.ForHealthChecks,
                DueAt = (subscriber?.CurrentBatch ?? subscriber?.Demand)?.DueTicks is > 0 and var due ? At(due) : null,
            };
        }
    }

    private static DateTimeOffset At(long ticks) => new(ticks, TimeSpan.Zero);
}
