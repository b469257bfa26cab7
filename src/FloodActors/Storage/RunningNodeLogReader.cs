using FloodActors.Nodes;

namespace FloodActors.Storage;

/// <summary>Reads the log of a running node: recent messages from memory, and older messages from the store.</summary>
internal sealed class RunningNodeLogReader(Flood flood, IMessageStore? store, bool includesCatchUpWindow) : LogReader
{
    public override async ValueTask<(long First, long Next)> GetBoundsAsync(CancellationToken cancellation) =>
        await flood.Invoke(node => (
            node.State.StoredLog.HasStore ? Math.Min(node.State.StoredLog.Oldest, node.State.Log.DataStart)
                : includesCatchUpWindow ? Math.Min(node.State.Log.First, node.State.Log.DataFirst)
                : node.State.Log.DataFirst,
            node.State.Log.Next)).WaitAsync(cancellation).ConfigureAwait(false);

    /// <inheritdoc cref="ReadAsync(LogRangeQuery, CancellationToken)"/>
    public ValueTask<LogRangePage> ReadPageAsync(LogRangeQuery query, CancellationToken cancellation) =>
        ReadAsync(query, cancellation);

    protected override async ValueTask<LogRangePage> ReadAsync(LogRangeQuery query, CancellationToken cancellation)
    {
        var (page, stored) = await flood.Invoke(node => ReadFromMemory(node, query)).WaitAsync(cancellation)
            .ConfigureAwait(false);
        if (page is not null)
            return page with { Messages = [.. page.Messages.Where(message => IsWanted(message, query))] };
        page = await StoreCallRunner.ReadAsync(store!, query with { Before = stored }).ConfigureAwait(false);
        // If the store has nothing in this range, skip to its end. Those messages were deleted or never stored.
        return page.Next > query.From ? page : new LogRangePage(stored, stored);
    }

    private static bool IsWanted(FloodMessage message, LogRangeQuery query) =>
        message.ReceivedTicks >= query.SinceTicks && message.ReceivedTicks < query.UntilTicks
            && query.Wanted?.Contains(message.Id) != false
            && (!query.FiltersTopics
                || (message.Header is { } header && query.Includes(MessageHeader.TopicOf(header))));

    /// <summary>
    /// Returns a page from memory. If the range starts before the in-memory log, returns no page, and the position up
    /// to which the store must be read.
    /// </summary>
    private (LogRangePage? Page, long Stored) ReadFromMemory(Node node, LogRangeQuery query)
    {
        var (log, storedLog) = (node.State.Log, node.State.StoredLog);
        var stored = Math.Min(Math.Min(log.First, storedLog.Stored), query.Before);
        if (storedLog.HasStore && query.From < stored) return (null, stored);
        // Without a store, a read normally covers only the messages within capacity.
        var buffered = storedLog.HasStore || includesCatchUpWindow ? log.First : log.DataStart;
        if (log.TopicBuffers is not null && query.From < buffered)
        {
            // Messages that were evicted from the main in-memory log may still be in a topic's own buffer.
            FloodMessage[] older =
            [
                .. log.Data.Where(message =>
                    message.Position >= query.From && message.Position < Math.Min(buffered, query.Before)),
            ];
            return (new LogRangePage(query.From, buffered) { Messages = older }, stored);
        }
        var from = Math.Max(query.From, log.First);
        var (next, before) = (from, Math.Min(query.Before, log.Next));
        while (next < before && log.BytesBetween(from, next) < query.MaxBytes) next++;
        var messages = new FloodMessage[Math.Max(0, next - from)];
        for (var i = 0; i < messages.Length; i++) messages[i] = log[from + i];
        return (new LogRangePage(from, next) { Messages = messages }, stored);
    }
}
