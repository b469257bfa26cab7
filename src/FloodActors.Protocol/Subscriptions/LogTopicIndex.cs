using FloodActors.Log;

namespace FloodActors.Subscriptions;

/// <summary>
/// A temporary index of the in-memory log by topic. Subscribers that start or stop together share one scan of the log.
/// </summary>
internal sealed class LogTopicIndex(FloodLog log)
{
    private readonly Dictionary<byte[], List<long>> _positions = new(Utf8NameComparer.Comparer);
    private long _end;

    /// <summary>Returns the positions of a topic's messages in the shared log, starting at a position.</summary>
    public IEnumerable<long> PositionsOf(byte[] topic, long from)
    {
        if (from >= log.Next) return [];
        var byName = _positions.GetAlternateLookup<ReadOnlySpan<byte>>();
        for (_end = Math.Max(_end, log.First); _end < log.Next; _end++)
        {
            var name = MessageHeader.TopicOf(log.HeaderOf(_end));
            if (!byName.TryGetValue(name, out var ofName)) byName[name] = ofName = [];
            ofName.Add(_end);
        }
        if (!_positions.TryGetValue(topic, out var positions)) return [];
        var first = positions.BinarySearch(Math.Max(from, log.First));
        return positions.Skip(first < 0 ? ~first : first);
    }
}
