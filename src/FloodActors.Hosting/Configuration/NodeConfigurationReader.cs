using System.Net;
using System.Net.Sockets;
using Akka.Configuration;
using FloodActors.Remoting;
using FloodActors.Remoting.Sockets;
using FloodActors.Sections;
using Microsoft.Extensions.Configuration;

namespace FloodActors.Hosting;

/// <summary>
/// Reads the actor system's settings, such as host name and port, from the configuration section that is passed to
/// <c>AddFloodNode</c>.
/// </summary>
/// <param name="section">The section.</param>
/// <param name="root">The configuration to which the section probably belongs, or null.</param>
internal sealed class NodeConfigurationReader(IConfiguration section, IConfiguration? root = null)
{
    private const string Hostname = "Hostname";
    private const string Port = "Port";
    private const string PublicHostname = "PublicHostname";
    private const string PublicPort = "PublicPort";
    private const string Hardened = "Hardened";
    private const string Isolated = "Isolated";

    private readonly ConfigurationPrecedence _precedence = new(section, root);

    public static IReadOnlyCollection<string> Keys { get; } =
        [Hostname, Port, PublicHostname, PublicPort, Hardened, Isolated];

    /// <summary>The sections under <c>Instances</c>, by the names of their floods.</summary>
    public IReadOnlyDictionary<string, IConfigurationSection> Instances => section.GetSection("Instances").GetChildren()
        .Select(instance => KeyValuePair.Create(ConfigurationToHoconConverter.KeyOf(instance.Key), instance))
        .DistinctBy(instance => instance.Key).ToDictionary();

    public bool ListensOnDefaultAddress => Find(Hostname) is null;

    /// <summary>True if the node listens on all addresses, and by default advertises its IP address.</summary>
    public bool IsReplica => !IsIsolated && Find(Hostname)?.Value!.Trim().Trim('"', '\'') == "*";

    public bool IsHardened => SwitchOf(Hardened) ?? true;

    public bool IsIsolated => SwitchOf(Isolated) ?? false;

    /// <summary>True if a flood has a service name to look up. A named flood inherits the default flood's.</summary>
    /// <param name="instance">The section of a named flood; null for the default flood.</param>
    public bool HasDiscovery(IConfiguration? instance) => !string.IsNullOrEmpty(
        (Latest(instance?.GetSection("Discovery"), "ServiceName")
            ?? Latest(section.GetSection("Discovery"), "ServiceName"))?.Value);

    /// <exception cref="FloodConfigurationException">The named flood would open the default flood's store.</exception>
    public void ThrowIfStoreIsInherited(string name)
    {
        if (StorePath.Resolve(section["Store:Path"] ?? "", out _).Length == 0
            || Instances[name].GetSection("Store:Path") is not { Value: null, Path: var key }) return;
        throw new FloodConfigurationException(
            $"The flood '{name}' cannot share the store of the default flood. Set {key} to a file of its own, or to "
            + "an empty string to store nothing.");
    }

    /// <exception cref="FloodConfigurationException">The section has the key <c>Isolated</c>.</exception>
    public void ThrowIfIsolationIsSet()
    {
        if (Find(Isolated) is not { } setting) return;
        throw Invalid(
            setting,
            "requires AddFloodNode, because with AddAkka the application owns the port and the cluster. Remove the "
            + "key. In a test, listen on port 0, and call WithFlood without Seeds or Peers and with its own store.");
    }

    /// <exception cref="FloodConfigurationException">A host or port is invalid, or no peer could dial it.</exception>
    public Config ToHocon()
    {
        var (host, publicHost) = IsReplica
            ? (Socket.OSSupportsIPv6 ? "::" : "0.0.0.0", HostOf(PublicHostname) ?? $"{OwnAddress()}")
            : (HostOf(Hostname) ?? "127.0.0.1", HostOf(PublicHostname));
        if (publicHost is null && host.Trim('[', ']') is "0.0.0.0" or "::")
            throw Invalid(
                Find(Hostname)!,
                "listens on all addresses, so the node needs the name by which other nodes dial it. Write * "
                + "instead to advertise this machine's IP address, or add this line "
                + $"next to it:\n\"{PublicHostname}\": \"{Environment.MachineName}\"");
        return ConfigurationFactory.ParseString(
            $$"""
            akka {
              actor.provider = remote
              # The flood reports undelivered messages, connects and disconnects itself.
              log-dead-letters = off
              log-dead-letters-during-shutdown = off
              remote.log-remote-lifecycle-events = off
              remote.dot-netty.tcp {
                hostname = "{{host}}"
                port = {{PortOf(Port)}}
                public-hostname = "{{publicHost}}"
                public-port = {{PortOf(PublicPort)}}
              }
            }
            """);
    }

    /// <summary>Replaces Akka's names of the host and port in an error with the keys that have set them.</summary>
    public string WithOwnKeys(string error)
    {
        foreach (var key in new[] { Hostname, Port })
            if (Find(key) is { Path: var path })
                error = error.Replace($"{SocketSettings.Section}.{key}", path, StringComparison.OrdinalIgnoreCase);
        return error;
    }

    /// <summary>Prefers IPv4, but not the link-local address that a pod on an IPv6 network may have.</summary>
    private IPAddress OwnAddress() =>
        LocalAddresses.All().MinBy(address => (EndpointResolver.IsLinkLocal(address), address.AddressFamily))
        ?? throw Invalid(
            Find(Hostname)!, $"needs a network address, and this machine has only loopback. Set {PublicHostname}.");

    private static FloodConfigurationException Invalid(IConfigurationSection setting, string problem) =>
        new($"{setting.Path} = {setting.Value} {problem}");

    private IConfigurationSection? Latest(IConfiguration? parent, string key) => _precedence.Latest(
        parent?.GetChildren().Where(child => ConfigurationToHoconConverter.IsKey(child, key)) ?? []);

    private bool? SwitchOf(string key)
    {
        if (Find(key) is not { } setting) return null;
        try
        {
            return LenientHoconValues.Switch(setting.Value!);
        }
        catch (FormatException)
        {
            throw Invalid(setting, "is wrong: it must be true or false.");
        }
    }

    private string? HostOf(string key) => IsIsolated || Find(key) is not { } setting ? null
        : NodeAddressSettings.ProblemWithHost(setting.Value!, Port) is { } problem ? throw Invalid(setting, problem)
        : setting.Value;

    private ushort PortOf(string key) => IsIsolated || Find(key) is not { } setting ? default
        : ushort.TryParse(setting.Value, out var port) ? port
        : throw Invalid(setting, "is wrong: it must be a port from 0 to 65535.");

    /// <summary>Returns the setting with this key, in any spelling, or null if it has no value.</summary>
    private IConfigurationSection? Find(string key) =>
        Latest(section, key) is { Value.Length: > 0 } setting ? setting : null;
}
