using FloodActors.Groups.Records;

namespace FloodActors.Groups;

/// <summary>
/// Decides when a singleton task that has failed on this member works again on any member, and then tells the
/// <see cref="UnresolvedFailureTracker"/> to stop reporting the failure. An ordinary handler proves that it works by
/// finishing a message, but a singleton task has no messages to finish.
/// </summary>
internal sealed class SingletonFailureTracker(GroupContext context, HandlerCircuitBreaker failures)
{
    private long _failedRoundMs;
    private ulong _owner;
    private long _ownerTrialBeganAt; // when the owner took over, or last reported a failed round

    /// <inheritdoc cref="CheckpointDto.HasRoundFailed"/>
    public bool? HasRoundFailed { get; private set; }

    /// <summary>
    /// A round may never end, so the task also counts as working once it has clearly outlasted the last failed round.
    /// </summary>
    private long TrialMs => context.Timeouts.StallMs + (2 * _failedRoundMs);

    public void OnRoundEnded(MessageHandlerInvocation round, HandlerCallOutcome outcome)
    {
        // A cancelled round proves nothing, however it ends.
        if (round.IsCancelled || outcome == HandlerCallOutcome.Postponed) return;
        if (outcome == HandlerCallOutcome.Succeeded) Resolve(hasRoundFailed: false);
        else (HasRoundFailed, _failedRoundMs) = (true, context.Now - round.StartedAt);
    }

    /// <param name="owner">The member that owns the task.</param>
    /// <param name="round">The round that runs on this member, if any.</param>
    public void Tick(ulong owner, MessageHandlerInvocation? round)
    {
        if (owner != _owner)
        {
            (_owner, _ownerTrialBeganAt) = (owner, context.Now);
            if (HasRoundFailed == false) HasRoundFailed = null;
        }
        if (HasRoundFailed != true) return;
        // During a pause, no round can show whether the failure lasts.
        if (context.IsPaused) HasRoundFailed = null;
        else if (owner != context.Self.Id) WatchOwner();
        else if (round is { IsCancelled: false } && context.Now - round.StartedAt >= TrialMs)
        {
            Resolve(hasRoundFailed: false);
            failures.OnSuccess(round.Item.Position, round.StartedAt);
        }
    }

    private void WatchOwner()
    {
        var hasFailedThere = context.Reports.GetValueOrDefault(_owner)?.HasRoundFailed;
        if (hasFailedThere == true) _ownerTrialBeganAt = context.Now;
        if (hasFailedThere != false && context.Now - _ownerTrialBeganAt < TrialMs) return;
        Resolve(hasRoundFailed: null);
        failures.OnTaskWorksElsewhere();
    }

    private void Resolve(bool? hasRoundFailed)
    {
        HasRoundFailed = hasRoundFailed;
        context.UnresolvedFailures.Resolve();
    }
}
