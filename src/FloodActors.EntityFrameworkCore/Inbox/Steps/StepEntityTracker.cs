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
/// The class does not restore earlier values, because EF Core would write them into value objects that other entities
/// share. It keeps an entity tracked where that is safe, as for a job's status row, because EF Core silently ignores
/// changes to a detached one.
/// </remarks>
internal sealed class StepEntityTracker : IDisposable
{
    private readonly ChangeTracker _tracker;
    private readonly ConditionalWeakTable<object, StepEntityTracker> _lastSteps;
    private bool _hasReachedHandlerEntity;

    /// <param name="tracker">The change tracker of the step's context.</param>
    /// <param name="lastSteps">
    /// Maps each entity that a step of this handler call has begun to track to the last step that has changed it. Any
    /// other tracked entity is a handler entity: the handler has loaded it outside the steps, and may still use it.
    /// </param>
    public StepEntityTracker(ChangeTracker tracker, ConditionalWeakTable<object, StepEntityTracker> lastSteps)
    {
        (_tracker, _lastSteps) = (tracker, lastSteps);
        tracker.Tracked += OnTracked;
        tracker.StateChanged += OnStateChanged;
    }

    /// <summary>
    /// Detaches the entities that the step has loaded, added or changed, and every entity for which
    /// <see cref="HasNavigations"/> is true. If that includes an entity that the handler has loaded outside the steps,
    /// the method detaches all entities, and returns false.
    /// </summary>
    /// <param name="cause">The exception with which EF Core has refused the step's changes, if any.</param>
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
    /// Returns whether an entity type is part of a relationship that has a navigation. Every entity of such a type
    /// counts as changed by the step, because a step can change a collection, as by adding a many-to-many row, while
    /// the entity with that collection stays <c>Unchanged</c>.
    /// </summary>
    private static bool HasNavigations(IEntityType type) =>
        type.GetForeignKeys().Concat(type.GetReferencingForeignKeys()).Any(key =>
            (key.PrincipalToDependent ?? key.DependentToPrincipal) is not null
            || key.GetReferencingSkipNavigations().Any());

    private void OnTracked(object? sender, EntityTrackedEventArgs e) => _lastSteps.AddOrUpdate(e.Entry.Entity, this);

    /// <summary>
    /// Called when an entity's state changes, whether through the step or through <see cref="TryDetach"/>.
    /// </summary>
    private void OnStateChanged(object? sender, EntityStateChangedEventArgs e)
    {
        if (_lastSteps.TryGetValue(e.Entry.Entity, out _)) _lastSteps.AddOrUpdate(e.Entry.Entity, this);
        else _hasReachedHandlerEntity = true;
    }

    private bool MayBeStale(EntityEntry entry) =>
        (_lastSteps.TryGetValue(entry.Entity, out var step) && step == this) || HasNavigations(entry.Metadata);
}
