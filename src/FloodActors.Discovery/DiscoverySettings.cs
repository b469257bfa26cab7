using Akka.Configuration;
using FloodActors.Overlays;
using FloodActors.Sections;

namespace FloodActors.Discovery;

/// <summary>Selects the address to dial when a lookup returns both a host name and an IP address.</summary>
public enum DialTarget
{
    /// <summary>The IP address.</summary>
    Address,

    /// <summary>The host name.</summary>
    Host,
}

/// <summary>
/// The settings in <c>flood.discovery</c>, which control how a flood discovers its peers. This package's
/// <c>reference.conf</c> documents every key.
/// </summary>
public sealed record DiscoverySettings
{
    private const string Path = "flood.discovery";

    /// <summary>The service name that Akka.Discovery resolves to the addresses of the nodes.</summary>
    public string ServiceName { get; init; } = "";

    /// <summary>The Akka.Discovery method. An empty string means <c>akka.discovery.method</c>.</summary>
    public string Method { get; init; } = "";

    /// <summary>The port name, for discovery methods that use one. An empty string omits it from the lookup.</summary>
    public string PortName { get; init; } = "";

    /// <summary>
    /// The port's protocol, for discovery methods that use one. An empty string omits it from the lookup.
    /// </summary>
    public string Protocol { get; init; } = "";

    /// <summary>
    /// The port to dial when a lookup returns an address without a port. 0 means this node's own port.
    /// </summary>
    public int Port { get; init; }

    /// <summary>The address to dial when a lookup returns both a host name and an IP address.</summary>
    public DialTarget Dial { get; init; }

    /// <summary>The time between two lookups.</summary>
    public TimeSpan Interval { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The timeout of a lookup.</summary>
    public TimeSpan LookupTimeout { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>
    /// How long an address is remembered after lookups stop returning it. An address with an open link is never
    /// forgotten.
    /// </summary>
    public TimeSpan Grace { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>How long a node waits for a neighbour to dial it before it dials that neighbour itself.</summary>
    public TimeSpan Patience { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>The largest number of nodes that form a full mesh. The value must be the same on all nodes.</summary>
    public int CompleteUpTo { get; init; } = 12;

    /// <summary>
    /// The number of overlay rings that link the nodes when there are too many for a full mesh. Each ring gives a node
    /// up to two links. The value must be the same on all nodes.
    /// </summary>
    public int Cycles { get; init; } = 3;

    /// <summary>Validates the settings.</summary>
    /// <exception cref="FloodConfigurationException">
    /// A value is out of range. The message names the key, the value and the range.
    /// </exception>
    public void Validate()
    {
        if (ServiceName.Length is 0 or > 253)
        {
            throw new FloodConfigurationException(
                $"{Path}.service-name = \"{ServiceName}\" is wrong: it must be the name to look up, "
                + "1 to 253 characters.");
        }
        Range("port", Port, 0, 65_535);
        Range("interval", Interval, TimeSpan.FromMilliseconds(100), TimeSpan.FromHours(1));
        Range("lookup-timeout", LookupTimeout, TimeSpan.FromMilliseconds(100), TimeSpan.FromMinutes(5));
        Range("grace", Grace, TimeSpan.Zero, TimeSpan.FromDays(1));
        Range("patience", Patience, TimeSpan.FromMilliseconds(100), TimeSpan.FromMinutes(10));
        Range("complete-up-to", CompleteUpTo, 1, 1000);
        Range("cycles", Cycles, 2, 16);
    }

    /// <summary>Reads the settings of a named flood, with <c>flood.discovery</c> as the fallback.</summary>
    internal static DiscoverySettings Read(Config root, string name)
    {
        var reference = new HoconReference(
            "FloodActors.Discovery", DiscoveredFloodExtension.DefaultConfig().GetValue(Path),
            "DiscoveredFloodExtension.DefaultConfig()");
        var section = HoconSection.Of(
            root, reference, Path, name == Flood.DefaultName ? null : $"flood.instances.{name}.discovery");
        return new DiscoverySettings
        {
            ServiceName = section.Text("service-name"),
            Method = section.Text("method"),
            PortName = section.Text("port-name"),
            Protocol = section.Text("protocol"),
            Port = section.Whole("port"),
            Dial = (DialTarget)section.Choice("dial", typeof(DialTarget), "address or host"),
            Interval = section.Duration("interval"),
            LookupTimeout = section.Duration("lookup-timeout"),
            Grace = section.Duration("grace"),
            Patience = section.Duration("patience"),
            CompleteUpTo = section.Whole("complete-up-to"),
            Cycles = section.Whole("cycles"),
        };
    }

    private static void Range<T>(string key, T value, T min, T max)
        where T : IComparable<T> => HoconSection.Range($"{Path}.{key}", value, min, max);

    internal DiscoveredPeerSelector CreateSelector(string self) =>
        new(self, new OverlayTopologySettings(CompleteUpTo, Cycles, Patience), Grace);
}
