using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace FloodActors.Hosting;

/// <summary>
/// Decorates the host, so that disposing it without <c>StopAsync</c> stops the handlers first. A disposable service
/// would be too late, because the container refuses new scopes before it disposes any service. The node leaves
/// afterwards, when the container disposes the actor system.
/// </summary>
internal sealed class HandlerStoppingHost(IHost host, RunningHandlers handlers) : IHost, IAsyncDisposable
{
    private int _isDisposed; // the container disposes its host a second time

    public IServiceProvider Services => host.Services;

    public static void Decorate(IServiceCollection services)
    {
        var original = services.LastOrDefault(item => item.ServiceType == typeof(IHost) && !item.IsKeyedService);
        if (original?.ImplementationFactory is not { } create) return;
        services[services.IndexOf(original)] = ServiceDescriptor.Singleton<IHost>(provider =>
        {
            var inner = (IHost)create(provider);
            var running = provider.GetRequiredService<RunningHandlers>();
            running.Host = inner;
            return new HandlerStoppingHost(inner, running);
        });
    }

    public Task StartAsync(CancellationToken cancellationToken = default) => host.StartAsync(cancellationToken);

    public Task StopAsync(CancellationToken cancellationToken = default) => host.StopAsync(cancellationToken);

    public void Dispose() => DisposeAsync().AsTask().GetAwaiter().GetResult();

    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isDisposed, 1) != 0) return;
        try
        {
            await handlers.StopBeforeDisposalAsync().ConfigureAwait(false);
        }
        finally
        {
            if (host is IAsyncDisposable disposable) await disposable.DisposeAsync().ConfigureAwait(false);
            else host.Dispose();
        }
    }
}
