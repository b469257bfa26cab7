namespace FloodActors;

/// <summary>The durable offsets with which a node keeps the messages that a consumer group has not handled.</summary>
internal static class ConsumerGroupOffsets
{
    /// <summary>
    /// Reports a group's offset with the group's lag, and returns any other offset unchanged. A group's offset marks
    /// only its oldest unfinished message, so the distance to the end of the log also counts finished messages, other
    /// topics and the group's records.
    /// </summary>
    /// <param name="offset">A durable offset of the node.</param>
    /// <param name="lagOf">Returns the lag of a group, or null if it does not know the group.</param>
    public static NamedSubscriber WithLag(NamedSubscriber offset, Func<(string Group, string? Topic), long?> lagOf)
    {
        // A group's offset has no subscriber, so an active subscription only shares the name of a group elsewhere.
        return !offset.IsPresent && lagOf((ConsumerGroupKeyFormat.GroupOfOffset(offset.Name), offset.Topic)) is { } lag
            ? offset with { Behind = lag, Oldest = lag == 0 ? null : offset.Oldest } : offset;
    }
}
