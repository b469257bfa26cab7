using System.Text.Json.Serialization;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// The holder of the lease in the outbox's database, which lets only one flood handle that outbox's work. This record
/// is the value of the lease's row; the value is null after a release.
/// </summary>
/// <param name="Term">When the holder acquired the lease, in Unix milliseconds. It identifies this acquisition.</param>
/// <param name="Incarnation">Identifies the holder's process.</param>
/// <param name="Instance">Names the holder for an operator.</param>
internal sealed record LeaseHolder(
    [property: JsonPropertyName("term")] long Term, [property: JsonPropertyName("incarnation")] ulong Incarnation,
    [property: JsonPropertyName("instance")] string Instance);

/// <summary>The timing of the outbox's lease, in milliseconds. Only tests replace the defaults.</summary>
/// <param name="PollMs">The interval at which the holder renews the lease, and other instances read it.</param>
/// <param name="ValidityMs">
/// How long an instance relies on its latest read or write of the lease's row. After that, it treats the holder as
/// unknown.
/// </param>
/// <param name="DurationMs">
/// How long the lease's row must stay unchanged before another instance may take the lease from its holder.
/// </param>
internal sealed record LeaseTiming(int PollMs = 2_000, int ValidityMs = 10_000, int DurationMs = 15_000);

/// <summary>
/// One instance's latest observation of the outbox's lease, and the rules that decide from it whether that instance may
/// handle the outbox's work or acquire the lease. All times are from the instance's monotonic clock, in milliseconds.
/// Callers pass the times in; the record reads no clock, and performs no I/O.
/// </summary>
/// <param name="Row">The lease's row.</param>
/// <param name="IsInThisFlood">
/// Whether the holder is this instance, or a node that this instance can reach over the flood's links.
/// </param>
/// <param name="ReadAt">The start time of the latest SQL statement that read or wrote the row.</param>
/// <param name="UnchangedSince">The end time of the first SQL statement that saw the row's current version.</param>
/// <param name="Timing">The lease's intervals and timeouts.</param>
internal sealed record LeaseView(
    Versioned<LeaseHolder> Row, bool IsInThisFlood, long ReadAt, long UnchangedSince, LeaseTiming Timing)
{
    public LeaseHolder? Holder => Row.Value;

    /// <summary>Whether the lease has been released, or its holder has stopped renewing it.</summary>
    public bool IsAvailable => Holder is null || ReadAt - UnchangedSince >= Timing.DurationMs;

    /// <summary>
    /// Whether the lease's row has been unchanged for twice <see cref="LeaseTiming.DurationMs"/>. An instance that
    /// wanted the lease would have taken it by then, so none is trying. That happens while the relay is paused, or
    /// while the relay runs on an instance without <c>KeepUntilFinished</c>.
    /// </summary>
    private bool IsVacant => ReadAt - UnchangedSince >= 2 * Timing.DurationMs;

    public bool IsFresh(long now) => now - ReadAt < Timing.ValidityMs;

    public bool IsWorking(long now) => IsFresh(now) && (IsInThisFlood || IsVacant);

    public bool IsExcluded(long now) => !IsFresh(now) || !(IsInThisFlood || IsAvailable);

    /// <summary>
    /// Returns this view, with the earlier view's <see cref="UnchangedSince"/> if the row's version is the same. If the
    /// earlier view is older than <see cref="LeaseTiming.ValidityMs"/>, as after a database outage, the count starts
    /// again instead. The holder, which may have had the same outage, then has a whole lease duration to renew the
    /// lease before this instance may take it.
    /// </summary>
    public LeaseView After(LeaseView? earlier) =>
        earlier is not null && earlier.Row.Version == Row.Version && earlier.IsFresh(UnchangedSince)
            ? this with { UnchangedSince = earlier.UnchangedSince } : this;
}
