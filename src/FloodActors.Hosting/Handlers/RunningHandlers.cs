using System.Collections.Concurrent;
using System.Diagnostics;
using Akka;
using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace FloodActors.Hosting;

/// <summary>
/// Stops a running message handler. Messages in progress may finish until the deadline, and are then cancelled.
/// </summary>
internal delegate Task StopHandler(CancellationToken deadline);

/// <summary>
/// Holds the handler classes that a host has started. They stop concurrently, so that a slow handler does not use up
/// the shutdown time of the others.
/// </summary>
internal sealed class RunningHandlers(IServiceProvider services, IEnumerable<HandlerRegistration> registrations)
{
    /// <summary>The shutdown time that a drain leaves for the services which stop after it.</summary>
    private static readonly TimeSpan ServiceReserve = TimeSpan.FromSeconds(10);

    /// <summary>The wait at disposal. It is short, because a handler may wait for a service that still runs.</summary>
    private static readonly TimeSpan DisposalTimeout = TimeSpan.FromSeconds(5);

    private readonly IHostApplicationLifetime? _lifetime = services.GetService<IHostApplicationLifetime>();
    private readonly Stopwatch _sinceStop = new();
    private readonly Lock _gate = new();
    private readonly List<RunningHandler> _running = [];
    private Dictionary<HandlerRegistration, Flood>? _floods;
    private CancellationToken? _hostDeadline;
    private Task? _stopBegun;

    /// <summary>The floods that the host has started.</summary>
    public ConcurrentQueue<Flood> Floods { get; } = [];

    /// <summary>Completes when the host begins to start. Continuations run before any service starts.</summary>
    public TaskCompletionSource HostStarting { get; } = new();

    /// <summary>The host that <see cref="HandlerStoppingHost"/> decorates, or else the registered one.</summary>
    public IHost? Host { get => field ?? services.GetService<IHost>(); set; }

    public bool ServicesStopConcurrently => services.HostOptions.ServicesStopConcurrently;

    public IHostedService? WebServer =>
        HostedServices.LastOrDefault(service => service.GetType().Name == OrderedHostedService.WebServerTypeName);

    /// <summary>One of the application's services that are registered after the web server, or null.</summary>
    public IHostedService? ServiceAfterWebServer =>
        HostedServices.SkipWhile(service => service != WebServer).Skip(1).FirstOrDefault(NeedsTimeToStop);

    /// <summary>
    /// One of the application's services whose <c>StoppingAsync</c> may not have returned when the host calls that of
    /// <see cref="RequestDrainService"/>, or null.
    /// </summary>
    public IHostedService? ServiceStillStopping => HostedServices
        .TakeWhile(each => each is not RequestDrainService || ServicesStopConcurrently)
        .FirstOrDefault(each => each is IHostedLifecycleService && NeedsTimeToStop(each));

    private IHostedService[] HostedServices => field ??= [.. services.GetServices<IHostedService>()];

    public static void AddTo(IServiceCollection services)
    {
        if (services.Any(service => service.ServiceType == typeof(RunningHandlers))) return;
        HandlerStoppingHost.Decorate(services.AddSingleton<RunningHandlers>());
        services.Insert(0, ServiceDescriptor.Singleton<IHostedService, RequestDrainService>());
    }

    /// <summary>Returns a flood, however the application has registered it.</summary>
    /// <param name="name">The name of the flood.</param>
    /// <param name="user">The subject of the error message, as in <c>The map 'prices'</c>.</param>
    public Flood FloodOf(string name, string user) =>
        (name == Flood.DefaultName ? services.GetService<Flood>() : services.GetKeyedService<Flood>(name))
        ?? HostedFloodRegistry.GetOrStart(
            services.GetService<ActorSystem>() ?? throw new FloodConfigurationException(
                $"{user} needs a flood, and the application has none. Add this line:\n"
                + "builder.Services.AddFloodNode(builder.Configuration.GetSection(\"Flood\"));"),
            name);

    public async Task StartAsync(HandlerRegistration registration, CancellationToken cancellation)
    {
        try
        {
            Flood flood;
            lock (_gate) flood = (_floods ??= Prepare())[registration];
            var scope = services.CreateAsyncScope();
            await using (scope.ConfigureAwait(false))
            {
                // Report a missing dependency now, unless the handler may need a filter to prepare its scope.
                if (!registration.HandlesMessages || !scope.ServiceProvider.GetServices<IFloodHandlerFilter>().Any())
                    scope.ServiceProvider.GetRequiredService(registration.Handler);
            }
            if (GroupRegistrations.IsStartedLater(services, registration)) return;
            var stop = await registration.StartAsync(services, flood, cancellation).ConfigureAwait(false);
            lock (_gate) _running.Add(new RunningHandler(registration, stop));
        }
        catch
        {
            await StopAllAsync(new CancellationToken(canceled: true)).ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>
    /// Stops the consumers, whose work other members can take over. Without a web server, no request can be waiting for
    /// a durable subscriber, so those stop too.
    /// </summary>
    public Task BeginStopAsync(CancellationToken deadline)
    {
        _sinceStop.Start();
        // Fail the readiness check before waiting. A host that is stopped from code raises this event only later.
        _lifetime?.StopApplication();
        lock (_gate)
        {
            _hostDeadline ??= deadline;
            return _stopBegun ??= WebServer is null
                ? StopDurableAsync(deadline) : StopAsync(handler => !handler.IsSubscriber, deadline);
        }
    }

    /// <summary>
    /// Stops the consumers and durable subscribers. Their messages count as handled for good, so the services that they
    /// feed must still be running.
    /// </summary>
    public Task StopDurableAsync(CancellationToken deadline) => Task.WhenAll(
        Floods.Select(flood => flood.StopDurableSubscriptionsAsync(deadline))
            .Append(StopAsync(handler => handler.IsDurable, deadline)));

    /// <summary>
    /// Drains handlers while a service stops. If services of the application stop later, the drain ends early enough to
    /// leave them <see cref="ServiceReserve"/>.
    /// </summary>
    public Task DrainAsync(IHostedService? stopping, StopHandler drain, CancellationToken hostDeadline)
    {
        // The host stops its services in reverse order, and then calls the lifecycle services once more.
        var remaining = HostedServices.TakeWhile(service => service != stopping)
            .Concat(HostedServices.OfType<IHostedLifecycleService>());
        return remaining.Any(NeedsTimeToStop) ? DrainWithReserveAsync(drain, hostDeadline) : drain(hostDeadline);
    }

    /// <summary>
    /// Drains handlers until <see cref="ServiceReserve"/> before the shutdown timeout, or for half of the remaining
    /// time if that is longer.
    /// </summary>
    public async Task DrainWithReserveAsync(StopHandler drain, CancellationToken hostDeadline)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(hostDeadline);
        var left = services.HostOptions.ShutdownTimeout - _sinceStop.Elapsed; // negative if there is no timeout
        if (left > TimeSpan.Zero) deadline.CancelAfter(left > 2 * ServiceReserve ? left - ServiceReserve : left / 2);
        await drain(deadline.Token).ConfigureAwait(false);
    }

    /// <summary>Stops the handlers and group members of a host that is disposed without having been stopped.</summary>
    public async Task StopBeforeDisposalAsync()
    {
        if (_sinceStop.IsRunning || Floods.IsEmpty) return;
        _lifetime?.StopApplication();
        using var timeout = new CancellationTokenSource(DisposalTimeout);
        var members = Floods.Select(flood => flood.Services.Members.StopAllAsync(timeout.Token));
        await Task.WhenAll(members.Prepend(StopAllAsync(timeout.Token))).ConfigureAwait(false);
        await Task.WhenAll(Floods.Select(flood => flood.DrainSubscriptionsAsync(timeout.Token))).ConfigureAwait(false);
    }

    public Task StopAllAsync(CancellationToken deadline) => StopAsync(_ => true, deadline);

    /// <summary>False for this package's services, and for those that .NET adds to most applications.</summary>
    private static bool NeedsTimeToStop(IHostedService service) =>
        service is not (OrderedHostedService or RequestDrainService)
        && service.GetType().Name is not ("HealthCheckPublisherHostedService" or "DataProtectionHostedService");

    /// <summary>Stops each selected handler once. Every caller waits until the handlers have stopped.</summary>
    private Task StopAsync(Func<HandlerRegistration, bool> selects, CancellationToken deadline)
    {
        lock (_gate)
            return Task.WhenAll(_running.Where(handler => selects(handler.Registration))
                .Select(handler => handler.StopAsync(deadline)));
    }

    /// <summary>
    /// Checks the settings that all handlers need before the first one starts, so that no message is handled by an
    /// application that then fails to start.
    /// </summary>
    private Dictionary<HandlerRegistration, Flood> Prepare()
    {
        var floods = registrations.ToDictionary(registration => registration, FloodOf);
        ThrowIfNameIsShared();
        foreach (var (registration, flood) in floods) GroupRegistrations.Check(services, registration, flood);
        foreach (var inbox in services.GetServices<IHandlerInbox>()) inbox.Check();
        foreach (var outbox in services.GetServices<IOutboxStatus>())
            if (outbox.Fence is { } fence) FloodOf(outbox.FloodName.Text, "The outbox").Services.Fences.Add(fence);
        // The host stops the actor system first if the handlers were registered before it.
        if (services.GetService<ActorSystem>() is { } system && HostedFloodRegistry.Of(system) is not null)
            CoordinatedShutdown.Get(system).AddTask(HostShutdownConfig.DrainPhase, "stop handler classes", async () =>
            {
                CancellationToken? deadline;
                lock (_gate) deadline = _hostDeadline;
                if (deadline is null) return Done.Instance;
                var akka = HostedServices.LastOrDefault(service => service is ActorSystemService or AkkaHostedService);
                await DrainAsync(akka, StopAllAsync, deadline.Value).ConfigureAwait(false);
                return Done.Instance;
            });
        return floods;
    }

    private void ThrowIfNameIsShared()
    {
        var shared = registrations.Where(handler => handler.IsDurable)
            .GroupBy(
                each => (each.FloodName, each.Topic, each.DurableName, each.IsSubscriber, each.Consumer?.Type),
                each => each.Handler)
            .FirstOrDefault(classes => classes.Count() > 1);
        if (shared is null) return;
        if (shared.Key.Topic.Length == 0)
            throw new InvalidOperationException(
                $"The singleton tasks {string.Join(" and ", shared)} share the name '{shared.Key.DurableName}'. Give "
                + "each task its own name.");
        var kind = shared.Key.IsSubscriber ? nameof(SubscriptionOptions.DurableName) : "group";
        throw new InvalidOperationException(
            $"The handlers {string.Join(" and ", shared)} share the {kind} '{shared.Key.DurableName}' of the topic "
            + $"'{shared.Key.Topic}'{(shared.Key.IsSubscriber ? "" : ", and have the same type")}. Give each handler "
            + $"its own {kind}, or register only one of them.");
    }

    private Flood FloodOf(HandlerRegistration registration)
    {
        var (name, user) = (registration.FloodName.Text, registration.Description);
        var flood = FloodOf(name, user);
        if (!registration.IsDurable || flood.Settings.StorePath.Length > 0) return flood;
        throw new FloodConfigurationException(
            $"{user} needs a store, and the flood '{name}' has none. Add this line to the flood's "
            + "section of appsettings.json on every instance:\n\"Store\": { \"Path\": \"data/flood.db\" },\n"
            + "Each instance needs its own store file.");
    }

    private sealed class RunningHandler(HandlerRegistration registration, StopHandler stop)
    {
        private Task? _stopped;

        public HandlerRegistration Registration => registration;

        public Task StopAsync(CancellationToken deadline) => _stopped ??= stop(deadline);
    }
}
