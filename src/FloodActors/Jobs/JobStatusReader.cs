using System.Diagnostics;
using FloodActors.Groups.Ledger;
using FloodActors.Groups.Records;

namespace FloodActors.Jobs;

/// <summary>
/// Looks up a job's status in the scheduled messages, in the log, and by asking the members of the job's consumer
/// groups. See docs/internals/consumer-groups.md.
/// </summary>
/// <param name="flood">The flood.</param>
/// <param name="id">The id of the job's message.</param>
/// <param name="skipsMembers">Whether to skip asking the group members on other nodes.</param>
/// <param name="cancellation">Cancels the lookup.</param>
internal sealed class JobStatusReader(Flood flood, MessageId id, bool skipsMembers, CancellationToken cancellation)
{
    private const string NotFound = "The message was not found. It may still be in an outbox, may not have arrived, "
        + "or may have left retention.";

    private static readonly TimeSpan ForwardTimeout = TimeSpan.FromSeconds(10);

    /// <summary>
    /// If a group member or a checkpoint says that a job has ended, a lookup waits this long for the log record with
    /// the outcome to reach this node.
    /// </summary>
    private static readonly TimeSpan TransitTimeout = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    private readonly JobLogSearcher _log = JobLogSearcher.Of(flood);
    private readonly GroupLedger _ledger = flood.Services.Ledger;

    public static Task<JobLookup> ReadAsync(
        Flood flood, MessageId id, CancellationToken cancellation, bool skipsMembers = false)
    {
        JobResponders.Start(flood);
        var reader = new JobStatusReader(flood, id, skipsMembers, cancellation);
        return (flood.Settings.StorePath.Length > 0 ? reader.ReadAsync() : reader.ForwardAsync())
            .WaitAsync(cancellation);
    }

    private async Task<JobLookup> ReadAsync()
    {
        var scheduled = await ScheduledJob.FindWaitingAsync(flood, id).ConfigureAwait(false);
        // A scheduled job stays among the scheduled messages for a moment after it has been published to the log. If
        // the job is due, therefore search the log too, and report the job as scheduled only if the log lacks it.
        var message = scheduled?.DueAt > flood.ScheduleTime ? null
            : await _log.FindAsync(id, cancellation).ConfigureAwait(false);
        if (message is null && scheduled is not null) return JobLookup.Of(scheduled);
        if (message is null && await ScheduledJob.FindCancelledAsync(flood, id).ConfigureAwait(false) is { } cancelled)
            return await DescribeCancelledAsync(cancelled.Topic, cancelled.Tombstone).ConfigureAwait(false);
        if ((message?.Topic ?? await FindTopicElsewhereAsync().ConfigureAwait(false)) is not { } topic)
            return JobLookup.NotFound(message is null
                ? NotFound + flood.Services.Fences.StandbyHint : "The message has no topic, so it is no job.");
        for (long? awaitedSince = null; ;)
        {
            var groups = await _ledger.GroupsOfAsync(topic).ConfigureAwait(false);
            var histories = await _log.ReadHistoryAsync(id, topic, groups.Keys, cancellation).ConfigureAwait(false);
            var (found, awaitsRecord) = await ResolveAsync(topic, message, groups, histories).ConfigureAwait(false);
            if (!awaitsRecord || Stopwatch.GetElapsedTime(awaitedSince ??= Stopwatch.GetTimestamp()) > TransitTimeout)
                return found;
            await Task.Delay(PollInterval, cancellation).ConfigureAwait(false);
        }
    }

    private async Task<JobLookup> DescribeCancelledAsync(string topic, FloodMessage tombstone)
    {
        var groups = await _ledger.GroupsOfAsync(topic).ConfigureAwait(false);
        var histories = groups.Keys.ToDictionary(name => name, name => new JobHistory(
            new(name, JobState.Cancelled) { Node = tombstone.Origin, EndedAt = tombstone.Appended }));
        return (await ResolveAsync(topic, message: null, groups, histories).ConfigureAwait(false)).Found;
    }

    /// <summary>
    /// Returns the job's status in all its groups. <c>AwaitsRecord</c> is true if a member or a checkpoint says that
    /// the job has ended, but the log record with the outcome has not reached this node yet.
    /// </summary>
    private async Task<(JobLookup Found, bool AwaitsRecord)> ResolveAsync(
        string topic, LoggedMessage? message, Dictionary<string, GroupProgress> groups,
        Dictionary<string, JobHistory> histories)
    {
        var open = histories.Where(one => !one.Value.Status.HasEnded)
            .ToDictionary(one => GroupDefinition.IdOf(topic, one.Key), one => one.Value);
        var answers = (await MemberSurvey.RunAsync(
            flood, id, topic, histories.Keys.Select(name => GroupDefinition.IdOf(topic, name)).ToHashSet().Contains,
            // The survey may stop once each group in which the job is unfinished has given one answer that decides the
            // job's state. If a cancellation has been requested, wait for all members instead, unless one reports the
            // job as finished. Any member can become the job's owner, so each must confirm that it has read the
            // request.
            sofar => skipsMembers || open.All(group => sofar.Exists(one => one.GroupId == group.Key
                && (group.Value.HasCancellation
                    ? one.Report?.State == JobState.Finished : one.Report?.IsConclusive == true))),
            cancellation).ConfigureAwait(false)).ToLookup(answer => answer.GroupId);
        var (statuses, unconfirmed) = (new List<JobGroupStatus>(), new Dictionary<string, UnconfirmedMembers>());
        var awaitsRecord = false;
        foreach (var (name, logged) in histories.OrderBy(one => one.Key, StringComparer.Ordinal))
        {
            var history = message is not null ? logged : await AddCopiesAsync(topic, logged).ConfigureAwait(false);
            var members = answers[GroupDefinition.IdOf(topic, name)].ToList();
            var resolver = new JobStateResolver(history, groups.GetValueOrDefault(name) ?? new(), members);
            statuses.Add(resolver.Resolve(id, message));
            unconfirmed[name] = resolver.FindUnconfirmed();
            awaitsRecord |= resolver.AwaitsRecord(id, message);
        }
        var whole = new JobStatus
        {
            Topic = topic, PublishedAt = message?.Appended, Groups = statuses,
            Note = statuses.Count == 0 ? "No consumer group of the message's topic has started."
                : statuses.Find(status => status.State == JobState.Unknown)?.Note,
        };
        return (new JobLookup(whole, unconfirmed), awaitsRecord);
    }

    /// <summary>
    /// Adds to a job's history the facts from the copy that the group keeps of a dead-lettered or postponed job (see
    /// <see cref="JobCopies"/>). That copy remains after retention has deleted the job's records from the log.
    /// </summary>
    private async Task<JobHistory> AddCopiesAsync(string topic, JobHistory history)
    {
        var copy = await JobCopies.FindAsync(flood, topic, history.Status.Group, id).ConfigureAwait(false);
        if (history.Status.State != JobState.Waiting || history.Status.DeadLetterReason is not null) return history;
        return copy?.Value switch
        {
            { DeadLetter: { } dead } => new(history.Status with
            {
                State = JobState.DeadLettered, EndedAt = dead.LastFailure ?? dead.Since,
                DeadLetterReason = JobHistory.ReasonOf(dead.Reason),
            }),
            { Postponed: { } mirror } =>
                history.Apply(id, new AttemptsRecorded([mirror.Attempt]), "", default) with
                {
                    HasCancellation = history.HasCancellation || mirror.IsCancellationRequested,
                },
            _ => history,
        };
    }

    /// <summary>
    /// Finds the topic of an unfinished job whose message is not in this node's log. The method first looks for the
    /// copy that a group keeps of a dead-lettered or postponed job, and then asks the group members whether they have
    /// the message. Returns null if both fail.
    /// </summary>
    private async Task<string?> FindTopicElsewhereAsync()
    {
        if (await JobCopies.FindTopicAsync(flood, id).ConfigureAwait(false) is { } topic) return topic;
        var answers = await MemberSurvey.RunAsync(
            flood, id, topic: null, _ => true, sofar => sofar.Exists(one => one.Report is not null), cancellation)
            .ConfigureAwait(false);
        return answers.Find(one => one.Report is not null)?.Report!.Topic;
    }

    /// <summary>
    /// Forwards the lookup to other nodes, because this node has no store and therefore no history of jobs.
    /// </summary>
    private async Task<JobLookup> ForwardAsync()
    {
        var presence = await flood.Services.PresenceAsync().ConfigureAwait(false);
        var stores = await JobResponders.FindStoresAsync(flood, cancellation).ConfigureAwait(false);
        if (stores.Count == 0)
            return JobLookup.NotFound(
                "This node has no store, and reaches no node that answers questions about jobs. Ask a node that "
                + "has a store, or start a member of a group with the current release.");
        var (failures, notFound) = (new List<string>(), (JobLookup?)null);
        foreach (var node in stores)
        {
            var question = new JobQuestion(id.ToString(), null, JobResponders.MaxAnswerBytes(presence, node))
            {
                SkipsMembers = skipsMembers,
            };
            var (found, failure) = await JobResponders.AskAsync(
                flood, node, JobResponders.StatusQuery, question, JobJsonContext.Default.JobQuestion,
                JobJsonContext.Default.JobLookup, ForwardTimeout, cancellation).ConfigureAwait(false);
            if (found is null || found.Status.Groups.Any(group => group is null))
                failures.Add($"{node.Name} {failure ?? "gave a malformed answer"}");
            else if (found.Status.Topic is not null) return found;
            else notFound = found;
        }
        return notFound ?? JobLookup.NotFound(UntrustedTextSanitizer.EscapeMessage(
            $"This node has no store, and the nodes that it asked have not helped: {string.Join("; ", failures)}."));
    }
}
