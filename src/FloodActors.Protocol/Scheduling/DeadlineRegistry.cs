using FloodActors.Log;

namespace FloodActors.Scheduling;

/// <summary>
/// The registry of a node's timers. Every component with timed work registers here, so the node is woken on time and
/// can stay idle until then.
/// </summary>
internal sealed class DeadlineRegistry(SharedNodeContext shared)
{
    /// <summary>The deadline value that makes a component run on every periodic timer tick.</summary>
    public const long EachTick = 0;

    /// <summary>The deadline value of a component that has no timed work.</summary>
    public const long Never = long.MaxValue;

    private readonly List<Deadline> _precise = [];
    private readonly List<Func<long>> _polled = [];

    /// <summary>
    /// The earliest deadline that needs its own timer instead of waiting for a regular tick, in milliseconds of the
    /// monotonic clock.
    /// </summary>
    public long WakeAt
    {
        get
        {
            var first = Never;
            foreach (var deadline in _precise) first = Math.Min(first, deadline.At);
            return first;
        }
    }

    /// <summary>
    /// The time until which periodic ticks can be skipped, unless the node receives some input first.
    /// </summary>
    public long IdleUntil
    {
        get
        {
            var first = WakeAt;
            foreach (var dueAt in _polled) first = Math.Min(first, dueAt());
            return first;
        }
    }

    /// <summary>Registers a precise deadline. The component sets its time, and the node is woken for it.</summary>
    public Deadline AddPrecise()
    {
        var deadline = new Deadline(() => shared.PendingWork |= PendingWork.RescheduleTimer);
        _precise.Add(deadline);
        return deadline;
    }

    /// <summary>Registers work for which the next regular tick is soon enough.</summary>
    /// <param name="dueAt">
    /// Polled at each tick. Returns the next due time, in milliseconds of the monotonic clock.
    /// </param>
    public void AddPolled(Func<long> dueAt) => _polled.Add(dueAt);

    /// <summary>Registers work that needs every tick while a condition holds.</summary>
    public void TickWhile(Func<bool> condition) => AddPolled(() => condition() ? EachTick : Never);
}

/// <summary>The time at which one component has work to do.</summary>
/// <param name="onChanged">Called when the time changes; null if the deadline wakes nothing.</param>
internal sealed class Deadline(Action? onChanged = null)
{
    /// <summary>Milliseconds of the monotonic clock, or <see cref="DeadlineRegistry.Never"/>.</summary>
    public long At
    {
        get;
        set
        {
            if (field == value) return;
            field = value;
            onChanged?.Invoke();
        }
    } = DeadlineRegistry.Never;

    /// <summary>Sets the deadline to this time, unless it is already earlier.</summary>
    public void NoLaterThan(long time) => At = Math.Min(At, time);
}
