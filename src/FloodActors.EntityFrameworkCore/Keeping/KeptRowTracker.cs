using FloodActors.Keys;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Holds an index in memory of the outbox rows whose work is unfinished, so that <see cref="RowKeeper"/> can find the
/// finished ones. The index has no payloads. A row whose message waits for its due time is a reference to that waiting
/// message. A row whose message has been published is a <see cref="KeptMessage"/>. Only the oldest published rows of
/// each topic are indexed, and later rows are read from the table as those finish.
/// </summary>
/// <param name="flood">The flood.</param>
/// <param name="groups">Gets each row's topic, so that it looks up the consumer groups of that topic.</param>
/// <param name="maxPerTopic">The limit on the published rows of one topic.</param>
internal sealed class KeptRowTracker(Flood flood, AwaitedGroups groups, int maxPerTopic)
{
    private readonly Dictionary<ScheduledMessage, RowKey> _scheduled = [];
    private readonly Dictionary<string, TopicWindow> _windows = [];
    private readonly RowBatchReader _reader = new();

    public Dictionary<MessageId, KeptMessage> Published { get; } = [];

    /// <summary>The rows that are no longer needed. The caller deletes them, and clears the list.</summary>
    public List<RowKey> Finished { get; } = [];

    public int Count => _scheduled.Count + Published.Count;

    /// <summary>Reads the kept rows of all topics, or those of one topic until the topic's limit is reached.</summary>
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
    /// published or cancelled. If a topic has untracked rows, and its tracked rows have fallen to half of the limit,
    /// the method also reads more of them.
    /// </summary>
    public async Task UpdateAsync(OutboxTable table, List<KeptRow> added, CancellationToken cancellation)
    {
        foreach (var chunk in added.Chunk(RowBatchReader.MaxRows))
            await AddAsync(chunk, isArriving: false).ConfigureAwait(false);
        // Check the schedule after adding the new rows. A cancellation's row counts as finished at once, and this order
        // finishes the row that it cancels in the same call, so the cancellation is never deleted first.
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
    /// Whether the rows' messages have just left the schedule. A published message that this node has not seen is then
    /// still on its way, so the log's older entries need not be searched for it.
    /// </param>
    private async Task AddAsync(IReadOnlyList<KeptRow> rows, bool isArriving)
    {
        var states = await flood.Invoke(node => rows
            .Select(row => (row.StateIn(node), isArriving && !node.State.HasSeen(row.Id!.Value))).ToList())
            .ConfigureAwait(false);
        foreach (var (row, ((state, waiting), isSearched)) in rows.Zip(states))
        {
            if (state == KeptRowState.Void || row.Id is not { } id)
            {
                Finished.Add(row.Key);
                continue;
            }
            groups.AddTopic(row.Topic);
            // A change that this flood has not applied may not be due. Leave it out, so that the sweep does not rewrite
            // its row as a message that is due at once.
            if (waiting is null)
                AddPublished(state == KeptRowState.Unapplied ? row with { Change = null } : row, id, isSearched);
            // Delete a second row of the same message. EF Core inserts a row twice if it retries a commit whose result
            // was lost.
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
