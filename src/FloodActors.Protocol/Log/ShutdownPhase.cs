namespace FloodActors.Log;

/// <summary>How far a node's graceful stop has come. Each phase includes the effects of the earlier ones.</summary>
internal enum ShutdownPhase
{
    Running,

    /// <summary>The application is stopping. A subscription that ends is expected back in the next run.</summary>
    Stopping,

    /// <summary>Durable subscribers receive no further batch. Their running calls can still finish.</summary>
    DurableDeliveryEnded,

    /// <summary>The node has fixed the subscribers' positions for its peers, and drains its links.</summary>
    Leaving,
}
