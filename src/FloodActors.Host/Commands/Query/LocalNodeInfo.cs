using System.Text.Json;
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

    /// <summary>Reads the response to <see cref="AdminQueryNames.Node"/>.</summary>
    public static LocalNodeInfo Of(string socket, JsonElement about) => new(
        socket,
        about.GetProperty("name").GetString()!,
        about.GetProperty("address").GetString()!,
        about.GetProperty("config").GetString(),
        SettingsIn(about))
    {
        Store = about.GetProperty("store").GetString(),
    };

    /// <summary>Returns true if the selector is this node's name, its address in any notation, or its port.</summary>
    public bool Matches(string selector)
    {
        if (selector == Name || selector == Address) return true;
        var system = ActorPath.TryParse(Address, out var path) && path.Address.Host is not null ? path.Address : null;
        var endpoint = system is null ? Address : NodeAddressFormatter.Of(system);
        return selector == endpoint || selector == system?.ToString()
            || endpoint.EndsWith($":{selector}", StringComparison.Ordinal);
    }

    /// <summary>Returns the <c>settings</c> object of a node's response as HOCON.</summary>
    private static string SettingsIn(JsonElement about) => string.Join(
        '\n', about.GetProperty("settings").EnumerateObject().Select(one => $"{one.Name} = {one.Value.GetRawText()}"));
}
