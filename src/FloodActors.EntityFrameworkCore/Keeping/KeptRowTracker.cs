using FloodActors.Keys;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Holds an in-memory index of the outbox rows whose messages are published or scheduled but not yet handled, so that
/// <see cref="RowKeeper"/> can find the rows to delete. The index does not copy payloads. For a message that is not due
/// yet, it refers to the node's <see cref="ScheduledMessage"/>. For a published message, it has a
/// <see cref="KeptMessage"/>. To bound the memory, only the oldest published rows of each topic are indexed, and later
/// rows are read from the table as those finish.
/// </summary>
/// <param name="flood">The flood.</param>
/// <param name="groups">
/// The list of consumer groups that must finish the messages. The tracker adds each row's topic to it.
/// </param>
/// <param name="maxPerTopic">The most published rows of one topic that the index holds.</param>
internal sealed class KeptRowTracker(Flood flood, AwaitedGroups groups, int maxPerTopic)
{
    private readonly Dictionary<ScheduledMessage, RowKey> _scheduled = [];
    private readonly Dictionary<string, TopicWindow> _windows = [];
    private readonly RowBatchReader _reader = new();

    public Dictionary<MessageId, KeptMessage> Published { get; } = [];

    /// <summary>The rows that are no longer needed. The caller deletes them, and clears the list.</summary>
    public List<RowKey> Finished { get; } = [];

    public int Count => _scheduled.Count + Published.Count;

    /// <summary>
    /// Adds published and scheduled rows from the table to the index, starting at <c>fromId</c>. If a topic is given,
    /// the method reads only that topic's rows, and stops when the index has the maximum number for the topic.
    /// </summary>
    public async Task LoadAsync(OutboxTable table, string? topic, long fromId, CancellationToken cancellation)
    {
        await foreach (var rows in _reader.ReadKeptAsync(table, topic, fromId, cancellation).ConfigureAwait(false))
        {
            await AddAsync(rows.ConvertAll(row => KeptRow.Of(flood, row)), isArriving: false).ConfigureAwait(false);
            if (topic is not null && _windows[topic].UnwatchedFrom is not null) break;
        }
    }

    /// <summary>
    /// Adds the rows that the relay has just published, and updates the rows whose scheduled messages have been
    /// published or cancelled. If rows of a topic were left out because of the limit per topic, and the topic's indexed
    /// rows have fallen to half of that limit, the method also loads the omitted rows, up to the limit.
    /// </summary>
    public async Task UpdateAsync(OutboxTable table, List<KeptRow> added, CancellationToken cancellation)
    {
        foreach (var chunk in added.Chunk(RowBatchReader.MaxRows))
            await AddAsync(chunk, isArriving: false).ConfigureAwait(false);
        // Look for cancelled messages only after adding the new rows. A new row that cancels a message goes into
        // Finished at once, and this loop then adds the cancelled message's row in the same call. The cancellation is
        // thus never deleted first, which would let a recovery from the table schedule the message again.
        foreach (var chunk in _scheduled.Where(one => one.Key.IsSuperseded).ToList().Chunk(RowBatchReader.MaxRows))
        {
            await AddAsync([.. chunk.Select(one => RowOf(one.Key.Record, one.Value))], isArriving: true)
                .ConfigureAwait(false);
            foreach (var (message, _) in chunk) _scheduled.Remove(message);
        }
        foreach (var (topic, window) in _windows.Where(one => one.Value.Count <= maxPerTopic / 2).ToList())
        {
            if (window.UnwatchedFrom is not { } from) continue;
            window.UnwatchedFrom = null;
            await LoadAsync(table, topic, from, cancellation).ConfigureAwait(false);
        }
    }

    public void Finish(KeptMessage message)
    {
        Published.Remove(message.Id);
        _windows[message.Topic].Count--;
        Finished.Add(message.Row);
    }

    private KeptRow RowOf(FloodMessage value, RowKey row) =>
        KeptRow.Of(flood, row, new ScheduleChange(value.Author, value.Header!, value.Encoded));

    /// <param name="rows">The rows.</param>
    /// <param name="isArriving">
    /// Whether the rows' messages have just stopped waiting in the schedule. If the scheduler has published such a
    /// message, and this node has not seen its id, the message has yet to reach this node. The log's existing entries
    /// then need not be searched for it.
    /// </param>
    private async Task AddAsync(IReadOnlyList<KeptRow> rows, bool isArriving)
    {
        foreach (var (row, state, found) in await KeptRow.LookUpAsync(flood, rows).ConfigureAwait(false))
        {
            var (waiting, isSearched) =
                (state == KeptRowState.Scheduled ? found.Waiting : null, isArriving && !found.IsSeen);
            if (state == KeptRowState.Void || row.Id is not { } id)
            {
                Finished.Add(row.Key);
                continue;
            }
            groups.AddTopic(row.Topic);
            // RowKeeper takes a non-null Change to mean that the scheduled message has been published, and rewrites the
            // row as a message without a due time. Clear Change if this flood has not applied the row to its schedule,
            // because that message may not be due yet.
            if (waiting is null)
                AddPublished(state == KeptRowState.Unapplied ? row with { Change = null } : row, id, isSearched);
            // If another row already has the same scheduled message, have this duplicate deleted. EF Core inserts a row
            // twice if it retries a commit that had succeeded, but whose acknowledgement was lost.
            else if (!_scheduled.TryAdd(waiting, row.Key) && _scheduled[waiting].Id != row.Key.Id)
                Finished.Add(row.Key);
        }
    }

    private void AddPublished(KeptRow row, MessageId id, bool isSearched)
    {
        if (Published.TryGetValue(id, out var known))
        {
            if (known.Row.Id != row.Key.Id) Finished.Add(row.Key);
            return;
        }
        if (!_windows.TryGetValue(row.Topic, out var window)) _windows[row.Topic] = window = new(row.Topic);
        if (window.Count >= maxPerTopic || row.Key.Id >= window.UnwatchedFrom)
        {
            window.UnwatchedFrom = Math.Min(row.Key.Id, window.UnwatchedFrom ?? long.MaxValue);
            return;
        }
        window.Count++;
        Published[id] = new(row.Key, window.Topic, id, flood.ScheduleTime)
        {
            Change = row.Change, IsSearched = isSearched,
        };
    }

    private sealed class TopicWindow(string topic)
    {
        /// <summary>
        /// The topic's name. All tracked messages of the topic refer to this string, which saves memory.
        /// </summary>
        public string Topic => topic;

        public int Count { get; set; }

        /// <summary>
        /// The lowest id of a row that was left out because of the topic's limit; null if all rows are tracked.
        /// </summary>
        public long? UnwatchedFrom { get; set; }
    }
}
