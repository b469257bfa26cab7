using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using FloodActors.Hosting.Admin;

namespace FloodActors.Host.Commands;

/// <summary>The current user's local nodes, as found through their <see cref="AdminSocketServer"/>s.</summary>
/// <param name="nodes">The nodes that described themselves.</param>
/// <param name="silent">The sockets of running nodes that did not answer, such as paused processes.</param>
internal sealed class LocalNodeFinder(IReadOnlyList<LocalNodeInfo> nodes, IReadOnlyList<string> silent)
{
    /// <summary>A sentence for the errors about a node that was not found.</summary>
    public const string HostlessNote = " An application without a host is found only if it calls "
        + "FloodAdminSocket.Open(flood), from the package FloodActors.Hosting.";

    /// <summary>How long to wait for the local nodes to answer on their admin sockets.</summary>
    private static readonly TimeSpan SearchTimeout = TimeSpan.FromSeconds(5);

    /// <summary>
    /// How long to wait for other local nodes after one matches the user's name or port, in case a second node matches
    /// too.
    /// </summary>
    private static readonly TimeSpan AmbiguityTimeout = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The number of running nodes, including those that did not answer. Otherwise one slow node could make another
    /// look like the only node, which commands select by default.
    /// </summary>
    public int Count => nodes.Count + silent.Count;

    /// <summary>
    /// A sentence for error messages that lists the nodes that did not answer. Empty if all answered.
    /// </summary>
    public string SilentNote => silent.Count == 0 ? ""
        : " A node did not answer and may be paused; its socket is "
            + $"{string.Join(", ", silent.Select(socket => socket.Replace('\0', '@')))}.";

    /// <summary>Finds the user's local nodes by querying all admin sockets concurrently.</summary>
    /// <param name="selector">The node that the caller needs, if known. A match shortens the search.</param>
    /// <param name="timeout">The user's limit for the wait, if any.</param>
    public static async Task<LocalNodeFinder> FindAsync(string? selector, TimeSpan? timeout = null)
    {
        using var deadline = new CancellationTokenSource(timeout < SearchTimeout ? timeout.Value : SearchTimeout);
        var sockets = AdminSocketPaths.All;
        var probes = await Task.WhenAll(sockets.Select(async socket =>
        {
            var probe = await ProbeAsync(socket, deadline.Token);
            if (selector is not null && probe.Node?.Matches(selector) == true) deadline.CancelAfter(AmbiguityTimeout);
            return probe;
        }));
        return new LocalNodeFinder(
            [.. probes.Select(probe => probe.Node).OfType<LocalNodeInfo>()],
            [.. sockets.Where((_, index) => probes[index].IsSilent)]);
    }

    /// <summary>Sends a query to an admin socket.</summary>
    public static async Task<ReadOnlyMemory<byte>> QueryAsync(
        string socket, string route, CancellationToken cancellation = default)
    {
        using var connection = await AdminSocketPaths.ConnectAsync(socket, cancellation)
            ?? throw new IOException("the socket belongs to another user's process");
        await using var stream = new NetworkStream(connection);
        await stream.WriteAsync(Encoding.UTF8.GetBytes($"{route}\n"), cancellation);
        return await JsonResponseReader.ReadAsync(stream, cancellation);
    }

    /// <summary>
    /// Returns the nodes that match a name, address or port. Several floods in one actor system share a port. In that
    /// case the port selects the default flood, if there is one.
    /// </summary>
    public IReadOnlyList<LocalNodeInfo> Matching(string selector)
    {
        var matches = nodes.Where(node => node.Matches(selector)).ToList();
        return matches.Exists(node => node.IsDefaultFlood)
            ? matches.FindAll(node => node.IsDefaultFlood || node.Name == selector)
            : matches;
    }

    /// <summary>Returns the local node with the given name, address or port, or null if no node is running.</summary>
    /// <param name="selector">A name, address or port. Null selects the only node.</param>
    /// <exception cref="HostException">No node or several nodes match.</exception>
    public LocalNodeInfo? Select(string? selector)
    {
        if (Count == 0) return null;
        if (nodes.Count == 0) throw HostException.Failed($"no node on this machine can be queried.{SilentNote}");
        var matches = selector is null ? nodes : Matching(selector);
        if (matches.Count == 1 && (selector is not null || Count == 1)) return matches[0];
        var list = string.Join(", ", (matches.Count > 0 ? matches : nodes).Select(
            node => node.Name == node.Address ? node.Name : $"{node.Name} ({node.Address})"));
        throw HostException.Usage(
            (selector is null ? "several nodes are running on this machine; specify one of"
                : matches.Count > 0 ? $"'{selector}' matches several nodes on this machine; specify one of"
                : $"'{selector}' matches none of the nodes on this machine")
            + $": {list}.{(matches.Count == 0 ? HostlessNote : "")}{SilentNote}");
    }

    private static async Task<(LocalNodeInfo? Node, bool IsSilent)> ProbeAsync(
        string socket, CancellationToken cancellation)
    {
        try
        {
            var about = await QueryAsync(socket, OperatorQueries.LocalNode.Name, cancellation);
            return (LocalNodeInfo.Of(socket, (LocalNodeJson)AdminJson.Read(about.Span, typeof(LocalNodeJson))), false);
        }
        catch (Exception e) when (
            e is OperationCanceledException or SocketException { SocketErrorCode: SocketError.WouldBlock })
        {
            return (null, true);
        }
        catch (Exception e) when (e is SocketException or IOException or JsonException)
        {
            // The node has exited or is shutting down.
            return (null, false);
        }
    }
}
