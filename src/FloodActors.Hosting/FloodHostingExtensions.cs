using Akka.Actor;
using Akka.Hosting;
using FloodActors.Cluster;
using FloodActors.Diagnostics;
using FloodActors.Discovery;
using FloodActors.Sections;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using OpenTelemetry.Metrics;
using OpenTelemetry.Trace;

namespace FloodActors.Hosting;

/// <summary>The key of the default flood's actor in the <see cref="ActorRegistry"/>.</summary>
public sealed class FloodKey
{
    private FloodKey()
    {
    }
}

/// <summary>Adds floods to an application that is built with Akka.Hosting.</summary>
/// <example><code>
/// services.AddAkka("flood", akka => akka
///     .WithRemoting("0.0.0.0", 4053, publicHostname: "node-1")   // what the others dial
///     .WithFlood(configuration.GetSection("Flood")));
/// services.AddFlood();   // then take Flood in a constructor
/// </code></example>
public static class FloodHostingExtensions
{
    /// <summary>
    /// Adds a flood that starts with the actor system and leaves gracefully when the application stops.
    /// </summary>
    /// <exception cref="FloodConfigurationException">
    /// Thrown at start-up if a setting is invalid. The message names the key, the value and the allowed range.
    /// </exception>
    public static AkkaConfigurationBuilder WithFlood(
        this AkkaConfigurationBuilder builder, Action<FloodHostingOptions>? configure = null) =>
        builder.WithFlood<FloodKey>(configure);

    /// <summary>Adds a flood with settings from a section such as <c>configuration.GetSection("Flood")</c>.</summary>
    /// <inheritdoc cref="WithFlood(AkkaConfigurationBuilder, Action{FloodHostingOptions}?)"/>
    public static AkkaConfigurationBuilder WithFlood(
        this AkkaConfigurationBuilder builder, IConfiguration configuration,
        Action<FloodHostingOptions>? configure = null) =>
        builder.WithFlood(With(configuration, configure));

    /// <summary>
    /// Adds a flood whose actor has the registry key <typeparamref name="TKey"/>, for systems with several floods.
    /// </summary>
    /// <inheritdoc cref="WithFlood(AkkaConfigurationBuilder, Action{FloodHostingOptions}?)"/>
    public static AkkaConfigurationBuilder WithFlood<TKey>(
        this AkkaConfigurationBuilder builder, Action<FloodHostingOptions>? configure = null)
    {
        var options = new FloodHostingOptions();
        configure?.Invoke(options);
        return builder.Add<TKey>(options);
    }

    /// <summary>Adds a flood whose peers are the members of the cluster; see <see cref="ClusterFlood"/>.</summary>
    /// <inheritdoc cref="WithFlood(AkkaConfigurationBuilder, Action{FloodHostingOptions}?)"/>
    public static AkkaConfigurationBuilder WithClusteredFlood(
        this AkkaConfigurationBuilder builder, Action<ClusteredFloodHostingOptions>? configure = null) =>
        builder.WithClusteredFlood<FloodKey>(configure);

    /// <summary>
    /// Adds a clustered flood with settings from a section such as <c>configuration.GetSection("Flood")</c>.
    /// </summary>
    /// <inheritdoc cref="WithClusteredFlood(AkkaConfigurationBuilder, Action{ClusteredFloodHostingOptions}?)"/>
    public static AkkaConfigurationBuilder WithClusteredFlood(
        this AkkaConfigurationBuilder builder, IConfiguration configuration,
        Action<ClusteredFloodHostingOptions>? configure = null) =>
        builder.WithClusteredFlood(With(configuration, configure));

    /// <summary>
    /// Adds one of several clustered floods; its actor has the registry key <typeparamref name="TKey"/>.
    /// </summary>
    /// <inheritdoc cref="WithClusteredFlood(AkkaConfigurationBuilder, Action{ClusteredFloodHostingOptions}?)"/>
    public static AkkaConfigurationBuilder WithClusteredFlood<TKey>(
        this AkkaConfigurationBuilder builder, Action<ClusteredFloodHostingOptions>? configure = null)
    {
        var options = new ClusteredFloodHostingOptions();
        configure?.Invoke(options);
        return builder.Add<TKey>(options);
    }

    /// <summary>Adds a flood that finds its peers through Akka.Discovery; see <see cref="DiscoveredFlood"/>.</summary>
    /// <inheritdoc cref="WithFlood(AkkaConfigurationBuilder, Action{FloodHostingOptions}?)"/>
    public static AkkaConfigurationBuilder WithDiscoveredFlood(
        this AkkaConfigurationBuilder builder, Action<DiscoveredFloodHostingOptions>? configure = null) =>
        builder.WithDiscoveredFlood<FloodKey>(configure);

    /// <summary>
    /// Adds a flood that finds its peers, with settings from a section such as
    /// <c>configuration.GetSection("Flood")</c>.
    /// </summary>
    /// <inheritdoc cref="WithDiscoveredFlood(AkkaConfigurationBuilder, Action{DiscoveredFloodHostingOptions}?)"/>
    public static AkkaConfigurationBuilder WithDiscoveredFlood(
        this AkkaConfigurationBuilder builder, IConfiguration configuration,
        Action<DiscoveredFloodHostingOptions>? configure = null) =>
        builder.WithDiscoveredFlood(With(configuration, configure));

    /// <summary>
    /// Adds one of several floods that find their peers; its actor has the registry key <typeparamref name="TKey"/>.
    /// </summary>
    /// <inheritdoc cref="WithDiscoveredFlood(AkkaConfigurationBuilder, Action{DiscoveredFloodHostingOptions}?)"/>
    public static AkkaConfigurationBuilder WithDiscoveredFlood<TKey>(
        this AkkaConfigurationBuilder builder, Action<DiscoveredFloodHostingOptions>? configure = null)
    {
        var options = new DiscoveredFloodHostingOptions();
        configure?.Invoke(options);
        return builder.Add<TKey>(options);
    }

    /// <summary>
    /// Registers a <see cref="Flood"/> for dependency injection. Inject the default flood as <c>Flood</c> and its
    /// settings as <c>IOptions&lt;FloodSettings&gt;</c>. Inject a named flood as <c>[FromKeyedServices("NAME")]
    /// Flood</c>. An <see cref="IFloodPublisher"/> is registered in the same way.
    /// </summary>
    /// <remarks>
    /// Call this after <c>AddAkka</c>. The actor system then stops after the web server, and after the subscribers have
    /// drained. A flood in the <c>Instances</c> section of <c>AddFloodNode</c> then starts with the host, instead of on
    /// first use, and has health checks.
    /// </remarks>
    public static IServiceCollection AddFlood(this IServiceCollection services, string name = Flood.DefaultName)
    {
        ArgumentNullException.ThrowIfNull(services);
        ActorSystemService.Decorate(services, stopsLast: false);
        services.AddOptions().TryAddSingleton<IOptionsFactory<FloodSettings>, EffectiveSettingsFactory>();
        AnswersJsonSetup.AddTo(services);
        services.AddSingleton(new RequiredFlood(name)).AddPublisher(name == Flood.DefaultName ? null : name);
        return name == Flood.DefaultName
            ? services.AddSingleton(FloodOf) : services.AddKeyedSingleton(name, (provider, _) => FloodOf(provider));

        Flood FloodOf(IServiceProvider provider) =>
            HostedFloodRegistry.GetOrStart(provider.GetRequiredService<ActorSystem>(), name);
    }

    /// <summary>Exports the library's metrics.</summary>
    public static MeterProviderBuilder AddFloodInstrumentation(this MeterProviderBuilder builder) =>
        builder.AddMeter(FloodDiagnostics.MeterName);

    /// <summary>
    /// Exports the library's traces. Messages then carry the publisher's trace context and <c>Activity.Baggage</c> to
    /// their handlers. OpenTelemetry's <c>Baggage.Current</c> is separate, and is not carried.
    /// </summary>
    public static TracerProviderBuilder AddFloodInstrumentation(this TracerProviderBuilder builder) =>
        builder.AddSource(FloodDiagnostics.ActivitySourceName);

    /// <summary>Adds a flood whose actor has the registry key <typeparamref name="TKey"/>.</summary>
    internal static AkkaConfigurationBuilder Add<TKey>(
        this AkkaConfigurationBuilder builder, FloodHostingOptions options) =>
        builder.Add(options).WithActors((system, registry) =>
            registry.Register<TKey>(HostedFloodRegistry.GetOrStart(system, options.Name).Actor));

    /// <summary>Adds a flood to the actor system.</summary>
    /// <param name="builder">The builder.</param>
    /// <param name="options">The flood's options.</param>
    /// <param name="startsOnFirstUse">Whether the flood waits until it is requested, and has no health checks.</param>
    /// <param name="validate">Called before the flood starts, or null.</param>
    internal static AkkaConfigurationBuilder Add(
        this AkkaConfigurationBuilder builder, FloodHostingOptions options, bool startsOnFirstUse = false,
        Action? validate = null)
    {
        NativeAotCheck.Run();
        if (builder.Setups.OfType<HostedFloodRegistry>().FirstOrDefault() is not { } setup)
            builder.AddSetup(setup = new HostedFloodRegistry()).AddSetup(RegisteredCodecs.Setup)
                .AddSetup(HostedFloodRegistry.ApplicationName).AddSetup(HostedFloodRegistry.TemporaryStores);
        HostedDefaults.AddTo(
            builder,
            options is DiscoveredFloodHostingOptions
                ? DiscoveredFloodExtension.DefaultConfig() : FloodExtension.DefaultConfig());
        Akka.Configuration.Config? overrides = null;
        if (options.Configuration is { } section)
        {
            if (options.NodeKeys.Count == 0) new NodeConfigurationReader(section).ThrowIfIsolationIsSet();
            var path = options.Name == Flood.DefaultName ? "flood" : $"flood.instances.{options.Name}";
            overrides = ConfigurationToHoconConverter.Under(path, section, options.NodeKeys, options.HostConfiguration);
            builder.AddHocon(overrides, HoconAddMode.Prepend);
            setup.Sections[options.Name] = section;
        }
        List<Akka.Configuration.Config> akkaValues = [FloodRemoting.Config(), HostShutdownConfig.Config()];
        if (options.Quiet) akkaValues.Add(LowIdleCpuConfig.Config());
        setup.Add(options.Name, system =>
        {
            validate?.Invoke();
            // An isolated flood has no discovery, and no admin socket that the CLI could mistake for a service's.
            if (IsolationSetup.IsIn(system))
                return options is { Callbacks: null, Configure: null } ? Flood.Get(system, options.Name)
                    : Flood.Start(system, options.Callbacks, options.Configure, options.Name);
            var warnings = new ConfigurationWarnings(system, options);
            if (overrides is not null) warnings.CheckErasedHocon(overrides, builder.Configuration.Value);
            if (options.Name == setup.Names.First())
                warnings.CheckOutrankedHocon(akkaValues, builder.Configuration.Value);
            var flood = Start(system, options, warnings);
            warnings.CheckSection(flood.Settings);
            if (options.AdminSocket) FloodAdminSocket.Open(flood);
            return flood;
        });
        setup.Hardened |= options.Hardened;
        if (setup.Hardened) builder.AddHocon(FloodHardening.Config([.. setup.Names]), HoconAddMode.Prepend);
        foreach (var values in akkaValues) builder.AddHocon(values, HoconAddMode.Append);
        if (startsOnFirstUse) return builder;
        if (options.HealthChecks) FloodHealthChecks.AddTo(builder, options);
        return builder.WithActors((system, _) => HostedFloodRegistry.GetOrStart(system, options.Name));
    }

    private static Flood Start(ActorSystem system, FloodHostingOptions options, ConfigurationWarnings warnings)
    {
        var (name, callbacks) = (options.Name, options.Callbacks);
        if (options is { Callbacks: null, Configure: null }
            and not ClusteredFloodHostingOptions { ConfigureCluster: not null }
            and not DiscoveredFloodHostingOptions { ConfigureDiscovery: not null })
        {
            // Use Get if nothing is set in code, because akka.extensions may already have started the flood.
            warnings.CheckStoreLocation();
            return options switch
            {
                ClusteredFloodHostingOptions => ClusterFlood.Get(system, name).Flood,
                DiscoveredFloodHostingOptions => DiscoveredFlood.Get(system, name).Flood,
                _ => Flood.Get(system, name),
            };
        }
        return options switch
        {
            ClusteredFloodHostingOptions cluster =>
                ClusterFlood.Start(system, callbacks, Configure, cluster.ConfigureCluster, name).Flood,
            DiscoveredFloodHostingOptions discovery =>
                DiscoveredFlood.Start(system, callbacks, Configure, discovery.ConfigureDiscovery, name).Flood,
            _ => Flood.Start(system, callbacks, Configure, name),
        };

        FloodSettings Configure(FloodSettings settings)
        {
            settings = options.Configure?.Invoke(settings) ?? settings;
            warnings.CheckStoreLocation(settings.StorePath);
            return settings;
        }
    }

    private static Action<T> With<T>(IConfiguration configuration, Action<T>? configure)
        where T : FloodHostingOptions =>
        options =>
        {
            options.Configuration = configuration;
            configure?.Invoke(options);
        };
}

/// <summary>Records that the application has called <c>AddFlood</c> with a name.</summary>
internal sealed record RequiredFlood(string Name);
