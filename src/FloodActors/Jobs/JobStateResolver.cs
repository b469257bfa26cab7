using FloodActors.Groups;
using FloodActors.Groups.Records;

namespace FloodActors.Jobs;

/// <summary>
/// Decides the state of a job in one consumer group. If the three inputs do not establish a state, the result is
/// <c>Unknown</c> instead of a guess. The class has no clock and performs no I/O.
/// </summary>
/// <param name="history">
/// The job's history, from the group's log records and from the copy that the group keeps of a dead-lettered or
/// postponed job.
/// </param>
/// <param name="progress">
/// The group's checkpoints, in which each member periodically saves its state and the finished messages.
/// </param>
/// <param name="members">What the group's reachable members have answered when asked about the job.</param>
internal sealed class JobStateResolver(JobHistory history, GroupProgress progress, IReadOnlyList<MemberAnswer> members)
{
    private IEnumerable<MemberJobReport> Reports => members.Select(one => one.Report).OfType<MemberJobReport>();

    /// <summary>
    /// The latest checkpoint of each member that cannot be reached and may still be running. A member is left out if
    /// its latest checkpoint says that it has stopped.
    /// </summary>
    private IEnumerable<CheckpointDto> Unreachable => progress.Checkpoints
        .OrderByDescending(one => (one.Generation, HasStopped(one))).DistinctBy(one => one.Node)
        .Where(one => !HasStopped(one) && members.All(member => member.Node != one.Node));

    /// <summary>
    /// Whether a member or a checkpoint says that the job is finished or dead-lettered, although this node has not yet
    /// read the log record that reports this.
    /// </summary>
    public bool AwaitsRecord(MessageId id, LoggedMessage? message) => !history.Status.HasEnded
        && (progress.Finished.Contains(id, message?.SequenceId ?? id) || Reports.Any(report =>
            report.State is JobState.Finished or JobState.DeadLettered && report.State != history.Status.State));

    /// <summary>
    /// Returns the members that may not know of the latest command for the job, such as a request to cancel it.
    /// </summary>
    public UnconfirmedMembers FindUnconfirmed()
    {
        // If the job has ended, the reachable members need not confirm anything. They read the log record that reports
        // the job as finished, and then do not start the job. Only an unreachable member, which may lack that record,
        // can still run the job.
        var asked = history.Status.HasEnded ? [] : members;
        var behind = asked.Where(one => history.HasCancellation && one.Report is { KnowsCancellation: false });
        var silent = asked.Where(one => one.Failure is not null).Select(one => one.Node)
            .Concat(Unreachable.Select(one => one.Node));
        return new([.. behind.Select(one => one.Node)], [.. silent]);
    }

    /// <summary>Returns the job's status in the group.</summary>
    /// <param name="id">The id of the job's message.</param>
    /// <param name="message">That message; null if this node's log does not have it.</param>
    public JobGroupStatus Resolve(MessageId id, LoggedMessage? message)
    {
        if (history.Status.HasEnded) return history.Status;
        var logged = history.Status with
        {
            IsCancellationRequested = history.HasCancellation || Reports.Any(report => report.KnowsCancellation),
        };
        var bare = new JobGroupStatus(logged.Group, JobState.Unknown)
        {
            Failures = logged.Failures, IsCancellationRequested = logged.IsCancellationRequested,
        };
        if (members.FirstOrDefault(one => one.Report?.State == JobState.Running) is { Report: { } running } member)
            return bare with
            {
                State = JobState.Running, Node = member.Node, Attempt = running.Attempt,
                StartedAt = JobHistory.TimeOf(running.UnixMs),
            };
        if (AwaitsRecord(id, message))
            return bare with { Note = "The job no longer runs, but the record of its end has not reached this node." };
        if (Reports.FirstOrDefault(report => report.IsOwner) is { } owner)
            return owner.State == JobState.Retrying
                ? bare with { State = JobState.Retrying, NextAttemptAt = JobHistory.TimeOf(owner.UnixMs) }
                : bare with { State = JobState.Waiting };
        if (logged.State == JobState.DeadLettered) return logged;
        if (message?.Appended < progress.StartFrom) return bare with { State = JobState.PassedOver };
        if (WhyItMayRun() is { } reason)
            return bare with { Note = $"The job may be running or may have ended, because {reason}." };
        return logged with
        {
            DeadLetterReason = null, Note = members.Count == 0 ? "The group has no running member." : null,
        };
    }

    private static bool HasStopped(CheckpointDto checkpoint) => checkpoint.State == (int)GroupState.Stopped;

    /// <summary>
    /// Returns a phrase that names each member that has not answered or is unreachable, and so might be running the
    /// job. Returns null if there is no such member.
    /// </summary>
    private string? WhyItMayRun()
    {
        var reasons = members.Where(one => one.Failure is not null).Select(one => $"{one.Node} {one.Failure}");
        // Ignore an unreachable member that has been replaced, because it no longer owns the job's partition. It has
        // been replaced if the members that have answered own all partitions between them. It has also been replaced if
        // another member's checkpoint says "stopped" and has a higher generation than the unreachable member's
        // checkpoint. The generation rises with every rebalance of the group.
        var replacedBefore = Reports.Sum(report => (long)report.Partitions) >= PartitionSet.Capacity ? long.MaxValue
            : progress.Checkpoints.Where(HasStopped).Select(one => one.Generation).Append(0).Max();
        reasons = reasons.Concat(
            Unreachable.Where(one => one.Generation >= replacedBefore).Select(one => $"{one.Node} cannot be reached"));
        return string.Join(", and ", reasons.Select(reason => $"the member on {reason}")) is { Length: > 0 } text
            ? UntrustedTextSanitizer.EscapeMessage(text) : null;
    }
}
