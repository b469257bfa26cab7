using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.ChangeTracking;
using Microsoft.EntityFrameworkCore.Metadata;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Records a step's changes to tracked entities, so that they can be undone when its transaction is rolled back. The
/// context must have no unsaved changes when the recording starts.
/// </summary>
/// <remarks>
/// Clearing the tracker instead would detach the entities that the handler has loaded, and silently drop its later
/// changes to them. The tables are weak, so that a step which clears the tracker between batches needs little memory.
/// </remarks>
internal sealed class ChangeTrackerUndoLog : IDisposable
{
    private readonly ChangeTracker _tracker;
    private readonly bool _wasEmpty;

    // The entities that the step has added or attached, each with its position in the order of tracking.
    private readonly ConditionalWeakTable<object, StrongBox<long>> _added = [];
    private readonly ConditionalWeakTable<object, PropertyValues> _originalValues = [];
    private readonly List<EntityEntry> _deleted = [];
    private long _addedCount;
    private Exception? _failure;

    public ChangeTrackerUndoLog(ChangeTracker tracker)
    {
        // The caller has just detected the changes, and Entries would scan every entity again.
        var detects = tracker.AutoDetectChangesEnabled;
        tracker.AutoDetectChangesEnabled = false;
        (_tracker, _wasEmpty) = (tracker, !tracker.Entries().Any());
        tracker.AutoDetectChangesEnabled = detects;
        tracker.Tracked += OnTracked;
        tracker.StateChanged += OnStateChanged;
    }

    /// <summary>
    /// Detaches the added entities, and restores the changed and the deleted ones. If that is not possible, the call
    /// clears the tracker, so that no change of the step can be saved later. It returns false if that has detached
    /// entities from before the step.
    /// </summary>
    public bool TryUndo([NotNullWhen(false)] out Exception? failure)
    {
        try
        {
            Undo();
        }
        // EF Core refuses some changes, such as that of a key, and an entity's setter may throw any exception.
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            _failure ??= e;
        }
        if (_failure is not null) _tracker.Clear();
        return (failure = _wasEmpty ? null : _failure) is null;
    }

    public void Dispose() => StopRecording();

    /// <summary>
    /// False if a type's original values are incomplete. They omit properties with change notifications, and the
    /// structure of optional complex properties and complex collections.
    /// </summary>
    private static bool HasOriginalValues(ITypeBase type) =>
        type.GetChangeTrackingStrategy() != ChangeTrackingStrategy.ChangingAndChangedNotifications
        && type.GetComplexProperties().All(
            one => one is { IsNullable: false, IsCollection: false } && HasOriginalValues(one.ComplexType));

    private void StopRecording()
    {
        _tracker.Tracked -= OnTracked;
        _tracker.StateChanged -= OnStateChanged;
    }

    private void OnTracked(object? sender, EntityTrackedEventArgs e)
    {
        if (!e.FromQuery && CheckSupported(e.Entry, needsValues: false))
            _added.AddOrUpdate(e.Entry.Entity, new StrongBox<long>(_addedCount++));
    }

    private void OnStateChanged(object? sender, EntityStateChangedEventArgs e)
    {
        if (_failure is not null || PositionOf(e.Entry) is not null) return;
        if (e is { OldState: EntityState.Deleted, NewState: EntityState.Detached }) _deleted.Add(e.Entry);
        else if (e is { OldState: EntityState.Unchanged, NewState: not EntityState.Detached }
            && CheckSupported(e.Entry, needsValues: true))
            _originalValues.GetOrAdd(e.Entry.Entity, _ => e.Entry.OriginalValues.Clone());
    }

    /// <summary>Entities in a JSON column are never restored, because a save changes their keys.</summary>
    private bool CheckSupported(EntityEntry entry, bool needsValues)
    {
        if (entry.Metadata.IsMappedToJson() || (needsValues && !HasOriginalValues(entry.Metadata)))
            _failure ??= new NotSupportedException($"Changes to {entry.Metadata.ShortName()} cannot be undone.");
        return _failure is null;
    }

    private long? PositionOf(EntityEntry entry) => _added.TryGetValue(entry.Entity, out var box) ? box.Value : null;

    private void Undo()
    {
        _tracker.DetectChanges();
        if (_failure is not null) return;
        var timings = (_tracker.CascadeDeleteTiming, _tracker.DeleteOrphansTiming);
        (_tracker.CascadeDeleteTiming, _tracker.DeleteOrphansTiming) = (CascadeTiming.Never, CascadeTiming.Never);
        try
        {
            // An entity must return to its earlier parent before the detaching of a new parent makes it an orphan.
            RestoreValues();
            DetachAddedAndDeleted();
            StopRecording();
            foreach (var entry in _deleted) entry.State = EntityState.Unchanged;
            RestoreValues();
            if (_tracker.Entries().FirstOrDefault(entry => !IsRestored(entry)) is { } left)
                throw new NotSupportedException($"An entity of {left.Metadata.ShortName()} stays {left.State}.");
            _tracker.AcceptAllChanges();
        }
        finally
        {
            (_tracker.CascadeDeleteTiming, _tracker.DeleteOrphansTiming) = timings;
        }
    }

    private void RestoreValues()
    {
        foreach (var entry in _tracker.Entries().ToList())
            if (entry.State != EntityState.Deleted && _originalValues.TryGetValue(entry.Entity, out var original))
                entry.CurrentValues.SetValues(original);
    }

    /// <summary>
    /// EF Core removes an entity from the navigations of the tracked ones only if it is added or deleted. Detaching in
    /// the order of tracking keeps the graph intact that the handler has passed to <c>Add</c>.
    /// </summary>
    private void DetachAddedAndDeleted()
    {
        foreach (var entry in _tracker.Entries().OrderBy(PositionOf).ToList())
        {
            if (PositionOf(entry) is null && entry.State != EntityState.Deleted) continue;
            if (entry.State is EntityState.Unchanged or EntityState.Modified) entry.State = EntityState.Deleted;
            entry.State = EntityState.Detached;
        }
    }

    private bool IsRestored(EntityEntry entry) => entry.State == EntityState.Unchanged
        || (entry.State == EntityState.Modified && _originalValues.TryGetValue(entry.Entity, out _));
}
