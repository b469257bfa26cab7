using System.Text;

namespace FloodActors.Diagnostics;

/// <summary>The messages of one topic since the node started. The name is empty for messages without a topic.</summary>
internal readonly record struct TopicTraffic(string Topic, long Messages, double PerSecond, long LastTicks);

/// <summary>
/// Counts the application's messages and map values by topic, on the node's thread. Only a topic's first message
/// allocates, and times come from the messages, so counting reads no clock.
/// </summary>
/// <param name="onNewTopic">Called when a topic enters the table.</param>
internal sealed class TopicCounters(Action<string> onNewTopic)
{
    /// <summary>Bounds the memory of an application that has a topic for each user or request.</summary>
    public const int MaxTopics = 10_000;

    private const long RateIntervalMs = 5000;

    /// <summary>A full table evicts the topics that have been idle for this long.</summary>
    private const long EvictionIdleMs = 600_000;

    private readonly Dictionary<byte[], Counter>.AlternateLookup<ReadOnlySpan<byte>> _topics =
        new Dictionary<byte[], Counter>(Utf8NameComparer.Comparer).GetAlternateLookup<ReadOnlySpan<byte>>();

    private Counter? _latest; // consecutive messages often share their topic
    private long _sampledAtMs;

    /// <summary>The application's log messages that this node has published.</summary>
    public long Published { get; private set; }

    /// <summary>The application's log messages that came from peers.</summary>
    public long Received { get; private set; }

    /// <summary>The messages of the topics that did not fit in the table, or were evicted from it.</summary>
    public long Untracked { get; private set; }

    private Dictionary<byte[], Counter>.ValueCollection Counters => _topics.Dictionary.Values;

    public void Count(FloodMessage message)
    {
        var topic = MessageHeader.TopicOf(message.Header);
        if (_latest is not { } counter || !topic.SequenceEqual(counter.Utf8Name))
        {
            if (ReservedTopics.Has(message.Header)) return;
            counter = _latest = FindOrAdd(topic);
        }
        if (counter is null) Untracked++;
        else (counter.Messages, counter.LastTicks) = (counter.Messages + 1, message.ReceivedTicks);
        if (message.Position < 0) return;
        if (message.IsOwn) Published++;
        else Received++;
    }

    /// <summary>Updates the rates once in each interval, and makes space in a full table.</summary>
    /// <param name="uptimeMs">The monotonic time since the node started.</param>
    public void Sample(long uptimeMs)
    {
        var elapsedMs = uptimeMs - _sampledAtMs;
        if (elapsedMs < RateIntervalMs) return;
        (_sampledAtMs, _latest) = (uptimeMs, null);
        var isFull = Counters.Count == MaxTopics;
        foreach (var counter in Counters)
        {
            counter.PerSecond = (counter.Messages - counter.SampledMessages) * 1000.0 / elapsedMs;
            counter.SampledMessages = counter.Messages;
            if (counter.PerSecond > 0) counter.ActiveAtMs = uptimeMs;
            if (!isFull || uptimeMs - counter.ActiveAtMs < EvictionIdleMs) continue;
            _topics.Remove(counter.Utf8Name);
            Untracked += counter.Messages;
        }
    }

    public TopicTraffic[] Snapshot() =>
        [.. Counters.Select(one => new TopicTraffic(one.Name, one.Messages, one.PerSecond, one.LastTicks))];

    private Counter? FindOrAdd(ReadOnlySpan<byte> topic)
    {
        if (_topics.TryGetValue(topic, out var counter)) return counter;
        if (Counters.Count == MaxTopics) return null;
        counter = new Counter(topic.ToArray(), Encoding.UTF8.GetString(topic));
        _topics.Dictionary.Add(counter.Utf8Name, counter);
        onNewTopic(counter.Name);
        return counter;
    }

    private sealed record Counter(byte[] Utf8Name, string Name)
    {
        public long Messages { get; set; }

        public long LastTicks { get; set; }

        public long SampledMessages { get; set; }

        public double PerSecond { get; set; }

        public long ActiveAtMs { get; set; }
    }
}
