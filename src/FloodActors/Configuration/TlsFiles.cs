using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace FloodActors.Sections;

/// <summary>The settings under <c>flood.tls</c>. The paths of existing files are absolute.</summary>
/// <param name="Certificate">The node's certificate, as PEM or PFX.</param>
/// <param name="Key">The file with the private key, which may be the certificate's file.</param>
/// <param name="Authority">The certificates of the trusted authorities.</param>
internal sealed record TlsFiles(string Certificate, string Key, string Authority)
{
    public const string Section = "flood.tls";

    /// <summary>Not public, because a record's <c>ToString</c> prints its public properties.</summary>
    internal string Password { get; private init; } = "";

    /// <summary>Reads the settings, but not the files. Returns null if nothing is set.</summary>
    /// <exception cref="FloodConfigurationException">The settings are invalid or incomplete.</exception>
    public static TlsFiles? Read(Config root, string path = Section)
    {
        if (!root.HasPath(path)) return null;
        var known = FloodExtension.DefaultConfig().GetValue(Section);
        var section = HoconSection.Of(root, new("FloodActors", known, "FloodExtension.DefaultConfig()"), path);
        if (root.GetValue($"{path}.certificate")?.IsObject() == true)
            throw new FloodConfigurationException(
                $"{path}.certificate must be the path of a file, not a section as in Kestrel. The settings are "
                + "Flood:Tls:Certificate, Flood:Tls:Key, Flood:Tls:Password and Flood:Tls:Authority.");
        var (certificate, key, authority) = (PathOf("certificate"), PathOf("key"), PathOf("authority"));
        // Spaces are part of a password, and Akka's GetString would trim them.
        var value = root.GetValue($"{path}.password");
        var password = value?.GetString() is not { } trimmed ? ""
            : value.Values is [HoconLiteral literal] ? literal.Value : trimmed;
        if ((certificate ?? key ?? authority) is null && password is "") return null;
        if (certificate is null || authority is null)
            throw new FloodConfigurationException(
                $"{path}.{(certificate is null ? "certificate" : "authority")} is not set: TLS needs both the "
                + "node's certificate and the authority's. To run without TLS, remove the other TLS settings.");
        if (password is not "" && root.GetBoolean("akka.log-config-on-start", false))
            throw new FloodConfigurationException($"akka.log-config-on-start would log {path}.password: turn it off.");
        return new TlsFiles(certificate, key ?? certificate, authority) { Password = password };

        string? PathOf(string name) => (section.Has(name) ? section.Text(name) : "") switch
        {
            "" => null,
            // Other errors quote the value, which here may be a private key.
            var text when text.Contains("-----BEGIN", StringComparison.Ordinal) =>
                throw new FloodConfigurationException($"{path}.{name} must be the path of a file, not its contents."),
            var text => IsPath(text) ? Path.GetFullPath(text) : text,
        };
    }

    /// <summary>Call this before an error quotes the value, which may be a password or a file in base64.</summary>
    /// <exception cref="FloodConfigurationException">The value is not recognisable as a path.</exception>
    public static void ThrowIfNoPath(string setting, string value)
    {
        if (IsPath(value)) return;
        throw new FloodConfigurationException(
            $"{setting} must be the path of a file, not its contents, and there is no such file in "
            + $"{Environment.CurrentDirectory}. The value is not shown, because it may be a secret.");
    }

    private static bool IsPath(string text) => Path.IsPathRooted(text) || Path.Exists(text)
        || Path.GetExtension(text).ToLowerInvariant() is ".crt" or ".cer" or ".key" or ".pem" or ".pfx" or ".p12";
}
