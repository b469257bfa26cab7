using Akka.Actor;
using Akka.Event;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace FloodActors.Hosting;

/// <summary>
/// Decorates Akka.Hosting's service, so that the actor system stops after the web server, and its floods drain their
/// subscriptions before they leave.
/// </summary>
internal sealed class ActorSystemService(IServiceProvider services, bool stopsLast)
    : OrderedHostedService(services, stopsLast)
{
    private readonly AkkaHostedService _akka = ActivatorUtilities.CreateInstance<AkkaHostedService>(services);

    /// <summary>Replaces the service that <c>AddAkka</c> has registered, if any, and keeps its position.</summary>
    public static void Decorate(IServiceCollection services, bool stopsLast, NodeConfigurationReader? node = null)
    {
        RunningHandlers.AddTo(services);
        for (var i = 0; i < services.Count; i++)
        {
            if (services[i].ServiceType != typeof(IHostedService) || services[i].IsKeyedService
                || services[i].ImplementationType != typeof(AkkaHostedService)) continue;
            stopsLast |= services.Take(i).Any(IsWebServer);
            services[i] = ServiceDescriptor.Singleton<IHostedService>(provider =>
            {
                FloodPublishingHosting.ThrowIfFiltersLackScope(services);
                UnsubscribedHandlerWarning.Write(services, provider);
                return new ActorSystemService(provider, stopsLast);
            });
            services.AddSingleton(new DecoratedMarker());
            StartupErrorUnwrapper.Decorate(services, node);
        }
    }

    /// <summary>Warns if <c>AddFlood</c> has found no service to decorate.</summary>
    public static void WarnIfMissing(ActorSystem system, IServiceProvider services)
    {
        if (services.GetService<RequiredFlood>() is null || services.GetService<DecoratedMarker>() is not null) return;
        Logging.GetLogger(system, typeof(Flood)).Warning(
            "AddFlood has not found Akka.Hosting's hosted service, so the node may stop before the web server, and "
            + "does not drain its subscriptions. Call AddFlood after AddAkka, and do not replace AkkaHostedService");
    }

    public override Task StartAsync(CancellationToken cancellationToken) => _akka.StartAsync(cancellationToken);

    protected override Task StopAfterWebServerAsync(CancellationToken deadline)
    {
        foreach (var flood in Handlers.Floods) flood.DrainBeforeLeave(deadline);
        return Handlers.DrainWithReserveAsync(StopSystemAsync, deadline);
    }

    private Task StopSystemAsync(CancellationToken responderDeadline)
    {
        foreach (var flood in Handlers.Floods) flood.ResponderDeadline = responderDeadline;
        // No deadline applies here, so a node always has its leave-timeout to hand over its messages.
        return _akka.StopAsync(CancellationToken.None);
    }

    private sealed class DecoratedMarker;
}
