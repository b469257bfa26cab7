using FloodActors.Log;

namespace FloodActors.Subscriptions;

/// <summary>
/// Warns once about each subscriber with the default start that spends a long time on history, which is the messages
/// from before the node's start. New messages wait behind the history, although the node is ready.
/// </summary>
internal sealed class HistoryBacklogWarning(Subscribers subscribers, SharedNodeContext shared)
{
    public const long DelayMs = 10_000;

    /// <summary>History ends after a lull of this length. Shorter ones occur between batches and store reads.</summary>
    private const long LullMs = 2000;

    // An entry is removed when its subscriber ends, has finished the history, or has caused the warning.
    private readonly Dictionary<Subscriber, Replay> _replays = [];

    public bool IsWatching => _replays.Count > 0;

    /// <summary>Records that a subscriber's new batch contains history.</summary>
    /// <param name="subscriber">The subscriber.</param>
    /// <param name="end">Its <see cref="Subscriber.DeliveredMessages"/> at the last message of that history.</param>
    public void OnHistory(Subscriber subscriber, long end)
    {
        if (!subscriber.Description.HasDefaultStart || subscriber.WasWarnedOfHistory) return;
        // A subscriber that resumes is handling the messages of its downtime, which StartPosition.Live would lose.
        if (subscriber.Claim is { HasReturned: true }) return;
        if (!_replays.TryGetValue(subscriber, out var replay)) _replays[subscriber] = replay = new Replay(shared.Now);
        (replay.End, replay.BusyAt) = (end, shared.Now);
    }

    public void Tick()
    {
        foreach (var (subscriber, replay) in _replays)
        {
            if (subscriber is { HasEnded: false, Unfinished: { } handler } && handler.FinishedCount < replay.End)
            {
                replay.BusyAt = shared.Now;
                if (shared.Now - replay.Since >= DelayMs) Warn(subscriber, handler);
            }
            if (subscriber.WasWarnedOfHistory || shared.Now - replay.BusyAt >= LullMs) _replays.Remove(subscriber);
        }
    }

    private void Warn(Subscriber subscriber, IUnfinishedMessages handler)
    {
        subscriber.WasWarnedOfHistory = true;
        var backlog = subscribers.CountDue(subscriber) - handler.FinishedCount;
        shared.LogWarning(
            $"The subscriber '{handler.DisplayName}' of {RestartPositions.Describe(subscriber.Description.Subject)} is "
            + $"still working through history from before this node started, after {DelayMs / 1000} s. New messages "
            + $"wait behind its backlog of about {backlog} messages. Subscribe with StartPosition.Live to skip the "
            + "history, or with StartPosition.Oldest if the subscriber needs it. Callbacks can instead ignore the "
            + "messages that are PublishedBeforeStart. This is logged once");
    }

    private sealed record Replay(long Since)
    {
        public long End { get; set; }

        public long BusyAt { get; set; }
    }
}
