using FloodActors.Groups.Records;
using FloodActors.Jobs;

namespace FloodActors.Groups;

/// <summary>A message whose handler is running, or that waits for its next attempt.</summary>
/// <param name="Item">The message's entry in the member's work queues.</param>
/// <param name="Attempts">
/// The number of attempts that count towards the message's limit of attempts, including a running one.
/// </param>
/// <param name="IsPostponed">Whether the message waits because its handler has asked for a later retry.</param>
/// <param name="Error">Why the last counted attempt failed; null if that is unknown.</param>
/// <param name="NextTryUnixMs">
/// For a waiting message, when its retry delay ends or has ended. For a running message, when the attempt started.
/// </param>
internal sealed record RetryingItem(WorkItem Item, int Attempts, bool IsPostponed, string? Error, long NextTryUnixMs)
{
    public bool IsRunning { get; init; }

    /// <inheritdoc cref="AttemptHistory.LastDetail"/>
    public string? Detail { get; init; }
}

/// <content>The queries that report the state of individual messages, for job statuses and lists of jobs.</content>
internal sealed partial class GroupMemberStateMachine
{
    private bool HasReadRecords => _loader is { IsSyncing: false, IsReplaying: false };

    /// <summary>
    /// Returns the messages of this member's partitions that wait for another attempt. Only the owner knows them all,
    /// because not every attempt is recorded.
    /// </summary>
    /// <returns>The messages, and the number of partitions for which they are complete.</returns>
    public (List<RetryingItem> Items, int Partitions) FindRetrying()
    {
        var (items, isComplete) = (new List<RetryingItem>(), HasReadRecords);
        foreach (var (id, history) in _attempts.All)
        {
            if (!IsBetweenAttempts(history)) continue;
            if (_context.Queues.Find(id) is not { } item) isComplete &= _loader.Pending == 0;
            else if (item.State != WorkItemState.InFlight && _coordinator.Owned.Contains(item.Partition)
                && !_context.Cancellations.ContainsKey(id))
            {
                var isPostponed = history is { State: AttemptState.Ended, Postponement: not null };
                items.Add(new(item, history.Count, isPostponed, history.LastError, history.NextTryUnixMs)
                {
                    Detail = history.LastDetail,
                });
            }
        }
        return (items, isComplete ? _coordinator.Owned.Count() : 0);
    }

    /// <summary>
    /// Returns the messages whose handler is running on this member, even if the member has lost their partitions.
    /// </summary>
    public List<RetryingItem> FindRunning() =>
    [
        .. _calls.Running.DistinctBy(call => call.Item.Id).Select(call =>
            new RetryingItem(call.Item, call.Attempt, false, _attempts.Find(call.Item.Id)?.LastError, StartOf(call))
            {
                IsRunning = true, Detail = _attempts.Find(call.Item.Id)?.LastDetail,
            }),
    ];

    /// <summary>Returns what this member knows about a message now.</summary>
    public MemberJobReport DescribeJob(MessageId id)
    {
        var (item, history) = (_context.Queues.Find(id), _attempts.Find(id));
        var report = new MemberJobReport(_context.Definition.Topic!, _context.Definition.Name)
        {
            Partitions = HasReadRecords ? _coordinator.Owned.Count() : 0,
            KnowsCancellation = _context.Cancellations.ContainsKey(id),
        };
        if (_calls.Running.FirstOrDefault(call => call.Item.Id == id) is { } call)
            return report with { State = JobState.Running, Attempt = call.Attempt, UnixMs = StartOf(call) };
        if (_context.Finished.Contains(id)) return report with { State = JobState.Finished };
        if (item is null && _deadLetters.Contains(id))
            return report with { State = IsRetryingDeadLetter(id) ? JobState.Waiting : JobState.DeadLettered };
        if (item is null) return report;
        report = report with { IsOwner = _context.Queues.MayStart(item), State = JobState.Waiting };
        return history is null || !IsBetweenAttempts(history) ? report
            : report with { State = JobState.Retrying, UnixMs = history.NextTryUnixMs };
    }

    /// <summary>
    /// Whether a message that is not running waits for a retry, rather than for its first attempt. That is so if it has
    /// used up an attempt or has been postponed. Having a history is not enough, because an attempt that a rebalance or
    /// a shutdown interrupts can leave a history without being counted.
    /// </summary>
    private static bool IsBetweenAttempts(AttemptHistory history) => history is not { Count: 0, Postponement: null };

    private long StartOf(MessageHandlerInvocation call) =>
        (_context.NowUnixMs ?? _context.Driver.UnixTimeMs) - (_context.Now - call.StartedAt);
}
