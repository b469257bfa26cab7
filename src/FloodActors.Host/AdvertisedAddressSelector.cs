using System.Net;
using System.Net.Sockets;
using FloodActors.Remoting;

namespace FloodActors.Host;

/// <summary>Chooses the address to advertise when a node listens on a wildcard address.</summary>
internal static class AdvertisedAddressSelector
{
    /// <summary>Returns true for a wildcard address, which peers cannot dial.</summary>
    public static bool IsAny(string host) =>
        host.Length == 0 || (IPAddress.TryParse(host.Trim('[', ']'), out var address)
            && (address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any)));

    /// <summary>
    /// Returns the IPv4 wildcard as a replacement for <c>::</c> on a system without IPv6. Returns null if the host
    /// needs no replacement.
    /// </summary>
    public static string? WithoutIPv6(string host) =>
        !Socket.OSSupportsIPv6 && host.Trim('[', ']') == "::" ? IPAddress.Any.ToString() : null;

    /// <summary>Returns true if a host or HOST:PORT is a loopback address.</summary>
    public static bool IsLoopback(string address)
    {
        if (HostPort.TryParse(address, 0, out var parsed, out _)) address = parsed.Host;
        return address.Equals("localhost", StringComparison.OrdinalIgnoreCase)
            || (IPAddress.TryParse(address.Trim('[', ']'), out var ip) && IPAddress.IsLoopback(ip));
    }

    /// <summary>
    /// Chooses an IP address of this machine to advertise to peers. Interfaces with a gateway are preferred. If no
    /// interface has a suitable address, the loopback address is returned.
    /// </summary>
    /// <param name="host">The listen address. An IPv6 host such as <c>::</c> selects an IPv6 address.</param>
    public static string AdvertisedFor(string host)
    {
        var family = host.Contains(':', StringComparison.Ordinal)
            ? AddressFamily.InterNetworkV6
            : AddressFamily.InterNetwork;
        var loopback = family == AddressFamily.InterNetwork ? IPAddress.Loopback : IPAddress.IPv6Loopback;
        return (LocalAddresses.All().FirstOrDefault(address => address.AddressFamily == family) ?? loopback).ToString();
    }
}
