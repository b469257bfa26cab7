using FloodActors.Groups.Records;

namespace FloodActors.Groups.Ledger;

/// <summary>The position from which a store keeps a group's messages.</summary>
/// <param name="Position">The position.</param>
/// <param name="IsOfMember">Whether a member on this node maintains the position.</param>
internal readonly record struct GroupOffset(long Position, bool IsOfMember);

/// <summary>What the <see cref="ConsumerGroupRetentionGuard"/> knows about one group.</summary>
internal sealed class GuardedGroup
{
    /// <summary>A checkpoint of this age is taken to be the last one that a member has written.</summary>
    private static readonly TimeSpan AbandonedAfter = TimeSpan.FromHours(1);

    private readonly (string Topic, string Group) _key;
    private readonly HashSet<MessageId> _copied = []; // messages with a replicated copy, which need no log entry
    private long? _offset; // the group's offset when the last scan began

    /// <param name="topic">The group's topic.</param>
    /// <param name="group">The group's name.</param>
    /// <param name="progress">The group's checkpoints.</param>
    /// <param name="values">The values of all groups.</param>
    /// <param name="earlier">The group as of the previous values, whose scan continues.</param>
    public GuardedGroup(string topic, string group, GroupProgress progress, GroupValues values, GuardedGroup? earlier)
    {
        (_key, Progress) = ((topic, group), progress);
        foreach (var (id, isDeadLetter) in values.CopiesOf(topic, group))
            if (_copied.Add(id) && isDeadLetter && !progress.Finished.Contains(id)) DeadLetters++;
        Due = earlier?.Due.CheckpointedAt == progress.Newest.Received
            ? earlier.Due : (progress.Newest.Received, progress.Newest.DueUnixMs, 0);
        if (earlier is not null && earlier.Progress.StartFrom == progress.StartFrom)
            (Scanner, _offset) = (earlier.Scanner, earlier._offset);
    }

    public GroupProgress Progress { get; }

    public int DeadLetters { get; }

    /// <summary>The tick count at which this node saw the deletion of a job's group; otherwise null.</summary>
    public long? DeletedAt { get; init; }

    /// <summary>The due time by the newest checkpoint, and how far the log after it has been searched.</summary>
    public (DateTimeOffset CheckpointedAt, long? UnixMs, long ScannedUpTo) Due { get; set; }

    /// <summary>Null while a member on this node has only a small and recent backlog.</summary>
    public UnfinishedMessageScanner? Scanner { get; set; }

    /// <summary>Continues the previous scan, or starts a new one if the offset has left that scan's range.</summary>
    public void ScanFrom(GroupOffset offset)
    {
        var continues = offset.IsOfMember
            ? offset.Position >= _offset && offset.Position <= Scanner?.Tracker.CountedEnd
            : offset.Position == Scanner?.Tracker.Oldest && Scanner.Tracker.FinishedBefore == 0;
        if (!continues) Scanner = new(_key.Topic, _key.Group, offset.Position) { StartFrom = Progress.StartFrom };
        Scanner!.Tracker.IsDone = (id, sequence) => _copied.Contains(id) || Progress.Finished.Contains(id, sequence);
        Scanner.Tracker.FinishedBefore = offset.IsOfMember ? offset.Position : 0;
        _offset = offset.Position;
    }

    /// <summary>
    /// Whether the group has only expiring checkpoints, which a node with a <c>keep-unhandled</c> has written, although
    /// this node keeps unfinished messages without a limit.
    /// </summary>
    public bool IsAboutToExpire(FloodSettings settings) => settings.StoreKeepUnhandled >= FloodSettings.Forever
        && Progress.Checkpoints.Count > 0 && Progress.Lifetime < FloodSettings.Forever / 2
        && (DateTimeOffset.UtcNow - Progress.Newest.Received).Ticks
            > Math.Min(AbandonedAfter.Ticks, Progress.Lifetime.Ticks / 4);
}
