using FloodActors.Storage;
using FloodActors.Subscriptions;

namespace FloodActors.Store;

/// <summary>
/// Stores the offsets of durable subscriptions and groups, and counts the messages that retention has cost them.
/// </summary>
internal sealed class SubscriberTables(SqliteStoreConnection connection)
{
    /// <summary>The position from which retention has deleted no message that an offset awaited.</summary>
    public const string MissedBeforeFact = "missed_before";

    private const string NoRoomForCopy = "Retention deleted this message from the log while it waited behind a "
        + "postponed one, and the space for copies was full. Retry it, unless the handler has received it from memory.";

    private readonly DeadLetterTable _deadLetters = new(connection);
    private readonly PreparedSqliteStatement _behind =
        connection.Prepare("SELECT name, topic, position, key_change FROM subscribers WHERE position < ?");
    private readonly PreparedSqliteStatement _offsetOf =
        connection.Prepare("SELECT position FROM subscribers WHERE name = ? AND topic = ?");
    private readonly List<SubscriptionMissedMessageCount> _missed = [];
    private readonly List<(long From, long Before)> _passed = [];
    private bool _mayHaveMissed = true;

    public PostponedTable Postponed { get; } = new(connection);

    /// <summary>Adds the subscriptions' stored state to the recovered state.</summary>
    public static RecoveredState Load(SqliteStoreConnection connection, RecoveredState node)
    {
        var subscribers = new List<SubscriptionOffset>();
        using var row = connection.PrepareOnce("SELECT name, topic, position, key_change, used_ticks FROM subscribers");
        while (row.Step())
        {
            subscribers.Add(new SubscriptionOffset(
                row.Text(0), DeadLetterTable.TopicIn(row, 1), row.Number(2), row.Number(3), row.Number(4)));
        }
        var missed = new List<SubscriptionMissedMessageCount>();
        using var gone = connection.PrepareOnce("SELECT name, topic, count FROM missed");
        while (gone.Step()) missed.Add(new(gone.Text(0), DeadLetterTable.TopicIn(gone, 1), gone.Number(2)));
        return node with
        {
            Subscribers = subscribers, Missed = missed,
            LostBefore = connection.Fact("never_got"),
            DeadLetters = new DeadLetterPage([], DeadLetterTable.ReadMetadata(connection), connection.Fact("wishes")),
        };
    }

    /// <summary>Returns the offsets before a position.</summary>
    public List<SubscriptionOffset> ReadOffsets(long before)
    {
        var offsets = new List<SubscriptionOffset>();
        for (_behind.Set(1, before); _behind.Step();)
            offsets.Add(new(
                _behind.Text(0), DeadLetterTable.TopicIn(_behind, 1), _behind.Number(2), _behind.Number(3), 0));
        return offsets;
    }

    /// <summary>Returns the ranges before the start of the log that offsets have passed since the last call.</summary>
    public (long From, long Before)[] DrainPassed()
    {
        (long, long)[] passed = [.. _passed];
        _passed.Clear();
        return passed;
    }

    /// <summary>
    /// Called before retention deletes a row of unhandled messages. Counts each as missed by the readers that have not
    /// handled it and have no copy of it. A subscription that waits for a postponed message gets copies, and then dead
    /// letters, each up to <paramref name="maxBytes"/>.
    /// </summary>
    public void OnDeleting(long first, long end, bool includesGroups, long maxBytes, long ticks)
    {
        var mayCopy = Postponed.Bytes < maxBytes;
        RaiseMissedBefore(end);
        foreach (var (name, topic, count) in WaitingFor(first, end, includesGroups))
        {
            var from = Math.Max(first, _offsetOf.Set(1, name).Set(2, topic).Number() ?? 0);
            var hasDeadLetters = false;
            if (mayCopy && GetsCopies(name, topic))
                Postponed.ReadUncopied(name, topic, from, first).ForEach(one => Postponed.Write(name, topic, one, ""));
            else if (Postponed.Covers(name, topic))
                hasDeadLetters = _deadLetters.HasRoomForRetention(name, topic, maxBytes);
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
        _mayHaveMissed = connection.Run("SELECT 1 FROM missed LIMIT 1") is not null;
        Postponed.Refresh();
        _passed.Clear();
    }

    public void Write(WriteBatch writeBatch)
    {
        // Find the start of the log, which is where general retention last deleted messages. The first stored row can
        // be later, because topic rules leave gaps that do not count as missed messages.
        var first = writeBatch.Subscribers.Count == 0 ? 0 : connection.Cached(
            "SELECT ifnull((SELECT value FROM facts WHERE name = 'deleted_before'), (SELECT min(first) FROM messages))")
            .Number() ?? 0;
        if (_mayHaveMissed && writeBatch.Subscribers.Count > 0)
            ClearMissed(writeBatch.Subscribers, connection.Fact(MissedBeforeFact) is > 0 and var end ? end : first);
        foreach (var (name, topic, position, keyChange, usedTicks) in writeBatch.Subscribers)
        {
            if (first > 0 && _offsetOf.Set(1, name).Set(2, topic ?? "").Number() is { } old && old < first)
                _passed.Add((old, usedTicks == 0 ? first : position));
            if (usedTicks == 0)
            {
                connection.Cached("DELETE FROM subscribers WHERE name = ? AND topic = ?").Set(1, name)
                    .Set(2, topic ?? "").Run();
                continue;
            }
            // A group's offset starts at the oldest message, and the group has lost nothing before that.
            if (position < first && !DurableSubscriptions.IsOfGroup(name, keyChange))
                MissUncounted(name, topic ?? "", position, first);
            connection.Cached("INSERT OR REPLACE INTO subscribers VALUES (?, ?, ?, ?, ?)").Set(1, name)
                .Set(2, topic ?? "").Set(3, position).Set(4, keyChange).Set(5, usedTicks).Run();
        }
        foreach (var deadLetter in writeBatch.DeadLetters)
            if (PostponedCopies.IsName(deadLetter.Name)) Postponed.Write(deadLetter);
            else _deadLetters.Write(deadLetter);
        foreach (var (name, topic, position, keyChange, usedTicks) in writeBatch.Subscribers)
            if (keyChange != DurableSubscriptions.GroupKeyChange)
                Postponed.Delete(name, topic ?? "", 0, usedTicks == 0 ? long.MaxValue : position);
        foreach (var command in writeBatch.DeadLetterCommands) DeadLetterTable.ExecuteCommand(connection, command);
    }

    // After a loss a subscription gets no more copies, because it learns of the loss at the gap that follows them.
    private bool GetsCopies(string name, string topic) => Postponed.Covers(name, topic)
        && !(_mayHaveMissed && connection.Cached("SELECT count(*) FROM missed WHERE name = ? AND topic = ?")
            .Set(1, name).Set(2, topic).Number() > 0);

    private void DeadLetterUncopied(string name, string topic, long from, long first, long ticks)
    {
        foreach (var message in Postponed.ReadUncopied(name, topic, from, first))
        {
            _deadLetters.Write(new DeadLetterEntry(name, topic, DeadLetterKey.Of(message), DeadLetterCause.Failed)
            {
                Message = message, Reason = NoRoomForCopy, Ticks = ticks,
            });
        }
        connection.Run(DeadLetterTable.CountChange);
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
        if (position >= counted) return;
        AddMissed(name, topic, counted - position);
        RaiseMissedBefore(counted);
    }

    private void RaiseMissedBefore(long end)
    {
        if (end > connection.Fact(MissedBeforeFact)) connection.SetFact(MissedBeforeFact).Set(2, end).Run();
    }

    private void AddMissed(string name, string topic, long count, bool hasDeadLetters = false)
    {
        _mayHaveMissed = true;
        using var add = connection.PrepareOnce(
            "INSERT INTO missed VALUES (?, ?, ?) ON CONFLICT DO UPDATE SET count = count + excluded.count");
        add.Set(1, name).Set(2, topic).Set(3, count).Run();
        _missed.Add(new(name, topic.Length > 0 ? topic : null, count) { HasDeadLetters = hasDeadLetters });
    }

    /// <summary>Returns the readers that have not handled all their messages in a row, with their number.</summary>
    private IEnumerable<(string Name, string Topic, long Count)> WaitingFor(long first, long end, bool includesGroups)
    {
        var behind = ReadOffsets(end).FindAll(one => includesGroups || !IsOfGroup(one));
        var topics = behind.Exists(one => one.Topic is not null) ? TopicsIn(first) : [];
        return behind.Select(one => (one.Name, one.Topic ?? "", Count: CountFor(one))).Where(one => one.Count > 0);

        static bool IsOfGroup(SubscriptionOffset one) => DurableSubscriptions.IsOfGroup(one.Name, one.KeyChange);

        long CountFor(SubscriptionOffset one)
        {
            if (one.Topic is null) return end - Math.Max(first, one.Position);
            IEnumerable<long> positions = topics.GetValueOrDefault(one.Topic, []);
            // A consumer group also waits for the records that repeat its postponed messages.
            var hash = ConsumerGroupKeyFormat.Hash(one.Topic, ConsumerGroupKeyFormat.GroupOfOffset(one.Name));
            if (IsOfGroup(one)) positions = positions.Concat(topics.GetValueOrDefault(RelocationsOf(hash), []));
            return positions.Count(position => position >= one.Position);
        }
    }

    private static string RelocationsOf(string? groupHash) => $"{ConsumerGroupKeyFormat.RelocationTopic} {groupHash}";

    /// <summary>
    /// Returns the log positions of each topic's messages in the row that starts at a position. Relocations are listed
    /// under <see cref="RelocationsOf"/> their group.
    /// </summary>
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
            if (topic == ConsumerGroupKeyFormat.RelocationTopic)
                topic = RelocationsOf(ConsumerGroupKeyFormat.HashInRelocation(reader.Header));
            if (!topics.TryGetValue(topic, out var positions)) topics.Add(topic, positions = []);
            positions.Add(reader.Position);
        }
        return topics;
    }
}
