using FloodActors.Groups;
using FloodActors.Groups.Ledger;
using FloodActors.Groups.Records;
using FloodActors.Storage;

namespace FloodActors.Jobs;

/// <summary>
/// The topic, log position, sequence id (origin and number) and publish time of a message in this node's log.
/// </summary>
internal sealed record LoggedMessage(string? Topic, long Position, MessageId SequenceId, DateTimeOffset? Appended)
{
    public static LoggedMessage Of(FloodMessage message) =>
        new(message.Topic, message.Position, message.SequenceId(), message.Appended);
}

/// <summary>
/// Finds a message by its id, and the consumer groups' records about that message. The log has no index by id, so the
/// search for a message goes backwards from the end. For the ids that were requested recently, the searcher remembers
/// how far it has read, so that a caller who polls a job causes only new log entries to be read.
/// </summary>
internal sealed class JobLogSearcher(Flood flood)
{
    /// <summary>
    /// The most message ids whose search progress is remembered. A search for one more id evicts the oldest entry.
    /// </summary>
    private const int MaxSearches = 2_000;

    private const int FirstWindow = 256;

    /// <summary>
    /// The most log positions that a search covers in one backward step. Between steps, the search also reads the
    /// entries that have been appended meanwhile, so this limit bounds how late it notices a newly arrived message.
    /// </summary>
    private const int MaxWindow = 64 << 10;

    private readonly RunningNodeLogReader _log = flood.CreateLogReader();
    private readonly Dictionary<MessageId, Search> _searches = [];
    private readonly Queue<MessageId> _order = new();

    // A search holds this lock while it reads one page of the log, and releases it between pages. Only one page is
    // therefore read at a time, however many searches are running. The searches also take turns, so a short search need
    // not wait for a long one to finish.
    private readonly SemaphoreSlim _turn = new(1);

    public static JobLogSearcher Of(Flood flood) => flood.StateOf(static flood => new JobLogSearcher(flood));

    /// <summary>
    /// Remembers the log position of a message that the caller has already read, so that no search for it is needed.
    /// </summary>
    public void Remember(FloodMessage message) => SearchFor(message.Id).Message ??= LoggedMessage.Of(message);

    /// <summary>Searches this node's log for the message with the given id. Returns null if the log lacks it.</summary>
    public async Task<LoggedMessage?> FindAsync(MessageId id, CancellationToken cancellation)
    {
        var search = SearchFor(id);
        await search.Gate.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            var (first, end) = await _log.GetBoundsAsync(cancellation).ConfigureAwait(false);
            if (search.Message?.Position < first) search.Message = null;
            for (var window = FirstWindow; search.Message is null; window = Math.Min(4 * window, MaxWindow))
            {
                var (from, before) = search.Searched ?? (end, end);
                var older = Math.Min(from, Math.Max(first, from - window));
                search.Message = await FindAsync(id, before, end, cancellation).ConfigureAwait(false)
                    ?? await FindAsync(id, older, from, cancellation).ConfigureAwait(false);
                search.Searched = (older, end);
                if (older <= first) break;
                (first, end) = await _log.GetBoundsAsync(cancellation).ConfigureAwait(false);
            }
            return search.Message;
        }
        finally
        {
            search.Gate.Release();
        }
    }

    /// <summary>
    /// Returns a message's history in each consumer group, by group name. The result covers the given groups, and any
    /// other group of the topic whose log records mention the message.
    /// </summary>
    public async Task<Dictionary<string, JobHistory>> ReadHistoryAsync(
        MessageId id, string topic, IReadOnlyCollection<string> groups, CancellationToken cancellation)
    {
        var (search, prefix) = (SearchFor(id), GroupDefinition.IdOf(topic, ""));
        await search.Gate.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            foreach (var group in groups) search.Histories.TryAdd(group, JobHistory.Empty(group));
            var (first, end) = await _log.GetBoundsAsync(cancellation).ConfigureAwait(false);
            search.NextRecord = Math.Max(search.NextRecord, search.Message?.Position ?? first);
            while (search.NextRecord < end && !search.Histories.Values.All(history => history.IsFinal))
            {
                var query = new LogRangeQuery(search.NextRecord, end) { Topic = LogRouter.RecordTopic };
                var page = await ReadPageAsync(query, cancellation).ConfigureAwait(false);
                foreach (var record in page.Messages) Apply(search.Histories, id, prefix, record);
                search.NextRecord = page.Next;
            }
            return new(search.Histories);
        }
        finally
        {
            search.Gate.Release();
        }
    }

    private static void Apply(
        Dictionary<string, JobHistory> histories, MessageId id, string groupIdPrefix, FloodMessage record)
    {
        if (LoggedRecord.Read(record, name => name.StartsWith(groupIdPrefix, StringComparison.Ordinal))
            is not var (groupId, node, content)) return;
        var group = groupId[groupIdPrefix.Length..];
        var before = histories.GetValueOrDefault(group) ?? JobHistory.Empty(group);
        var after = before.Apply(id, content, node, record.Appended ?? record.Received);
        if (!ReferenceEquals(before, after)) histories[group] = after;
    }

    private async Task<LoggedMessage?> FindAsync(MessageId id, long from, long before, CancellationToken cancellation)
    {
        while (from < before)
        {
            var query = new LogRangeQuery(from, before) { Wanted = new HashSet<MessageId> { id } };
            var page = await ReadPageAsync(query, cancellation).ConfigureAwait(false);
            if (page.Messages is [var found, ..]) return LoggedMessage.Of(found);
            from = page.Next;
        }
        return null;
    }

    /// <summary>
    /// Reads one page of the log. If the read makes no progress, the returned page's <c>Next</c> is set to the end of
    /// the queried range, so that the caller's loop ends instead of reading the same position forever.
    /// </summary>
    private async Task<LogRangePage> ReadPageAsync(LogRangeQuery query, CancellationToken cancellation)
    {
        await _turn.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            var page = await _log.ReadPageAsync(query with { IsSearch = true }, cancellation).ConfigureAwait(false);
            return page.Next > query.From ? page : page with { Next = query.Before };
        }
        finally
        {
            _turn.Release();
        }
    }

    private Search SearchFor(MessageId id)
    {
        lock (_searches)
        {
            if (_searches.TryGetValue(id, out var search)) return search;
            if (_order.Count == MaxSearches) _searches.Remove(_order.Dequeue());
            _order.Enqueue(id);
            return _searches[id] = new Search();
        }
    }

    private sealed class Search
    {
        /// <summary>
        /// Lets only one caller at a time advance this search, which all callers for one message id share.
        /// </summary>
        public SemaphoreSlim Gate { get; } = new(1);

        public LoggedMessage? Message { get; set; }

        /// <summary>The range of the log that has been searched for the message; null before the first page.</summary>
        public (long From, long Before)? Searched { get; set; }

        /// <summary>
        /// The message's history in each consumer group, by group name. The histories include the log's records up to,
        /// but excluding, the log position <see cref="NextRecord"/>.
        /// </summary>
        public Dictionary<string, JobHistory> Histories { get; } = [];

        public long NextRecord { get; set; }
    }
}
