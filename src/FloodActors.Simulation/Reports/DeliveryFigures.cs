namespace FloodActors.Simulation;

/// <summary>Statistics on the cost and latency of deliveries.</summary>
internal sealed record DeliveryFigures
{
    /// <summary>How many times a node got a new message from a peer.</summary>
    public long Deliveries { get; init; }

    /// <summary>The number of message payloads sent, excluding id announcements.</summary>
    public long Payloads { get; init; }

    /// <summary>Payloads sent for each delivery. 1 is the minimum: every node gets every message once.</summary>
    public double PayloadsPerDelivery => Deliveries == 0 ? 0 : (double)Payloads / Deliveries;

    /// <summary>The number of payloads sent between regions.</summary>
    public long Crossings { get; init; }

    /// <summary>
    /// The mean number of hops by which a delivery exceeded the shortest path from the publishing node.
    /// </summary>
    public double MeanExtraHops { get; init; }

    /// <summary>
    /// The maximum number of hops by which a delivery exceeded the shortest path from the publishing node.
    /// </summary>
    public int MostExtraHops { get; init; }

    /// <summary>The median latency from append to delivery, accurate to 1%.</summary>
    public TimeSpan MedianDelay { get; init; }

    /// <summary>The 99th percentile of the latency, accurate to 1%.</summary>
    public TimeSpan Delay99 { get; init; }

    /// <summary>The maximum latency.</summary>
    public TimeSpan LongestDelay { get; init; }
}
