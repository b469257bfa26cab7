using System.CommandLine;
using System.Text.Json;

namespace FloodActors.Host.Commands;

/// <summary>
/// Adds the options for <c>flood.tls</c> to a verb. The password has none, because other users can see a command line.
/// </summary>
internal sealed class TlsOptions(Command command)
{
    private readonly Dictionary<string, Option<string?>> _options = new()
    {
        ["certificate"] = command.AddText(
            "--tls-cert", "FILE",
            "Use mutual TLS with this certificate, as PEM or PFX. FLOOD__TLS__PASSWORD supplies any password."),
        ["key"] = command.AddText("--tls-key", "FILE", "The private key of a PEM certificate."),
        ["authority"] = command.AddText("--tls-ca", "FILE", "The authority that signs the certificates of all nodes."),
    };

    /// <summary>Returns the node's options with the given files, which override all other sources.</summary>
    public NodeOptions Apply(ParseResult parsed, NodeOptions node)
    {
        foreach (var (key, option) in _options)
        {
            if (parsed.GetValue(option) is not { } file) continue;
            // An unset shell variable must not turn TLS off.
            if (string.IsNullOrWhiteSpace(file)) throw HostException.Usage($"{option.Name} is empty: specify a file.");
            node = node with { Hocon = $"{node.Hocon}\nflood.tls.{key} = \"{JsonEncodedText.Encode(file)}\"" };
        }
        return node;
    }
}
