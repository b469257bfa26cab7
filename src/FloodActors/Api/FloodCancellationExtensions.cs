namespace FloodActors;

/// <summary>
/// Overloads with a cancellation token. The token ends the wait for a call; the call may still take effect.
/// </summary>
// These are extension methods because instance overloads would change how existing calls and method groups bind.
public static class FloodCancellationExtensions
{
    /// <inheritdoc cref="Flood.StatsAsync"/>
    public static Task<FloodStats> StatsAsync(this Flood flood, CancellationToken cancellation) =>
        CancellableWait.Run(flood.StatsAsync, cancellation);

    /// <inheritdoc cref="Flood.DataAsync"/>
    public static Task<FloodData> DataAsync(this Flood flood, CancellationToken cancellation) =>
        CancellableWait.Run(flood.DataAsync, cancellation);

    /// <inheritdoc cref="Flood.PeersAsync"/>
    public static Task<IReadOnlyList<PeerInfo>> PeersAsync(this Flood flood, CancellationToken cancellation) =>
        CancellableWait.Run(flood.PeersAsync, cancellation);

    /// <summary>Closes the link to a peer on both sides and stops redialling.</summary>
    /// <returns>True if the peer was known.</returns>
    public static Task<bool> DisconnectAsync(this Flood flood, string id, CancellationToken cancellation) =>
        CancellableWait.Run(() => flood.DisconnectAsync(id), cancellation);

    /// <summary>Closes the link to a peer, with a reason that both sides log, and stops redialling.</summary>
    /// <returns>True if the peer was known.</returns>
    public static Task<bool> DisconnectAsync(
        this Flood flood, string id, string reason, CancellationToken cancellation) =>
        CancellableWait.Run(() => flood.DisconnectAsync(id, reason), cancellation);

    /// <inheritdoc cref="Flood.LeaveAsync"/>
    public static Task<FlushResult> LeaveAsync(this Flood flood, CancellationToken cancellation) =>
        CancellableWait.Run(flood.LeaveAsync, cancellation);
}
