using System.Diagnostics.CodeAnalysis;
using FloodActors.Hosting;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Turns a scope's publishes into rows. The context and the flood are resolved at the first publish, so that a context
/// or its interceptor can take the outbox in its constructor, also in design-time tools.
/// </summary>
internal sealed class ScopedOutbox<TContext>(
    IServiceProvider scope, OutboxService<TContext> service, PublishFilterRunner filters)
    : IFloodOutbox<TContext>, IDisposable
    where TContext : DbContext
{
    private UnsavedRowTracker? _scopeRows;

    public IFloodOutbox For(TContext context)
    {
        ArgumentNullException.ThrowIfNull(context);
        return new ContextOutbox(this, context);
    }

    [RequiresUnreferencedCode(FloodCodec.Reflects)]
    [RequiresDynamicCode(FloodCodec.Reflects)]
    public Task<MessageId> PublishAsync<T>(
        string topic, T value, PublishOptions? options = null, CancellationToken cancellation = default) =>
        AddAsync(null, topic, value, options, cancellation);

    public void Dispose()
    {
        if (_scopeRows?.AwaitsFirstSave == true) service.Logger.RowsNotSaved(typeof(TContext).Name);
        _scopeRows = null;
    }

    [RequiresUnreferencedCode(FloodCodec.Reflects)]
    [RequiresDynamicCode(FloodCodec.Reflects)]
    private async Task<MessageId> AddAsync<T>(
        TContext? context, string topic, T value, PublishOptions? options, CancellationToken cancellation)
    {
        if (options?.Durability is not null)
            throw new ArgumentException(
                "An outbox keeps each row until its message is durable. Remove the Durability.", nameof(options));
        var rows = context is null ? _scopeRows ??= TrackerOf(ResolveContext()) : TrackerOf(context);
        options = await filters.RunAsync(scope, topic, value, options, cancellation).ConfigureAwait(false);
        var flood = service.Flood;
        var message = flood.Defer(topic, flood.Topic<T>(topic).PreparePublish(value, options, cancellation));
        rows.Add(new FloodOutboxMessage
        {
            Topic = topic, CreatedAtUnixMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), Kind = message.Kind,
            Header = [.. message.Header!], Body = message.Body.ToArray(),
        });
        return message.ContentId;
    }

    private TContext ResolveContext()
    {
        var context = scope.GetRequiredService<TContext>();
        return context == scope.GetRequiredService<TContext>() ? context : throw new InvalidOperationException(
            $"{typeof(TContext).Name} is a transient service, so the outbox cannot know which instance you will save. "
            + $"Register it as scoped, or call For(context) on IFloodOutbox<{typeof(TContext).Name}>.");
    }

    private UnsavedRowTracker TrackerOf(TContext context)
    {
        service.CheckDatabase(context);
        return UnsavedRowTracker.Of(context, service.Waker);
    }

    private sealed class ContextOutbox(ScopedOutbox<TContext> owner, TContext context) : IFloodOutbox
    {
        [RequiresUnreferencedCode(FloodCodec.Reflects)]
        [RequiresDynamicCode(FloodCodec.Reflects)]
        public Task<MessageId> PublishAsync<T>(
            string topic, T value, PublishOptions? options = null, CancellationToken cancellation = default) =>
            owner.AddAsync(context, topic, value, options, cancellation);
    }
}
