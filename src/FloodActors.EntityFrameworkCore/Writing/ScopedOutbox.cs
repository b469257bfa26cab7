using System.Runtime.CompilerServices;
using FloodActors.Jobs;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// The outbox of a scope's context. The context and the flood are resolved at the first publish, so that a context or
/// its interceptor can take the outbox in its constructor, also in design-time tools.
/// </summary>
internal sealed class ScopedOutbox<TContext>(IServiceProvider scope, OutboxService<TContext> service)
    : OutboxWriter<TContext>(scope, service), IFloodOutbox<TContext>, IFloodJobOutbox<TContext>, IDisposable
    where TContext : DbContext
{
    private UnsavedRowTracker? _scopeRows;

    // The trackers of the contexts passed to For. The references are weak, because a scope can outlive many contexts.
    private ConditionalWeakTable<UnsavedRowTracker, object?>? _otherRows;

    public IFloodOutbox For(TContext context) => OutboxOf(context);

    IFloodJobOutbox IFloodJobOutbox<TContext>.For(TContext context) => OutboxOf(context);

    public void Dispose()
    {
        _scopeRows?.ReportIfUnsaved();
        foreach (var (rows, _) in _otherRows ?? Enumerable.Empty<KeyValuePair<UnsavedRowTracker, object?>>())
            rows.ReportIfUnsavedAndEnded();
        (_scopeRows, _otherRows) = (null, null);
    }

    protected override UnsavedRowTracker GetRows() => _scopeRows ??= TrackerOf(ResolveContext());

    private ContextOutbox OutboxOf(TContext context) =>
        new(this, context ?? throw new ArgumentNullException(nameof(context)));

    private TContext ResolveContext()
    {
        var context = Scope.GetRequiredService<TContext>();
        return context == Scope.GetRequiredService<TContext>() ? context : throw new InvalidOperationException(
            $"{typeof(TContext).Name} is a transient service, so the outbox cannot know which instance you will save. "
            + $"Register it as scoped, or call For(context) on IFloodOutbox<{typeof(TContext).Name}>.");
    }

    private sealed class ContextOutbox(ScopedOutbox<TContext> owner, TContext context)
        : OutboxWriter<TContext>(owner.Scope, owner.Service)
    {
        protected override UnsavedRowTracker GetRows()
        {
            var rows = TrackerOf(context);
            LazyInitializer.EnsureInitialized(ref owner._otherRows, () => []).TryAdd(rows, null);
            return rows;
        }
    }
}
