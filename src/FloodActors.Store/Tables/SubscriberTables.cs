using FloodActors.Deduplication;
using FloodActors.Storage;
using FloodActors.Subscriptions;

namespace FloodActors.Store;

/// <summary>Stores the offsets, dead-letter queues and missed-message counts of durable subscriptions.</summary>
/// <remarks>
/// The dead-letter table is created on first use. Earlier releases ignore it, so at worst a message that they handle is
/// redelivered after an upgrade.
/// </remarks>
internal sealed class SubscriberTables(SqliteStoreConnection connection)
{
    /// <summary>
    /// A query for dead-lettered messages returns one page of results, which ends after this many bytes.
    /// </summary>
    private const int PageBytes = 1 << 20;

    private const string Table =
        """
        CREATE TABLE IF NOT EXISTS set_aside (
            number INTEGER PRIMARY KEY, name TEXT NOT NULL, topic TEXT NOT NULL, position INTEGER NOT NULL,
            key TEXT NOT NULL, cause INTEGER NOT NULL, attempts INTEGER NOT NULL, ticks INTEGER NOT NULL,
            reason TEXT NOT NULL, id BLOB NOT NULL, record BLOB NOT NULL, UNIQUE (name, topic, position, key))
        """;

    /// <summary>
    /// An index that lets a retry or discard command find one message without a table scan. It is created by the first
    /// such command.
    /// </summary>
    private const string IdIndex =
        "CREATE INDEX IF NOT EXISTS set_aside_by_id ON set_aside (name, topic, substr(id, 1, 16))";

    private const string MarkDiscarded =
        $"UPDATE OR REPLACE set_aside SET name = '{ConsumerGroupKeyFormat.DiscardedPrefix}' || name, "
        + "key = hex(substr(id, 1, 16))";

    /// <summary>Tells a polling node that the dead letters have changed without its knowledge.</summary>
    private const string CountChange =
        "INSERT INTO facts VALUES ('wishes', 1) ON CONFLICT (name) DO UPDATE SET value = value + 1";

    private const string NoRoomForCopy = "Retention deleted this message from the log while it waited behind a "
        + "postponed one, and the space for copies was full. Retry it, unless the handler has received it from memory.";

    private const string MissedTable =
        """
        CREATE TABLE IF NOT EXISTS missed (
            name TEXT NOT NULL, topic TEXT NOT NULL, count INTEGER NOT NULL, PRIMARY KEY (name, topic)) WITHOUT ROWID
        """;

    private readonly MessageGroupWriter _group = new();
    private readonly PreparedSqliteStatement _behind =
        connection.Prepare("SELECT name, topic, position FROM subscribers WHERE position < ?");
    private readonly PreparedSqliteStatement _offsetOf =
        connection.Prepare("SELECT position FROM subscribers WHERE name = ? AND topic = ?");
    private readonly List<SubscriptionMissedMessageCount> _missed = [];
    private bool _mayHaveMissed = true;
    private bool _hasTable; // whether set_aside exists; a rollback can undo its creation
    private (long First, string Name, string Topic, long Last) _waiting = (-1, "", "", -1); // last match

    public PostponedTable Postponed { get; } = new(connection);

    /// <summary>Adds the subscriptions' stored state to the recovered state.</summary>
    public static RecoveredState Load(SqliteStoreConnection connection, RecoveredState node)
    {
        var subscribers = new List<SubscriptionOffset>();
        using var row = connection.PrepareOnce("SELECT name, topic, position, key_change, used_ticks FROM subscribers");
        while (row.Step())
        {
            subscribers.Add(new SubscriptionOffset(
                row.Text(0), TopicIn(row, 1), row.Number(2), row.Number(3), row.Number(4)));
        }
        var missed = new List<SubscriptionMissedMessageCount>();
        if (connection.HasTable("missed"))
        {
            using var gone = connection.PrepareOnce("SELECT name, topic, count FROM missed");
            while (gone.Step())
                missed.Add(new SubscriptionMissedMessageCount(gone.Text(0), TopicIn(gone, 1), gone.Number(2)));
        }
        return node with
        {
            Subscribers = subscribers, Missed = missed,
            LostBefore = connection.Fact("never_got"),
            DeadLetters = new DeadLetterPage([], ReadMetadata(connection), connection.Fact("wishes")),
        };
    }

    /// <summary>Executes a dead-letter query.</summary>
    public static LogRangePage Read(SqliteStoreConnection connection, LogRangeQuery query, IPayloadDecoder? decoder)
    {
        if (query.DeadLetters is { Name: { } name } copies && PostponedCopies.IsName(name))
        {
            if (copies.Position is { } at) query = query with { From = Math.Max(query.From, at), Before = at + 1 };
            return PostponedTable.Read(connection, name[PostponedCopies.Prefix.Length..], copies.Topic, query, decoder);
        }
        if (query.DeadLetters!.IsMetadataOnly)
        {
            return new LogRangePage(query.From, query.From)
            {
                DeadLetters = new DeadLetterPage([], ReadMetadata(connection, query.DeadLetters)),
            };
        }
        if (query.DeadLetters.Name is not null) return ReadMessages(connection, query, decoder);
        var commandCount = connection.Fact("wishes");
        return new LogRangePage(query.From, commandCount)
        {
            DeadLetters = new DeadLetterPage(
                [], commandCount == query.From ? null : ReadMetadata(connection), commandCount),
        };
    }

    /// <summary>
    /// Returns true if a durable subscription has not yet handled a message in the stored row that covers positions
    /// <c>first</c> to <c>end</c> (exclusive). With <c>mayCopy</c>, ignores those that would get copies instead.
    /// </summary>
    public bool AreWaitedFor(long first, long end, bool mayCopy = false)
    {
        // First check the subscription that still needed this row of messages last time, because it usually still does.
        if (_waiting.First == first && !(mayCopy && GetsCopies(_waiting.Name, _waiting.Topic))
            && _offsetOf.Set(1, _waiting.Name).Set(2, _waiting.Topic).Number() <= _waiting.Last) return true;
        _waiting = default;
        foreach (var (name, topic, _, last) in WaitingFor(first, end))
        {
            if (mayCopy && GetsCopies(name, topic)) continue;
            _waiting = (first, name, topic, last);
            return true;
        }
        return false;
    }

    /// <summary>
    /// Called before retention deletes a row of messages. Counts each message as missed by the durable subscriptions
    /// that have not handled it and have no copy of it. A subscription that waits for a postponed message gets copies
    /// up to <paramref name="maxBytes"/>, and then dead letters up to the same size, which it misses only in order.
    /// </summary>
    public void OnDeleting(long first, long end, long maxBytes, long ticks)
    {
        var mayCopy = Postponed.Bytes < maxBytes;
        foreach (var (name, topic, count, _) in WaitingFor(first, end))
        {
            var from = Math.Max(first, _offsetOf.Set(1, name).Set(2, topic).Number() ?? 0);
            var hasDeadLetters = false;
            if (mayCopy && GetsCopies(name, topic))
                Postponed.ReadUncopied(name, topic, from, first).ForEach(one => Postponed.Write(name, topic, one, ""));
            else hasDeadLetters = Postponed.Covers(name, topic) && HasRoomForDeadLetters(name, topic, maxBytes);
            if (hasDeadLetters) DeadLetterUncopied(name, topic, from, first, ticks);
            if (count - Postponed.Count(name, topic, from, end) is > 0 and var missed)
                AddMissed(name, topic, missed, hasDeadLetters);
        }
    }

    /// <summary>Records that some messages before a position were never stored. Their topics are unknown.</summary>
    public void OnLost(long before) => connection.SetFact("never_got").Set(2, before).Run();

    /// <summary>Returns how many unhandled messages each durable subscription has lost since the last call.</summary>
    public IReadOnlyList<SubscriptionMissedMessageCount> DrainMissed()
    {
        if (_missed.Count == 0) return [];
        SubscriptionMissedMessageCount[] missed =
        [
            .. _missed.GroupBy(one => (one.Name, one.Topic))
                .Select(of => new SubscriptionMissedMessageCount(of.Key.Name, of.Key.Topic, of.Sum(one => one.Count))
                {
                    HasDeadLetters = of.Any(one => one.HasDeadLetters),
                }),
        ];
        _missed.Clear();
        return missed;
    }

    /// <summary>Reloads the cached state after a failure or an external change.</summary>
    public void Refresh()
    {
        _missed.Clear();
        _mayHaveMissed = connection.HasTable("missed");
        _hasTable = connection.HasTable("set_aside");
        Postponed.Refresh();
        _waiting = (-1, "", "", -1);
    }

    public void Write(WriteBatch writeBatch)
    {
        // Find the start of the log, which is where general retention last deleted messages. The first stored row can
        // be later, because topic rules leave gaps that do not count as missed messages.
        var first = writeBatch.Subscribers.Count > 0
            ? connection.Run(
                """
                SELECT min(first, ifnull((SELECT value FROM facts WHERE name = 'deleted_before'), first))
                FROM messages ORDER BY first LIMIT 1
                """) ?? 0
            : 0;
        if (_mayHaveMissed && writeBatch.Subscribers.Count > 0) ClearMissed(writeBatch.Subscribers, first);
        foreach (var (name, topic, position, keyChange, usedTicks) in writeBatch.Subscribers)
        {
            if (usedTicks == 0)
            {
                connection.Cached("DELETE FROM subscribers WHERE name = ? AND topic = ?").Set(1, name)
                    .Set(2, topic ?? "").Run();
                continue;
            }
            if (position < first) MissUncounted(name, topic ?? "", position, first);
            connection.Cached("INSERT OR REPLACE INTO subscribers VALUES (?, ?, ?, ?, ?)").Set(1, name)
                .Set(2, topic ?? "").Set(3, position).Set(4, keyChange).Set(5, usedTicks).Run();
        }
        foreach (var deadLetter in writeBatch.DeadLetters)
            if (PostponedCopies.IsName(deadLetter.Name)) Postponed.Write(deadLetter);
            else Write(deadLetter);
        foreach (var (name, topic, position, keyChange, usedTicks) in writeBatch.Subscribers)
            if (keyChange != DurableSubscriptions.GroupKeyChange)
                Postponed.Delete(name, topic ?? "", 0, usedTicks == 0 ? long.MaxValue : position);
        foreach (var command in writeBatch.DeadLetterCommands) ExecuteCommand(connection, command);
    }

    /// <summary>Retries or discards dead letters. Returns the number of affected messages.</summary>
    public static long ExecuteCommand(SqliteStoreConnection connection, DeadLetterCommand command)
    {
        if (!connection.HasTable("set_aside")) return 0;
        // Other nodes have copies of a group's dead letters, so the rows stay until the discard is replicated.
        var what = command.Cause != DeadLetterCause.None ? $"UPDATE set_aside SET cause = {(int)command.Cause}"
            : IsGroup(connection, command) ? MarkDiscarded : "DELETE FROM set_aside";
        if (command.Message is not null) connection.Run(IdIndex);
        using var change = connection.PrepareOnce(
            what + " WHERE name = ?1 AND topic = ?2" + (command.Message is null ? "" : " AND substr(id, 1, 16) = ?3"));
        change.Set(1, command.Name).Set(2, command.Topic ?? "");
        if (command.Message is { } message) change.Set(3, BytesOf(message));
        change.Run();
        var count = connection.Run("SELECT changes()") ?? 0;
        connection.Run(CountChange);
        return count;
    }

    // After a loss a subscription gets no more copies, because it learns of the loss at the gap that follows them.
    private bool GetsCopies(string name, string topic) => Postponed.Covers(name, topic)
        && !(_mayHaveMissed && connection.Cached("SELECT count(*) FROM missed WHERE name = ? AND topic = ?")
            .Set(1, name).Set(2, topic).Number() > 0);

    /// <summary>Retention fills at most half of the dead-letter queue, because a full queue stops delivery.</summary>
    private bool HasRoomForDeadLetters(string name, string topic, long maxBytes) => !_hasTable || connection
        .Cached("SELECT count(*) < ? AND total(length(record)) < ? FROM set_aside WHERE name = ? AND topic = ?")
        .Set(1, DeadLetterQueues.MaxPerSubscription / 2).Set(2, maxBytes).Set(3, name).Set(4, topic).Number() == 1;

    private void DeadLetterUncopied(string name, string topic, long from, long first, long ticks)
    {
        foreach (var message in Postponed.ReadUncopied(name, topic, from, first))
        {
            Write(new DeadLetterEntry(name, topic, DeadLetterKey.Of(message), DeadLetterCause.Failed)
            {
                Message = message, Reason = NoRoomForCopy, Ticks = ticks,
            });
        }
        connection.Run(CountChange);
    }

    /// <summary>
    /// Clears the missed-message counts of subscriptions whose offsets have moved past the deleted messages. Those
    /// subscriptions have already been notified.
    /// </summary>
    private void ClearMissed(IReadOnlyList<SubscriptionOffset> offsets, long first)
    {
        using var forget = connection.PrepareOnce("DELETE FROM missed WHERE name = ? AND topic = ?");
        foreach (var offset in offsets.Where(offset => offset.Position >= first || offset.UsedTicks == 0))
            forget.Set(1, offset.Name).Set(2, offset.Topic ?? "").Run();
    }

    /// <summary>
    /// Records missed messages for a subscription whose new offset is before the first stored message.
    /// <para>
    /// Messages that were deleted while the subscription was unknown or further ahead have not been counted yet. Their
    /// topics are no longer known, so all of them count as missed.
    /// </para>
    /// </summary>
    private void MissUncounted(string name, string topic, long position, long first)
    {
        var counted = Math.Min(_offsetOf.Set(1, name).Set(2, topic).Number() ?? first, first);
        if (position < counted) AddMissed(name, topic, counted - position);
    }

    private void AddMissed(string name, string topic, long count, bool hasDeadLetters = false)
    {
        if (_mayHaveMissed || _missed.Count == 0) connection.Run(MissedTable);
        _mayHaveMissed = true;
        using var add = connection.PrepareOnce(
            "INSERT INTO missed VALUES (?, ?, ?) ON CONFLICT DO UPDATE SET count = count + excluded.count");
        add.Set(1, name).Set(2, topic).Set(3, count).Run();
        _missed.Add(new(name, topic.Length > 0 ? topic : null, count) { HasDeadLetters = hasDeadLetters });
    }

    /// <summary>
    /// Returns the subscriptions that have not handled all their messages in a group. Each result has the number of
    /// unhandled messages and the position of the last one.
    /// </summary>
    private IEnumerable<(string Name, string Topic, long Count, long Last)> WaitingFor(long first, long end)
    {
        var behind = new List<(string Name, string Topic, long Position)>();
        _behind.Set(1, end);
        while (_behind.Step()) behind.Add((_behind.Text(0), _behind.Text(1), _behind.Number(2)));
        if (behind.Count == 0) return [];
        var topics = behind.Exists(one => one.Topic.Length > 0) ? TopicsIn(first) : [];
        return behind.Select(one =>
        {
            if (one.Topic.Length == 0) return (one.Name, one.Topic, end - Math.Max(first, one.Position), end - 1);
            var positions = topics.GetValueOrDefault(one.Topic, []);
            var count = positions.Count(position => position >= one.Position);
            return (one.Name, one.Topic, count, count > 0 ? positions[^1] : -1);
        }).Where(one => one.Item3 > 0);
    }

    /// <summary>Returns the log positions of each topic's messages in the row that starts at a position.</summary>
    private Dictionary<string, List<long>> TopicsIn(long first)
    {
        var topics = new Dictionary<string, List<long>>();
        using var group = connection.PrepareOnce("SELECT ids, records FROM messages WHERE first = ?");
        if (!group.Set(1, first).Step()) return topics;
        var reader = new MessageGroupReader(first, group.Bytes(0), group.Bytes(1));
        while (reader.Next())
        {
            if (reader.Header.IsEmpty || MessageHeader.TextOf(MessageHeader.TopicOf(reader.Header)) is not { } topic)
                continue;
            if (!topics.TryGetValue(topic, out var positions)) topics.Add(topic, positions = []);
            positions.Add(reader.Position);
        }
        return topics;
    }

    private void Write(DeadLetterEntry deadLetter)
    {
        if (deadLetter.Cause == DeadLetterCause.None)
        {
            if (!connection.HasTable("set_aside")) return;
            connection.Cached("DELETE FROM set_aside WHERE name = ? AND topic = ? AND position = ? AND key = ?")
                .Set(1, deadLetter.Name).Set(2, deadLetter.Topic ?? "").Set(3, deadLetter.Which.Position)
                .Set(4, deadLetter.Which.Key).Run();
            return;
        }
        if (!_hasTable) connection.Run(Table);
        _hasTable = true;
        // A retried entry keeps its row number, and therefore its order.
        var save = connection.Cached(
            """
            INSERT INTO set_aside (name, topic, position, key, cause, attempts, ticks, reason, id, record)
            VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)
            ON CONFLICT (name, topic, position, key) DO UPDATE SET cause = excluded.cause,
                attempts = excluded.attempts, reason = excluded.reason, id = excluded.id, record = excluded.record
            """);
        _group.Begin(SeenSet.NoPosition);
        _group.Add(deadLetter.Message!);
        save.Set(1, deadLetter.Name).Set(2, deadLetter.Topic ?? "").Set(3, deadLetter.Which.Position)
            .Set(4, deadLetter.Which.Key)
            .Set(5, (long)deadLetter.Cause).Set(6, deadLetter.Attempts).Set(7, deadLetter.Ticks)
            .Set(8, deadLetter.Reason)
            .Set(9, _group.Ids).Set(10, _group.Finish()).Run();
    }

    private static LogRangePage ReadMessages(
        SqliteStoreConnection connection, LogRangeQuery query, IPayloadDecoder? decoder)
    {
        var (found, next) = (new List<DeadLetterEntry>(), query.From);
        if (!connection.HasTable("set_aside"))
            return new LogRangePage(next, next) { DeadLetters = new DeadLetterPage(found) };
        var (name, topic, causes) = (query.DeadLetters!.Name!, query.DeadLetters.Topic, query.DeadLetters.Causes);
        var which = causes.Length == 0
            ? "" : $" AND position >= 0 AND cause IN ({string.Join(',', causes.Select(cause => (int)cause))})";
        if (query.DeadLetters.Position is { } position) which += $" AND position = {position}";
        using var row = connection.PrepareOnce(
            "SELECT number, position, cause, attempts, ticks, reason, id, record FROM set_aside "
            + $"WHERE name = ? AND topic = ? AND number >= ?{which} ORDER BY number");
        row.Set(1, name).Set(2, topic ?? "").Set(3, next);
        var defects = new List<string>();
        for (var bytes = 0L; bytes < PageBytes && row.Step();)
        {
            if (IntegrityCheck.DeadLetterDefectOf(name, topic, row.Bytes(6), row.Bytes(7)) is { } defect)
            {
                // Skip the damaged row so that it does not block the others. The caller reports it.
                defects.Add(defect);
                next = row.Number(0) + 1;
                continue;
            }
            var reader = new MessageGroupReader(SeenSet.NoPosition, row.Bytes(6), row.Bytes(7));
            reader.Next();
            var message = reader.ToMessage(decoder, position: row.Number(1));
            found.Add(new DeadLetterEntry(name, topic, DeadLetterKey.Of(message), (DeadLetterCause)row.Number(2))
            {
                Message = message, Number = row.Number(0), Attempts = (int)row.Number(3), Ticks = row.Number(4),
                Reason = row.Text(5),
            });
            (next, bytes) = (row.Number(0) + 1, bytes + message.AccountedSize);
        }
        return new LogRangePage(query.From, next) { DeadLetters = new DeadLetterPage(found) { Defects = defects } };
    }

    private static List<DeadLetterMetadata> ReadMetadata(
        SqliteStoreConnection connection, DeadLetterQuery? query = null)
    {
        var metadata = new List<DeadLetterMetadata>();
        if (!connection.HasTable("set_aside")) return metadata;
        using var row = connection.PrepareOnce(
            "SELECT name, topic, position, key, cause FROM set_aside"
            + (query is null ? "" : " WHERE name = ?1 AND topic = ?2")
            + (query?.Message is null ? "" : " AND substr(id, 1, 16) = ?3"));
        if (query is not null) row.Set(1, query.Name!).Set(2, query.Topic ?? "");
        if (query?.Message is { } message) row.Set(3, BytesOf(message));
        while (row.Step())
        {
            metadata.Add(new DeadLetterMetadata(
                row.Text(0), TopicIn(row, 1), new DeadLetterKey(
                    row.Number(2), row.Text(3)), (DeadLetterCause)row.Number(4)));
        }
        return metadata;
    }

    /// <summary>Returns true if the store has replicated state of a consumer group with the command's name.</summary>
    private static bool IsGroup(SqliteStoreConnection connection, DeadLetterCommand command)
    {
        // The name of a stored key consists of the topic's length, the topic and the key.
        var topic = $"char({ConsumerGroupKeyFormat.Topic.Length}) || '{ConsumerGroupKeyFormat.Topic}'";
        var hash = ConsumerGroupKeyFormat.Hash(command.Topic, command.Name);
        return command.Topic is not null && connection.Run(
            $"SELECT 1 FROM keys WHERE name BETWEEN CAST({topic} AS BLOB) AND CAST({topic} || 'e' AS BLOB) "
            + $"AND instr(name, CAST('{hash}' AS BLOB))") is not null;
    }

    private static byte[] BytesOf(MessageId message)
    {
        var id = new byte[MessageId.Size];
        message.WriteTo(id);
        return id;
    }

    private static string? TopicIn(PreparedSqliteStatement row, int column) =>
        row.Text(column) is { Length: > 0 } topic ? topic : null;
}
