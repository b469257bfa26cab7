using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using FloodActors.Hosting.Admin;
using FloodActors.Remoting;

namespace FloodActors.Host.Commands;

/// <summary>
/// Replaces a DNS name with the IP address that the node behind the name advertises. Akka accepts messages only for the
/// advertised address, and a replica in a container advertises its IP address instead of its service's name.
/// </summary>
internal static class PeerAliasResolver
{
    /// <summary>
    /// Returns the actor path with the IP address that the peer advertises, if the dialled DNS name resolves to that IP
    /// address; otherwise null. The DNS check is needed because a peer behind a tunnel or a load balancer advertises a
    /// private IP address, which can belong to an unrelated node in this machine's network.
    /// </summary>
    /// <param name="dials">The results of the node's connection attempts.</param>
    /// <param name="dialled">The actor path that has not answered.</param>
    /// <param name="cancellation">Cancels the DNS lookup.</param>
    public static async Task<string?> ResolveAsync(
        DialResultRegistry dials, string dialled, CancellationToken cancellation)
    {
        if (!ActorPath.TryParse(dialled, out var path) || path.Address is not { Host: { } name } address
            || dials.Find(address)?.Announced is not { Host: { } host } announced
            || host == name || (announced.System, announced.Port) != (address.System, address.Port)
            || !IPAddress.TryParse(host, out var advertised)) return null;
        try
        {
            return (await Dns.GetHostAddressesAsync(name, cancellation)).Contains(advertised)
                ? NodeAddressFormatter.Of($"{address.WithHost(host)}{path.ToStringWithoutAddress()}") : null;
        }
        catch (SocketException)
        {
            // Ignore a failed lookup. The command then times out, and its error names the advertised address.
            return null;
        }
    }
}
