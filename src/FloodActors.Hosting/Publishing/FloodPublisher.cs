using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.Hosting;

/// <summary>Runs the filters of a scope, and publishes. The flood is resolved at the first publish.</summary>
/// <param name="scope">The provider that has created the publisher.</param>
/// <param name="key">The flood's service key, or null for the default flood.</param>
internal sealed class FloodPublisher(IServiceProvider scope, object? key) : IFloodPublisher
{
    private readonly PublishFilterRunner _filters = scope.GetRequiredService<PublishFilterRunner>();

    private Flood Flood =>
        field ??= key is null ? scope.GetRequiredService<Flood>() : scope.GetRequiredKeyedService<Flood>(key);

    [RequiresUnreferencedCode(FloodCodec.Reflects)]
    [RequiresDynamicCode(FloodCodec.Reflects)]
    public Task<MessageId> PublishAsync<T>(
        string topic, T value, PublishOptions? options = null, CancellationToken cancellation = default) =>
        _filters.HasFilters
            ? FilterAndPublishAsync(Flood.Topic<T>(topic), value, options, cancellation)
            : Flood.Topic<T>(topic).PublishAsync(value, options, cancellation);

    [RequiresUnreferencedCode(FloodCodec.Reflects)]
    [RequiresDynamicCode(FloodCodec.Reflects)]
    public async Task<string> ScheduleAsync<T>(
        string topic, T value, DateTimeOffset dueAt, ScheduleOptions? options = null,
        CancellationToken cancellation = default)
    {
        options ??= new ScheduleOptions();
        var filtered = await _filters.RunAsync(scope, topic, value, new() { Headers = options.Headers }, cancellation)
            .ConfigureAwait(false);
        return await Flood.Topic<T>(topic)
            .ScheduleAsync(value, dueAt, options with { Headers = filtered?.Headers }, cancellation)
            .ConfigureAwait(false);
    }

    public Task<bool> CancelScheduledAsync(string topic, string id, CancellationToken cancellation = default) =>
        Flood.CancelScheduledAsync(topic, id, cancellation);

    private async Task<MessageId> FilterAndPublishAsync<T>(
        FloodTopic<T> topic, T value, PublishOptions? options, CancellationToken cancellation)
    {
        options = await _filters.RunAsync(scope, topic.Name, value, options, cancellation).ConfigureAwait(false);
        return await topic.PublishAsync(value, options, cancellation).ConfigureAwait(false);
    }
}
