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
/// <para>A service that is registered after the server expects to stop while the server still runs. Open streams are
/// then not awaited, because that service may have to end them.</para>
/// </remarks>
internal sealed class RequestDrainService(RunningHandlers handlers, DiagnosticListener? listener = null)
    : IHostedLifecycleService
{
    /// <summary>
    /// How often a stop checks whether only streams keep the server running. The first interval also lets the server
    /// close its connections, on which further requests could begin.
    /// </summary>
    private static readonly TimeSpan StreamCheckInterval = TimeSpan.FromMilliseconds(200);

    private bool _hasBarrier;
    private bool _hadTimeToDrain;
    private RunningRequests? _requests;

    public Task StartingAsync(CancellationToken cancellationToken)
    {
        if (handlers.WebServer is null) return Task.CompletedTask;
        var isServiceStillStopping = handlers.ServiceStillStopping is not null;
        _hasBarrier = isServiceStillStopping && StoppingBarrier.TryAdd(handlers.Host, this, DrainAsync);
        var hasLaterService = handlers.ServiceAfterWebServer is not null;
        if (listener is not null && (hasLaterService ? handlers.ServicesStopConcurrently : isServiceStillStopping))
            _requests = new RunningRequests(listener, detectsStreams: hasLaterService);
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
        _hadTimeToDrain = !deadline.IsCancellationRequested;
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
            // Leave time for the other services, because one of them may have to end a long-running request.
            await handlers.DrainAsync(stopping: null, limit => StopServerAsync(server, limit, deadline), deadline)
                .ConfigureAwait(false);
        else
        {
            await server.StopAsync(deadline).ConfigureAwait(false);
            WarnIfExpired(deadline);
        }
        await handlers.StopDurableAsync(deadline).ConfigureAwait(false);
    }

    /// <summary>
    /// Stops the server, and waits until the limit for every request that is not a stream. The host then stops the
    /// server again, and awaits the outcome.
    /// </summary>
    private async Task StopServerAsync(IHostedService server, CancellationToken limit, CancellationToken deadline)
    {
        var stopped = server.StopAsync(deadline).WaitAsync(limit);
        do
        {
            await stopped.WaitAsync(StreamCheckInterval, CancellationToken.None)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        while (!stopped.IsCompleted && _requests?.HasOnlyStreams != true);
        // Unlike Kestrel, the server of WebApplicationFactory does not wait for its requests.
        await WaitForRequestsAsync(limit).ConfigureAwait(false);
        WarnIfExpired(limit);
    }

    private void WarnIfExpired(CancellationToken limit)
    {
        if (_hadTimeToDrain && limit.IsCancellationRequested)
            handlers.Floods.First().Log.Warning(
                "Running requests have delayed the stop of the durable subscriptions and the hosted services until "
                + "the time limit. End long-running requests when IHostApplicationLifetime.ApplicationStopping fires");
    }

    private Task WaitForRequestsAsync(CancellationToken limit) =>
        handlers.ServiceAfterWebServer is null && _requests is not null
            ? _requests.WaitAsync(limit) : Task.CompletedTask;
}
