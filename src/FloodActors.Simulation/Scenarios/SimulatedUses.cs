namespace FloodActors.Simulation;

/// <summary>A simulated client operation. It is skipped if the node is down at that time.</summary>
/// <param name="At">The time since the start of the simulation.</param>
/// <param name="For">The duration, after which a pending call is cancelled.</param>
/// <param name="Node">The node on which the operation runs.</param>
internal abstract record SimulatedUse(TimeSpan At, TimeSpan For, int Node);

/// <summary>
/// A client operation that flushes the node: it waits until the connected peers have acknowledged the node's messages.
/// </summary>
internal sealed record FlushUse(TimeSpan At, TimeSpan For, int Node) : SimulatedUse(At, For, Node);

/// <summary>A client operation that waits until the node is connected to <c>Count</c> peers.</summary>
internal sealed record AwaitPeersUse(TimeSpan At, TimeSpan For, int Node, int Count) : SimulatedUse(At, For, Node);

/// <summary>A client operation that connects the node to all its neighbours at once, and awaits each result.</summary>
internal sealed record ConnectUse(TimeSpan At, TimeSpan For, int Node) : SimulatedUse(At, For, Node);

/// <summary>A client operation that subscribes to the node's messages, and unsubscribes after <c>For</c>.</summary>
internal sealed record SubscribeUse(TimeSpan At, TimeSpan For, int Node, bool Drops, bool Replay, TimeSpan Delay)
    : SimulatedUse(At, For, Node)
{
    /// <summary>The topic to subscribe to; null for everything.</summary>
    internal string? Topic { get; init; }
}

/// <summary>
/// A client operation that attaches an external stream to the node for a while. The stream sends and receives values as
/// if it were a peer.
/// </summary>
internal sealed record StreamUse(TimeSpan At, TimeSpan For, int Node, string Id) : SimulatedUse(At, For, Node)
{
    /// <inheritdoc cref="StreamPeer.Kinds"/>
    public PayloadKinds Kinds { get; init; } = PayloadKinds.All;

    /// <inheritdoc cref="StreamPeer.CatchUp"/>
    public bool CatchUp { get; init; } = true;

    /// <inheritdoc cref="StreamPeer.Remember"/>
    public bool Remember { get; init; }

    /// <summary>The maximum time that the stream takes to consume a batch.</summary>
    public TimeSpan Delay { get; init; }

    /// <summary>The stream cannot represent messages whose length is divisible by this number; 0 accepts all.</summary>
    public int CannotTakeEvery { get; init; }

    /// <summary>Whether the stream fails at the end instead of completing.</summary>
    public bool Breaks { get; init; }
}
