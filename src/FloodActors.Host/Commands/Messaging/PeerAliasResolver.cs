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
    /// Returns the advertised address if DNS lists its IP address for the dialled name; otherwise null. Any other
    /// advertised address is not followed. Behind a tunnel or a load balancer, the node advertises a private IP
    /// address, which can belong to an unrelated node in this machine's network.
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
            // The command times out, and its error names the advertised address.
            return null;
        }
    }
}
