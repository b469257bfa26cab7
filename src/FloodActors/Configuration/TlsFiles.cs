using Akka.Actor;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using FloodActors.Remoting;

namespace FloodActors.Sections;

/// <summary>The settings under <c>flood.tls</c>. The paths are absolute.</summary>
/// <param name="Certificate">The node's certificate, as PEM or PFX.</param>
/// <param name="Key">The file with the private key, which may be the certificate's file.</param>
/// <param name="Authority">The trusted root certificates.</param>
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
            var text => Path.GetFullPath(text),
        };
    }

    /// <exception cref="FloodConfigurationException">The flood would run without the TLS that it sets.</exception>
    public static void ThrowIfIneffective(ExtendedActorSystem system, string flood)
    {
        if (system.Provider.DefaultAddress.HasLocalScope || IsolationSetup.IsIn(system)) return;
        var files = Read(system.Settings.Config);
        if (Read(system.Settings.Config, $"flood.instances.{flood}.tls") is { } own && own != files)
            throw new FloodConfigurationException(
                $"flood.instances.{flood}.tls has no effect, because all floods share one port. Set {Section}.");
        if (files is not null && !TransportFastPath.Of(system).HasTransport)
            throw new FloodConfigurationException(
                $"{Section} needs the FloodActors transport. Create the actor system with "
                + "config.WithFallback(FloodRemoting.Config()), and without another transport-class.");
    }
}
