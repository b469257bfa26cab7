using System.Diagnostics;
using Akka.Event;
using Microsoft.Extensions.Hosting;

namespace FloodActors.Hosting;

/// <summary>
/// Lets the web server finish its requests, and then stops the durable subscriptions, which a request may await.
/// </summary>
/// <remarks>
/// This service stops the server itself, because no service can be registered between the server and the application's
/// services. It does so after every <c>StoppingAsync</c> of the application, which may wait for a load balancer. The
/// host normally calls this service last; otherwise a <see cref="StoppingBarrier"/> finds that moment. If the host
/// accepts no barrier, the server stays open, and only the requests that have already begun finish first.
/// </remarks>
internal sealed class RequestDrainService(RunningHandlers handlers, DiagnosticListener? listener = null)
    : IHostedLifecycleService
{
    private bool _hasBarrier;
    private RunningRequests? _requests;

    public Task StartingAsync(CancellationToken cancellationToken)
    {
        if (handlers.WebServer is null || handlers.ServiceStillStopping is null) return Task.CompletedTask;
        _hasBarrier = StoppingBarrier.TryAdd(handlers.Host, this, DrainAsync);
        if (listener is not null && handlers.ServiceAfterWebServer is null) _requests = new RunningRequests(listener);
        return Task.CompletedTask;
    }

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public async Task StoppingAsync(CancellationToken cancellationToken)
    {
        await handlers.BeginStopAsync(cancellationToken).ConfigureAwait(false);
        if (!_hasBarrier) await DrainAsync(cancellationToken).ConfigureAwait(false);
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    private async Task DrainAsync(CancellationToken deadline)
    {
        if (handlers.WebServer is not { } server || handlers.Floods.All(flood => flood.DurableSubscriptions.IsEmpty))
            return;
        var stopsBeforeServer = handlers.ServicesStopConcurrently ? null : handlers.ServiceAfterWebServer;
        if ((stopsBeforeServer ?? (_hasBarrier ? null : handlers.ServiceStillStopping)) is { } service)
        {
            handlers.Floods.First().Log.Warning(
                "The service {Service} is registered after the web server, or its StoppingAsync may still need the "
                    + "server, so durable subscriptions stop while requests still run. A request that awaits a durable "
                    + "handler can fail. Add the service with AddHostedService before the web server, and turn off "
                    + "ServicesStopConcurrently",
                service.GetType());
            await handlers.DrainAsync(this, WaitForRequestsAsync, deadline).ConfigureAwait(false);
        }
        else if (_hasBarrier || handlers.ServiceAfterWebServer is not null)
            await StopWithinDrainTimeAsync(server, deadline).ConfigureAwait(false);
        else await server.StopAsync(deadline).ConfigureAwait(false);
        await handlers.StopDurableAsync(deadline).ConfigureAwait(false);
    }

    /// <summary>
    /// Leaves time for the services that stop together with the server, because one of them may have to end a
    /// long-running request. The host then stops the server again, and awaits the outcome.
    /// </summary>
    private Task StopWithinDrainTimeAsync(IHostedService server, CancellationToken deadline)
    {
        return handlers.DrainAsync(stopping: null, StopServerAsync, deadline);

        async Task StopServerAsync(CancellationToken limit)
        {
            await server.StopAsync(deadline).WaitAsync(limit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            // Unlike Kestrel, the server of WebApplicationFactory does not wait for its requests.
            await WaitForRequestsAsync(limit).ConfigureAwait(false);
        }
    }

    private Task WaitForRequestsAsync(CancellationToken limit) => _requests?.WaitAsync(limit) ?? Task.CompletedTask;
}
