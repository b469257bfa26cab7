namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// A summary of the outbox rows whose messages have been published or scheduled, but which stay in the table because a
/// consumer group has yet to finish them.
/// </summary>
/// <param name="Count">The number of such rows.</param>
/// <param name="Groups">The number of published rows that each group has not finished.</param>
/// <param name="Problem">
/// A problem that an operator must resolve, or null. The text is a predicate whose subject is the outbox, such as
/// "keeps 3 rows for the group ...".
/// </param>
internal sealed record KeptRowReport(
    int Count, IReadOnlyList<(string Topic, string Name, int Rows)> Groups, string? Problem);

/// <summary>
/// Counts the published outbox rows that each consumer group has not finished, and describes the groups that have kept
/// rows from being deleted for too long.
/// </summary>
internal sealed class KeptRowReporter(Flood flood)
{
    internal static readonly TimeSpan StallThreshold = TimeSpan.FromMinutes(5);

    /// <summary>
    /// The minimum time between two queries for the groups' status. A report is made about every second, after each
    /// pass that deletes finished rows. Querying the status that often would cost too much, because the status of a
    /// group without running members is computed by reading the log.
    /// </summary>
    private const long StatusIntervalMs = 5_000;

    private IReadOnlyList<GroupStatus> _statuses = [];
    private long _nextStatusAt;

    /// <param name="rows">The rows that remain after the finished ones have been deleted.</param>
    /// <param name="groups">The consumer groups that must finish those rows' messages.</param>
    /// <param name="firstPosition">The position of the oldest message in the log.</param>
    /// <param name="cancellation">Cancels the wait for the groups' status.</param>
    public async Task<KeptRowReport> ReportAsync(
        KeptRowTracker rows, AwaitedGroups groups, long firstPosition, CancellationToken cancellation)
    {
        var counts = groups.All.ToDictionary(group => group.Id, group => new Counts(group));
        var oldBefore = flood.ScheduleTime - StallThreshold;
        foreach (var message in rows.Published.Values)
        {
            foreach (var group in groups.Of(message.Topic))
            {
                if (message.IsFinishedIn(group)) continue;
                counts[group.Id].Rows++;
                if (message.TrackedAt > oldBefore) continue;
                counts[group.Id].HasOld = true;
                if (!message.IsInLog(firstPosition) && !groups.HasCopy(group, message.Id)) counts[group.Id].OutOfLog++;
            }
        }
        var suspects = counts.Values.Where(one => one.OutOfLog > 0 || (one.HasOld && !one.Group.IsOwn)).ToList();
        if (suspects.Count > 0 && Environment.TickCount64 >= _nextStatusAt)
            (_statuses, _nextStatusAt) = (
                await flood.GetGroupsAsync(cancellation).ConfigureAwait(false),
                Environment.TickCount64 + StatusIntervalMs);
        var problems = suspects.Select(one => Describe(one.Group, one.Rows, one.OutOfLog)).OfType<string>().ToList();
        return new(
            rows.Count, [.. counts.Values.Select(one => (one.Group.Topic, one.Group.Name, one.Rows))],
            problems.Count == 0 ? null : UntrustedTextSanitizer.EscapeMessage(string.Join("; it also ", problems)));
    }

    /// <summary>
    /// Describes why a group delays the deletion of rows, or returns null if there is nothing to report. A backlog is
    /// reported only for a group that has no member in this application, and dead letters are never reported. A group's
    /// own members already report those conditions.
    /// </summary>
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

    private sealed class Counts(AwaitedGroup group)
    {
        public AwaitedGroup Group => group;

        public int Rows { get; set; }

        /// <summary>
        /// Whether the group has an unfinished row that this instance has tracked for at least the
        /// <see cref="StallThreshold"/>.
        /// </summary>
        public bool HasOld { get; set; }

        /// <summary>
        /// The number of unfinished rows that have been tracked for at least the <see cref="StallThreshold"/>, and
        /// whose messages the group can no longer get: retention has deleted the message from the log, and the group
        /// has neither a dead-lettered nor a postponed copy.
        /// </summary>
        public int OutOfLog { get; set; }
    }
}
