using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Discovery;

namespace FloodActors.Discovery;

/// <summary>The result of a service lookup.</summary>
/// <param name="Addresses">
/// The normalised <c>HOST:PORT</c> of every node. This node appears under its canonical address.
/// </param>
/// <param name="NonCanonicalSelf">
/// The address that the lookup returned for this node if that differs from the canonical address, or null.
/// </param>
internal sealed record LookupResult(IReadOnlySet<string> Addresses, string? NonCanonicalSelf)
    : INoSerializationVerificationNeeded;

/// <summary>Looks up the service with Akka.Discovery and normalises the addresses.</summary>
/// <remarks>An isolated node has no lookup method, and finds only itself.</remarks>
internal sealed class ServiceLookup(ServiceDiscovery? method, DiscoverySettings settings, Address own)
{
    /// <summary>This node's own address.</summary>
    public string Self { get; } = Normalize(own.Host, own.Port ?? 0);

    /// <summary>Formats an address as a lower-case <c>HOST:PORT</c>, so that addresses can be compared.</summary>
    private static string Normalize(string host, int port) =>
        new HostPort(host.Trim('[', ']').ToLowerInvariant(), port).ToString();

    /// <exception cref="TimeoutException">There was no answer in time.</exception>
    /// <exception cref="Exception">The lookup failed. A discovery method can throw any exception.</exception>
    public async Task<LookupResult> ResolveAsync()
    {
        if (method is null) return new LookupResult(new HashSet<string> { Self }, null);
        var lookup = new Lookup(settings.ServiceName, NullIfEmpty(settings.PortName), NullIfEmpty(settings.Protocol));
        // Not every discovery method honours its timeout.
        var resolved = await method.Lookup(lookup, settings.LookupTimeout)
            .WaitAsync(settings.LookupTimeout).ConfigureAwait(false);
        var targets = OnePerNode(resolved.Addresses);
        var ours = OwnAddresses();
        if (!targets.Exists(target => IsSelf(target) || IsOurs(target, ours)))
            ours = await AddOwnHostAddressesAsync(ours).ConfigureAwait(false);
        // A lookup may return several addresses of this machine. Map them all to this node's canonical address.
        var addresses = targets
            .Select(target => IsOurs(target, ours) ? Self : TextOf(target)).ToHashSet();
        var other = targets.Exists(IsSelf) ? null : targets.Find(target => IsOurs(target, ours));
        return new LookupResult(addresses, other is null ? null : TextOf(other));
    }

    /// <summary>
    /// Removes the duplicates that arise when a node has both an A and an AAAA record, by preferring this node's
    /// address family.
    /// <para>
    /// SRV results are compared within each host name. Plain A/AAAA results have no host name or port to match them by,
    /// so they are all treated as one group.
    /// </para>
    /// </summary>
    private List<ServiceDiscovery.ResolvedTarget> OnePerNode(IReadOnlyList<ServiceDiscovery.ResolvedTarget> targets)
    {
        var family = Parsed(own.Host.Trim('[', ']'))?.AddressFamily ?? AddressFamily.InterNetwork;
        var duplicates = targets
            .Where(target => target.Address is not null && (target.Port is null || Parsed(target.Host) is null))
            .GroupBy(target => (Name: Parsed(target.Host) is null ? target.Host : null, target.Port))
            .Where(group => group.Any(target => target.Address!.AddressFamily == family))
            .SelectMany(group => group.Where(target => target.Address!.AddressFamily != family)).ToHashSet();
        return [.. targets.Where(target => !duplicates.Contains(target))];
    }

    private bool IsSelf(ServiceDiscovery.ResolvedTarget target) => TextOf(target) == Self;

    private string TextOf(ServiceDiscovery.ResolvedTarget target) => Normalize(
        settings.Dial == DialTarget.Address && target.Address is { } address ? address.ToString() : target.Host,
        PortOf(target));

    private int PortOf(ServiceDiscovery.ResolvedTarget target) =>
        target.Port is > 0 and var port ? port : settings.Port > 0 ? settings.Port : own.Port ?? 0;

    private bool IsOurs(ServiceDiscovery.ResolvedTarget target, IReadOnlySet<IPAddress> ours) =>
        PortOf(target) == own.Port
        && (string.Equals(target.Host, own.Host, StringComparison.OrdinalIgnoreCase)
            || (target.Address ?? Parsed(target.Host)) is { } address && ours.Contains(address));

    /// <summary>Returns the addresses of this machine, any of which a lookup may return for this node.</summary>
    private HashSet<IPAddress> OwnAddresses()
    {
        var addresses = NetworkInterface.GetAllNetworkInterfaces()
            .SelectMany(network => network.GetIPProperties().UnicastAddresses)
            .Select(unicast => unicast.Address)
            .Where(address => !IPAddress.IsLoopback(address))
            .ToHashSet();
        if (Parsed(own.Host) is { } parsed) addresses.Add(parsed);
        return addresses;
    }

    private async Task<HashSet<IPAddress>> AddOwnHostAddressesAsync(HashSet<IPAddress> addresses)
    {
        if (Parsed(own.Host) is not null) return addresses;
        try
        {
            addresses.UnionWith(await Dns.GetHostAddressesAsync(own.Host).WaitAsync(settings.LookupTimeout)
                .ConfigureAwait(false));
        }
        catch (Exception e) when (e is SocketException or TimeoutException)
        {
            // This node's public host name may resolve only on other machines. The addresses of the local network
            // interfaces are then enough to recognise this node in a lookup result.
        }
        return addresses;
    }

    private static IPAddress? Parsed(string host) => IPAddress.TryParse(host, out var address) ? address : null;

    private static string? NullIfEmpty(string text) => text.Length > 0 ? text : null;
}
