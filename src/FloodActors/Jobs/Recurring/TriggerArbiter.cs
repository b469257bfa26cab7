using System.Collections.Concurrent;
using FloodActors.Groups;
using FloodActors.Groups.Records;

namespace FloodActors.Jobs;

/// <summary>
/// Allows a recurring job to be triggered (run on request, outside its schedule) only while the job has no other
/// unfinished run.
/// </summary>
/// <remarks>
/// One member of the job's consumer group, the arbiter, decides for all nodes. A node cannot reliably decide alone,
/// because a node without a member of that group learns of unfinished runs seconds late. The arbiter only reserves the
/// run, which makes it refuse other triggers for a short time. The calling node then publishes the run's message
/// itself, so that message validators see the caller as the publisher.
/// </remarks>
internal sealed class TriggerArbiter
{
    public const string Query = "$flood.trigger";

    /// <summary>
    /// The longest time for which a reservation blocks other triggers of the job. A reservation normally ends when the
    /// job's next attempt starts. This limit applies if none starts, for example because the node that asked for the
    /// reservation has failed to publish the run's message.
    /// </summary>
    private const long ReservationMs = 5_000;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    // The latest reservation of each job, by job name.
    private readonly ConcurrentDictionary<string, Reservation> _reservations = new();

    // By job name, the runs that a request for a reservation has seen succeed, and that then still counted in the lag.
    private readonly Dictionary<string, MessageId[]> _endingRuns = [];

    /// <summary>
    /// Asks the job's arbiter to reserve a run, and returns whether the caller may publish that run. The arbiter is the
    /// member of the job's group whose node has been running longest. If the arbiter does not answer, this node's own
    /// member decides. If this node has no member either, the run is allowed if the group's status shows no unfinished
    /// message.
    /// </summary>
    public static async Task<bool> TryReserveAsync(
        Flood flood, RecurringJobStatus job, CancellationToken cancellation)
    {
        var presence = await flood.Services.PresenceAsync().WaitAsync(cancellation).ConfigureAwait(false);
        var id = GroupDefinition.IdOf(job.Group.Topic, job.Group.Name);
        var arbiter = presence.Present
            .Where(node => node.Shares.Any(member => member.Name == id && member.JobSchedule is not null))
            .MinBy(node => (node.Since, node.Address));
        var question = new TriggerQuestion(job.Group.Name);
        var (answer, _) = arbiter is null || arbiter.Address == presence.Address ? default
            : await JobResponders.AskAsync(
                flood, arbiter, Query, question, JobJsonContext.Default.TriggerQuestion,
                JobJsonContext.Default.TriggerAnswer, Timeout, cancellation).ConfigureAwait(false);
        answer ??= await AnswerAsync(flood, question, cancellation).ConfigureAwait(false);
        return answer.IsReserved ?? job.Group.Lag == 0;
    }

    /// <summary>
    /// Answers a request for a reservation. The request is granted if this node's member of the job's consumer group
    /// knows of no unfinished run, and no earlier reservation still holds.
    /// </summary>
    public static async Task<TriggerAnswer> AnswerAsync(
        Flood flood, TriggerQuestion question, CancellationToken cancellation = default)
    {
        var id = GroupDefinition.IdOf(RecurringJobStore.TopicOf(question.Job), question.Job);
        if (flood.Services.Members.Find(id) is not { Status.State: not GroupState.Stopped } member) return new();
        var arbiter = flood.StateOf<TriggerArbiter>();
        // Read the reservation first. If another request replaces it meanwhile, the values below are out of date, and
        // TryReserve refuses this request.
        var previous = arbiter._reservations.GetValueOrDefault(question.Job);
        var (_, lastRun, _) = await new RecurringJobStore(flood, question.Job).ReadAsync().ConfigureAwait(false);
        // This call only waits until the member has read every run that has reached this node. The lag is read after
        // the ending runs are counted. In the other order, a run that finished in between would count in the lag but
        // not among the ending runs, and the trigger would be refused.
        await member.GetCurrentStatusAsync(cancellation).ConfigureAwait(false);
        var endingRuns = arbiter.CountEndingRuns(question.Job, lastRun, member);
        return new(member.Status.Lag <= endingRuns && arbiter.TryReserve(question.Job, previous, lastRun));
    }

    /// <summary>
    /// Counts the runs that have succeeded, but whose messages still count in the group's lag. They must not block a
    /// trigger, because a caller who has seen a success may trigger the next run at once. Members tell each other of
    /// finished messages in batches, so several short runs can be in this state. The job's status has only the latest
    /// run, so this method remembers the earlier ones for its next call.
    /// </summary>
    private int CountEndingRuns(string job, JobRunDto? lastRun, GroupRunner member)
    {
        // Unless the latest attempt has succeeded, a remembered run may be running again after its member's crash.
        if (lastRun is not { Result: JobRunDto.Success, Id: { } last }) return 0;
        lock (_endingRuns)
        {
            _endingRuns[job] = [.. _endingRuns.GetValueOrDefault(job, []).Union([last]).Where(IsUnfinished)];
            return _endingRuns[job].Length;
        }

        bool IsUnfinished(MessageId id) =>
            member.DescribeJob(id)?.State is JobState.Waiting or JobState.Running or JobState.Retrying;
    }

    private bool TryReserve(string job, Reservation? previous, JobRunDto? lastRun)
    {
        // Set JobRunDto.Message (the id of the run's message) to null before two attempts are compared. That property
        // is a list, which record equality compares by reference, so two reads of one attempt would otherwise differ.
        // The attempt's DueAt still identifies the run.
        var (now, last) = (Environment.TickCount64, lastRun is null ? null : lastRun with { Message = null });
        var next = new Reservation(last, now + ReservationMs);
        if (previous is null) return _reservations.TryAdd(job, next);
        return !previous.Holds(last, now) && _reservations.TryUpdate(job, next, previous);
    }

    /// <param name="LastAttempt">The job's most recent attempt at the time of the reservation.</param>
    /// <param name="EndsAtMs">The time at which the reservation expires.</param>
    private sealed record Reservation(JobRunDto? LastAttempt, long EndsAtMs)
    {
        /// <summary>
        /// A reservation holds until it expires or the job's latest attempt changes. If <see cref="LastAttempt"/> was
        /// read just before its result was stored, that result is no such change, so only another run counts.
        /// </summary>
        public bool Holds(JobRunDto? latest, long nowMs) => nowMs < EndsAtMs
            && (LastAttempt is { Result: JobRunDto.Running } run ? latest?.DueAt == run.DueAt : latest == LastAttempt);
    }
}
