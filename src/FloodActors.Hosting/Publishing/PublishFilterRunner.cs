using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.Hosting;

/// <summary>Runs the <see cref="IFloodPublishFilter"/> services.</summary>
/// <param name="root">The root provider, which the class gets because it is a singleton service.</param>
internal sealed class PublishFilterRunner(IServiceProvider root)
{
    /// <summary>True if a filter is registered, or if the container cannot say whether one is.</summary>
    public bool HasFilters { get; } =
        root.GetService<IServiceProviderIsService>()?.IsService(typeof(IFloodPublishFilter)) != false;

    /// <summary>Returns the options with the filters' headers. A filter's exception propagates.</summary>
    public async ValueTask<PublishOptions?> RunAsync<T>(
        IServiceProvider caller, string topic, T value, PublishOptions? options, CancellationToken cancellation)
    {
        if (value is null) throw new ArgumentNullException(nameof(value));
        if (!HasFilters) return options;
        var context = new PublishContext<T>(topic, value) { Cancellation = cancellation };
        if (options?.Headers is { } headers)
            foreach (var header in headers) context.Headers.Add(header);
        if (caller == root)
        {
            var scope = root.CreateAsyncScope();
            await using (scope.ConfigureAwait(false))
                await InvokeAllAsync(scope.ServiceProvider, context).ConfigureAwait(false);
        }
        else
        {
            await InvokeAllAsync(caller, context).ConfigureAwait(false);
        }
        return (options ?? new PublishOptions()) with { Headers = context.Headers.AsReadOnly() };
    }

    private static async Task InvokeAllAsync<T>(IServiceProvider scope, PublishContext<T> context)
    {
        foreach (var filter in scope.GetServices<IFloodPublishFilter>())
            await filter.InvokeAsync(context).ConfigureAwait(false);
    }
}
