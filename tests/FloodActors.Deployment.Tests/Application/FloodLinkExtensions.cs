namespace FloodActors.Deployments;

internal static class FloodLinkExtensions
{
    /// <summary>Waits for a link with another node. <c>WhenConnectedAsync</c> also counts stream peers.</summary>
    public static async Task WhenLinkedWithNodeAsync(this Flood flood, CancellationToken cancellation = default)
    {
        await flood.WhenConnectedAsync(1, cancellation);
        await flood.WhenLinkedAsync(id => id.StartsWith("node", StringComparison.Ordinal), cancellation);
    }

    public static async Task WhenLinkedAsync(
        this Flood flood, Func<string, bool> isWanted, CancellationToken cancellation = default)
    {
        while (!(await flood.PeersAsync(cancellation)).Any(peer => peer.Connected && isWanted(peer.Id)))
            await Task.Delay(TimeSpan.FromMilliseconds(50), cancellation);
    }
}
