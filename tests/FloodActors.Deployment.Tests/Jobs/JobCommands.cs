using System.Diagnostics;

namespace FloodActors.Deployments;

/// <summary>The value of a scheduled message, with its due time on the wall clock and on the monotonic clock.</summary>
internal sealed record Reminder(string Id, DateTimeOffset DueAt, long DueTimestamp)
{
    public static Reminder DueIn(string id, double seconds) => new(
        id, DateTimeOffset.UtcNow.AddSeconds(seconds),
        Stopwatch.GetTimestamp() + (long)(seconds * Stopwatch.Frequency));

    public override string ToString() => $"'{Id}' (due at {DueAt:mm:ss.fff})";
}

/// <summary>A command that changes the schedule.</summary>
internal abstract record Change(string Id) : NodeCommand;

internal sealed record Schedule(Reminder Reminder) : Change(Reminder.Id);

internal sealed record Cancel(string Id) : Change(Id);

internal sealed record Pause(string Name, TimeSpan? Duration = null) : NodeCommand;

internal sealed record Resume(string Name) : NodeCommand;

/// <summary>Ends the changes that a node makes by itself.</summary>
internal sealed record EndTraffic : NodeCommand;
