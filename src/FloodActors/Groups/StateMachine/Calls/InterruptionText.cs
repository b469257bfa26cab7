namespace FloodActors.Groups;

/// <summary>
/// Formats the log entry that a group member writes when it cancels its running handler calls, because it is stopping
/// or has lost its partitions. The entry lists the ids of those calls' messages.
/// </summary>
internal static class InterruptionText
{
    private const int MaxNamed = 50;

    /// <summary>
    /// Returns the text of the log entry, or null if there is no call to name. A call is left out if it is already
    /// cancelled, if its handler has not started, or if its message is already finished or dead-lettered.
    /// </summary>
    public static string? Of(IEnumerable<MessageHandlerInvocation> calls, string reason)
    {
        var ids = calls.Where(call => call is { IsCancelled: false, AwaitedFlush: null, Item.IsClosed: false })
            .Select(call => call.Item.Id).ToList();
        var rest = ids.Count > MaxNamed ? $" and {ids.Count - MaxNamed} more" : "";
        return ids.Count == 0 ? null
            : $"The handler is interrupted, because {reason}. Unless it still returns normally, these messages run "
                + $"again: {string.Join(", ", ids.Take(MaxNamed))}{rest}";
    }
}
