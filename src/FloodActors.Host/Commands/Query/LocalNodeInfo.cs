using System.Text;
using Akka.Actor;
using FloodActors.Hosting.Admin;

namespace FloodActors.Host.Commands;

/// <summary>A node that the current user runs on this machine, as described through its admin socket.</summary>
/// <param name="Socket">The path of the admin socket.</param>
/// <param name="Name">The node name.</param>
/// <param name="Address">
/// The address that other nodes dial: HOST:PORT, or an actor path for another system name or a named flood.
/// </param>
/// <param name="ConfigFile">The node's configuration file, if that file configures certificates.</param>
/// <param name="Settings">The settings that peers must share with the node, as HOCON.</param>
internal sealed record LocalNodeInfo(string Socket, string Name, string Address, string? ConfigFile, string Settings)
{
    /// <summary>The full path of the store file, or null if the node has no store.</summary>
    public string? Store { get; init; }

    /// <summary>
    /// False if this node is one of the named floods in an actor system, which all share the system's port.
    /// </summary>
    public bool IsDefaultFlood =>
        !ActorPath.TryParse(Address, out var path) || !NodeAddressFormatter.IsOfNamedFlood(path);

    public static LocalNodeInfo Of(string socket, LocalNodeJson about)
    {
        // A JSON string is also a HOCON string.
        var settings = about.Settings.Select(
            one => $"{one.Key} = {Encoding.UTF8.GetString(AdminJson.BytesOf(one.Value).Span)}");
        return new(socket, about.Name, about.Address, about.Config, string.Join('\n', settings))
        {
            Store = about.Store,
        };
    }

    /// <summary>Returns true if the selector is this node's name, its address in any notation, or its port.</summary>
    public bool Matches(string selector)
    {
        if (selector == Name || selector == Address) return true;
        var system = ActorPath.TryParse(Address, out var path) && path.Address.Host is not null ? path.Address : null;
        var endpoint = system is null ? Address : NodeAddressFormatter.Of(system);
        return selector == endpoint || selector == system?.ToString()
            || endpoint.EndsWith($":{selector}", StringComparison.Ordinal);
    }
}
