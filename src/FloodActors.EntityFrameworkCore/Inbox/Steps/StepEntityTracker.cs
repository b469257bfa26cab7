using System.Runtime.CompilerServices;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.ChangeTracking;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Records which entities a step loads, adds or changes, so that they can be detached after its rollback. They may hold
/// values that the database never got, which a later save would commit.
/// </summary>
/// <remarks>
/// The class does not restore earlier values, because EF Core would write them into value objects that other entities
/// share. It keeps the other entities tracked, because EF Core silently ignores changes to a detached one.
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
    /// Detaches the step's entities, and those whose navigations lead to them. If that would include a handler entity,
    /// the call detaches all entities, and returns false.
    /// </summary>
    /// <param name="cause">The exception with which EF Core has refused the step's changes, if any.</param>
    public bool TryDetach(out Exception? cause)
    {
        var detects = _tracker.AutoDetectChangesEnabled;
        _tracker.AutoDetectChangesEnabled = false;
        cause = null;
        try
        {
            _tracker.DetectChanges();
            while (!_hasReachedHandlerEntity && _tracker.Entries().Where(IsStale).ToList() is [_, ..] stale)
                stale.ForEach(entry => entry.State = EntityState.Detached);
            _tracker.DetectChanges();
        }
        // EF Core refuses some changes, such as that of a key, and an entity's getter may throw any exception.
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            cause = e;
        }
        if (_hasReachedHandlerEntity || cause is not null || _tracker.HasChanges())
        {
            _hasReachedHandlerEntity |= _tracker.Entries().Any(entry => !_lastSteps.TryGetValue(entry.Entity, out _));
            _tracker.Clear();
        }
        _tracker.AutoDetectChangesEnabled = detects;
        return !_hasReachedHandlerEntity;
    }

    public void Dispose()
    {
        _tracker.Tracked -= OnTracked;
        _tracker.StateChanged -= OnStateChanged;
    }

    private void OnTracked(object? sender, EntityTrackedEventArgs e) => _lastSteps.AddOrUpdate(e.Entry.Entity, this);

    /// <summary>Detaching is a change of state too, so it makes the entities that refer to this one stale.</summary>
    private void OnStateChanged(object? sender, EntityStateChangedEventArgs e)
    {
        if (_lastSteps.TryGetValue(e.Entry.Entity, out _)) _lastSteps.AddOrUpdate(e.Entry.Entity, this);
        else _hasReachedHandlerEntity = true;
    }

    private bool IsStale(EntityEntry entry) => IsOfThisStep(entry.Entity) || entry.Navigations.Any(navigation =>
        navigation is CollectionEntry { CurrentValue: { } items }
            ? items.Cast<object?>().Any(IsOfThisStep) : IsOfThisStep(navigation.CurrentValue));

    private bool IsOfThisStep(object? entity) =>
        entity is not null && _lastSteps.TryGetValue(entity, out var step) && step == this;
}
