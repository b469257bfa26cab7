namespace FloodActors.Hosting;

/// <summary>
/// Starts one handler class. Each handler has its own hosted service, so that it starts after the services that were
/// registered ahead of it. <see cref="RunningHandlers"/> stops the handlers together.
/// </summary>
internal sealed class FloodHandlerService(IServiceProvider services, HandlerRegistration registration, bool stopsLast)
    : OrderedHostedService(services, stopsLast)
{
    public override Task StartAsync(CancellationToken cancellationToken) =>
        Handlers.StartAsync(registration, cancellationToken);

    protected override Task StopAfterWebServerAsync(CancellationToken deadline) => Handlers.StopAllAsync(deadline);
}
