using Akka.Actor;
using Akka.Configuration;
using Akka.Discovery;
using FloodActors.Overlays;

namespace FloodActors.Discovery;

/// <summary>
/// A flood whose peers are the addresses that Akka.Discovery resolves for a service name. Every node repeats the lookup
/// periodically.
/// <para>
/// Up to <c>complete-up-to</c> nodes form a full mesh. In a larger flood, each node computes a few neighbours from the
/// addresses, without coordination. There is no cluster membership: an unreachable node is redialled until lookups stop
/// returning its address.
/// </para>
/// </summary>
/// <example><code>
/// var flood = DiscoveredFlood.Get(system).Flood;   // flood.discovery.service-name = "my-service"
/// await flood.Topic&lt;string&gt;("greetings").PublishAsync("hello, everyone");
/// </code></example>
public sealed class DiscoveredFlood
{
    internal DiscoveredFlood(Flood flood, DiscoverySettings settings, IActorRef actor) =>
        (Flood, Settings, Actor) = (flood, settings, actor);

    /// <summary>The underlying flood.</summary>
    public Flood Flood { get; }

    /// <summary>The settings in <c>flood.discovery</c>.</summary>
    public DiscoverySettings Settings { get; }

    /// <summary>The actor that looks up the service name periodically.</summary>
    internal IActorRef Actor { get; }

    /// <summary>
    /// Gets the default flood of an actor system. The first call starts the flood with the settings in <c>flood</c>.
    /// </summary>
    /// <exception cref="FloodConfigurationException">
    /// A setting is missing or invalid, or the actor system has no remoting.
    /// </exception>
    public static DiscoveredFlood Get(ActorSystem system) => Get(system, Flood.DefaultName);

    /// <summary>Gets a named flood of an actor system. Its settings are in <c>flood.instances.NAME</c>.</summary>
    /// <inheritdoc cref="Get(ActorSystem)"/>
    public static DiscoveredFlood Get(ActorSystem system, string name) =>
        DiscoveredFloodExtension.Of(system).Floods.GetOrStart(name);

    /// <summary>
    /// Starts a flood that discovers its peers. Use this method to register callbacks before the first event, or to
    /// change settings in code.
    /// </summary>
    /// <param name="system">An actor system with remoting.</param>
    /// <param name="callbacks">Callbacks that are registered before the node starts, and so miss no event.</param>
    /// <param name="configure">Changes the flood's settings, after they have been read from HOCON.</param>
    /// <param name="configureDiscovery">
    /// Changes the settings of discovery, after they have been read from HOCON.
    /// </param>
    /// <param name="name">The flood's name.</param>
    /// <exception cref="InvalidOperationException">The flood is already running.</exception>
    /// <exception cref="FloodConfigurationException">
    /// A setting is missing or wrong, or the system has no remoting.
    /// </exception>
    public static DiscoveredFlood Start(
        ActorSystem system, FloodCallbacks? callbacks = null, Func<FloodSettings, FloodSettings>? configure = null,
        Func<DiscoverySettings, DiscoverySettings>? configureDiscovery = null, string name = Flood.DefaultName) =>
        DiscoveredFloodExtension.Of(system).Floods.Start(name, callbacks, configure, configureDiscovery);

    /// <summary>
    /// Returns the addresses that service lookups have found, those that this node should be linked to, and the result
    /// of the last lookup.
    /// </summary>
    /// <exception cref="ObjectDisposedException">The node has stopped.</exception>
    public Task<DiscoveryView> ViewAsync(CancellationToken cancellation = default) =>
        Flood.AskAsync<DiscoveryView>(Actor, DiscoveredFloodActor.GetDiscoveryView.Instance, cancellation);
}

/// <summary>A snapshot of the addresses that a node has discovered, and of those that it should link to.</summary>
/// <param name="Addresses">
/// The <c>HOST:PORT</c> addresses of other nodes that lookups have returned within <c>grace</c>. A node that lookups
/// omit also learns addresses from its peers.
/// </param>
/// <param name="Neighbours">The addresses that this node should be linked to.</param>
/// <param name="Suspects">The neighbours that are presumed dead, because they have been unreachable for twice
/// <c>flood.discovery.patience</c>.</param>
/// <param name="IsListed">
/// Whether the last lookup returned this node. If not, other nodes cannot discover this node.
/// </param>
/// <param name="Failure">The reason why the last lookup failed, or null.</param>
public sealed record DiscoveryView(
    IReadOnlyList<string> Addresses, IReadOnlyList<string> Neighbours, IReadOnlyList<string> Suspects, bool IsListed,
    string? Failure);

/// <summary>The Akka extension id that creates <see cref="DiscoveredFloodExtension"/>.</summary>
public sealed class DiscoveredFloodProvider : ExtensionIdProvider<DiscoveredFloodExtension>
{
    /// <inheritdoc/>
    public override DiscoveredFloodExtension CreateExtension(ExtendedActorSystem system) => new(system);
}

/// <summary>The floods of an actor system that find their peers through Akka.Discovery.</summary>
public sealed class DiscoveredFloodExtension : IExtension
{
    private readonly ExtendedActorSystem _system;

    internal DiscoveredFloodExtension(ExtendedActorSystem system)
    {
        _system = system;
        Floods = new(
            system, "flood-discovery", DiscoverySettings.Read, Prepare,
            (flood, settings, actor) => new DiscoveredFlood(flood, settings, actor));
        if (system.Provider.DefaultAddress.HasLocalScope)
        {
            throw new FloodConfigurationException(
                $"The system '{system.Name}' has no remoting, so it cannot dial other nodes: "
                + "set akka.actor.provider = remote.");
        }
        system.Settings.InjectTopLevelFallback(DefaultConfig());
    }

    internal NamedFloods<DiscoveredFlood, DiscoverySettings> Floods { get; }

    /// <summary>
    /// Returns the <c>reference.conf</c> of this package, with that of the FloodActors package as the fallback.
    /// </summary>
    public static Config DefaultConfig() => OwnConfig().WithFallback(FloodExtension.DefaultConfig());

    internal static Config OwnConfig() => ConfigurationFactory.FromResource(
        "FloodActors.Discovery.reference.conf", typeof(DiscoveredFloodExtension).Assembly);

    internal static DiscoveredFloodExtension Of(ActorSystem system) =>
        system.WithExtension<DiscoveredFloodExtension, DiscoveredFloodProvider>();

    private Func<Flood, Props> Prepare(DiscoverySettings settings)
    {
        settings.Validate();
        var method = IsolationSetup.IsIn(_system) ? null : LoadMethod(settings);
        var lookup = new ServiceLookup(method, settings, _system.Provider.DefaultAddress);
        return flood => DiscoveredFloodActor.Props(flood, settings, lookup);
    }

    /// <summary>Loads the Akka.Discovery method that the settings name.</summary>
    internal ServiceDiscovery LoadMethod(DiscoverySettings settings)
    {
        var key = settings.Method.Length == 0 ? "akka.discovery.method" : "flood.discovery.method";
        var method = settings.Method.Length == 0 ? _system.Settings.Config.GetString(key, "") : settings.Method;
        if (method == KubernetesDiscoveryDefaults.Method)
            KubernetesDiscoveryDefaults.AddDefaults(_system.Settings, key);
        var discovery = Akka.Discovery.Discovery.Get(_system);
        try
        {
            return settings.Method.Length == 0 ? discovery.Default : discovery.LoadServiceDiscovery(settings.Method);
        }
        // Report any exception from the discovery method's constructor as a configuration error.
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            throw new FloodConfigurationException(
                $"{key} names a method of Akka.Discovery that cannot be started: {e.GetBaseException().Message}", e);
        }
    }
}
