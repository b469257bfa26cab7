using FloodActors.Storage;
using FloodActors.Wire;

namespace FloodActors.Store;

/// <summary>Reads the <c>messages</c> table.</summary>
internal sealed class MessageReader(SqliteStoreConnection connection, IPayloadDecoder? decoder)
{
    /// <summary>The number of bytes that a scan examines before it returns a partial, possibly empty page.</summary>
    private const int MaxScanBytes = 16 << 20;

    /// <summary>The bytes that skipping one row of messages counts against <see cref="MaxScanBytes"/>.</summary>
    private const int SkippedGroupCost = 4 << 10;

    private readonly PreparedSqliteStatement _groups = connection.Prepare(
        """
        SELECT first, count, topics, first_ticks, last_ticks FROM messages
        WHERE first >= ifnull((SELECT max(first) FROM messages WHERE first <= ?1), ?1) ORDER BY first
        """);
    private readonly ClockRegressionIndex _clockRegressions = new(connection);
    private readonly LogGapTable _gaps = new(connection);
    private readonly PreparedSqliteStatement _ids = connection.Prepare("SELECT ids FROM messages WHERE first = ?");
    private readonly PreparedSqliteStatement _content = connection.Prepare(MessageRowWriter.ReadQuery);
    private readonly PreparedSqliteStatement _times = connection.Prepare(
        "SELECT first, count, last_ticks FROM messages WHERE first <= ? ORDER BY first DESC LIMIT 1");

    public LogRangePage Read(LogRangeQuery query)
    {
        if (query.DeadLetters is not null) return DeadLetterTable.Read(connection, query, decoder);
        try
        {
            var from = query.SinceTicks > 0 ? Math.Max(query.From, PositionAt(query.SinceTicks)) : query.From;
            return PostponedTable.FillGap(connection, query, Read(query, from), decoder);
        }
        finally
        {
            // An open snapshot would prevent the writer from resetting the WAL.
            foreach (var statement in (ReadOnlySpan<PreparedSqliteStatement>)[_groups, _ids, _content, _times])
                statement.Reset();
        }
    }

    /// <summary>Loads the newest messages at startup, and the ids of earlier messages for deduplication.</summary>
    public RecoveredState Load(RecoveredState node, StoreOpenOptions setup)
    {
        var (recent, ids) = (new List<FloodMessage>(), new List<MessageId>());
        var bytes = 0L;
        using var row = connection.PrepareOnce("SELECT first, count, last_ticks FROM messages ORDER BY first DESC");
        using var earlier = connection.PrepareOnce("SELECT first, ids FROM earlier_ids ORDER BY first DESC");
        var hasEarlier = earlier.Step();
        var (isFull, last, announceableFrom) = (false, 0L, 0L);
        _gaps.Refresh();
        node = node with { Next = _gaps.End };
        while (row.Step() && (!isFull || ids.Count < setup.Ids))
        {
            var (first, end) = (row.Number(0), row.Number(0) + row.Number(1));
            if (last == 0)
                node = node with { Next = Math.Max(last = end, _gaps.End), LastTicks = row.Number(2) };
            // Load newest first, until a limit or a gap is reached.
            isFull |= end != node.Next - recent.Count;
            var rest = end;
            if (!isFull)
            {
                var group = Messages(first, row.Number(1));
                for (; rest > first && !isFull; rest--)
                {
                    var message = group[(int)(rest - first) - 1];
                    bytes += message.AccountedSize;
                    isFull = recent.Count > 0 && (recent.Count >= setup.Recent || bytes > setup.RecentBytes);
                    if (isFull) break;
                    recent.Add(message);
                }
            }
            if (announceableFrom == 0 && recent.Count + ids.Count >= setup.Ids / 2) announceableFrom = end;
            if (rest == first || ids.Count >= setup.Ids) continue;
            AddEarlier(after: first);
            AddIds(ids, IdsOf(first, row.Number(1))[..((int)(rest - first) * LinkRecord.AnnouncementSize)], setup.Ids);
            _ids.Reset();
        }
        row.Reset();
        AddEarlier(after: -1);
        recent.Reverse();
        ids.Reverse();
        var state = _gaps.Correct(node.State, last) with { Newest = (setup.Ids / 2, announceableFrom) };
        node = node with { Recent = recent, Ids = ids, State = state };
        return setup.Topics.BufferRules.Count > 0 ? LoadTopicBuffers(node, setup) : node;

        // Adds the ids of deleted messages that come after a position. Compaction can delete messages between stored
        // groups, so these ids are merged in by position.
        void AddEarlier(long after)
        {
            for (; hasEarlier && ids.Count < setup.Ids && earlier.Number(0) > after; hasEarlier = earlier.Step())
                AddIds(ids, earlier.Bytes(1), setup.Ids);
        }
    }

    /// <summary>
    /// Loads older messages at startup, to refill the in-memory buffers of topics that have their own capacity.
    /// </summary>
    private RecoveredState LoadTopicBuffers(RecoveredState node, StoreOpenOptions setup)
    {
        var maxIds = setup.IdMode == 0 ? 0 : setup.Ids;
        var buffers = new TopicBufferRestorer(setup.Topics, setup.Recent, setup.RecentBytes, maxIds, node.Recent);
        var (before, search) = (node.Next - node.Recent.Count, (long)MaxScanBytes);
        using var row = connection.PrepareOnce(
            "SELECT first, count, topics FROM messages WHERE first < ? ORDER BY first DESC");
        row.Set(1, before);
        var found = new List<FloodMessage>();
        while (!buffers.IsComplete && row.Step())
        {
            // Decode a row of messages if its topic list names a topic whose buffer is not full yet. Other rows may
            // still hold messages without a topic, which the list does not show, so they are searched too, up to a byte
            // limit.
            var isNamed = row.IsNull(2) || NamesWanted(row.Bytes(2), buffers);
            if (!isNamed && (search <= 0 || !buffers.Wants([]))) continue;
            var reader = Open(row.Number(0), row.Number(1), out var size);
            if (!isNamed) search -= size;
            while (reader.Next() && reader.Position < before)
                if (buffers.Wants(MessageHeader.TopicOf(reader.Header))) found.Add(reader.ToMessage(decoder));
            _content.Reset();
            for (var i = found.Count - 1; i >= 0; i--) buffers.Add(found[i]);
            found.Clear();
        }
        return buffers.AddTo(node);
    }

    private static bool NamesWanted(ReadOnlySpan<byte> topics, TopicBufferRestorer buffers)
    {
        foreach (var range in topics.Split((byte)'\n'))
            if (buffers.Wants(topics[range])) return true;
        return false;
    }

    private static void AddIds(List<MessageId> ids, ReadOnlySpan<byte> encodedIds, int max)
    {
        for (var at = encodedIds.Length - LinkRecord.AnnouncementSize; at >= 0
            && ids.Count < max; at -= LinkRecord.AnnouncementSize)
            ids.Add(MessageId.Read(encodedIds[at..]));
    }

    private LogRangePage Read(LogRangeQuery query, long from)
    {
        var messages = new List<FloodMessage>();
        using var encodedIds = new MemoryStream();
        var runs = new List<(long First, int Index)>();
        var (begin, next, isFollowed) = (-1L, from, false);
        _gaps.Refresh();
        _gaps.Excused = from < _gaps.DeletedBefore ? ExcusedFor(query) : default;
        var (budget, search) = ((long)query.MaxBytes, (long)MaxScanBytes);
        _groups.Set(1, from);
        while (budget > 0 && search > 0 && _groups.Step())
        {
            var (first, count) = (_groups.Number(0), _groups.Number(1));
            if (first + count <= from) continue;
            // End the page where messages were lost, so that the next read starts there and reports the loss.
            if (begin >= 0 && first != next && _gaps.LostIn(next, first) > 0)
            {
                // A subscription learns of all gaps before its next message at once.
                if (query.Subscription is null || messages.Count > 0 || first >= query.Before) break;
                begin = first;
            }
            isFollowed = Math.Max(first, from) >= query.Before;
            if (isFollowed)
            {
                if (begin >= 0 && _gaps.LostIn(next, query.Before) == 0) next = query.Before;
                break;
            }
            if (begin < 0) begin = first <= from ? from : from + _gaps.LostIn(from, first);
            if (runs.Count == 0 || first > next)
                runs.Add((next = Math.Max(next, first), (int)encodedIds.Length / LinkRecord.AnnouncementSize));
            var end = Math.Min(first + count, query.Before);
            if (query.IdsOnly)
            {
                end = Math.Min(end, next + Math.Max(1, budget / LinkRecord.AnnouncementSize));
                encodedIds.Write(IdsOf(first, count)[
                    ((int)(next - first) * LinkRecord.AnnouncementSize)..((int)(end - first)
                        * LinkRecord.AnnouncementSize)]);
                _ids.Reset();
                budget -= (end - next) * LinkRecord.AnnouncementSize;
                next = end;
                // Stop if the page is full within a row. Going on would report the row's other messages as unstored.
                if (next < first + count) break;
            }
            else if (_groups.Number(3) >= query.UntilTicks)
            {
                // This group is after the requested time range. Skip ahead to where the clock was next set back,
                // because all groups until then are later still.
                next = Math.Min(_clockRegressions.After(first), query.Before);
                break;
            }
            else if (_groups.Number(4) < query.SinceTicks
                || (query.FiltersTopics && !_groups.IsNull(2) && !NamesWanted(_groups.Bytes(2), query)))
            {
                search -= SkippedGroupCost;
                next = end;
            }
            else
            {
                next = Read(query, first, count, next, end, messages, ref budget, ref search);
            }
        }
        // If no stored message is in the range, skip to its end. A range without an end is not skipped, because
        // messages may still be appended to it.
        if (begin < 0) next = query.Before == long.MaxValue ? from : Math.Max(from, query.Before);
        if (begin < 0 && !isFollowed && from < _gaps.End) (next, isFollowed) = (Math.Min(next, _gaps.End), true);
        if (begin < 0) begin = isFollowed ? from + _gaps.LostIn(from, next) : next;
        return new LogRangePage(begin, next) { Messages = messages, Announcements = encodedIds.ToArray(), Runs = runs };
    }

    /// <summary>Returns the part of the kept messages whose gaps are no loss for a query.</summary>
    private (long From, long Before) ExcusedFor(LogRangeQuery query)
    {
        var oldest = connection.Cached("SELECT min(first) FROM messages").Number() ?? long.MaxValue;
        if (query.Subscription is not var (name, topic))
            return query.LossesFrom is { } from ? (0, from) : (oldest, long.MaxValue);
        // Retention has kept a subscription's messages only from the offset that it knew.
        var offset = connection.Cached("SELECT position FROM subscribers WHERE name = ? AND topic = ?").Set(1, name)
            .Set(2, topic ?? "").Number() ?? long.MaxValue;
        return (Math.Max(Math.Max(oldest, offset), connection.Fact(SubscriberTables.MissedBeforeFact)), long.MaxValue);
    }

    /// <summary>
    /// Reads the messages in one row that match the query. Returns the log position where reading stopped.
    /// </summary>
    private long Read(
        LogRangeQuery query, long first, long count, long from, long end, List<FloodMessage> messages, ref long budget,
        ref long search)
    {
        if (query.Wanted is { } wanted)
        {
            var ids = IdsOf(first, count);
            var isThere = false;
            for (var i = (int)(from - first); i < end - first && !isThere; i++)
                isThere = wanted.Contains(MessageId.Read(ids[(i * LinkRecord.AnnouncementSize)..]));
            search -= ids.Length + SkippedGroupCost;
            _ids.Reset();
            if (!isThere) return end;
        }
        var reader = Open(first, count, out var size);
        search -= size;
        while (budget > 0 && reader.Next())
        {
            if (reader.Position < from) continue;
            if (reader.Position == end) break;
            from = reader.Position + 1;
            if (reader.ReceivedTicks < query.SinceTicks || reader.ReceivedTicks >= query.UntilTicks) continue;
            if (query.Wanted?.Contains(reader.Id) == false) continue;
            if (query.FiltersTopics && !query.Includes(MessageHeader.TopicOf(reader.Header))) continue;
            var message = reader.ToMessage(decoder);
            messages.Add(message);
            budget -= message.AccountedSize;
        }
        _content.Reset();
        return from;
    }

    /// <summary>Returns a position before which all messages are earlier than the given time.</summary>
    private long PositionAt(long ticks)
    {
        for (var from = 0L; ;)
        {
            var end = _clockRegressions.After(from);
            from = PositionAt(ticks, from, end);
            if (from < end) return from;
        }
    }

    /// <summary>
    /// Finds a time in a range with increasing timestamps. Returns the end of the range if all messages are earlier.
    /// </summary>
    private long PositionAt(long ticks, long from, long end)
    {
        // Binary search by position.
        var (low, high, found) = (from, end, from);
        while (low < high)
        {
            var middle = low + ((high - low) / 2);
            var isEarlier = true;
            if (_times.Set(1, middle).Step())
            {
                isEarlier = _times.Number(0) < from || _times.Number(2) < ticks;
                if (isEarlier) found = Math.Max(from, _times.Number(0) + _times.Number(1));
                else high = _times.Number(0);
                _times.Reset();
            }
            if (isEarlier) low = middle + 1;
        }
        return found;
    }

    private List<FloodMessage> Messages(long first, long count)
    {
        var messages = new List<FloodMessage>();
        var reader = Open(first, count, out _);
        while (reader.Next()) messages.Add(reader.ToMessage(decoder));
        _content.Reset();
        return messages;
    }

    /// <summary>
    /// Opens a reader for a stored message group. The reader is valid until <c>_content</c> is reset.
    /// </summary>
    private MessageGroupReader Open(long first, long count, out int size)
    {
        _content.Set(1, first).Step();
        var ids = Checked(_content.Bytes(0), first, count);
        var reader = new MessageGroupReader(first, ids, _content.Bytes(1), numbers: _content.Bytes(2));
        size = reader.Length;
        return reader;
    }

    /// <summary>
    /// Returns the encoded ids of a stored message group. The span is valid until <c>_ids</c> is reset.
    /// </summary>
    private ReadOnlySpan<byte> IdsOf(long first, long count)
    {
        _ids.Set(1, first).Step();
        return Checked(_ids.Bytes(0), first, count);
    }

    private static ReadOnlySpan<byte> Checked(ReadOnlySpan<byte> ids, long first, long count) =>
        count > 0 && ids.Length == count * LinkRecord.AnnouncementSize
            ? ids : throw new StoreIOException($"The messages starting at position {first} are damaged.");

    private static bool NamesWanted(ReadOnlySpan<byte> topics, LogRangeQuery query)
    {
        foreach (var range in topics.Split((byte)'\n'))
            if (query.Includes(topics[range])) return true;
        return false;
    }
}
