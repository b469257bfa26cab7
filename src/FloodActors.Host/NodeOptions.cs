using Akka.Actor;
using Akka.Configuration;
using FloodActors.Host.Configuration;
using FloodActors.Host.Output;
using FloodActors.Hosting;
using FloodActors.Hosting.Admin;
using FloodActors.Sections;
using Microsoft.Extensions.Configuration;

namespace FloodActors.Host;

/// <summary>The command-line options of a node. Null means that the option was not given.</summary>
internal sealed record NodeOptions
{
    private const string Tcp = NodeAddressSettings.Section;

    public string? ConfigFile { get; init; }

    public string? Name { get; init; }

    public string? Hostname { get; init; }

    /// <summary>The host that other nodes dial, if it differs from the listen address.</summary>
    public string? PublicHostname { get; init; }

    public int? Port { get; init; }

    public IReadOnlyList<string>? Peers { get; init; }

    public int? Capacity { get; init; }

    public MessageIdMode? MessageId { get; init; }

    /// <summary>The path of the store file.</summary>
    public string? Store { get; init; }

    public IReadOnlyList<string>? ListenJson { get; init; }

    public IReadOnlyList<string>? ConnectJson { get; init; }

    /// <summary>Whether the peers are the members of a cluster.</summary>
    public bool Cluster { get; init; }

    /// <summary>
    /// The HOST:PORT addresses of the seed nodes: the cluster's for a clustered node, and otherwise
    /// <c>flood.seeds</c>. A clustered node starts a new cluster if it has no seeds, or if it is the seed.
    /// </summary>
    public IReadOnlyList<string>? Seeds { get; init; }

    /// <summary>The Akka.Discovery service name of the peers, or null to use the configured name.</summary>
    public string? Discover { get; init; }

    /// <summary>Internal overrides that take precedence over all other configuration.</summary>
    public string? Hocon { get; init; }

    /// <summary>
    /// Whether the node lives only for one CLI command. Such a node ignores the environment variables that set a
    /// service's address, such as <c>Flood__Port</c>. The command may run in the service's container and inherit those
    /// variables, but they are meant for the service's own node.
    /// </summary>
    public bool IsTransient { get; init; }

    /// <summary>
    /// Builds the node's configuration. From highest to lowest precedence, the sources are the command line,
    /// environment variables, the configuration file and the program's defaults.
    /// </summary>
    /// <exception cref="HostException">The file cannot be read, or an option is invalid.</exception>
    public Config ToConfig()
    {
        if (Name is not null && string.IsNullOrWhiteSpace(Name))
            throw HostException.Usage(
                "--name is empty: give the node a name, or omit the option to use its address.");
        if (Store is not null && string.IsNullOrWhiteSpace(Store))
            throw HostException.Usage("--store is empty: specify a file, or omit the option to run without a store.");
        if (MessageId == MessageIdMode.Sequence && (ListenJson ?? ConnectJson) is not null)
            throw HostException.Usage(
                "--message-id sequence cannot be combined with --listen-json or --connect-json: a stream of JSON "
                    + "values carries no ids, so messages are identified by their content.");
        foreach (var peer in Peers ?? []) CheckPeer(peer, "--peer");
        var config = ConfigurationFactory.FromResource("FloodActors.Host.host.conf", typeof(NodeOptions).Assembly);
        if (ConfigFile is not null) config = ConfigFileReader.Read(ConfigFile).WithFallback(config);
        config = WithVariables(config);
        if (Port is { } port) config = Override(config, $"{Tcp}.port = {port}");
        if (Hostname is not null)
        {
            CheckHost(Hostname, "--hostname");
            config = Override(config, $"{Tcp}.hostname = \"{Hostname}\"");
        }
        config = WithPublicHostname(config);
        foreach (var seed in Seeds ?? []) CheckPeer(seed, "--seed");
        if (Cluster) config = Override(config, "akka.actor.provider = cluster");
        if (Discover is not null)
        {
            if (Cluster)
                throw HostException.Usage("--discover cannot be combined with --cluster: choose one source of peers.");
            if (string.IsNullOrWhiteSpace(Discover) || Discover.Any(c => c is '"' or '\\' || char.IsControl(c)))
                throw HostException.Usage(
                    $"--discover '{TerminalSanitizer.Of(Discover)}' is not a name that can be looked up.");
            config = Override(config, $"flood.discovery.service-name = \"{Discover}\"");
        }
        if (Hocon is not null) config = Override(config, Hocon);
        if (IsClustered(config)) config = WithSeeds(config);
        else if (Seeds is not null) config = Override(config, $"flood.seeds = {HoconList(Seeds)}");
        if (!IsClustered(config)) return config.WithFallback(FloodHardening.Config());
        // Add the flood's defaults now, because they define CoordinatedShutdown phases, which Akka.Cluster reads before
        // the flood starts.
        return config.WithFallback(FloodRemoting.Config()).WithFallback(FloodExtension.DefaultConfig());
    }

    /// <summary>
    /// Sets the advertised host from the option or the file. A node that listens on a wildcard address and has no
    /// public host name advertises one of the machine's addresses.
    /// </summary>
    private Config WithPublicHostname(Config config)
    {
        if (PublicHostname is not null) CheckHost(PublicHostname, "--public-hostname");
        var host = PublicHostname ?? config.GetString($"{Tcp}.public-hostname", "");
        var listensOn = config.GetString($"{Tcp}.hostname", "");
        if (AdvertisedAddressSelector.WithoutIPv6(listensOn) is { } any)
            config = Override(config, $"{Tcp}.hostname = \"{any}\"");
        if (host.Length == 0 && AdvertisedAddressSelector.IsAny(listensOn))
            host = AdvertisedAddressSelector.AdvertisedFor(listensOn);
        return host.Length == 0 ? config : Override(config, $"{Tcp}.public-hostname = \"{host}\"");
    }

    /// <summary>
    /// Applies environment variables such as <c>FLOOD__PEER_TIMEOUT</c>, following .NET configuration conventions.
    /// </summary>
    private Config WithVariables(Config config)
    {
        var environment = new ConfigurationBuilder().AddEnvironmentVariables().Build();
        if (IsTransient) environment = WithoutServiceKeys(environment);
        var variables = environment.GetSection("flood");
        if (!variables.GetChildren().Any()) return config;
        var overrides = ConfigurationToHoconConverter.Under("flood", variables, root: environment);
        foreach (var path in ConfigurationToHoconConverter.ErasedPaths(overrides, config))
            StandardError.WriteLine(
                $"flood: an empty environment variable erases {path} of the configuration file. Remove one of them.");
        return overrides.WithFallback(config);
    }

    /// <summary>
    /// Returns the environment's <c>flood</c> section without the keys that configure a service's own node through
    /// <c>AddFloodNode</c>, such as <c>Flood__Port</c>. <see cref="IsTransient"/> gives the reason.
    /// </summary>
    private static IConfigurationRoot WithoutServiceKeys(IConfigurationRoot environment)
    {
        var settings = environment.GetSection("flood").GetChildren()
            .Where(child => !NodeConfigurationReader.Keys.Any(key => ConfigurationToHoconConverter.IsKey(child, key)));
        var values = settings.SelectMany(child => child.AsEnumerable()).Where(pair => pair.Value is not null);
        return new ConfigurationBuilder().AddInMemoryCollection(values).Build();
    }

    private static Config Override(Config config, string hocon) =>
        ConfigurationFactory.ParseString(hocon).WithFallback(config);

    private static void CheckHost(string host, string option)
    {
        if (NodeAddressSettings.ProblemWithHost(host, "--port") is { } problem)
            throw HostException.Usage($"{option} '{host}' {problem}");
    }

    /// <summary>
    /// Sets and validates the cluster's seed nodes. TLS changes the address scheme to <c>akka.ssl.tcp</c>, and Akka
    /// joins only seeds with the matching scheme.
    /// </summary>
    private Config WithSeeds(Config config)
    {
        const string Key = "akka.cluster.seed-nodes";
        var scheme = HasTls(config) ? "akka.ssl.tcp" : "akka.tcp";
        var seeds = Seeds?.Select(
            seed => seed.Contains("://", StringComparison.Ordinal)
                ? seed : $"{scheme}://{SystemNameOf(Seeds)}@{seed}");
        foreach (var seed in seeds ?? config.GetStringList(Key, []))
        {
            if (seed.StartsWith($"{scheme}://", StringComparison.Ordinal)) continue;
            var where = Seeds is null ? $"{Key}:" : "--seed";
            throw HostException.Usage($"{where} '{seed}' cannot be joined: the address of a seed begins with "
                + $"{scheme}:// when TLS is {(scheme == "akka.tcp" ? "off" : "on")}.");
        }
        return seeds is null ? config : Override(config, $"{Key} = {HoconList(seeds)}");
    }

    /// <summary>Returns the name of the node's actor system. Akka joins only a cluster with the same name.</summary>
    public static string SystemNameOf(Config config) =>
        SystemNameOf(IsClustered(config) ? config.GetStringList("akka.cluster.seed-nodes", []) : []);

    private static string SystemNameOf(IEnumerable<string> seeds) =>
        seeds.Where(seed => seed.Contains("://", StringComparison.Ordinal))
            .Select(seed => Address.TryParse(seed, out var address) ? address.System : null)
            .FirstOrDefault() ?? NodeAddressFormatter.SystemName;

    private static string HoconList(IEnumerable<string> addresses) =>
        $"[{string.Join(", ", addresses.Select(address => $"\"{address}\""))}]";

    /// <summary>
    /// Returns true if the configuration enables Akka.Cluster. Such a node does not use <see cref="FloodHardening"/>,
    /// which would block the cluster's own messages.
    /// </summary>
    public static bool IsClustered(Config config) =>
        config.GetString("akka.actor.provider", "").Contains("cluster", StringComparison.OrdinalIgnoreCase);

    public static bool HasTls(Config config) => config.GetBoolean($"{Tcp}.enable-ssl", false)
        || !string.IsNullOrWhiteSpace(config.GetString($"{TlsFiles.Section}.certificate", ""));

    /// <summary>Returns true if the configuration makes the node find its peers through Akka.Discovery.</summary>
    public static bool IsDiscovered(Config config) => config.GetString("flood.discovery.service-name", "").Length > 0;

    /// <summary>Overrides the settings from the configuration with the command-line options.</summary>
    public FloodSettings Apply(FloodSettings settings)
    {
        if (Peers is null)
            foreach (var peer in settings.Peers) CheckPeer(peer, "flood.peers:");
        return settings with
        {
            NodeName = Name is null ? settings.NodeName : LenientHoconValues.Plain(Name),
            Peers = Peers?.Distinct().ToArray() ?? settings.Peers,
            Capacity = Capacity ?? settings.Capacity,
            MessageId = MessageId ?? settings.MessageId,
            StorePath = Store is null ? settings.StorePath : StorePath.Resolve(Store, out _),
        };
    }

    /// <exception cref="HostException">The text is not the address of a node.</exception>
    public static void CheckPeer(string peer, string where)
    {
        if (ProblemWith(peer) is { } problem) throw HostException.Usage($"{where} '{peer}' {problem}");
    }

    /// <summary>
    /// Returns the reason why the address is invalid, as a sentence fragment, or null if it is valid.
    /// </summary>
    public static string? ProblemWith(string peer)
    {
        if (peer.Contains("://", StringComparison.Ordinal))
            return ActorPath.TryParse(peer, out _) || Address.TryParse(peer, out _)
                ? null
                : "is not the address of a node: write HOST:PORT or akka.tcp://SYSTEM@HOST:PORT.";
        return HostPort.TryParse(peer, leastPort: 1, out _, out var problem)
            ? null
            : $"is not the address of a node: {(IsPort(peer) ? MissingHostError(peer) : problem)}.";
    }

    /// <summary>Returns true if the address consists of only a port.</summary>
    public static bool IsPort(string address) => ushort.TryParse(address.TrimStart(':'), out _);

    /// <summary>Returns the error for a port without a host, as a sentence fragment.</summary>
    public static string MissingHostError(string port) =>
        $"the host is missing; on this machine it is 127.0.0.1:{port.TrimStart(':')}";
}
