namespace FloodActors.EntityFrameworkCore;

/// <summary>The rows that an outbox is watching.</summary>
/// <param name="Count">Their number.</param>
/// <param name="Groups">The number of published rows that each group has not finished.</param>
/// <param name="Problem">What needs an operator, as the end of a sentence about the outbox; otherwise null.</param>
internal sealed record KeptRowReport(
    int Count, IReadOnlyList<(string Topic, string Name, int Rows)> Groups, string? Problem);

/// <summary>Counts the rows that wait for each group during a sweep, and names the groups that hold rows up.</summary>
internal sealed class KeptRowReporter(Flood flood)
{
    internal static readonly TimeSpan StallThreshold = TimeSpan.FromMinutes(5);

    /// <summary>The status of a group without members is read from the log, so not every sweep asks for it.</summary>
    private const long StatusIntervalMs = 5_000;

    private readonly Dictionary<string, (int Rows, int Old, int OutOfLog)> _counts = [];
    private IReadOnlyList<GroupStatus> _statuses = [];
    private long _nextStatusAt;

    /// <summary>Counts a message that a group has not finished.</summary>
    /// <param name="group">The group.</param>
    /// <param name="isOld">Whether the row has been watched for the <see cref="StallThreshold"/>.</param>
    /// <param name="isAvailable">Whether the log or a copy has the message.</param>
    public void Add(AwaitedGroup group, bool isOld, bool isAvailable)
    {
        var (rows, old, outOfLog) = _counts.GetValueOrDefault(group.Id);
        _counts[group.Id] = (rows + 1, old + (isOld ? 1 : 0), outOfLog + (isOld && !isAvailable ? 1 : 0));
    }

    /// <summary>Returns the report of a sweep, and clears the counts.</summary>
    public async Task<KeptRowReport> ReportAsync(
        int count, IEnumerable<AwaitedGroup> groups, CancellationToken cancellation)
    {
        var counted = groups.Select(group => (Group: group, Counts: _counts.GetValueOrDefault(group.Id))).ToList();
        _counts.Clear();
        var suspects = counted.FindAll(one => one.Counts.OutOfLog > 0 || (one.Counts.Old > 0 && !one.Group.IsOwn));
        if (suspects.Count > 0 && Environment.TickCount64 >= _nextStatusAt)
            (_statuses, _nextStatusAt) = (
                await flood.GetGroupsAsync(cancellation).ConfigureAwait(false),
                Environment.TickCount64 + StatusIntervalMs);
        var problems = suspects.Select(one => Describe(one.Group, one.Counts.Rows, one.Counts.OutOfLog))
            .OfType<string>().ToList();
        return new(
            count, counted.ConvertAll(one => (one.Group.Topic, one.Group.Name, one.Counts.Rows)),
            problems.Count == 0 ? null : UntrustedTextSanitizer.EscapeMessage(string.Join("; it also ", problems)));
    }

    /// <summary>This application's groups report their own backlog, and so do all groups their dead letters.</summary>
    private string? Describe(AwaitedGroup group, int rows, int outOfLog)
    {
        var status = _statuses.FirstOrDefault(one => (one.Topic, one.Name) == (group.Topic, group.Name));
        var subject = $"the group '{group.Name}' of the topic '{group.Topic}'";
        if (status is { Lag: 0 } && outOfLog > 0)
            return $"keeps {Plural.Count(outOfLog, "row")} for {subject}, whose messages have left the log. Reset the "
                + "stores to publish them again, or delete the rows";
        if (group.IsOwn || !(flood.ScheduleTime - status?.OldestWaitingSince >= StallThreshold)) return null;
        return $"keeps {Plural.Count(rows, "row")} for {subject}, which has had unfinished messages since "
            + $"{status!.OldestWaitingSince:u}"
            + (status.Members.Count > 0 ? "" : ", and has no running member. Start one, or delete the group");
    }
}
