namespace FloodActors.Subscriptions;

/// <summary>
/// A sampled index of the log positions of a topic's undelivered messages. It counts how many messages a subscriber has
/// missed even after they have left memory, and its size is bounded.
/// </summary>
internal sealed class TopicBacklogIndex
{
    /// <summary>
    /// When the index reaches this many samples, every second sample is dropped. Message counts may then be about 0.1%
    /// too high.
    /// </summary>
    private const int MaxSamples = 4096;

    private const int TrimThreshold = 16;

    // The first messages need no samples while their positions are consecutive, as they are in a burst on one topic.
    private (long From, long Before) _prefix;

    // In each sample, Count is the number of the topic's messages after the prefix, up to and including Position.
    private List<(long Position, long Count)> _samples = [];
    private long _count;
    private long _step = 1; // messages per sample; a power of two

    /// <summary>The first position that the index covers.</summary>
    public long From { get; private set; }

    /// <summary>Clears the index and starts it at a position.</summary>
    public void Begin(long from)
    {
        (From, _prefix, _count, _step) = (from, default, 0, 1);
        if (_samples.Capacity > TrimThreshold) _samples = [];
        _samples.Clear();
    }

    public void Add(long position)
    {
        if (_prefix.Before == 0) _prefix = (position, position);
        if (position == _prefix.Before)
        {
            _prefix.Before++;
            return;
        }
        if ((++_count & (_step - 1)) != 0) return;
        if (_samples.Count == MaxSamples) (_samples, _step) = ([.. _samples.Where((_, i) => i % 2 == 1)], 2 * _step);
        _samples.Add((position, _count));
    }

    /// <summary>
    /// Returns the first position, at or after this one, that may hold one of the topic's messages. The index skips
    /// positions only while it has a sample for every message.
    /// </summary>
    public long NextCandidate(long position) => _step > 1 || position < From ? position
        : position < _prefix.Before ? Math.Max(position, _prefix.From)
        : IndexOf(position) is var next && next < _samples.Count ? _samples[next].Position : long.MaxValue;

    /// <summary>Counts the messages in a half-open range of positions.</summary>
    public long Count(long from, long before)
    {
        var (first, end) = (IndexOf(from), IndexOf(before));
        var earlier = first > 0 ? _samples[first - 1].Count : 0;
        var inPrefix = Math.Max(0, Math.Min(before, _prefix.Before) - Math.Max(from, _prefix.From));
        if (before <= _prefix.Before) return inPrefix;
        return inPrefix + (end < _samples.Count ? _samples[end].Count - 1 : _count) - earlier;
    }

    /// <summary>The index of the first sample at or after a position.</summary>
    private int IndexOf(long position)
    {
        var (low, high) = (0, _samples.Count);
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (_samples[middle].Position < position) low = middle + 1;
            else high = middle;
        }
        return low;
    }
}
