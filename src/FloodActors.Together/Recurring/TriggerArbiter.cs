using FloodActors.Jobs;
using FloodActors.Together.Groups;
using FloodActors.Together.Jobs;
using FloodActors.Together.Presence;

namespace FloodActors.Together.Recurring;

/// <summary>Admits a triggered run of a recurring job only while the job has no other unfinished run.</summary>
/// <remarks>
/// All nodes ask the same member of the job's group, because a node without a member learns of unfinished runs seconds
/// late. That member only reserves the run. The calling node publishes the run itself, so that message validators see
/// the caller as the publisher.
/// </remarks>
internal sealed class TriggerArbiter
{
    public const string Query = "$flood.trigger";

    /// <summary>
    /// How long a reservation blocks other triggers if no attempt starts, for example because the caller has failed to
    /// publish the run. The start of an attempt ends the reservation earlier.
    /// </summary>
    private const long ReservationMs = 5_000;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    // For each job, the time at which its latest reservation expires, and the job's latest attempt when that
    // reservation was made. A newer attempt ends the reservation.
    private readonly Dictionary<string, (JobRunDto? LastAttempt, long EndsAtMs)> _reservations = [];

    /// <summary>
    /// Asks the job's arbiter, which is its member on the longest-running node, to reserve a run. If the arbiter does
    /// not answer, this node decides from what it knows.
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

    /// <summary>Reserves a run if this node's member of the job knows of no unfinished run.</summary>
    public static async Task<TriggerAnswer> AnswerAsync(
        Flood flood, TriggerQuestion question, CancellationToken cancellation = default)
    {
        var id = GroupDefinition.IdOf(RecurringJobStore.TopicOf(question.Job), question.Job);
        if (GroupRegistry.Find(flood, id) is not { Status.State: not GroupState.Stopped } member) return new();
        var (_, lastRun, _) = await new RecurringJobStore(flood, question.Job).ReadAsync().ConfigureAwait(false);
        // A run is recorded as succeeded just before the group finishes the run's message. Do not count that message as
        // an unfinished run, because a caller who has seen the success may trigger the next run at once.
        var isEnding = lastRun is { Result: JobRunDto.Success, Id: { } last }
            && member.DescribeJob(last)?.State is JobState.Waiting or JobState.Running or JobState.Retrying;
        var status = await member.GetCurrentStatusAsync(cancellation).ConfigureAwait(false);
        return new(
            status.Lag <= (isEnding ? 1 : 0) && flood.StateOf<TriggerArbiter>().TryReserve(question.Job, lastRun));
    }

    private bool TryReserve(string job, JobRunDto? lastRun)
    {
        lock (_reservations)
        {
            // Clear the message id before attempts are compared. The id is stored as a list, which record equality
            // compares by reference, so equal attempts would differ. The due time still identifies the run.
            var (now, last) = (Environment.TickCount64, lastRun is null ? null : lastRun with { Message = null });
            if (_reservations.TryGetValue(job, out var held) && held.LastAttempt == last && now < held.EndsAtMs)
                return false;
            _reservations[job] = (last, now + ReservationMs);
            return true;
        }
    }
}
