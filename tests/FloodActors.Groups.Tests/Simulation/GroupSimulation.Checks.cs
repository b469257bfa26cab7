using FloodActors.Groups.Records;

namespace FloodActors.Groups.Tests.Simulation;

/// <content>Checks the consumer group's guarantees from what handlers and stores observe, never from a member's own
/// state.</content>
internal sealed partial class GroupSimulation
{
    /// <summary>The time in which a record or keyed value reaches the state machine of every linked node.</summary>
    private const long PropagationMs = 1_200;

    /// <summary>The time in which nodes connect and sync, and members agree on a partition assignment.</summary>
    private const long SettleMs = 4_000;

    /// <summary>Some member must report a problem when nothing has happened for this long although work is waiting.
    /// </summary>
    private const long SilentStandstillMs = 45_000;

    private readonly Dictionary<int, (long Token, SimHandlerCall Call)> _highestTokens = [];
    private long _lastActivityAt;

    private void CheckStart(SimHandlerCall call)
    {
        _lastActivityAt = Now;
        if (MustKnowOfPause(call.Process)) Fail($"{call} starts although the group is paused");
        if (_lateNode is { } late && call.Process.Node != late)
            Fail($"{call} starts although {late.Name}, which worked last, is not back");
        foreach (var other in _running) CheckNoOverlap(call, other);
        if (call.Job is not { } job) return;
        CheckSupersededJobIsNotRetried(call);
        if (MustKnowOfCancellation(call.Process, job)) Fail($"{call} starts although the job is cancelled");
        if (job.Calls.Find(earlier => earlier.HasSucceeded) is { } success) CheckRepeatIsExcused(call, success);
        if (!Has(Faults.Overflow) && !job.WasDeadLettered && job.Kind != SimHandlerBehavior.Unreadable
            && PredecessorOf(job) is { HasSucceeded: false, WasDeadLettered: false, MayBeLost: false } previous
            && previous.Kind != SimHandlerBehavior.Unreadable && !HasExpiredUnseen(previous, call))
            Fail($"{call} overtakes {previous}");

        // Attempts that were in flight or unreported at a failure cannot be counted. Neither can those whose record
        // was rejected, because it may arrive after the record of a later attempt.
        const Faults Uncounted =
            Faults.Kills | Faults.Partitions | Faults.Freezes | Faults.FatalMessage | Faults.MixedReleases
            | Faults.LostStores | Faults.SlowSync | Faults.Overflow | Faults.ScaleToZero | Faults.Starvation
            | Faults.RejectedAppends;
        if (!IsRepaired && !Has(Uncounted)
            && !(job.WasDeadLettered && _policy.RetriesDeadLettersAfterSuccess)
            && job.Calls.Where(SpendsAttempt).Count(
                earlier => !earlier.Call.IsCancelled || earlier.Call.TimedOutAt is not null) >= _policy.MaxAttempts)
            Fail($"{call} exceeds MaxAttempts = {_policy.MaxAttempts}");
        if (!IsRepaired && !Has(Uncounted | Faults.SkewedClocks)
            && job.Calls is [.., { Outcome: HandlerCallOutcome.Postponed, Call.IsCancelled: false } postponed]
            && Now - postponed.EndedAt < RetryAfterMs && !job.HasDelayEnded)
            Fail($"{call} ignores the delay that {postponed} requested");
        if (job.Kind == SimHandlerBehavior.Fatal && job.Calls.Count > 20) Fail($"{job} keeps killing processes");
    }

    /// <summary>
    /// Whether a postponed job reached the caller's node late or never, because a peer's <c>keep-unhandled</c> was up.
    /// </summary>
    private bool HasExpiredUnseen(SimWorkMessage job, SimHandlerCall call) =>
        HasLongDelays && _timeouts.KeepUnhandledMs == KeepForMs
        && call.Process.Node.Store.Log.Select(stored => stored.Message.Body)
            .FirstOrDefault(body => body == job || body == call.Job) != job;

    private static bool IsUnreadable(SimWorkMessage? job) => job?.Kind == SimHandlerBehavior.Unreadable;

    /// <summary>Whether a process has run, and has been able to link to all others, since the given time.</summary>
    private bool IsUndisturbedSince(SimProcess process, long time) =>
        process is { IsAlive: true, IsFrozen: false } && process.StableSince <= time && _partitionEndsAt <= time;

    /// <summary>Two calls for one ordering key never overlap, unless the earlier one has been given up.</summary>
    private void CheckNoOverlap(SimHandlerCall call, SimHandlerCall other)
    {
        if (other.Job?.Key != call.Job?.Key || other.Call.IsAbandoned) return;
        if (other.Job != call.Job && (IsUnreadable(call.Job) || IsUnreadable(other.Job) || Has(Faults.Overflow)))
            return;
        // A frozen process cannot be stopped. With a quorum, a cut-off or starved one has cancelled its calls.
        var mustHaveCancelled = other.Process.IsStarved && Has(Faults.Quorum);
        if ((other.Process.IsFrozen && !mustHaveCancelled) || Now - other.Process.StableSince < 10) return;
        var isExcused = Has(Faults.Quorum)
            ? other.Call.IsCancelled
            : !IsUndisturbedSince(other.Process, other.StartedAt - SettleMs)
                && (other.Process.StableSince > other.StartedAt || _partitionEndsAt > other.StartedAt - SettleMs);
        if (!isExcused) Fail($"{call} overlaps {other}");
    }

    /// <summary>
    /// Checks that a finished message is redelivered only if no node that could have informed the partition's new owner
    /// knew of the completion.
    /// </summary>
    private void CheckRepeatIsExcused(SimHandlerCall call, SimHandlerCall success)
    {
        var (job, process) = (call.Job!, call.Process);
        if (success.Process == process) Fail($"{call} repeats its own {success}");
        if (job.MayBeForgotten && process.Node.Store.KnowsSince(job) is null) return;
        if (success is { Call.IsAbandoned: false, Process.Member.IsStopped: false }
            && IsUndisturbedSince(success.Process, Math.Min(success.StartedAt, Now - SettleMs))
            && _partitionEndsAt <= success.StartedAt - SettleMs)
            Fail($"{call} repeats {success}, whose member never failed");
        var sender = process.Node.Store.Log.Find(stored => stored.Message.Body == job);
        foreach (var other in Processes)
        {
            if (other.Node.Store.KnowsSince(job) is not { } since || Now - since < PropagationMs) continue;
            var isTheSource = sender.From == other.Node && since <= sender.ReceivedAt
                && process.Inbound.Exists(link => link.From == other && link.Since <= sender.ReceivedAt);
            if (other == process || isTheSource || IsUndisturbedSince(other, Now - SettleMs))
                Fail($"{call} repeats {success}, although {other} has known of it since {since}");
        }
    }

    /// <summary>
    /// The documented fencing check must never reject the rightful owner, and must reject a deposed one.
    /// </summary>
    private void CheckCommit(SimHandlerCall call)
    {
        var (key, token) = (call.Job?.Key ?? 0, call.Call.FencingToken);
        if (call.Job?.Kind == SimHandlerBehavior.Unreadable) return;
        if (!_highestTokens.TryGetValue(key, out var highest) || token > highest.Token)
        {
            _highestTokens[key] = (token, call);
            return;
        }
        // Without a quorum, both sides of a partition consider themselves the owner.
        var wasSplit = !Has(Faults.Quorum)
            && (_partitionEndsAt > call.StartedAt - SettleMs || Now - _partitionEndsAt < SettleMs);
        if (token == highest.Token)
        {
            if (call.Process != highest.Call.Process) Fail($"{call} has the same token as {highest.Call}");
        }
        else if (!call.Call.IsCancelled && !wasSplit
            && (highest.Call.Process == call.Process || highest.Call.StartedAt < call.StartedAt))
        {
            Fail($"{call} is fenced out by {highest.Call}");
        }
    }

    /// <summary>Without faults or warnings, a postponed job holds no log far beyond <c>keep-for</c>.</summary>
    private void CheckLogIsNotPinned(SimNode node)
    {
        if (RelocationWarnings.Count > 0) return;
        if (!HasLongDelays || Has(Events) || node.Store.Retained.Take(2).ToList() is not [var oldest, _]) return;
        if (oldest.Job?.Calls is [.., { Outcome: HandlerCallOutcome.Postponed, EndedAt: { } postponedAt }]
            && !oldest.Job.WasDeadLettered && Now - postponedAt < RetryAfterMs
            && Now - Math.Max(postponedAt, oldest.ReceivedAt) > 3 * KeepForMs)
            Fail($"{oldest.Job} pins the log of {node.Name}");
    }

    private void CheckStandstillIsReported()
    {
        if (Now - _lastActivityAt < SilentStandstillMs || _running.Count > 0 || _isGroupPaused) return;
        var settled = Members.Where(process => !process.IsFrozen && Now - process.StableSince >= SilentStandstillMs)
            .ToList();
        var isWorkWaiting = Has(Faults.Singleton)
            ? settled.Count > 0 : settled.Exists(process => process.Node.Store.Retained.Any(
            stored => stored.Message.Body is SimWorkMessage
                { HasEnded: false, WasDeadLettered: false, MayBeLost: false }
                && Now - stored.ReceivedAt >= SilentStandstillMs));
        if (isWorkWaiting && Members.All(process => process.Member!.Status.IsHealthy)
            && Now - _partitionEndsAt > SettleMs
            && Members.All(process => Now - process.StableSince >= SettleMs))
            Fail($"a standstill is not reported: {DescribeMembers()}");
    }

    /// <summary>
    /// While healthy messages arrive, every suspect must get its last attempt. Only a second failure, such as another
    /// outage, can then have left a healthy message in the dead-letter queue.
    /// </summary>
    private void CheckOutageLeavesNoDeadLetters()
    {
        Extend(2_000 * _jobs.Values.Count(job => job.WasDeadLettered));
        RunUntil(
            () =>
            {
                Publish(Producer, 100 + _jobs.Count, SimHandlerBehavior.Normal);
                return !Producer.Store.Values.Values.Any(
                    one => one.Value.Body is SimDeadLetter { Replicated.IsSuspected: true });
            },
            "a suspect was not retried");
        RunUntil(HasDrained, "the group did not drain");
        if (Has(Faults.Kills | Faults.Partitions | Faults.Freezes)) return;
        foreach (var job in _jobs.Values.Where(job => job is { Kind: SimHandlerBehavior.Normal, HasEnded: false }))
            if (job.Calls.Count <= _policy.MaxAttempts) Fail($"{job} was not retried after the outage");
    }

    public void OnDeadLettered(WorkDeadLettered record)
    {
        var job = _jobs[record.Id];
        job.WasDeadLettered = true;
        job.WasDeadLetteredWithoutExcuse |=
            record.Reason != GroupDeadLetterTracker.OwnerLacksMessage || !HasOnlyUnidentifiableCopies(job);
    }

    /// <summary>
    /// Whether two nodes appended a finished job, and the members hold it only in stores that never got its completion
    /// record. This is the documented case in which a finished job becomes a dead letter. A member that has had both
    /// the copy and the record must cover that copy in its checkpoint.
    /// </summary>
    private bool HasOnlyUnidentifiableCopies(SimWorkMessage job) => job is { HasEnded: true, HasLostCompletion: true }
        && job.SequenceIds.Count(id => id.Low != 0) > 1
        && !_consumers.Any(node => node.Store.Holds(job) && node.Store.Log.Exists(stored =>
            stored.Message.Body is SimCoordinationRecord { Payload: WorkCompleted done }
            && done.ContentIds.Contains(job.Id)));

    private void CheckNothingIsLost()
    {
        foreach (var process in Members)
        {
            var listed = process.Member!.DeadLetterIds.ToHashSet();
            if (_jobs.Values.FirstOrDefault(job => job is { HasEnded: false, MayBeLost: false, WasDiscarded: false }
                && !listed.Contains(job.Id)) is { } lost)
                Fail($"{lost} was neither handled nor is it dead-lettered on {process}");
        }
        var isBlameless = !Has(
            Faults.BrokenMember | Faults.Outages | Faults.Overflow | Faults.FatalMessage | Faults.Kills
            | Faults.Partitions | Faults.Freezes | Faults.Starvation);
        if (isBlameless && _jobs.Values.FirstOrDefault(job => job.WasDeadLetteredWithoutExcuse
            && job.Kind is SimHandlerBehavior.Normal or SimHandlerBehavior.Slow) is { } healthy)
            Fail($"{healthy} was dead-lettered");
    }

    private void CheckEverythingIsFinished()
    {
        if (_jobs.Values.FirstOrDefault(
            job => job is { HasEnded: false, WasDiscarded: false, MayBeLost: false }) is { } lost)
            Fail($"{lost} was lost");
    }
}
