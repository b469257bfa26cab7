using System.Text;
using FloodActors.Durability;
using FloodActors.Ingest;
using FloodActors.Storage;
using FloodActors.Wire;

namespace FloodActors.Simulation;

/// <summary>An in-memory model of the SQLite store in <c>FloodActors.Store</c>, with the same guarantees.</summary>
/// <param name="log">The identity of the log.</param>
/// <param name="retainCount">The number of messages retained in addition to those that a node loads at start.</param>
/// <param name="retainFor">The retention time of those messages.</param>
internal sealed class InMemoryStore(ulong log, long retainCount, TimeSpan retainFor)
{
    // The message encoder is reused within each thread, because its buffers are large.
    [ThreadStatic]
    private static MessageGroupWriter? s_writer;

    private readonly List<FloodMessage?> _messages = []; // by position; null if never written
    private readonly HashSet<long> _lost = []; // positions of messages lost before they were written
    private readonly Dictionary<string, StoredKeyedValue> _keys = [];
    private readonly OrderedDictionary<ulong, OriginSequenceRanges> _origins = []; // least recently active first
    private readonly OrderedDictionary<ulong, ReplicationCheckpoint> _checkpoints = [];
    private readonly List<LogEpoch> _epochs = [];
    private readonly Dictionary<(string, string?), SubscriptionOffset> _subscribers = [];
    private readonly Dictionary<(string, string?), long> _missed = []; // messages deleted unread, per subscription
    private InMemoryDeadLetters _deadLetters = new();
    private readonly Dictionary<MessageId, EvictedTombstone> _evictedTombstones = [];
    private KeyVersionWatermarks _watermarks;
    private byte[]? _progress;
    private byte[]? _peerPositions;
    private byte[]? _resumePoints;
    private DepartureRecord _departure = DepartureRecord.None;
    private byte[]? _ageClock;
    private byte[]? _summary;
    private RetentionClock _retentionClock = new();
    private long _first; // everything before this position is deleted
    private long _bytes;
    private long _startupCount = 1;
    private long _maxAnnounceable = long.MaxValue; // max ids to announce: half a peer's dedup window
    private long _lostBefore;

    /// <summary>The latest timestamp of any message or keyed value.</summary>
    public long LastTicks => _keys.Values.Aggregate(
        _messages.FindLast(message => message is not null)?.ReceivedTicks ?? 0,
        (last, key) => Math.Max(last, key.Message.ReceivedTicks));

    public StoreExtentAndSize State
    {
        get
        {
            var (oldest, passed, missing) = (0L, 0L, 0L);
            for (var position = _first; position < Next; position++)
            {
                if (_messages[(int)position] is { } message) oldest = oldest == 0 ? message.ReceivedTicks : oldest;
                else if (_lost.Contains(position)) missing++;
                else passed++;
            }
            var (from, count) = (Next, 0L);
            while (from > _first && count + (_messages[(int)from - 1] is null ? 0 : 1) <= _maxAnnounceable)
                if (_messages[(int)--from] is not null) count++;
            return new StoreExtentAndSize(_first, oldest, _bytes)
            {
                Missing = missing, Unstored = passed, Newest = (_maxAnnounceable, from),
            };
        }
    }

    /// <summary>The position after the last message.</summary>
    public long Next => _messages.Count;

    /// <summary>
    /// Every message ever written, indexed by log position. Deleted messages stay in the list for the invariant
    /// checkers.
    /// </summary>
    public IReadOnlyList<FloodMessage?> AllWritten => _messages;

    /// <summary>The latest value or tombstone of each key. The invariant checkers read them.</summary>
    public IEnumerable<StoredKeyedValue> Keys => _keys.Values;

    /// <summary>
    /// Whether a message was ever written, or is the latest value of its key. The search runs backwards, because the
    /// invariant checkers usually ask about recent messages.
    /// </summary>
    public bool Has(in MessageId id)
    {
        for (var i = _messages.Count - 1; i >= 0; i--)
            if (_messages[i] is { } message && message.Id == id) return true;
        foreach (var key in _keys.Values)
            if (key.Message.Id == id) return true;
        return false;
    }

    /// <summary>The committed offset of a durable subscription, or null if the subscription is unknown.</summary>
    public SubscriptionOffset? OffsetOf(string name, string? topic) =>
        _subscribers.TryGetValue((name, topic), out var place) ? place : null;

    /// <summary>All dead-lettered messages. The invariant checkers read them.</summary>
    public IEnumerable<DeadLetterEntry> DeadLetters => _deadLetters.All;

    /// <summary>Creates a snapshot of the store.</summary>
    public InMemoryStore Copy()
    {
        var copy = new InMemoryStore(log, retainCount, retainFor);
        copy._messages.AddRange(_messages);
        copy._lost.UnionWith(_lost);
        foreach (var (name, key) in _keys) copy._keys.Add(name, key);
        foreach (var (origin, numbers) in _origins) copy._origins.Add(origin, numbers);
        foreach (var (other, place) in _checkpoints) copy._checkpoints.Add(other, place);
        copy._epochs.AddRange(_epochs);
        foreach (var (key, removal) in _evictedTombstones) copy._evictedTombstones.Add(key, removal);
        foreach (var (name, place) in _subscribers) copy._subscribers.Add(name, place);
        copy._deadLetters = _deadLetters.Copy();
        foreach (var (name, count) in _missed) copy._missed.Add(name, count);
        (copy._progress, copy._peerPositions, copy._resumePoints) = (_progress, _peerPositions, _resumePoints);
        (copy._watermarks, copy._first, copy._bytes, copy._startupCount) = (_watermarks, _first, _bytes, _startupCount);
        (copy._ageClock, copy._summary, copy._departure) = (_ageClock, _summary, _departure);
        (copy._lostBefore, copy._maxAnnounceable) = (_lostBefore, _maxAnnounceable);
        copy._retentionClock = RetentionClock.Read(_retentionClock.Write(), Next);
        return copy;
    }

    public RecoveredState Load(FloodSettings settings)
    {
        (_startupCount, _maxAnnounceable) = (settings.Capacity, settings.SeenMaxCount / 2);
        // Reload the clock that measures message age for retention, because a new process's monotonic clock is
        // unrelated to the previous process's.
        _retentionClock = RetentionClock.Read(_retentionClock.Write(), Next);
        var (start, bytes) = (Next, 0L);
        while (start > _first && _messages[(int)start - 1] is { } message && Next - start < settings.Capacity
            && ((bytes += message.AccountedSize) <= settings.CapacityBytes || start == Next)) start--;
        var node = new RecoveredState(log, State, Next)
        {
            LastTicks = LastTicks,
            Recent = Read(start, _messages.Skip((int)start).ToList()!),
            Ids =
            [
                .. _messages.Take((int)start).OfType<FloodMessage>().TakeLast(
                        settings.MessageId == MessageIdMode.Sequence
                            ? StoreWriteBuffer.MaxIdsWithoutRanges : settings.SeenMaxCount)
                    .Select(message => message.Id),
            ],
            Origins = [.. _origins.Values.TakeLast(settings.SeenMaxOrigins)],
            Keys = [.. _keys.Values.OrderBy(key => key.Change).Select(key => key with
            {
                Message = Read(Deduplication.SeenSet.NoPosition, [key.Message])[0],
            })],
            KeyWatermarks = _watermarks,
            Progress = _progress,
            PeerPositions = _peerPositions,
            ResumePoints = _resumePoints,
            Departure = _departure,
            AgeClock = _ageClock,
            SummarySnapshot = _summary,
            EvictedTombstones = [.. _evictedTombstones.Values.OrderBy(removal => removal.Version)],
            Epochs = [.. _epochs],
            Checkpoints = [.. _checkpoints.Values],
            Subscribers = [.. _subscribers.Values],
            DeadLetters = _deadLetters.Metadata,
            LostBefore = _lostBefore,
            Missed =
                [.. _missed.Select(one => new SubscriptionMissedMessageCount(one.Key.Item1, one.Key.Item2, one.Value))],
        };
        node = GapDetector.CountUnloaded(node, Read);
        if (settings.MessageId == MessageIdMode.Content) node = LogSummary.Load(node, settings.SeenMaxOrigins, Read);
        if (TopicRules.Of(settings) is not { BufferRules.Count: > 0 } topics) return node;
        var maxIds = settings.MessageId == MessageIdMode.Sequence ? 0 : settings.SeenMaxCount;
        var buffers = new TopicBufferRestorer(topics, settings.Capacity, settings.CapacityBytes, maxIds, node.Recent);
        for (var position = start - 1; position >= _first; position--)
            if (_messages[(int)position] is { } message) buffers.Add(Read(position, [message])[0]);
        return buffers.AddTo(node);
    }

    public StoreExtentAndSize Write(WriteBatch writeBatch)
    {
        // Commit the subscriptions' offsets before retention deletes anything, so that messages that a subscription has
        // handled do not count as missed.
        var before = new Dictionary<(string, string?), long>(_missed);
        foreach (var place in writeBatch.Subscribers)
        {
            ArgumentNullException.ThrowIfNull(place.Name); // as the SQLite store does
            var key = (place.Name, place.Topic);
            // Messages that retention deleted at or after this position already count as missed by the subscription.
            // Deletions before it were not counted, because the subscription was unknown or had a higher offset at the
            // time.
            var counted = _subscribers.TryGetValue(key, out var earlier) ? Math.Min(earlier.Position, _first) : _first;
            if (place.UsedTicks == 0) _subscribers.Remove(key);
            else _subscribers[key] = place;
            if (place.UsedTicks == 0 || place.Position >= _first)
            {
                _missed.Remove(key);
                before.Remove(key);
            }
            else if (place.Position < counted)
            {
                _missed[key] = _missed.GetValueOrDefault(key) + counted - place.Position;
            }
        }
        _deadLetters.Write(writeBatch);
        if (Next < writeBatch.From - writeBatch.Unstored) _lostBefore = writeBatch.From - writeBatch.Unstored;
        for (var lost = writeBatch.From - writeBatch.Unstored; Next < writeBatch.From; _messages.Add(null))
            if (Next < lost) _lost.Add(Next);
        foreach (var message in writeBatch.Messages)
        {
            if (message.Position < Next) continue;
            while (Next < message.Position) _messages.Add(null);
            _messages.Add(message);
            _bytes += message.AccountedSize;
        }
        while (Next < writeBatch.End) _messages.Add(null);
        _retentionClock.Advance(writeBatch.At);
        _retentionClock.Record(Next, retainFor);
        var expired = Math.Min(_retentionClock.OlderThan(retainFor), Next - _startupCount);
        for (var next = _first; next < Next; next++)
        {
            var isLost = _lost.Contains(next);
            if (_messages[(int)next] is null && !isLost) continue;
            if (!isLost && next >= expired && Next - next <= retainCount + _startupCount) break;
            if (_messages[(int)next] is { } deleted) RecordMissed(deleted);
            _bytes -= _messages[(int)next]?.AccountedSize ?? 0;
            _first = next + 1;
        }
        if (writeBatch.ReplacesAllKeys) _keys.Clear();
        // Apply key deletions before key writes, because a key may have been deleted and then set again in one batch.
        foreach (var name in writeBatch.DeletedKeys) _keys.Remove(Encoding.Latin1.GetString(name));
        foreach (var removal in writeBatch.EvictedTombstones) _evictedTombstones[removal.Key] = removal;
        foreach (var key in writeBatch.Keys) _keys[Encoding.Latin1.GetString(key.Name)] = key;
        foreach (var origin in writeBatch.Origins)
        {
            _origins.Remove(origin.Origin);
            _origins.Add(origin.Origin, origin);
        }
        if (writeBatch.Messages.Count > 0 && (_epochs.Count == 0 || _epochs[^1] != writeBatch.Epoch))
            _epochs.Add(writeBatch.Epoch);
        foreach (var place in writeBatch.Checkpoints)
        {
            _checkpoints.Remove(place.Log);
            _checkpoints.Add(place.Log, place);
        }
        _progress = writeBatch.Progress ?? _progress;
        _peerPositions = writeBatch.PeerPositions ?? _peerPositions;
        _resumePoints = writeBatch.ResumePoints ?? _resumePoints;
        _departure = writeBatch.Departure ?? _departure;
        (_ageClock, _summary) = (writeBatch.AgeClock ?? _ageClock, writeBatch.SummarySnapshot ?? _summary);
        var marks = writeBatch.KeyWatermarks;
        _watermarks = new KeyVersionWatermarks(
            Math.Max(_watermarks.Changes, marks.Changes), Math.Max(_watermarks.EvictedUpTo, marks.EvictedUpTo),
            Math.Max(_watermarks.FarEvictedUpTo, marks.FarEvictedUpTo), Math.Max(_watermarks.Highest, marks.Highest));
        return State with
        {
            Missed =
            [
                .. _missed.Select(one => new SubscriptionMissedMessageCount(
                    one.Key.Item1, one.Key.Item2, one.Value - before.GetValueOrDefault(one.Key)))
                    .Where(one => one.Count > 0),
            ],
        };
    }

    private void RecordMissed(FloodMessage deleted)
    {
        foreach (var (key, place) in _subscribers)
            if (place.Position <= deleted.Position && (place.Topic is null || place.Topic == deleted.Topic))
                _missed[key] = _missed.GetValueOrDefault(key) + 1;
    }

    public LogRangePage Read(LogRangeQuery query)
    {
        if (query.DeadLetters is not null) return _deadLetters.Read(query);
        var before = Math.Min(query.Before, Next);
        // Skip messages that retention has deleted, but never past the end of the queried range. The node may still
        // have the messages after that range in memory.
        var first = Math.Max(query.From, Math.Min(_first, before));
        var next = first;
        for (; next < before && _messages[(int)next] is null; next++)
            if (_lost.Contains(next)) first++;
        if (next >= before)
        {
            return new LogRangePage(
                query.From < Next ? first : query.Before, query.From < Next ? before : query.Before);
        }
        var (bytes, announced, runs) = (0L, new MemoryStream(), new List<(long, int)>());
        List<FloodMessage> found = [];
        for (var isNext = false; next < before && !_lost.Contains(next) && bytes < query.MaxBytes;)
        {
            if (_messages[(int)next] is not { } message)
            {
                (isNext, next) = (false, next + 1);
                continue;
            }
            if (!isNext) runs.Add((next, (int)announced.Length / LinkRecord.AnnouncementSize));
            isNext = true;
            next++;
            if (query.IdsOnly)
            {
                var id = new byte[LinkRecord.AnnouncementSize];
                LinkRecord.WriteAnnouncement(message, id);
                announced.Write(id);
                bytes += id.Length;
                continue;
            }
            var isOfTopic = query.Topic is null
                || (message.Header is not null && MessageHeader.TopicOf(message.Header).SequenceEqual(query.Topic));
            if (!isOfTopic || query.Wanted?.Contains(message.Id) == false) continue;
            found.AddRange(Read(message.Position, [message]));
            bytes += message.AccountedSize;
        }
        return new LogRangePage(first, next) { Messages = found, Announcements = announced.ToArray(), Runs = runs };
    }

    /// <summary>Round-trips messages through the storage format, which drops the fields that are not stored.</summary>
    private List<FloodMessage> Read(long first, List<FloodMessage> messages)
    {
        var read = new List<FloodMessage>();
        var writer = s_writer ??= new MessageGroupWriter();
        writer.Begin(first);
        foreach (var message in messages) writer.Add(message);
        var reader = new MessageGroupReader(
            first, writer.Ids, writer.Finish(), first == Deduplication.SeenSet.NoPosition ? [] : null,
            writer.EncodeNumbers());
        while (reader.Next()) read.Add(reader.ToMessage(null));
        return read;
    }
}
