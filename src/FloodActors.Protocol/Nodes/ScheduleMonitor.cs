using FloodActors.Keys;

namespace FloodActors.Nodes;

/// <summary>The values of the metrics <c>flood.schedule.*</c>.</summary>
internal sealed record ScheduleGauges(int Waiting, double Usage, TimeSpan Overdue, int Unreplicated);

/// <summary>Reports the state of the schedule to the metrics, the health check and the log.</summary>
internal sealed class ScheduleMonitor(NodeServices node, PeerStoreTracker stores)
{
    /// <summary>How long another store may take to restart before its absence is a problem.</summary>
    internal const long RestartGraceMs = 60_000;

    private bool _hasLoggedUnconfirmed;
    private bool _hasLoggedWaiver;

    private ScheduleIndex Schedule => node.State.Keys.Schedule;

    private bool MayBeRestarting => node.At.Now - stores.LastScheduleCopy.EndedAt < RestartGraceMs;

    /// <summary>Returns null on a node that has no store and has received no schedule. May scan the schedule.</summary>
    public ScheduleGauges? Measure() => !node.State.StoredLog.HasStore && !Schedule.IsUsed ? null
        : new(Schedule.Messages.Count, Schedule.Usage, Schedule.OverdueBy(node.At.WallTicks), CountUnreplicated());

    /// <summary>Describes a rejected, unconfirmed, overdue or damaged message, or returns null.</summary>
    public string? DescribeMessageProblem(long wallTicks) => Schedule.DescribeProblem(wallTicks);

    /// <summary>Describes a nearly full or unreplicated schedule. Both are reported during a pause too.</summary>
    public List<string> DescribeStorageProblems()
    {
        List<string> problems = [];
        if (Schedule.Usage > ScheduleIndex.NearlyFull)
            problems.Add(
                $"the schedule is {(int)(100 * Schedule.Usage)}% full, and refuses new messages at "
                + Schedule.DescribeLimits());
        if (MayBeRestarting || !node.State.CatchUp.HasCaughtUp || CountUnreplicated() is not (> 0 and var count))
            return problems;
        problems.Add(
            $"no other store has {count} scheduled {(count == 1 ? "message" : "messages")}: keep this node's store "
            + "until another store is linked");
        return problems;
    }

    /// <summary>Logs the first message that waits for a peer's copy. It logs again only after none waits.</summary>
    public void OnKept(ScheduledMessage message)
    {
        if (_hasLoggedUnconfirmed || Schedule.DescribeUnconfirmed(message) is not { } text) return;
        _hasLoggedUnconfirmed = true;
        node.Driver.LogWarning($"The scheduled message {text}");
    }

    /// <summary>Logs the first removal without the required copy, until the schedule recovers.</summary>
    public void OnRemoved(bool lacksCopy)
    {
        if (lacksCopy && !_hasLoggedWaiver)
            node.Driver.LogWarning(
                "The scheduler now removes published messages that only this node has stored, because too many wait "
                + "for a peer's copy, the schedule is nearly full, or flood.seen.max-count is too low to recognize a "
                + "repeat. Link a second node that stores their topics");
        _hasLoggedWaiver = lacksCopy || (_hasLoggedWaiver && (Schedule.HasRetries || !Schedule.HasRoomToKeep));
        _hasLoggedUnconfirmed &= Schedule.HasRetries;
    }

    /// <summary>
    /// Counts the messages that no other store has, although other stores exist. A store that is expected back still
    /// has what it had acknowledged.
    /// </summary>
    private int CountUnreplicated() => stores.State == PeerStoreState.Unreachable
        ? Schedule.CountAddedAfter(stores.LastScheduleCopy.KeyChange) : 0;
}
