using FloodActors.Deduplication;
using FloodActors.Storage;
using FloodActors.Subscriptions;

namespace FloodActors.Store;

/// <summary>Stores the dead-letter queues of durable subscriptions and consumer groups.</summary>
internal sealed class DeadLetterTable(SqliteStoreConnection connection)
{
    /// <summary>
    /// A query for dead-lettered messages returns one page of results, which ends after this many bytes.
    /// </summary>
    private const int PageBytes = 1 << 20;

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
    public const string CountChange =
        "INSERT INTO facts VALUES ('wishes', 1) ON CONFLICT (name) DO UPDATE SET value = value + 1";

    private const string Separator = $"'{DeadLetterReason.Separator}'";

    /// <summary>The SQL for the time of the last failure. The rows of earlier builds have none.</summary>
    private const string LastTicks = "ifnull(last_ticks, ticks)";

    private readonly MessageGroupWriter _group = new();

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
                DeadLetters = new DeadLetterPage([]) { Summaries = ReadSummaries(connection, query.DeadLetters) },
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

    /// <summary>Retries or discards dead letters. Returns the number of affected messages.</summary>
    public static long ExecuteCommand(SqliteStoreConnection connection, DeadLetterCommand command)
    {
        // Other nodes have copies of a group's dead letters, so the rows stay until the discard is replicated.
        var what = command.Cause != DeadLetterCause.None ? $"UPDATE set_aside SET cause = {(int)command.Cause}"
            : IsGroup(connection, command) ? MarkDiscarded : "DELETE FROM set_aside";
        if (command.Messages is not null) connection.Run(IdIndex);
        using var change = connection.PrepareOnce(
            $"{what} WHERE name = ?1 AND topic = ?2{(command.Messages is null ? "" : " AND substr(id, 1, 16) = ?3")}");
        var count = command.Messages?.Sum(message => Run(change.Set(3, BytesOf(message)))) ?? Run(change);
        connection.Run(CountChange);
        return count;

        long Run(PreparedSqliteStatement statement)
        {
            statement.Set(1, command.Name).Set(2, command.Topic ?? "").Run();
            return connection.Run("SELECT changes()") ?? 0;
        }
    }

    /// <summary>Retention fills at most half of the dead-letter queue, because a full queue stops delivery.</summary>
    public bool HasRoomForRetention(string name, string topic, long maxBytes) => connection
        .Cached("SELECT count(*) < ? AND total(length(record)) < ? FROM set_aside WHERE name = ? AND topic = ?")
        .Set(1, DeadLetterQueues.MaxPerSubscription / 2).Set(2, maxBytes).Set(3, name).Set(4, topic).Number() == 1;

    public void Write(DeadLetterEntry deadLetter)
    {
        if (deadLetter.Cause == DeadLetterCause.None)
        {
            connection.Cached("DELETE FROM set_aside WHERE name = ? AND topic = ? AND position = ? AND key = ?")
                .Set(1, deadLetter.Name).Set(2, deadLetter.Topic ?? "").Set(3, deadLetter.Which.Position)
                .Set(4, deadLetter.Which.Key).Run();
            return;
        }
        // A retried entry keeps its row number, and therefore its order.
        var save = connection.Cached(
            """
            INSERT INTO set_aside (name, topic, position, key, cause, attempts, ticks, reason, id, record, last_ticks)
            VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)
            ON CONFLICT (name, topic, position, key) DO UPDATE SET cause = excluded.cause,
                attempts = iif(
                    ?12 > 0 AND substr(id, 1, 16) = substr(excluded.id, 1, 16), attempts + ?12, excluded.attempts),
                last_ticks = excluded.last_ticks, reason = excluded.reason, id = excluded.id, record = excluded.record
            """);
        _group.Begin(SeenSet.NoPosition);
        _group.Add(deadLetter.Message!);
        save.Set(1, deadLetter.Name).Set(2, deadLetter.Topic ?? "").Set(3, deadLetter.Which.Position)
            .Set(4, deadLetter.Which.Key)
            .Set(5, (long)deadLetter.Cause).Set(6, deadLetter.Attempts).Set(7, deadLetter.Ticks)
            .Set(8, deadLetter.Reason)
            .Set(9, _group.Ids).Set(10, _group.Finish())
            .Set(11, deadLetter.LastFailureTicks > 0 ? deadLetter.LastFailureTicks : deadLetter.Ticks)
            .Set(12, deadLetter.NewAttempts).Run();
    }

    private static LogRangePage ReadMessages(
        SqliteStoreConnection connection, LogRangeQuery query, IPayloadDecoder? decoder)
    {
        var (found, next) = (new List<DeadLetterEntry>(), query.From);
        var (name, topic, causes) = (query.DeadLetters!.Name!, query.DeadLetters.Topic, query.DeadLetters.Causes);
        var which = causes.Length == 0
            ? "" : $" AND position >= 0 AND cause IN ({string.Join(',', causes.Select(cause => (int)cause))})";
        if (query.DeadLetters.Position is { } position) which += $" AND position = {position}";
        // With row numbers, the index would make SQLite visit the whole queue.
        var rows = query.DeadLetters.Numbers is { } numbers
            ? $"NOT INDEXED WHERE number IN ({string.Join(',', numbers)}) AND" : "WHERE";
        using var row = connection.PrepareOnce(
            $"SELECT number, position, cause, attempts, ticks, reason, id, record, {LastTicks} "
            + $"FROM set_aside {rows} name = ? AND topic = ? AND number >= ?{which} ORDER BY number");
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
                Reason = row.Text(5), LastFailureTicks = row.Number(8),
            });
            (next, bytes) = (row.Number(0) + 1, bytes + message.AccountedSize);
        }
        return new LogRangePage(query.From, next) { DeadLetters = new DeadLetterPage(found) { Defects = defects } };
    }

    public static List<DeadLetterMetadata> ReadMetadata(SqliteStoreConnection connection)
    {
        var metadata = new List<DeadLetterMetadata>();
        using var row = connection.PrepareOnce("SELECT name, topic, position, key, cause FROM set_aside");
        while (row.Step())
        {
            metadata.Add(new DeadLetterMetadata(
                row.Text(0), TopicIn(row, 1), new DeadLetterKey(
                    row.Number(2), row.Text(3)), (DeadLetterCause)row.Number(4)));
        }
        return metadata;
    }

    private static List<DeadLetterSummary> ReadSummaries(SqliteStoreConnection connection, DeadLetterQuery query)
    {
        var summaries = new List<DeadLetterSummary>();
        var reason = query.Detail switch
        {
            < DeadLetterDetail.Reason => "''",
            DeadLetterDetail.Reason =>
                $"substr(reason, 1, instr(reason || {Separator}, {Separator}) + {DeadLetterReason.InnerErrorRoom})",
            _ => "reason",
        };
        using var row = connection.PrepareOnce(
            $"SELECT id, {reason}, attempts, ticks, {LastTicks}, length(record), number, position, key, "
            + "cause FROM set_aside WHERE name = ?1 AND topic = ?2"
            + (query.Message is null ? "" : " AND substr(id, 1, 16) = ?3"));
        row.Set(1, query.Name!).Set(2, query.Topic ?? "");
        if (query.Message is { } message) row.Set(3, BytesOf(message));
        while (row.Step())
        {
            // A damaged row is still counted. It is reported when its message is read.
            var id = row.Bytes(0) is { Length: >= MessageId.Size } bytes ? MessageId.Read(bytes) : default;
            var which = new DeadLetterKey(row.Number(7), row.Text(8));
            if (query.Detail == DeadLetterDetail.Identity)
            {
                summaries.Add(new(id, "", 0, default, default, 0) { Which = which });
                continue;
            }
            summaries.Add(new(id, row.Text(1), (int)row.Number(2), TimeIn(3), TimeIn(4), row.Number(5))
            {
                Rank = row.Number(6), Number = row.Number(6), Which = which,
                IsRetrying = (DeadLetterCause)row.Number(9) == DeadLetterCause.Asked,
            });
        }
        return summaries;

        DateTimeOffset TimeIn(int column) =>
            new(Math.Clamp(row.Number(column), 0, DateTime.MaxValue.Ticks), TimeSpan.Zero);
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

    /// <summary>Reads a topic column, in which an empty text stands for all topics.</summary>
    public static string? TopicIn(PreparedSqliteStatement row, int column) =>
        row.Text(column) is { Length: > 0 } topic ? topic : null;
}
