using System.Net;
using System.Net.NetworkInformation;

namespace FloodActors.Remoting;

/// <summary>Finds the IP addresses and the domain in which other machines may reach this one.</summary>
internal static class LocalAddresses
{
    /// <summary>Returns the addresses, starting with those of interfaces that have a gateway.</summary>
    public static IEnumerable<IPAddress> All() =>
        from network in NetworkInterface.GetAllNetworkInterfaces()
        where network.OperationalStatus == OperationalStatus.Up
            && network.NetworkInterfaceType != NetworkInterfaceType.Loopback
        let properties = network.GetIPProperties()
        orderby properties.GatewayAddresses.Count > 0 ? 0 : 1
        from unicast in properties.UnicastAddresses
        where !unicast.Address.IsIPv6LinkLocal
        select unicast.Address;

    /// <summary>Returns the first domain in which DNS looks up a short host name, or an empty string.</summary>
    public static string SearchDomain()
    {
        try
        {
            return NetworkInterface.GetAllNetworkInterfaces()
                .Select(network => network.GetIPProperties().DnsSuffix?.Split(' ')[0])
                .FirstOrDefault(domain => !string.IsNullOrEmpty(domain)) ?? "";
        }
        // A sandbox can hide the interfaces. The label then tells environments apart, as it does without a domain.
        catch (Exception e) when (e is NetworkInformationException or PlatformNotSupportedException)
        {
            return "";
        }
    }
}
