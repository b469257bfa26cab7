using Akka.Actor;
using Akka.Actor.Setup;
using Akka.DependencyInjection;
using FloodActors.Presence;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace FloodActors.Hosting;

/// <summary>
/// Holds the floods that were registered with Akka.Hosting, and starts each one on first use. The class is an Akka
/// <c>Setup</c> so that it is available as soon as the actor system exists. A service's constructor may need a flood
/// before the application has started.
/// </summary>
internal sealed class HostedFloodRegistry : Setup
{
    private readonly object _gate = new();
    private readonly Dictionary<string, Func<ActorSystem, Flood>> _starts = [];
    private readonly Dictionary<string, Flood> _started = [];

    /// <summary>Makes the nodes advertise the host's name for the application.</summary>
    public static ApplicationNameSetup ApplicationName { get; } =
        new(system => ServicesOf(system).GetService<IHostEnvironment>()?.ApplicationName);

    /// <summary>
    /// Gives a temporary store to a flood that has no configured store path, if the flood has an outbox that keeps each
    /// message in the application's database until it has been handled (see <see cref="KeepsRows"/>). Losing the store
    /// then loses none of the outbox's work, because the unfinished messages are still in the database.
    /// </summary>
    public static TemporaryStoreSetup TemporaryStores { get; } = new(KeepsRows);

    /// <summary>The names of the registered floods.</summary>
    public IEnumerable<string> Names => _starts.Keys;

    /// <summary>The configuration sections that the registered floods read, by the flood's name.</summary>
    public Dictionary<string, IConfiguration> Sections { get; } = [];

    /// <summary>The section of the default flood, or of the first one if the default flood is not registered.</summary>
    public IConfiguration? NodeSection =>
        Sections.GetValueOrDefault(_starts.ContainsKey(Flood.DefaultName) ? Flood.DefaultName : Names.First());

    /// <summary>The names of the floods for which an actor is registered as a member of a consumer group.</summary>
    public HashSet<string> FloodsWithConsumerActors { get; } = [];

    /// <summary>Whether any flood sets <see cref="FloodHostingOptions.Hardened"/>.</summary>
    public bool Hardened { get; set; }

    public void Add(string name, Func<ActorSystem, Flood> start)
    {
        if (!_starts.TryAdd(name, start)) throw new FloodConfigurationException(
            $"The flood '{name}' is added twice: give each flood its own Name.");
    }

    /// <summary>Returns the registry of an actor system, or null if no flood was added with Akka.Hosting.</summary>
    public static HostedFloodRegistry? Of(ActorSystem system) =>
        system.Settings.Setup.Get<HostedFloodRegistry>() is { HasValue: true } setup ? setup.Value : null;

    /// <summary>Returns the services of the host that created an actor system.</summary>
    public static IServiceProvider ServicesOf(ActorSystem system) =>
        DependencyResolver.For(system).Resolver.GetService<IServiceProvider>();

    /// <summary>
    /// Whether one of the flood's outboxes has the option <c>KeepUntilFinished</c>, which keeps each message's row in
    /// the application's database until the message has been handled. Such a flood needs no store path, because the
    /// database holds the unfinished work. It needs no seed nodes either, because a lease in the database decides which
    /// instances do that work.
    /// </summary>
    public static bool KeepsRows(ActorSystem system, string name) =>
        ServicesOf(system).GetServices<IOutboxStatus>().Any(outbox => outbox.FloodName == name && outbox.KeepsRows);

    /// <summary>Returns a token that fires when the host of an actor system begins to stop.</summary>
    public static CancellationToken StoppingOf(ActorSystem system) =>
        ServicesOf(system).GetService<IHostApplicationLifetime>()?.ApplicationStopping ?? CancellationToken.None;

    public static Flood GetOrStart(ActorSystem system, string name)
    {
        if (Of(system) is not { } registry || !registry._starts.TryGetValue(name, out var start))
        {
            var shown = UntrustedTextSanitizer.Escape(name);
            throw new FloodConfigurationException(
                $"There is no flood '{shown}' in system '{system.Name}': add it with WithFlood, WithClusteredFlood "
                + $"or WithDiscoveredFlood, or add Instances:{shown} to the configuration section of AddFloodNode.");
        }
        if (registry.Hardened && system.Settings.ProviderClass.Contains("Cluster", StringComparison.Ordinal))
            throw new FloodConfigurationException(
                "A system in a cluster cannot be hardened, because it would not read the cluster's messages: remove "
                + "Hardened, or set akka.actor.provider = remote.");
        lock (registry._gate)
        {
            if (registry._started.Count == 0)
            {
                UnreadSectionCheck.Run(system, registry.Sections.Values, registry.NodeSection);
                HostShutdownConfig.Watch(system);
                ShutdownLogger.Attach(system);
                ActorSystemService.WarnIfMissing(system, ServicesOf(system));
            }
            if (registry._started.TryGetValue(name, out var flood)) return flood;
            registry._started.Add(name, flood = start(system));
            FollowHost(flood, ServicesOf(system));
            // Make this node report its connections whenever any node requests the list of all nodes. The task is not
            // awaited, because it logs its own failures.
            _ = flood.EnablePresenceAsync();
            return flood;
        }
    }

    /// <summary>Tells a flood when its host's startup has ended, and when the shutdown begins.</summary>
    private static void FollowHost(Flood flood, IServiceProvider services)
    {
        var handlers = services.GetService<RunningHandlers>();
        handlers?.Floods.Enqueue(flood);
        if (services.GetService<IHostApplicationLifetime>() is not { } lifetime) return;
        var starting = handlers?.HostStarting.Task ?? Task.CompletedTask;
        // Track the node's startup period separately from the host's, because the host may start much later, or never.
        if (!starting.IsCompleted) _ = flood.TrackStartupAsync(Task.CompletedTask);
        _ = starting.ContinueWith(
            _ => flood.TrackStartupAsync(Task.WhenAny(flood.Completion.WaitAsync(lifetime.ApplicationStarted))),
            CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        flood.HostStopping = lifetime.ApplicationStopping;
        lifetime.ApplicationStopping.Register(flood.NotifyStopping);
        lifetime.ApplicationStopping.Register(() => flood.BeginShutdown(
            hasStartFailed: handlers is not null && starting.IsCompleted
                && !lifetime.ApplicationStarted.IsCancellationRequested));
    }
}
