using System.Diagnostics;
using System.Text.Json;
using FloodActors.Groups.Ledger;
using FloodActors.Groups.Records;
using FloodActors.Nodes;
using FloodActors.Presence;

namespace FloodActors.Jobs;

/// <summary>
/// Cancels a job, or ends its wait for a retry. The command works on any node, even one that runs no member of the
/// job's consumer group, because it only appends a request to the replicated log. The group's members read that request
/// and carry it out. The command then polls the job's status to report what has happened.
/// </summary>
internal sealed class JobCommand(Flood flood, MessageId id, string? group, CancellationToken cancellation)
{
    /// <summary>
    /// The time limit for each of two waits: for this node to catch up with its peers after its start, and for the
    /// group's members to confirm the request.
    /// </summary>
    private static readonly TimeSpan StepTimeout = TimeSpan.FromSeconds(5);

    /// <summary>
    /// How long a cancellation waits for a running handler to end. A handler that honours its token should end within
    /// this time, so that the result can state the job's outcome.
    /// </summary>
    private static readonly TimeSpan HandlerTimeout = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How long the command keeps looking for a job that it cannot find. The application may just have committed the
    /// job to a database outbox, from which the job is published to the log a moment later.
    /// </summary>
    private static readonly TimeSpan ArrivalTimeout = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    private JobLookup _found = null!;

    private string Topic => _found.Status.Topic!;

    private JobGroupStatus? Status => _found.Status.Groups.FirstOrDefault(one => one.Group == group);

    private UnconfirmedMembers Unconfirmed => _found.Unconfirmed.GetValueOrDefault(group!) ?? UnconfirmedMembers.None;

    public async Task<JobCommandResult> CancelAsync()
    {
        const string Risk = "still run the job";
        // Look the job up without asking the group's members for its state, so that the cancellation is stored at once.
        // A member that has just died would not answer, and the member that takes over its work could start the job
        // while the lookup waits for that answer.
        if (await FindAsync(skipsMembers: true).ConfigureAwait(false) is not { } before) return NotFound();
        if (before is { HasEnded: true } or { State: JobState.DeadLettered }) return Unchanged(before);
        var (topic, isScheduled) = (Topic, _found.Status.DueAt is not null);
        // A job that is not due yet is cancelled by CancelScheduledAsync below. Append the cancellation request for
        // such a job too, because the scheduler may be publishing the job at this moment. The group's members would
        // then receive the job, and only the request would stop them from running it.
        await AppendAsync(new CancellationRequested(id)).ConfigureAwait(false);
        if (isScheduled) await flood.CancelScheduledAsync(topic, id.ToString(), cancellation).ConfigureAwait(false);
        var after = await WatchAsync((status, elapsed) => status.HasEnded
            || (status.IsCancellationRequested && Unconfirmed.Behind.Count == 0
                && (status.State != JobState.Running || elapsed > HandlerTimeout))).ConfigureAwait(false);
        if (after.State == JobState.Cancelled) return Result(JobCommandOutcome.Applied, "The job is cancelled.", Risk);
        if (after.HasEnded) return Unchanged(after);
        if (!after.IsCancellationRequested) throw NotStored();
        await JobCopies.MarkCancelledAsync(flood, topic, group!, id).ConfigureAwait(false);
        return Result(
            JobCommandOutcome.Requested,
            after.State == JobState.Running
                ? $"The job is running on {after.Node}, and has been asked to stop. It is cancelled if its handler "
                    + "throws, and has succeeded if its handler returns."
                : Unconfirmed is { Silent: [], Behind: [] }
                    ? "The cancellation is stored, and the job will not start again." : "The cancellation is stored.",
            Risk);
    }

    public async Task<JobCommandResult> RetryNowAsync()
    {
        if (await FindAsync(skipsMembers: false).ConfigureAwait(false) is not { } before) return NotFound();
        if (before.State is not (JobState.Retrying or JobState.Unknown)) return Unchanged(before);
        await AppendAsync(new DelayEnded(id)).ConfigureAwait(false);
        var after = await WatchAsync((status, _) => status.State == JobState.Unknown || HasDelayEnded(status))
            .ConfigureAwait(false);
        return after.State != JobState.Unknown && HasDelayEnded(after)
            ? Result(JobCommandOutcome.Applied, $"The job's delay has ended. {after.Note}".TrimEnd())
            : Result(
                JobCommandOutcome.Requested, "The request is stored, and the job's owner has not confirmed it.",
                "keep the delay");

        bool HasDelayEnded(JobGroupStatus status) =>
            status.NextAttemptAt != before.NextAttemptAt || status.NextAttemptAt <= DateTimeOffset.UtcNow;
    }

    /// <summary>Returns the job's status in the selected group; null if the job or its groups are unknown.</summary>
    private async Task<JobGroupStatus?> FindAsync(bool skipsMembers)
    {
        // Wait until this node has caught up with its peers, because a node that has just started may not know the job
        // yet. Limit that wait, because the peers may never come back.
        using (var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation))
        {
            timeout.CancelAfter(StepTimeout);
            await flood.WaitForInitialSyncAsync("a job command", timeout.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        for (var start = Stopwatch.GetTimestamp(); ; await Task.Delay(PollInterval, cancellation).ConfigureAwait(false))
        {
            _found = await JobStatusReader.ReadAsync(flood, id, cancellation, skipsMembers).ConfigureAwait(false);
            if (_found.Status.Groups.Count > 0) break;
            if (Stopwatch.GetElapsedTime(start) > ArrivalTimeout) return null;
        }
        if (_found.Status.Groups is [var only]) group ??= only.Group;
        var names = string.Join(", ", _found.Status.Groups.Select(one => $"'{one.Group}'"));
        return Status ?? throw new ArgumentException(
            UntrustedTextSanitizer.EscapeMessage(group is null
                ? $"The topic '{Topic}' has several groups. Name one of {names}."
                : $"The topic '{Topic}' has no group '{group}'. Name one of {names}."),
            nameof(group));
    }

    private async Task AppendAsync(GroupMessage request)
    {
        var envelope = new GroupMessageDto(
            GroupDefinition.IdOf(Topic, group!), Member.NewId(), PresenceService.NameOf(flood), ResumePosition: 0,
            ViewPosition: -1);
        var hasStore = flood.Settings.StorePath.Length > 0;
        var result = await AttemptAsync(hasStore ? Node.JobDurability : null).ConfigureAwait(false);
        if (!hasStore) return;
        try
        {
            await StoreConfirmation.EnsureAsync(result, AttemptAsync, GroupMessageDto.Topic, isPeerEnough: true)
                .ConfigureAwait(false);
        }
        catch (FloodDurabilityException)
        {
            throw NotStored();
        }

        Task<Appended> AttemptAsync(DurabilityLevel? until) => GroupMessageDto.TopicOf(flood).AppendAsync(
            GroupMessageCodec.Encode(envelope, request), new AppendOptions { Until = until }, cancellation).OrThrow();
    }

    /// <summary>
    /// Polls the job's status until <paramref name="isSettled"/> accepts it or <see cref="StepTimeout"/> has passed,
    /// and returns the latest status. The predicate also receives the time for which the method has polled.
    /// </summary>
    private async Task<JobGroupStatus> WatchAsync(Func<JobGroupStatus, TimeSpan, bool> isSettled)
    {
        for (var start = Stopwatch.GetTimestamp(); ;)
        {
            var found = await JobStatusReader.ReadAsync(flood, id, cancellation).ConfigureAwait(false);
            // Keep the last known status if this lookup has not found the job. That happens if retention has just
            // deleted the job from the log, or if this node has no store and the nodes that it asked have not answered.
            if (found.Status.Groups.Any(one => one.Group == group)) _found = found;
            var elapsed = Stopwatch.GetElapsedTime(start);
            if (isSettled(Status!, elapsed) || elapsed > StepTimeout) return Status!;
            await Task.Delay(PollInterval, cancellation).ConfigureAwait(false);
        }
    }

    private JobCommandResult NotFound() =>
        new(JobCommandOutcome.NotFound, $"{_found.Status.Note} Nothing has been changed.");

    private JobCommandResult Unchanged(JobGroupStatus status) => Result(
        JobCommandOutcome.Unchanged,
        "Nothing has been changed, because the job's state is "
        + $"{JsonSerializer.Serialize(status.State, JobJsonContext.Default.JobState)}."
        + (status.State == JobState.DeadLettered ? " Retry or discard its dead letter." : ""));

    /// <summary>
    /// Creates a result. If <paramref name="risk"/> is given, the result names the members that have not confirmed the
    /// command, and warns that they may do what <paramref name="risk"/> says, such as "still run the job".
    /// </summary>
    private JobCommandResult Result(JobCommandOutcome outcome, string text, string? risk = null)
    {
        string[] nodes = risk is null ? []
            : [.. Unconfirmed.Silent.Union(Unconfirmed.Behind).Order(StringComparer.Ordinal)];
        if (nodes.Length > 0)
            text += $" Members that are unreachable or have not confirmed it may {risk}: {string.Join(", ", nodes)}.";
        return new(outcome, UntrustedTextSanitizer.EscapeMessage(text)) { Status = Status, UnconfirmedMembers = nodes };
    }

    private TimeoutException NotStored() => new(
        $"The request for the job {id} is sent, but may be lost, because no store has confirmed it. Check this node's "
        + "store and its peers, and try again.");
}
