using Akka.Actor;
using FloodActors.Sections;

namespace FloodActors.Hosting.Admin;

/// <summary>Describes a node to the dashboard and the CLI.</summary>
/// <param name="flood">The node's flood.</param>
internal sealed class LocalNodeDescription(Flood flood)
{
    private readonly TlsFiles? _tls = TlsFiles.Read(((IInternalActorRef)flood.Actor).Provider.Settings.Config);

    public Flood Flood => flood;

    /// <summary>
    /// The address that other nodes dial. This is HOST:PORT, or the full actor path if the actor system or the flood
    /// has a non-default name.
    /// </summary>
    public string Address { get; } = NodeAddressFormatter.Of(
        flood.Actor.Path.ToStringWithAddress(((IInternalActorRef)flood.Actor).Provider.DefaultAddress));

    /// <summary>The peer id under which other nodes know this node.</summary>
    public string Name => flood.Settings.NodeName.Length > 0 ? flood.Settings.NodeName : Address;

    /// <summary>The full path of the store, or null if the node has none.</summary>
    public string? StorePath =>
        flood.Settings.StorePath.Length > 0 ? Path.GetFullPath(flood.Settings.StorePath) : null;

    /// <summary>The configuration file with the TLS settings, if other nodes need it to join.</summary>
    public string? TlsFile { get; init; }

    /// <summary>The CLI command that starts a node linked to this node.</summary>
    public string JoinCommand
    {
        get => (field ?? $"flood --peer {Address}"
            + (flood.Settings.MessageId == MessageIdMode.Sequence ? " --message-id sequence" : ""))
            + string.Concat(TlsPaths.Select(file => $" {file.Option} \"{file.Path}\""));
        init;
    }

    /// <summary>The settings that another node must match to link to this node and accept the same messages.</summary>
    public IEnumerable<(string Key, string Value)> SharedSettings =>
    [
        ("flood.message-id", $"{flood.Settings.MessageId}"),
        ("flood.content-hash", $"{flood.Settings.ContentHash}"),
        ("flood.label", flood.Settings.Label),
        ("flood.max-message-size", $"{flood.Settings.MaxMessageSize}"),
        .. TlsPaths.Select(file => ($"{TlsFiles.Section}.{file.Key}", file.Path)),
    ];

    /// <summary>The files with which the CLI can join on this machine. The password never leaves the process.</summary>
    private IEnumerable<(string Key, string Option, string Path)> TlsPaths
    {
        get
        {
            if (_tls is null) yield break;
            yield return ("certificate", "--tls-cert", _tls.Certificate);
            if (_tls.Key != _tls.Certificate) yield return ("key", "--tls-key", _tls.Key);
            yield return ("authority", "--tls-ca", _tls.Authority);
        }
    }
}
