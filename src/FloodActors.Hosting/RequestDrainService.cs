using System.Diagnostics;
using Akka.Event;
using Microsoft.Extensions.Hosting;

namespace FloodActors.Hosting;

/// <summary>
/// Lets the web server finish its requests, and then stops the durable subscriptions, which a request may await.
/// </summary>
/// <remarks>
/// This service stops the server itself, because no service can be registered between the server and the application's
/// services. It does so only if stopping the server is the host's next step. Otherwise the application may still need
/// the server, for example while it waits for a load balancer, or may have yet to end its long-running requests.
/// If only a <c>StoppingAsync</c> call may be outstanding, the requests that have already begun still finish first.
/// </remarks>
internal sealed class RequestDrainService(RunningHandlers handlers, DiagnosticListener? listener = null)
    : IHostedLifecycleService
{
    private RunningRequests? _requests;

    public Task StartingAsync(CancellationToken cancellationToken)
    {
        if (listener is not null && handlers is { ServiceAfterWebServer: null, ServiceStillStopping: not null })
            _requests = new RunningRequests(listener);
        return Task.CompletedTask;
    }

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public async Task StoppingAsync(CancellationToken cancellationToken)
    {
        await handlers.BeginStopAsync(cancellationToken).ConfigureAwait(false);
        if (handlers.WebServer is not { } server || handlers.Floods.All(flood => flood.DurableSubscriptions.IsEmpty))
            return;
        if ((handlers.ServiceAfterWebServer ?? handlers.ServiceStillStopping) is { } service)
            handlers.Floods.First().Log.Warning(
                "The service {Service} is registered after the web server, or its StoppingAsync may still need the "
                    + "server, so durable subscriptions stop while requests still run. A request that awaits a durable "
                    + "handler can fail. Add the service with AddHostedService before the web server, and turn off "
                    + "ServicesStopConcurrently",
                service.GetType());
        else await server.StopAsync(cancellationToken).ConfigureAwait(false);
        if (_requests is not null)
            await handlers.DrainAsync(this, _requests.WaitAsync, cancellationToken).ConfigureAwait(false);
        await handlers.StopDurableAsync(cancellationToken).ConfigureAwait(false);
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
