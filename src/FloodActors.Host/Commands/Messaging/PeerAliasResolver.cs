using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using FloodActors.Hosting.Admin;
using FloodActors.Remoting;

namespace FloodActors.Host.Commands;

/// <summary>
/// Replaces the DNS name in a peer's address with the IP address that the peer advertises, which is the address that it
/// reports as its own when it is dialled. Akka accepts only messages that are sent to the advertised address. A node in
/// a container, for example, advertises its IP address, although clients dial it by a service name.
/// </summary>
internal static class PeerAliasResolver
{
    /// <summary>
    /// Returns the dialled actor path with its DNS name replaced by the IP address that the peer advertises. Returns
    /// null unless that name resolves to that IP address. This check is needed because a peer behind a tunnel or a load
    /// balancer advertises a private IP address, which in this machine's network can belong to an unrelated node.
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
            // If the DNS lookup fails, keep the dialled address. The CLI command then times out while connecting, and
            // its error message names the address that the peer advertises.
            return null;
        }
    }
}
