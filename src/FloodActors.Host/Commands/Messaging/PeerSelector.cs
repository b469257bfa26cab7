using System.Net.Sockets;

namespace FloodActors.Host.Commands;

/// <summary>
/// Chooses the one peer of a <see cref="TransientNode"/> from a list. With several links, that node could merge two
/// floods, and could not tell which of its messages were duplicates.
/// </summary>
internal static class PeerSelector
{
    private static readonly TimeSpan MaxConnectTime = TimeSpan.FromSeconds(3);

    /// <summary>
    /// Returns the first address that accepts a connection. If none does, returns the first of all, for which the
    /// command then waits.
    /// </summary>
    public static async Task<string> FirstListeningAsync(string[] addresses, TimeSpan? timeout)
    {
        if (addresses is [var only]) return only;
        foreach (var address in addresses)
            if (await IsListeningAsync(address, ConnectTimeOf(addresses.Length, timeout))) return address;
        return addresses[0];
    }

    /// <summary>Returns the time for each address, so that the whole search fits in the command's timeout.</summary>
    internal static TimeSpan ConnectTimeOf(int addressCount, TimeSpan? timeout) =>
        timeout / addressCount is { } share && share < MaxConnectTime ? share : MaxConnectTime;

    private static async Task<bool> IsListeningAsync(string address, TimeSpan connectTime)
    {
        var url = address.Contains("://", StringComparison.Ordinal) ? address : $"tcp://{address}";
        if (!Uri.TryCreate(url, UriKind.Absolute, out var uri) || uri.Port <= 0) return false;
        using var client = new TcpClient();
        using var timeout = new CancellationTokenSource(connectTime);
        try
        {
            await client.ConnectAsync(uri.IdnHost, uri.Port, timeout.Token);
            return true;
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            return false;
        }
    }
}
