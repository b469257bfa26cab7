using Akka.Event;
using Microsoft.Extensions.Hosting;

namespace FloodActors.Hosting;

/// <summary>
/// Lets the web server finish its requests, and then stops the durable subscriptions, which a request may await.
/// </summary>
/// <remarks>
/// No service can be registered between the web server and the application's services, so this one stops the server
/// itself. It is registered first, which makes its <see cref="StoppingAsync"/> the host's last step before that stop.
/// </remarks>
internal sealed class RequestDrainService(RunningHandlers handlers) : IHostedLifecycleService
{
    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public async Task StoppingAsync(CancellationToken cancellationToken)
    {
        await handlers.BeginStopAsync(cancellationToken).ConfigureAwait(false);
        if (handlers.WebServer is not { } server || handlers.Floods.All(flood => flood.DurableSubscriptions.IsEmpty))
            return;
        // A service that stops before the server may be the one that ends long-running requests.
        if (handlers.ServiceAfterWebServer is { } service)
            handlers.Floods.First().Log.Warning(
                "The service {Service} is registered after the web server, so durable subscriptions stop while "
                    + "requests still run. A request that awaits a durable handler will fail. Register the service "
                    + "before the web server",
                service.GetType());
        else await server.StopAsync(cancellationToken).ConfigureAwait(false);
        await handlers.StopDurableAsync(cancellationToken).ConfigureAwait(false);
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
