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
    [property: JsonPropertyName("instance")] string Instance)
{
    /// <summary>The id of the holder's store; 0 if it is unknown.</summary>
    [JsonPropertyName("store"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public ulong Store { get; init; }

    /// <summary>A hash of the machine and the path of that store, which tells it from a copy.</summary>
    [JsonPropertyName("place"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public ulong Place { get; init; }
}

/// <summary>The timing of the outbox's lease, in milliseconds. Only tests replace the defaults.</summary>
/// <param name="PollMs">The interval at which the holder renews the lease, and other instances read it.</param>
/// <param name="ValidityMs">
/// How long an instance relies on its latest read or write of the lease's row. After that, it treats the holder as
/// unknown.
/// </param>
/// <param name="DurationMs">
/// How long the lease's row must stay unchanged before another instance may take the lease from its holder.
/// </param>
/// <param name="MissedRenewalMs">Replaces the duration if the holder has also vanished from the flood.</param>
internal sealed record LeaseTiming(
    int PollMs = 2_000, int ValidityMs = 10_000, int DurationMs = 15_000, int MissedRenewalMs = 3_000);

/// <summary>
/// One instance's latest observation of the outbox's lease, and the rules that decide from it whether that instance may
/// handle the outbox's work or acquire the lease. Callers pass the instance's own times in; the record reads no clock,
/// and performs no I/O.
/// </summary>
/// <param name="Row">The lease's row.</param>
/// <param name="IsInThisFlood">
/// Whether the holder is this instance, or a node that this instance can reach over the flood's links.
/// </param>
/// <param name="ReadAt">The start time of the latest SQL statement that read or wrote the row.</param>
/// <param name="UnchangedSince">
/// The monotonic end time of the first SQL statement that saw the row's current version.
/// </param>
/// <param name="Timing">The lease's intervals and timeouts.</param>
internal sealed record LeaseView(
    Versioned<LeaseHolder> Row, bool IsInThisFlood, MonotonicAndWallTime ReadAt, long UnchangedSince,
    LeaseTiming Timing)
{
    public LeaseHolder? Holder => Row.Value;

    /// <summary>
    /// Whether the holder has been in this flood, or had this instance's store, and is no longer reachable. It has then
    /// either failed or been cut off, and one missed renewal tells which.
    /// </summary>
    public bool HasHolderVanished => WasInThisFlood && !IsInThisFlood;

    /// <summary>Whether the lease has been released, or its holder has ended or stopped renewing it.</summary>
    public bool IsAvailable => Holder is null || HasHolderEnded
        || UnchangedMs >= (HasHolderVanished ? Timing.MissedRenewalMs : Timing.DurationMs);

    /// <summary>The wait before the next read of an instance that wants the lease.</summary>
    public int ContenderPollMs => HasHolderVanished ? Timing.PollMs / 4 : Timing.PollMs;

    private bool WasInThisFlood { get; init; }

    /// <summary>Whether the holder was the previous process with this store's file, which only one can open.</summary>
    private bool HasHolderEnded { get; init; }

    private long UnchangedMs => ReadAt.Now - UnchangedSince;

    /// <summary>
    /// Whether the lease's row has been unchanged for twice <see cref="LeaseTiming.DurationMs"/>. An instance that
    /// wanted the lease would have taken it by then, so none is trying. That happens while the relay is paused, or
    /// while the relay runs on an instance without <c>KeepUntilFinished</c>.
    /// </summary>
    private bool IsVacant => UnchangedMs >= 2 * Timing.DurationMs;

    public bool IsFresh(MonotonicAndWallTime now) => LeaseClock.LongestElapsedMs(ReadAt, now) < Timing.ValidityMs;

    public bool IsWorking(MonotonicAndWallTime now) => IsFresh(now) && (IsInThisFlood || IsVacant);

    public bool IsExcluded(MonotonicAndWallTime now) => !IsFresh(now) || !(IsInThisFlood || IsAvailable);

    /// <summary>Returns this view as the first one of the process that <paramref name="self"/> describes.</summary>
    /// <remarks>Only this view can show a previous process. A later holder with the same store has a copy.</remarks>
    public LeaseView AtStartOf(LeaseHolder self)
    {
        var hadThisStore = self.Store != 0 && Holder?.Store == self.Store;
        return this with
        {
            WasInThisFlood = IsInThisFlood || hadThisStore,
            HasHolderEnded = hadThisStore && !IsInThisFlood && Holder!.Place == self.Place,
        };
    }

    /// <summary>
    /// Returns this view, with the earlier view's <see cref="UnchangedSince"/> if the row's version is the same. If the
    /// earlier view is older than <see cref="LeaseTiming.ValidityMs"/>, as after a database outage, the count starts
    /// again instead. The holder, which may have had the same outage, then has a whole lease duration to renew the
    /// lease before this instance may take it.
    /// </summary>
    public LeaseView After(LeaseView earlier)
    {
        var isUnchanged = earlier.Row.Version == Row.Version;
        return this with
        {
            UnchangedSince = isUnchanged && earlier.IsFresh(ReadAt with { Now = UnchangedSince })
                ? earlier.UnchangedSince : UnchangedSince,
            WasInThisFlood = IsInThisFlood || (earlier.WasInThisFlood && earlier.Holder == Holder),
            HasHolderEnded = earlier.HasHolderEnded && isUnchanged,
        };
    }
}
