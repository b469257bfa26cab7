using FloodActors.Jobs;
using FloodActors.Together.Groups;
using FloodActors.Together.Jobs;
using FloodActors.Together.Presence;

namespace FloodActors.Together.Recurring;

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

    // The latest reservation of each job, by job name. LastAttempt is the job's most recent attempt at the time of the
    // reservation. The reservation holds until EndsAtMs, or until the job's most recent attempt differs from that one.
    private readonly Dictionary<string, (JobRunDto? LastAttempt, long EndsAtMs)> _reservations = [];

    // The ids of the runs that CountEndingRuns last counted, by job name. The job's stored status has only its latest
    // run, so the earlier successes must be remembered here.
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
        var presence = await PresenceService.OfAsync(flood).WaitAsync(cancellation).ConfigureAwait(false);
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
        if (GroupRegistry.Find(flood, id) is not { Status.State: not GroupState.Stopped } member) return new();
        var (_, lastRun, _) = await new RecurringJobStore(flood, question.Job).ReadAsync().ConfigureAwait(false);
        // Wait until the member has read its node's log, so that it knows every run that has been published.
        await member.GetCurrentStatusAsync(cancellation).ConfigureAwait(false);
        var arbiter = flood.StateOf<TriggerArbiter>();
        var endingRuns = arbiter.CountEndingRuns(question.Job, lastRun, member);
        return new(member.Status.Lag <= endingRuns && arbiter.TryReserve(question.Job, lastRun));
    }

    /// <summary>
    /// Counts the runs that have succeeded, but whose messages still count in the group's lag. They must not block a
    /// trigger, because a caller who has seen a success may trigger the next run at once. A run's success is stored at
    /// once, whereas the group reports finished messages in batches, so several short runs can be in this state.
    /// </summary>
    private int CountEndingRuns(string job, JobRunDto? lastRun, GroupRunner member)
    {
        if (lastRun is not { Result: JobRunDto.Success, Id: { } last }) return 0;
        lock (_endingRuns)
        {
            _endingRuns[job] = [.. _endingRuns.GetValueOrDefault(job, []).Union([last]).Where(IsUnfinished)];
            return _endingRuns[job].Length;
        }

        bool IsUnfinished(MessageId id) =>
            member.DescribeJob(id)?.State is JobState.Waiting or JobState.Running or JobState.Retrying;
    }

    private bool TryReserve(string job, JobRunDto? lastRun)
    {
        lock (_reservations)
        {
            // Set JobRunDto.Message (the id of the run's message) to null before two attempts are compared. That
            // property is a list, which record equality compares by reference, so two reads of one attempt would
            // otherwise differ. The attempt's DueAt still identifies the run.
            var (now, last) = (Environment.TickCount64, lastRun is null ? null : lastRun with { Message = null });
            if (_reservations.TryGetValue(job, out var held) && held.LastAttempt == last && now < held.EndsAtMs)
                return false;
            _reservations[job] = (last, now + ReservationMs);
            return true;
        }
    }
}
