using FloodActors.Groups.Records;
using FloodActors.Subscriptions;

namespace FloodActors.Groups;

/// <content>
/// Retries the suspects: the dead letters that an outage may have caused. As in a durable subscription, a suspect is
/// tried after another message has succeeded, and at growing intervals until then.
/// </content>
internal sealed partial class GroupDeadLetterTracker
{
    private long? _successStartedAt; // of the latest successful call since the last check
    private long _nextSuspectCheckAt = long.MinValue;

    public void OnSuccess(long startedAt) => _successStartedAt = startedAt;

    /// <summary>The trigger of a dead letter's open retry; null without one, or if an operator asked for it.</summary>
    public RetryTrigger? AutomaticRetryOf(MessageId id)
    {
        if (!_requestsByMessage.TryGetValue(id, out var open) || !_entries.ContainsKey(id)
            || open.Exists(one => one.Request.Trigger == RetryTrigger.Operator)) return null;
        // Only the first request is sure to precede the call.
        return open[0].Request.Trigger;
    }

    /// <summary>
    /// Requests retries for a few suspects, whose successes then trigger the next ones. A new outage therefore cannot
    /// turn many suspects into poison messages.
    /// </summary>
    public void RetrySuspects(PartitionSet owned)
    {
        if (context.Now < _nextSuspectCheckAt) return;
        _nextSuspectCheckAt = context.Now + SweepIntervalMs;
        // A retry that its handler has delayed does not hold back the others.
        var room = context.Policy.MaxConcurrency
            - _requestsByMessage.Keys.Count(id => context.Queues.Find(id) is not { RetryAt: > 0 });
        if (room <= 0) return;
        var successStartedAt = _successStartedAt;
        _successStartedAt = null;
        var due = _entries.Values.Where(entry => entry is { SuspectedAt: not null, HasCopy: true }
            && !_requestsByMessage.ContainsKey(entry.Id)
            && (successStartedAt is null ? IsTimerDue(entry, owned) : entry.SuspectedAt <= successStartedAt));
        RequestRetry(
            InPublishOrder(due).Take(room).Select(entry => entry.Id),
            successStartedAt is null ? RetryTrigger.Timer : RetryTrigger.Success);
    }

    private bool IsTimerDue(TrackedDeadLetter entry, PartitionSet owned)
    {
        var attempts = entry.Attempts - entry.AttemptsBeforeRequest;
        var retries = Math.Clamp(attempts - context.Policy.MaxAttempts.GetValueOrDefault(), 0, 20);
        var delayMs = Math.Min(DeadLetterQueues.MinRedeliveryDelayMs << retries, DeadLetterQueues.MaxRedeliveryDelayMs);
        return context.Now - entry.SuspectedAt >= delayMs && owned.Contains(PartitionSet.PartitionOf(KeyHashOf(entry)));
    }
}
