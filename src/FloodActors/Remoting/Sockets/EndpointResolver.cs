using System.Net;
using System.Net.Sockets;
using Akka.Actor;

namespace FloodActors.Remoting.Sockets;

/// <summary>Converts between Akka addresses and socket endpoints.</summary>
internal static class EndpointResolver
{
    /// <summary>Resolves the endpoint to listen on.</summary>
    /// <inheritdoc cref="FindAll"/>
    public static async Task<IPEndPoint> Find(
        string host, int port, SocketSettings settings, CancellationToken cancel = default) =>
        (await FindAll(host, port, settings, cancel).ConfigureAwait(false))[0];

    /// <summary>Resolves a host to its endpoints in order of preference.</summary>
    /// <param name="host">A host name or an IP address; IPv6 may have brackets.</param>
    /// <param name="port">The port.</param>
    /// <param name="settings">The settings that select the address family.</param>
    /// <param name="cancel">Cancels the DNS lookup.</param>
    /// <exception cref="SocketException">The name is unknown.</exception>
    /// <exception cref="InvalidDataException">There is no address of the required family.</exception>
    public static async Task<IReadOnlyList<IPEndPoint>> FindAll(
        string host, int port, SocketSettings settings, CancellationToken cancel = default)
    {
        IReadOnlyList<IPAddress> all = IPAddress.TryParse(host, out var address)
            ? [address]
            : await LookUp(host, settings, cancel).ConfigureAwait(false);
        if (all.Count == 0)
            throw new InvalidDataException(
                $"{host} has no {Name(settings.Family)} address ({SocketSettings.Section}.dns-use-ipv6)");
        if (settings.IsFamilyEnforced && all[0].AddressFamily != settings.Family)
            throw new InvalidDataException(
                $"{host} is not an {Name(settings.Family)} address, and "
                + $"{SocketSettings.Section}.enforce-ip-family is on");
        // Link-local addresses come last, because they are often self-assigned and unreachable.
        return [.. all.OrderBy(IsLinkLocal).Distinct().Select(ip => new IPEndPoint(ip, port))];
    }

    /// <summary>Maps the wildcard address to loopback for dialling.</summary>
    public static IPEndPoint ToDial(IPEndPoint endpoint)
    {
        if (endpoint.Address.Equals(IPAddress.Any)) return new IPEndPoint(IPAddress.Loopback, endpoint.Port);
        if (endpoint.Address.Equals(IPAddress.IPv6Any)) return new IPEndPoint(IPAddress.IPv6Loopback, endpoint.Port);
        return endpoint;
    }

    public static Address AddressOf(string scheme, string system, string host, int port) =>
        new(scheme, system, IPAddress.TryParse(host, out var address) ? Text(address) : host, port);

    public static string Text(IPAddress address)
    {
        if (address.IsIPv4MappedToIPv6) address = address.MapToIPv4();
        return address.AddressFamily == AddressFamily.InterNetworkV6 ? $"[{address}]" : address.ToString();
    }

    public static bool IsLinkLocal(IPAddress address) =>
        address.IsIPv6LinkLocal
            || (address.AddressFamily == AddressFamily.InterNetwork && address.GetAddressBytes() is [169, 254, _, _]);

    /// <summary>Looks up a name. Unless a setting selects the family, IPv6 is used if there is no IPv4.</summary>
    private static async Task<IPAddress[]> LookUp(string host, SocketSettings settings, CancellationToken cancel)
    {
        var isSelected = settings.IsFamilyEnforced || settings.Family == AddressFamily.InterNetworkV6;
        try
        {
            var preferred = await Dns.GetHostAddressesAsync(host, settings.Family, cancel).ConfigureAwait(false);
            if (preferred.Length > 0 || isSelected) return preferred;
        }
        catch (SocketException e) when (!isSelected && e.SocketErrorCode != SocketError.TryAgain)
        {
            // The second lookup throws too if the name is unknown.
        }
        return await Dns.GetHostAddressesAsync(host, cancel).ConfigureAwait(false);
    }

    private static string Name(AddressFamily family) => family == AddressFamily.InterNetworkV6 ? "IPv6" : "IPv4";
}
