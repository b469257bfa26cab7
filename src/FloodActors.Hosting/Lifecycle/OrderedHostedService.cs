using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace FloodActors.Hosting;

/// <summary>
/// A hosted service that stops only after the web server has finished its requests. The host normally ensures this,
/// because it stops services in reverse order and the web server is registered last. If the order is different, or if
/// services stop concurrently, this service stops in the host's last stage, <see cref="StoppedAsync"/>.
/// </summary>
/// <param name="services">The host's services.</param>
/// <param name="stopsLast">Whether to stop in the last stage regardless of the host's options.</param>
internal abstract class OrderedHostedService(IServiceProvider services, bool stopsLast) : IHostedLifecycleService
{
    /// <summary>The name of ASP.NET Core's hosted service, whose type is internal to that framework.</summary>
    public const string WebServerTypeName = "GenericWebHostService";

    private readonly bool _stopsLast = stopsLast || services.HostOptions.ServicesStopConcurrently;

    protected RunningHandlers Handlers { get; } = services.GetRequiredService<RunningHandlers>();

    public static bool IsWebServer(ServiceDescriptor service) =>
        service is { IsKeyedService: false, ImplementationType.Name: WebServerTypeName };

    public Task StartingAsync(CancellationToken cancellationToken)
    {
        Handlers.HostStarting.TrySetResult();
        return Task.CompletedTask;
    }

    public abstract Task StartAsync(CancellationToken cancellationToken);

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Handlers.BeginStopAsync(cancellationToken);

    public Task StopAsync(CancellationToken cancellationToken) =>
        _stopsLast ? Task.CompletedTask : Handlers.DrainAsync(this, StopAfterWebServerAsync, cancellationToken);

    public Task StoppedAsync(CancellationToken cancellationToken) =>
        _stopsLast ? StopAfterWebServerAsync(cancellationToken) : Task.CompletedTask;

    /// <summary>Stops the service.</summary>
    /// <param name="deadline">Fires when the time for draining has run out.</param>
    protected abstract Task StopAfterWebServerAsync(CancellationToken deadline);
}
