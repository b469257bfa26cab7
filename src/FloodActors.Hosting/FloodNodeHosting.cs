using Akka.Actor;
using Akka.Configuration;
using Akka.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;

namespace FloodActors.Hosting;

/// <summary>Adds a flood node to an application that has no actor system of its own.</summary>
/// <example><code>
/// builder.Services.AddFloodNode(builder.Configuration.GetSection("Flood"));
/// </code></example>
public static class FloodNodeHosting
{
    /// <summary>The name of the actor system. It matches the CLI's, so that the two can link by HOST:PORT.</summary>
    private const string SystemName = "flood";

    /// <summary>For an isolated node, because a test machine lacks the certificates of a deployment.</summary>
    private const string NoTls = """flood.tls { certificate = "", key = "", password = "", authority = "" }""";

    /// <summary>
    /// Adds a node that starts with the host and leaves gracefully when the host stops. The call creates an actor
    /// system, sends its log to <c>ILogger</c>, adds the health checks, and registers <see cref="Flood"/> for
    /// dependency injection. An application that calls <c>AddAkka</c> uses <c>WithFlood</c> instead.
    /// </summary>
    /// <param name="services">The services.</param>
    /// <param name="configuration">
    /// A section with the flood's settings, such as <c>Seeds</c> and <c>Tls:Certificate</c>, and with these keys:
    /// <c>Hostname</c> (the address to listen on, by default 127.0.0.1; <c>*</c> listens on all addresses and
    /// advertises the machine's IP address), <c>Port</c> (by default a free port),
    /// <c>PublicHostname</c> and <c>PublicPort</c> (what other nodes dial, if that differs), and <c>Hardened</c> (by
    /// default true). With <c>Discovery:ServiceName</c>, the node finds its peers through Akka.Discovery. Each
    /// section <c>Instances:NAME</c> adds a named flood, which is injected as <c>[FromKeyedServices("NAME")] Flood</c>.
    /// It starts on first use, or with the host if the application also calls <c>AddFlood("NAME")</c>.
    /// For tests, <c>Isolated</c> disables the address, TLS, peers, seeds and discovery; the store is temporary.
    /// </param>
    /// <param name="configure">
    /// Changes the default flood's options in code. <c>Configure&lt;FloodHostingOptions&gt;</c> and
    /// <c>PostConfigure</c> apply afterwards, and apply to a named flood if they are given its name.
    /// </param>
    /// <param name="configureAkka">Changes the actor system, for example to add serializers.</param>
    /// <exception cref="FloodConfigurationException">
    /// The application already has an actor system. Invalid settings throw this exception when the host starts.
    /// </exception>
    public static IServiceCollection AddFloodNode(
        this IServiceCollection services, IConfiguration configuration, Action<FloodHostingOptions>? configure = null,
        Action<AkkaConfigurationBuilder>? configureAkka = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(configuration);
        if (services.Any(service => service.ServiceType == typeof(ActorSystem)))
            throw new FloodConfigurationException(
                "AddFloodNode creates an actor system, and this application already has one. Call AddFloodNode only "
                + "once, or add the flood to the existing system instead:\n"
                + "services.AddAkka(\"flood\", akka => akka.WithFlood(configuration.GetSection(\"Flood\")));\n"
                + "services.AddFlood();");
        // Akka compiles a large regular expression when it first parses a duration, so trigger that on another thread.
        // Tiered compilation starts counting calls after 100 ms without a new method. If the main thread waited that
        // long, the rest of Akka's start-up code would be queued for optimization ahead of the message path.
        _ = Task.Run(static () => ConfigurationFactory.ParseString("duration = 1s").GetTimeSpan("duration"));
        // The configuration is read when the host starts, so that sources which are added later take effect.
        services.AddSingleton<IOptionsFactory<FloodHostingOptions>>(provider =>
            new NodeOptionsFactory(provider, configuration, options =>
            {
                // Quiet hides Akka's dead letters, so it is not the default if the application may add actors.
                options.Quiet |= configureAkka is null;
                configure?.Invoke(options);
            }));
        services.AddAkka(SystemName, (akka, provider) =>
        {
            var node = new NodeConfigurationReader(configuration, provider.GetService<IConfiguration>());
            var options = provider.GetRequiredService<IOptions<FloodHostingOptions>>().Value;
            if (options.Name != Flood.DefaultName)
                throw new FloodConfigurationException(
                    $"AddFloodNode adds the default flood, so its Name cannot be '{options.Name}'. To add a named "
                    + $"flood, add Instances:{options.Name} to the configuration section.");
            NodeLogger.AddTo(
                akka, provider.GetService<ILoggerFactory>() ?? NullLoggerFactory.Instance,
                hasSeeds: configuration.GetSection("Seeds").AsEnumerable().Any(seed => seed.Value is { Length: > 0 }));
            akka.AddHocon(node.ToHocon(), HoconAddMode.Prepend).Add<FloodKey>(options);
            if (node.IsReplica) akka.AddSetup(new ReplicaSetup());
            configureAkka?.Invoke(akka);
            // The loopback address of an isolated node also overrides an address that configureAkka has set.
            if (node.IsIsolated)
                akka.AddSetup(CreateIsolation(akka, provider))
                    .AddHocon(node.ToHocon(), HoconAddMode.Prepend).AddHocon(NoTls, HoconAddMode.Prepend);
            AddNamedFloods(akka, provider, node);
        });
        ActorSystemService.Decorate(services, stopsLast: true, new NodeConfigurationReader(configuration));
        foreach (var (name, section) in new NodeConfigurationReader(configuration).Instances)
        {
            if (name == Flood.DefaultName) continue;
            foreach (var key in new[] { name, section.Key })
                services.AddPublisher(key).TryAddKeyedSingleton(key, (provider, _) =>
                    HostedFloodRegistry.GetOrStart(provider.GetRequiredService<ActorSystem>(), name));
        }
        return services.AddFlood();
    }

    /// <summary>A deployment may supply the store's path, so the registrations decide which floods need one.</summary>
    private static IsolationSetup CreateIsolation(AkkaConfigurationBuilder akka, IServiceProvider provider)
    {
        var floods = akka.Setups.OfType<HostedFloodRegistry>().Single();
        var durable = provider.GetServices<HandlerRegistration>().Where(one => one.IsDurable)
            .Select(one => ConfigurationToHoconConverter.KeyOf(one.FloodName.Text));
        return new(provider.GetService<TimeProvider>(), [.. durable, .. floods.FloodsWithConsumerActors]);
    }

    /// <summary>
    /// Adds the floods under <c>Instances</c>, except those that the application has added in code. A section alone
    /// starts no flood, because the application may start it with <c>Flood.Start</c>, or share its configuration with
    /// other services.
    /// </summary>
    private static void AddNamedFloods(
        AkkaConfigurationBuilder akka, IServiceProvider provider, NodeConfigurationReader node)
    {
        foreach (var name in node.Instances.Keys.Except(akka.Setups.OfType<HostedFloodRegistry>().Single().Names))
        {
            var options = provider.GetRequiredService<IOptionsMonitor<FloodHostingOptions>>().Get(name);
            akka.Add(
                options, startsOnFirstUse: !provider.GetServices<RequiredFlood>().Contains(new RequiredFlood(name)),
                options is { Configure: null, Configuration: null } ? () => node.ThrowIfStoreIsInherited(name) : null);
        }
    }
}
