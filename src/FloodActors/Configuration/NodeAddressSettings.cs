using Akka.Configuration;

namespace FloodActors.Sections;

/// <summary>
/// Validates a node's host and port, and the settings of the flood's transport. Akka itself accepts any host and port,
/// so this class fails the start-up with a message that names the invalid setting.
/// </summary>
internal static class NodeAddressSettings
{
    /// <summary>The configuration path of the TCP transport.</summary>
    public const string Section = "akka.remote.dot-netty.tcp";

    /// <summary>
    /// The settings of the flood's transport, with their defaults. The settings reference page is generated from this
    /// text.
    /// </summary>
    public const string Defaults =
        """
        # How the flood's transport guards the connections of Akka.Remote. FloodHardening.Config() and the flood CLI
        # without a cluster set the first four (hardened.conf); the others apply to every system with a flood.
        akka.remote.dot-netty.tcp.flood {
          # on: drops messages whose sender address differs from the connection's, and Akka's system messages.
          # Only for a system that runs nothing but floods. Hardened: on.
          check-messages = off

          # How long after its last message a remote system keeps its address when another system claims the same
          # address. 0s: the latest claim wins, as in Akka. Hardened: 10s.
          address-kept-for = 0s

          # on: opens connections only to addresses that floods dial. Hardened: on.
          only-dialled = off

          # The maximum number of inbound connections. Use twice flood.max-peers, because a peer may redial
          # before the loss of its old connection is detected. 0: no limit. Hardened: 512.
          max-connections = 0

          # The fast path. on: links read and write connections directly. off: links use Akka's endpoint actors.
          # Always off with applied-adapters, which would not see these messages.
          shortcuts = on

          # on: connections use .NET's sockets. off: Akka's own TCP, which runs on DotNetty. The bytes on the wire are
          # the same, so the nodes of a network may differ.
          sockets = on

          # With .NET's sockets, on Linux. on: dedicated threads poll the connections and run the actors
          # that receive data. off: the .NET thread pool does this, as on other systems.
          threads = on

          # With .NET's sockets: the maximum number of unsent bytes buffered for a connection. Further data
          # waits at its sender. 0: no limit.
          max-unsent = 64MiB
        }
        """;

    private const string Switch = "on or off";

    private static readonly Dictionary<string, (string Expected, Func<Config, string, bool> Read)> Guards = new()
    {
        ["check-messages"] = (Switch, IsSwitch),
        ["only-dialled"] = (Switch, IsSwitch),
        ["shortcuts"] = (Switch, IsSwitch),
        ["sockets"] = (Switch, IsSwitch),
        ["threads"] = (Switch, IsSwitch),
        ["address-kept-for"] = (
            "a duration such as 10s", (config, key) => config.GetTimeSpan(key, null) >= TimeSpan.Zero),
        ["max-connections"] = ("a whole number (0 for no limit)", (config, key) => config.GetInt(key, 0) >= 0),
        ["max-unsent"] = (
            "a size such as 64 MiB (0 for no limit)", (config, key) =>
                LenientHoconValues.Bytes(config.GetString(key)) >= 0),
    };

    /// <summary>Validates the host, the port and the flood-specific settings in Akka.Remote's TCP section.</summary>
    /// <param name="config">The whole configuration.</param>
    /// <param name="sourceOf">Returns the environment variable that supplied a value, or null.</param>
    /// <exception cref="FloodConfigurationException">A value is invalid.</exception>
    public static void Check(Config config, Func<string, string?>? sourceOf = null)
    {
        foreach (var key in new[] { "hostname", "public-hostname" })
            if (Value(key) is { Length: > 0 } host && ProblemWithHost(host, $"{Section}.port") is { } problem)
                throw Wrong(key, problem);
        foreach (var key in new[] { "port", "public-port" })
            if (Value(key) is { Length: > 0 } port && !ushort.TryParse(port, out _))
                throw Wrong(key, "is wrong: it must be a port from 0 to 65535.");
        CheckGuards(config);

        string? Value(string key) => config.GetString($"{Section}.{key}", null);

        FloodConfigurationException Wrong(string key, string problem)
        {
            var (value, setting) = (Value(key)!, $"{Section}.{key}");
            var shown = UntrustedTextSanitizer.Escape(value);
            return new FloodConfigurationException(sourceOf?.Invoke(value) is { } source
                ? $"{source} = {shown}, for {setting}, {problem}"
                : $"{setting} = {shown} {problem}");
        }
    }

    /// <summary>Returns a clause that explains why a host is syntactically invalid, or null if it is valid.</summary>
    /// <param name="host">The host.</param>
    /// <param name="port">The name of the port setting, which is suggested if the host includes a port.</param>
    public static string? ProblemWithHost(string host, string port)
    {
        if (Uri.CheckHostName(host) != UriHostNameType.Unknown) return null;
        var meant = host.Trim().Trim('"', '\'', '`');
        if (meant.IndexOf("://", StringComparison.Ordinal) is var scheme and >= 0) meant = meant[(scheme + 3)..];
        meant = meant.Split('/')[0];
        var hasPort = HostPort.TryParse(meant, 0, out var address, out _);
        if (hasPort) meant = address.Host;
        var right = Uri.CheckHostName(meant) == UriHostNameType.Unknown ? "something like node-1 or 10.0.0.7" : meant;
        return $"is neither a host name nor an address: write {right}."
            + (hasPort ? $" The port is given with {port}." : "");
    }

    private static void CheckGuards(Config config)
    {
        const string Path = $"{Section}.flood";
        if (!config.HasPath(Path) || config.GetValue(Path) is not { } value) return;
        if (!value.IsObject())
            throw new FloodConfigurationException($"{Path} is wrong: it must be a section, {Path} {{ ... }}.");
        foreach (var key in value.GetObject().Items.Keys)
        {
            if (!Guards.TryGetValue(key, out var guard))
                throw HoconSection.UnknownKey(Path, key, "FloodActors", Guards.Keys);
            if (!IsRight(guard.Read, $"{Path}.{key}"))
                throw new FloodConfigurationException(
                    $"{Path}.{key} = {config.GetString($"{Path}.{key}", "")} is wrong: it must be {guard.Expected}.");
        }

        bool IsRight(Func<Config, string, bool> read, string key)
        {
            try
            {
                return read(config, key);
            }
            // Akka's getters throw many exception types, and all of them mean that the value is invalid.
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                return false;
            }
        }
    }

    /// <summary>Returns true, or lets Akka throw if the value is not a boolean.</summary>
    private static bool IsSwitch(Config config, string key) => config.GetBoolean(key, false) || true;
}
