using FloodActors.Groups.Records;
using FloodActors.Storage;

namespace FloodActors.Groups;

/// <summary>
/// Computes a consumer group member's status. Reports each health problem, such as a lost quorum or a stuck handler,
/// once when it starts and once when it ends.
/// </summary>
internal sealed class GroupStatusReporter(
    GroupContext context, GroupFailureDetector detector, GroupCoordinator coordinator, UnfinishedMessageLoader intake,
    HandlerCallScheduler calls, HandlerCircuitBreaker failures, GroupDeadLetterTracker deadLetters,
    PostponedMessageKeeper postponed, SingletonFailureTracker singleton)
{
    private const long CheckIntervalMs = 1_000;

    /// <summary>
    /// How long a loss notice is listed as a problem. A loss has no end that the member could observe, so the problem
    /// lasts long enough for health checks and alerts to see it.
    /// </summary>
    private const int MissedMessagesMinutes = 5;

    private (long UnixMs, long ValidUntil) _oldestDue = (0, long.MinValue);
    private long _nextCheckAt = long.MinValue;
    private long? _waitingSince;
    private long _missedCount;
    private long _missedUntil = long.MinValue;

    public bool IsStoreFailing { get; set; }

    public bool IsStopped { get; set; }

    /// <summary>The stored cron schedule of the recurring job that this group runs; null for any other group.</summary>
    public JobScheduleDto? JobSchedule { get; set; }

    private HealthCheck[] Checks => field ??= CreateChecks(context.Timeouts.StallMs, context.Queues);

    private bool IsWorking => coordinator is { HasJoined: true, HasLeft: false };

    private string[] MissingVoters =>
        coordinator.Quorum?.MissingVoters(detector.Reachable.Values.Select(one => one.Member.Node)) ?? [];

    /// <summary>
    /// Whether this member is missing from the partition assignment, or has work that it may not start yet.
    /// </summary>
    private bool IsRebalancing => coordinator.View?.Contains(context.Self.Id) != true || coordinator.IsResynchronizing
        || (coordinator.Owned - context.Queues.Startable).Overlaps(context.Queues.WithWork);

    private bool HasOtherRule => coordinator.View is { } view && view.Rule != context.Definition.Rule
        && detector.Reachable.Values.Any(one => one.Rule == view.Rule);

    private string? ScheduleDisagreement => JobSchedule is null ? null : ScheduleProblems.FindDisagreement(
        detector.Reachable.Values.Select(one => (one.Application, one.JobSchedule)));

    private bool HasFailedForLong => calls.FailingForMs >= context.Timeouts.StallMs;

    /// <summary>Whether this member's own recent calls show a failing handler.</summary>
    private bool IsHandlerFailing => failures.IsOpen || context.IsOnStandby || HasFailedForLong;

    private GroupState State =>
        IsStopped ? GroupState.Stopped
        : coordinator.HasLeft ? GroupState.Leaving
        : !coordinator.HasJoined ? GroupState.Joining
        : coordinator.LacksMajority ? GroupState.NoQuorum
        : context.IsPaused ? GroupState.PausedByOperator
        : context.DeclinesPartitions || HasOtherRule ? GroupState.Standby
        : IsRebalancing ? GroupState.Rebalancing
        : failures.IsOpen ? GroupState.Paused
        : GroupState.Active;

    /// <summary>Returns the final status of a member that has been stopped by an internal error.</summary>
    public static GroupStatus AfterInternalError(GroupDefinition definition, Exception error)
    {
        var problem = Escape(FailureText.Of(error))
            .Select(cause => $"This member has stopped because of an internal error: {cause} Restart the process.");
        return new GroupStatus(definition.Name, definition.Topic)
        {
            IsLocal = true, State = GroupState.Stopped,
            Problems = [problem.ForOperators], ProblemsForHealthChecks = [problem.ForHealthChecks],
        };
    }

    public void OnMessagesMissed(long count)
    {
        _missedCount = count + (context.Now < _missedUntil ? _missedCount : 0);
        _missedUntil = context.Now + (MissedMessagesMinutes * TimeSpan.MillisecondsPerMinute);
        // Report now, because the member may stop before the next periodic check.
        RunChecks();
    }

    public GroupStatus Snapshot()
    {
        var (definition, view, state) = (context.Definition, coordinator.View, State);
        var members = detector.Reachable.Values.Select(one => one.Member).Append(context.Self).Distinct()
            .OrderBy(member => member.Node, StringComparer.Ordinal).ToList();
        var lag = definition.IsSingleton ? 0 : context.Queues.Count + intake.Pending;
        return new GroupStatus(definition.Name, definition.Topic)
        {
            IsLocal = true,
            State = state,
            Generation = view?.Id.Number ?? 0,
            Pause = context.Pause,
            Lag = lag,
            OldestWaitingSince = lag > 0 ? FindOldestWaiting() : null,
            InFlight = calls.Count,
            DeadLetters = deadLetters.Count,
            PassedOverByGuess = context.Types.PassedOverByGuess,
            DueUnixMs = postponed.DueUnixMs,
            Members = members.ConvertAll(Describe),
            Quorum = coordinator.Quorum is null ? null : new QuorumStatus(definition.Voters, MissingVoters),
            Problems = [.. Checks.Select(check => check.Reported?.ForOperators).OfType<string>()],
            ProblemsForHealthChecks = [.. Checks.Select(check => check.Reported?.ForHealthChecks).OfType<string>()],
            OtherMembersProblems =
                [.. members.SelectMany(member => context.Reports.GetValueOrDefault(member.Id)?.Problems ?? [])],
            HasRoundFailed = singleton.HasRoundFailed,
        };

        GroupMemberStatus Describe(Member member)
        {
            var isSelf = member.Id == context.Self.Id;
            var advertised = detector.Reachable.GetValueOrDefault(member.Id);
            var report = isSelf ? new MemberReport(calls.Count) { Handled = calls.Handled, Failed = calls.Failed }
                : context.Reports.GetValueOrDefault(member.Id) ?? new MemberReport(InFlight: 0);
            var partitions = view?.PartitionsOf(member.Id) ?? default;
            return new GroupMemberStatus(member.Node)
            {
                IsSelf = isSelf,
                Application = advertised.Application,
                JobSchedule = advertised.JobSchedule,
                State = isSelf ? state
                    : advertised.IsPaused ? GroupState.PausedByOperator
                    : view?.Contains(member.Id) == true ? GroupState.Active
                    : view is not null && advertised.Rule != view.Rule ? GroupState.Standby : GroupState.Joining,
                Partitions = definition.IsSingleton ? (partitions.Contains(0) ? 1 : 0) : partitions.Count(),
                InFlight = report.InFlight,
                Handled = report.Handled,
                Failed = report.Failed,
            };
        }
    }

    public void Tick()
    {
        if (context.Now >= _nextCheckAt) RunChecks();
    }

    /// <summary>The result is cached, because the search visits every queued message.</summary>
    private DateTimeOffset? FindOldestWaiting()
    {
        if (context.Now >= _oldestDue.ValidUntil)
        {
            var dueTimes = context.Queues.Items.Select(item => item.DueUnixMs).Append(intake.PendingSinceUnixMs);
            _oldestDue = (dueTimes.Min(), context.Now + CheckIntervalMs);
        }
        return GroupProgress.TimeIfPast(_oldestDue.UnixMs, context.Driver.UnixTimeMs);
    }

    private void RunChecks()
    {
        _nextCheckAt = context.Now + CheckIntervalMs;
        // One clock covers the waits for joining, a majority and partitions, so that a change of cause hides no stall.
        var isWaiting = !coordinator.HasJoined || (IsWorking && coordinator.LacksMajority)
            || (!context.DeclinesPartitions && IsRebalancing);
        _waitingSince = isWaiting ? _waitingSince ?? context.Now : null;
        context.UnresolvedFailures.Update(IsHandlerFailing);
        foreach (var check in Checks) check.Run(context);
    }

    private HealthCheck[] CreateChecks(long stallMs, PendingWorkQueues queues) =>
    [
        new(() => !coordinator.HasJoined, stallMs + CheckIntervalMs,
            () => "This member has not joined yet, because " + (intake.HasReadLog
                ? "its node is still waiting for history from its peers." : "it is still reading its node's log.")),
        new(() => IsWorking && coordinator.LacksMajority, stallMs / 3,
            () => $"No work is done, because the quorum has no majority. Missing voters: {Names(MissingVoters)}. Each "
                + "voter must be the flood.node-name of a running member. Reachable members: "
                + $"{Names(detector.Reachable.Values.Select(one => one.Member.Node))}."),
        new(() => IsWorking && !coordinator.LacksMajority && context.Now - _waitingSince >= stallMs, 0,
            () => $"This member cannot start work, because {WhyNoPartitions()}."),
        new(() => IsWorking && intake.HeldForPeer is not null, stallMs,
            () => $"Messages are held back until the initial sync with peer {intake.HeldForPeer} has completed."),
        FailureCheck(() => failures.IsOpen,
            error => $"Delivery is paused, because {context.Policy.PauseAfterFailures} messages failed with no success "
                + $"in between. Single messages are tried until one succeeds. Last error: {error}"),
        FailureCheck(() => context.IsOnStandby,
            error => "This member has handed its work to other members, because its handler "
                + (calls.IsStuck ? "does not return." : $"keeps failing. Last error: {error}")),
        FailureCheck(() => !failures.IsOpen && HasFailedForLong,
            error => $"Every recent handler call has failed. Last error: {error}"),
        FailureCheck(() => context.UnresolvedFailures.IsProblem && !IsHandlerFailing,
            error => $"The {(context.Definition.IsSingleton ? "task" : "handler")} kept failing on this member, and "
                + $"has not succeeded on any member since. Last error: {error}"),
        new(() => !context.Definition.IsSingleton && context.Now - calls.Oldest?.StartedAt >= 2 * stallMs
                && (calls.IsStuck || context.Policy.HandlerTimeoutMs is null), 0,
            () => $"The handler has been running for over {2 * stallMs / 1000} s with message {calls.Oldest!.Item.Id}, "
                + "and other messages may be waiting for it. Set a HandlerTimeout that fits the work."),
        new(() => context.Policy.MayLoseCalls && context.Now - calls.Oldest?.StartedAt >= stallMs * 3 / 2, 0,
            () => $"The shard region has not replied to message {calls.Oldest!.Item.Id} for over "
                + $"{stallMs * 3 / 2000} s. Akka may have lost it while a shard moved, and it is retried only after "
                + "HandlerTimeout. Set that option a few seconds longer than an entity takes to start and reply."),
        new(() => calls.AbandonedCount > 0, 0,
            () => $"{calls.AbandonedCount} handler calls ignore their cancellation and still run"
                + (calls.IgnoringCancellation is { } call
                    ? $", such as that of the cancelled job {call.Item.Id}. " : " after their time-out. ")
                + "Pass the cancellation token to everything that the handler awaits."),
        new(() => calls.Isolated is not null && calls.HasReadyWork, stallMs,
            () => $"Other messages wait until message {calls.Isolated!.Id} has run alone, because a process died while "
                + "it was handling that message."),
        new(() => queues.UnreadableCount > 0 && !context.IsPaused, stallMs / 3,
            () => $"This member cannot decode {Plural.Count(queues.UnreadableCount, "message")}. Check the topic's "
                + "codec and type.") { RepeatsWarning = true },
        new(() => context.Types.IsWaiting && !context.IsPaused, stallMs,
            () => "Messages wait for a member that also receives their type, but no such member takes work. Check "
                + "that the updated instances start, and that they have the same OrderingKeyVersion and Quorum."),
        new(() => context.Types.Conflict is not null, 0, () => context.Types.Conflict!),
        new(() => ScheduleDisagreement is not null, 0, () => ScheduleDisagreement!),
        new(() => JobSchedule?.WaitsForClock == true, 0, () => ScheduleProblems.FindWrongClock(JobSchedule)!),
        new(() => intake.IsWindowExhausted && !context.IsPaused, 0,
            () => $"No further messages are read, because {queues.Count} messages wait behind blocked ordering "
                + "keys or members."),
        new(() => deadLetters.IsFull, 0,
            () => $"The dead-letter queue is full with {context.Timeouts.MaxDeadLetters} messages, so further failing "
                + "messages block their ordering keys. Retry or discard some."),
        new(() => deadLetters.UnreplicatedCount > 0, CheckIntervalMs,
            () => $"{deadLetters.UnreplicatedCount} dead-lettered messages are too large or too many to be replicated. "
                + "They are kept only in the members' stores and in the log. Retry or discard them."),
        new(() => postponed.IsRefused, stallMs,
            () => "Some postponed messages cannot be copied, so retention may delete them before they are due. Check "
                + "the store, and raise flood.store.keep-bytes: the copies may take a quarter of that size."),
        new(() => IsStoreFailing, 0, () => "This member takes no part, because its store cannot be written."),
        new(() => context.Now < _missedUntil, 0,
            () => $"This member's node may have missed {Plural.Count(_missedCount, "message")} of unknown topics, the "
                + $"latest within the last {MissedMessagesMinutes} minutes. The group cannot handle a message that no "
                + "member has received. Compare the group's results with what was published, and give every node a "
                + "store with enough retention."),
    ];

    private HealthCheck FailureCheck(Func<bool> holds, Func<string, string> explain) =>
        new(holds, afterMs: 0, () => failures.LastReason.Select(explain)) { IsAboutFailures = true };

    private static FailureText Escape(FailureText text) =>
        text.Select(one => UntrustedTextSanitizer.EscapeMessage(one));

    private string WhyNoPartitions()
    {
        if (HasOtherRule) return "the working members have another OrderingKeyVersion or Quorum";
        if (coordinator.IsWaitingForLastMembers) return "it is waiting for the members that worked last";
        if (coordinator.Blocking.Select(member => member.Node).ToList() is { Count: > 0 } blocking)
            return $"the members on {Names(blocking)} have not released its partitions";
        return coordinator.Quorum is not null && coordinator.View?.Contains(context.Self.Id) == true
            ? "a majority of the voters has not granted it a lease" : "the members have not agreed on a view";
    }

    private static string Names(IEnumerable<string> nodes) =>
        string.Join(", ", nodes.Distinct().Order(StringComparer.Ordinal));

    /// <summary>A problem that is reported once its condition has held for <c>afterMs</c>.</summary>
    private sealed class HealthCheck(Func<bool> holds, long afterMs, Func<FailureText> explain)
    {
        private long? _since;

        /// <summary>
        /// Creates a check whose explanation is a plain string, which operators and health checks both see unchanged.
        /// </summary>
        public HealthCheck(Func<bool> holds, long afterMs, Func<string> explain)
            : this(holds, afterMs, () => FailureText.Of(explain(), error: null))
        {
        }

        /// <summary>The current explanation of the problem; null while there is nothing to report.</summary>
        public FailureText? Reported { get; private set; }

        /// <inheritdoc cref="GroupDiagnosticEvent.RepeatsWarning"/>
        public bool RepeatsWarning { get; init; }

        /// <summary>
        /// Whether this problem is a symptom of a failing handler, as when the member pauses its delivery or leaves its
        /// work to other members. One such symptom often ends only because another replaces it. Logging "Resolved"
        /// would then mislead, so no end is logged for a symptom that ends while this member's handler still fails.
        /// </summary>
        public bool IsAboutFailures { get; init; }

        public void Run(GroupContext context)
        {
            var before = Reported;
            _since = holds() ? _since ?? context.Now : null;
            Reported = context.Now - _since >= afterMs ? Escape(explain()) : null;
            if ((before is null) == (Reported is null)) return;
            if (Reported is null && IsAboutFailures && context.UnresolvedFailures.IsProblem) return;
            var kind = before is null ? GroupDiagnosticEventKind.ProblemStarted : GroupDiagnosticEventKind.ProblemEnded;
            context.Driver.Report(new(kind, (before ?? Reported!).ForOperators) { RepeatsWarning = RepeatsWarning });
        }
    }
}
