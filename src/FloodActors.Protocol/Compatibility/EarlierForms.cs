namespace FloodActors;

// Source and binary compatibility for events and settings of earlier releases, which had fewer fields or other names.

public sealed partial record FloodSettings
{
    /// <summary>
    /// Has no effect. A flood that starts with a non-default value reports that the setting is ignored.
    /// </summary>
    [Obsolete("It has no effect. Redundancy says how many copies of a message a node wants.")]
    public int AnnounceAbove { get; init; } = 1000;
}

/// <content>The constructor and deconstructor from releases in which this event had no <c>Count</c>.</content>
public sealed partial record MessageRefused
{
    /// <summary>Akka's JSON serializer uses this constructor, because it cannot choose a public one.</summary>
    internal MessageRefused()
        : this("", default, "", 0)
    {
    }

    /// <summary>Creates the event for a single refused message.</summary>
    public MessageRefused(string Peer, MessageId Message, string Reason)
        : this(Peer, Message, Reason, 1)
    {
    }

    /// <summary>Deconstructs the event without its count.</summary>
    public void Deconstruct(out string Peer, out MessageId Message, out string Reason) =>
        (Peer, Message, Reason, _) = this;
}

/// <content>The constructor and deconstructor from releases in which this event had no <c>Count</c>.</content>
public sealed partial record MessageNotSent
{
    /// <summary>Akka's JSON serializer uses this constructor, because it cannot choose a public one.</summary>
    internal MessageNotSent()
        : this("", default, "", 0)
    {
    }

    /// <summary>Creates the event for a single unsent message.</summary>
    public MessageNotSent(string Peer, MessageId Message, string Reason)
        : this(Peer, Message, Reason, 1)
    {
    }

    /// <summary>Deconstructs the event without its count.</summary>
    public void Deconstruct(out string Peer, out MessageId Message, out string Reason) =>
        (Peer, Message, Reason, _) = this;
}

/// <content>The constructor and deconstructor from releases in which this event had no <c>Count</c>.</content>
public sealed partial record MessageRejected
{
    /// <summary>Akka's JSON serializer uses this constructor, because it cannot choose a public one.</summary>
    internal MessageRejected()
        : this(null!, 0)
    {
    }

    /// <summary>Creates the event for a single rejected append.</summary>
    public MessageRejected(FloodRejection Rejection)
        : this(Rejection, 1)
    {
    }

    /// <summary>Deconstructs the event without its count.</summary>
    public void Deconstruct(out FloodRejection Rejection) => (Rejection, _) = this;
}

/// <content>The constructor and deconstructor from releases in which this event had no <c>Hint</c>.</content>
public sealed partial record PeerUnreachable
{
    /// <summary>Akka's JSON serializer uses this constructor, because it cannot choose a public one.</summary>
    internal PeerUnreachable()
        : this("", null)
    {
    }

    /// <summary>Creates the event without a hint.</summary>
    public PeerUnreachable(string Address)
        : this(Address, null)
    {
    }

    /// <summary>Deconstructs the event without its hint.</summary>
    public void Deconstruct(out string Address) => (Address, _) = this;
}
