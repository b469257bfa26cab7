using System.Net;
using FloodActors.Overlays;
using FloodActors.Peers;

namespace FloodActors.Nodes;

/// <content>The calls that report where other members are.</content>
internal sealed partial class Node
{
    /// <summary>The state of service discovery; null until <see cref="StartDiscovery"/>.</summary>
    internal DiscoveryOverlay? Discovery { get; private set; }

    /// <summary>Handles the answer to <see cref="INodeDriver.Resolve"/>.</summary>
    /// <param name="host">The host name.</param>
    /// <param name="addresses">The name's addresses; empty if the lookup failed.</param>
    /// <param name="local">The addresses of this machine.</param>
    /// <param name="at">The current time.</param>
    public void OnResolved(
        string host, IReadOnlyList<IPAddress> addresses, IReadOnlyList<IPAddress> local, MonotonicAndWallTime at)
    {
        if (!Begin(at)) return;
        _overlay!.OnResolved(host, addresses, local);
        PendingCalls.CheckCaughtUp();
        RunPendingWork();
    }

    /// <summary>Handles the finding of <see cref="INodeDriver.ProbeOwnAddress"/>.</summary>
    public void OnOwnAddressProbed(string host, bool isShared, MonotonicAndWallTime at)
    {
        if (!Begin(at)) return;
        _overlay!.SharedAddress.OnProbed(host, isShared);
        RunPendingWork();
    }

    /// <summary>Makes the node link with the results of service discovery. Later calls have no effect.</summary>
    public void StartDiscovery(DiscoveredPeerSelector peers, Action requestLookup, MonotonicAndWallTime at)
    {
        if (Begin(at)) Discovery ??= new DiscoveryOverlay(_context, Dialer, peers, requestLookup);
    }

    /// <summary>Handles a successful lookup of service discovery, which has the <c>HOST:PORT</c> of each node.
    /// </summary>
    public void OnDiscovered(IReadOnlySet<string> addresses, MonotonicAndWallTime at)
    {
        if (!Begin(at)) return;
        Discovery!.OnFound(addresses);
        PendingCalls.CheckCaughtUp();
        RunPendingWork();
    }

    /// <summary>Handles a failed lookup of service discovery. The node keeps its addresses and links.</summary>
    public void OnDiscoveryFailed(string reason, MonotonicAndWallTime at)
    {
        if (Begin(at)) Discovery!.Failure = reason;
    }

    /// <summary>Handles the graceful leave of a neighbour in an Akka cluster.</summary>
    public void OnClusterNeighbourLeaving(MonotonicAndWallTime at)
    {
        if (Begin(at)) Expected.ExpectSuccessor();
    }

    /// <summary>Handles a change of this node's neighbours in an Akka cluster.</summary>
    public void OnClusterNeighbours(IEnumerable<string> wanted, IEnumerable<string> released, MonotonicAndWallTime at)
    {
        if (!Begin(at)) return;
        foreach (var address in released) Dialer.Release(PeerSource.Cluster, address);
        foreach (var address in wanted)
            if (Dialer.Want(PeerSource.Cluster, address) is { } refused) _context.Raise(refused);
        PendingCalls.CheckCaughtUp();
        RunPendingWork();
    }
}
