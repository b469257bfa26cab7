using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.Hosting;

/// <summary>The unfiltered publisher of one flood. It resolves the flood at the first publish.</summary>
internal sealed class FloodPublisher(Func<Flood> resolve) : IFloodPublisher
{
    private Flood? _flood;

    /// <summary>Returns a publisher that runs the filters of a scope, or this one if there are no filters.</summary>
    public IFloodPublisher For(IServiceProvider scope) =>
        scope.GetRequiredService<PublishFilterRunner>() is { HasFilters: true } filters
            ? new FilteredPublisher(this, filters, scope) : this;

    [RequiresUnreferencedCode(FloodCodec.Reflects)]
    [RequiresDynamicCode(FloodCodec.Reflects)]
    public Task<MessageId> PublishAsync<T>(
        string topic, T value, PublishOptions? options = null, CancellationToken cancellation = default) =>
        (_flood ??= resolve()).Topic<T>(topic).PublishAsync(value, options, cancellation);

    private sealed class FilteredPublisher(FloodPublisher inner, PublishFilterRunner filters, IServiceProvider scope)
        : IFloodPublisher
    {
        [RequiresUnreferencedCode(FloodCodec.Reflects)]
        [RequiresDynamicCode(FloodCodec.Reflects)]
        public async Task<MessageId> PublishAsync<T>(
            string topic, T value, PublishOptions? options = null, CancellationToken cancellation = default)
        {
            options = await filters.RunAsync(scope, topic, value, options, cancellation).ConfigureAwait(false);
            return await inner.PublishAsync(topic, value, options, cancellation).ConfigureAwait(false);
        }
    }
}
