using FloodActors.Groups.Records;
using FloodActors.Storage;

namespace FloodActors.Jobs;

/// <summary>
/// The history of one message in one consumer group, built from the group's records in the log (attempts, completions,
/// dead letters and requests). The class has no clock and performs no I/O.
/// </summary>
/// <param name="Status">
/// The status that follows from those records alone. It is never <c>Running</c>, because the records do not show
/// whether a handler is running now.
/// </param>
internal sealed record JobHistory(JobGroupStatus Status)
{
    public const int MaxFailures = 100;

    private static readonly long MaxUnixMs = DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();

    /// <summary>
    /// Whether the message has succeeded or the group has skipped it. A search of the log treats these two states as
    /// final, and need not read the group's later records.
    /// </summary>
    public bool IsFinal => Status.State is JobState.Succeeded or JobState.PassedOver;

    /// <summary>Whether the log has a request to cancel the message, even if the message has ended since.</summary>
    public bool HasCancellation { get; init; }

    public static JobHistory Empty(string group) => new(new JobGroupStatus(group, JobState.Waiting));

    public static DateTimeOffset TimeOf(long unixMs) =>
        DateTimeOffset.FromUnixTimeMilliseconds(Math.Clamp(unixMs, 0, MaxUnixMs));

    /// <summary>
    /// Returns this history updated with one record of the group, which <paramref name="node"/> wrote at the time
    /// <paramref name="at"/>. A record that does not concern the message <paramref name="id"/> changes nothing.
    /// </summary>
    public JobHistory Apply(MessageId id, GroupMessage? record, string node, DateTimeOffset at) => record switch
    {
        WorkCompleted done when done.Ids.Contains(id) || done.ContentIds.Contains(id) =>
            With(Complete(done.Outcomes.TryGetValue(id, out var outcome) ? outcome : null, node, at)),
        AttemptsRecorded recorded =>
            With(recorded.Attempts.Where(one => one.Id == id).Aggregate(Status, (s, one) => Attempt(s, one, node, at))),
        CancellationRequested request when request.Id == id => this with { HasCancellation = true },
        _ when Status.HasEnded => this,
        WorkDeadLettered dead when dead.Id == id => With(DeadLetter(dead, node, at)),
        RetryRequested retry when Status.State == JobState.DeadLettered
            && retry.Requests.Any(request => request.Message == id) =>
            With(Status with { State = JobState.Waiting, Node = null, EndedAt = null, Duration = null }),
        DelayEnded ended when ended.Id == id && Status.NextAttemptAt > at => With(Status with { NextAttemptAt = at }),
        _ => this,
    };

    /// <summary>Returns a dead letter's reason without its stack trace.</summary>
    public static string ReasonOf(string stored) =>
        DeadLetterReason.Describe(DeadLetterReason.Split(stored).Reason, DeadLetterReason.InnerErrorOf(stored));

    private static JobGroupStatus Attempt(JobGroupStatus status, AttemptRecord attempt, string node, DateTimeOffset at)
    {
        if (attempt.State == AttemptState.Failed || attempt.Detail is not null)
        {
            var failure = new JobFailure(attempt.Count, node, at, attempt.Detail ?? attempt.Error);
            status = status with { Failures = [.. status.Failures.TakeLast(MaxFailures - 1), failure] };
        }
        return status.State is JobState.Waiting or JobState.Retrying && attempt.DelayMs > 0
            ? status with { State = JobState.Retrying, NextAttemptAt = TimeOf(attempt.RetryAtUnixMs) } : status;
    }

    /// <summary>
    /// Applies a record that reports the message as finished. There can be several such records, because both sides of
    /// a network partition can finish the message. The outcome that is declared first in <see cref="JobState"/> then
    /// wins. A success thus beats every other outcome, which is intended because the handler's side effects have
    /// happened. Of two equal outcomes, the one with the earlier time wins.
    /// </summary>
    private JobGroupStatus Complete(MessageOutcome? outcome, string node, DateTimeOffset at)
    {
        var state = outcome?.Kind switch
        {
            MessageOutcomeKind.Succeeded => JobState.Succeeded,
            MessageOutcomeKind.Cancelled => JobState.Cancelled,
            MessageOutcomeKind.Discarded => JobState.Discarded,
            MessageOutcomeKind.PassedOver => JobState.PassedOver,
            _ => JobState.Finished,
        };
        if (Status.HasEnded && (state > Status.State || (state == Status.State && at >= Status.EndedAt))) return Status;
        return new JobGroupStatus(Status.Group, state)
        {
            Node = node, EndedAt = at, Duration = DurationOf(outcome?.DurationMs), Failures = Status.Failures,
            DeadLetterReason = state == JobState.Discarded ? Status.DeadLetterReason : null,
        };
    }

    /// <summary>
    /// Applies a record that dead-letters the message. A record with 0 attempts reports no new failure: a retry of the
    /// dead letter was requested, but the handler was not called. The status then keeps the earlier failure's reason.
    /// </summary>
    private JobGroupStatus DeadLetter(WorkDeadLettered dead, string node, DateTimeOffset at) => Status with
    {
        State = JobState.DeadLettered, Node = node, EndedAt = at, NextAttemptAt = null,
        Duration = DurationOf(dead.DurationMs),
        DeadLetterReason = (dead.Attempts == 0 ? Status.DeadLetterReason : null) ?? ReasonOf(dead.Reason),
    };

    private static TimeSpan? DurationOf(long? ms) =>
        ms is >= 0 && ms < MaxUnixMs ? TimeSpan.FromMilliseconds(ms.Value) : null;

    private JobHistory With(JobGroupStatus status) =>
        ReferenceEquals(status, Status) ? this : this with { Status = status };
}
