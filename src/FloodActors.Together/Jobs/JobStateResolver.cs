using FloodActors.Jobs;
using FloodActors.Together.Groups;

namespace FloodActors.Together.Jobs;

/// <summary>
/// Decides the state of a job in one group, from its history, the checkpoints and the members' answers. The state is
/// unknown unless these facts show it. The class has no clock and performs no I/O.
/// </summary>
/// <param name="history">What the log and the replicated copies say.</param>
/// <param name="progress">The group's checkpoints.</param>
/// <param name="members">The answers of the group's reachable members.</param>
internal sealed class JobStateResolver(JobHistory history, GroupProgress progress, IReadOnlyList<MemberAnswer> members)
{
    private IEnumerable<MemberJobReport> Reports => members.Select(one => one.Report).OfType<MemberJobReport>();

    /// <summary>
    /// The latest checkpoint of each node whose member cannot be reached, although that checkpoint does not say that
    /// the member has stopped.
    /// </summary>
    private IEnumerable<CheckpointDto> Unreachable => progress.Checkpoints
        .OrderByDescending(one => (one.Generation, HasStopped(one))).DistinctBy(one => one.Node)
        .Where(one => !HasStopped(one) && members.All(member => member.Node != one.Node));

    /// <summary>
    /// Whether a member or a checkpoint says that the job has ended, although this node has not read the job's
    /// completion record.
    /// </summary>
    public bool AwaitsRecord(MessageId id, LoggedMessage? message) => !history.Status.HasEnded
        && (progress.Finished.Contains(id, message?.SequenceId ?? id) || Reports.Any(report =>
            report.State is JobState.Finished or JobState.DeadLettered && report.State != history.Status.State));

    /// <summary>Returns the members that may not know of the latest command for the job.</summary>
    public UnconfirmedMembers FindUnconfirmed()
    {
        // Members of every release obey a completion record, so only a member that is cut off can still run a job that
        // has ended.
        var asked = history.Status.HasEnded ? [] : members;
        var behind = asked.Where(one => history.HasCancellation && one.Report is { KnowsCancellation: false });
        var silent = asked.Where(one => one.Failure is not null).Select(one => one.Node)
            .Concat(Unreachable.Select(one => one.Node));
        return new([.. behind.Select(one => one.Node)], [.. silent]);
    }

    /// <param name="id">The message's id.</param>
    /// <param name="message">The message; null if this node's log does not have it.</param>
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

    /// <summary>Names the members that may run the job although no answer says so; null if there are none.</summary>
    private string? WhyItMayRun()
    {
        var reasons = members.Where(one => one.Failure is not null).Select(one => $"{one.Node} {one.Failure}");
        // An unreachable member cannot be running the job if the members that have answered own all partitions. The
        // same holds if another member has stopped in a later generation of the group, because the unreachable member
        // had been replaced by then.
        var replacedBefore = Reports.Sum(report => (long)report.Partitions) >= PartitionSet.Capacity ? long.MaxValue
            : progress.Checkpoints.Where(HasStopped).Select(one => one.Generation).Append(0).Max();
        reasons = reasons.Concat(
            Unreachable.Where(one => one.Generation >= replacedBefore).Select(one => $"{one.Node} cannot be reached"));
        return string.Join(", and ", reasons.Select(reason => $"the member on {reason}")) is { Length: > 0 } text
            ? UntrustedTextSanitizer.EscapeMessage(text) : null;
    }
}
