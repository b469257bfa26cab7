using System.Runtime.CompilerServices;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.ChangeTracking;
using Microsoft.EntityFrameworkCore.Metadata;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Records which entities a step (one call of <c>RunOnceAsync</c>) loads, adds or changes, so that they can be detached
/// after the step's rollback. Those entities may hold rolled-back values, which a later save would commit.
/// </summary>
/// <remarks>
/// The entities are detached instead of being reset to their earlier values, because EF Core would write those values
/// into value objects that other entities may share. Entities that the step cannot have changed stay tracked where
/// possible, because EF Core silently ignores changes to a detached entity. For example, a handler may load a status
/// row before the step, and update that row after the step has failed.
/// </remarks>
internal sealed class StepEntityTracker : IDisposable
{
    private readonly ChangeTracker _tracker;
    private readonly ConditionalWeakTable<object, StepEntityTracker> _lastSteps;
    private bool _hasReachedHandlerEntity;

    /// <param name="tracker">The change tracker of the step's context.</param>
    /// <param name="lastSteps">
    /// Shared by all steps of one handler call. Its keys are the entities that those steps have loaded or added, and
    /// each value is the tracker of the last step that touched the entity. A tracked entity that is not a key is a
    /// "handler entity": the handler has loaded it outside any step, and may still use it.
    /// </param>
    public StepEntityTracker(ChangeTracker tracker, ConditionalWeakTable<object, StepEntityTracker> lastSteps)
    {
        (_tracker, _lastSteps) = (tracker, lastSteps);
        tracker.Tracked += OnTracked;
        tracker.StateChanged += OnStateChanged;
    }

    /// <summary>
    /// Detaches the entities that the step has loaded, added or changed, and every entity for which
    /// <see cref="HasNavigations"/> is true. If one of those was loaded by the handler outside any step, or if EF Core
    /// throws, the method detaches all entities. Returns false if it has detached an entity that the handler had
    /// loaded.
    /// </summary>
    /// <param name="cause">The exception that was thrown while detecting changes or detaching, or null.</param>
    public bool TryDetach(out Exception? cause)
    {
        var settings = (_tracker.AutoDetectChangesEnabled, _tracker.CascadeDeleteTiming);
        (_tracker.AutoDetectChangesEnabled, _tracker.CascadeDeleteTiming) = (false, CascadeTiming.Never);
        cause = null;
        try
        {
            _tracker.DetectChanges();
            foreach (var entry in _tracker.Entries().Where(MayBeStale).ToList()) entry.State = EntityState.Detached;
        }
        // DetectChanges throws for some changes, such as a modified key, and an entity's getter may throw anything.
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            cause = e;
        }
        if (_hasReachedHandlerEntity || cause is not null)
        {
            _hasReachedHandlerEntity |= _tracker.Entries().Any(entry => !_lastSteps.TryGetValue(entry.Entity, out _));
            _tracker.Clear();
        }
        (_tracker.AutoDetectChangesEnabled, _tracker.CascadeDeleteTiming) = settings;
        return !_hasReachedHandlerEntity;
    }

    public void Dispose()
    {
        _tracker.Tracked -= OnTracked;
        _tracker.StateChanged -= OnStateChanged;
    }

    /// <summary>
    /// Returns whether an entity type is part of a relationship that has a navigation property. After a rollback, every
    /// entity of such a type is detached, because its state does not show whether the step has changed it. For example,
    /// adding to a many-to-many collection leaves the collection's owner <c>Unchanged</c>.
    /// </summary>
    private static bool HasNavigations(IEntityType type) =>
        type.GetForeignKeys().Concat(type.GetReferencingForeignKeys()).Any(key =>
            (key.PrincipalToDependent ?? key.DependentToPrincipal) is not null
            || key.GetReferencingSkipNavigations().Any());

    private void OnTracked(object? sender, EntityTrackedEventArgs e) => _lastSteps.AddOrUpdate(e.Entry.Entity, this);

    /// <summary>
    /// Records that this step has touched the entity, or sets <see cref="_hasReachedHandlerEntity"/> if the handler had
    /// loaded the entity outside any step. The event also fires when <see cref="TryDetach"/> detaches an entity.
    /// </summary>
    private void OnStateChanged(object? sender, EntityStateChangedEventArgs e)
    {
        if (_lastSteps.TryGetValue(e.Entry.Entity, out _)) _lastSteps.AddOrUpdate(e.Entry.Entity, this);
        else _hasReachedHandlerEntity = true;
    }

    private bool MayBeStale(EntityEntry entry) =>
        (_lastSteps.TryGetValue(entry.Entity, out var step) && step == this) || HasNavigations(entry.Metadata);
}
