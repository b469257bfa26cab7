namespace FloodActors.Storage;

/// <summary>
/// Estimates <see cref="FloodMessage.PublishedAtMs"/> for messages that are read back from the store, which does not
/// persist that value.
/// <para>
/// The index maps log positions to an upper bound of the publish time. Older entries are thinned out to bound its size,
/// so the error grows with a message's age.
/// </para>
/// <para>
/// Messages of earlier runs are dated by their receive time, because only the wall clock can measure the downtime.
/// </para>
/// </summary>
/// <param name="restoredEnd">The end of the log that was in the store when the node started.</param>
internal sealed class PublishTimeIndex(long restoredEnd)
{
    private const int MaxEntries = 512;

    // Each entry states that no message between the previous entry and position End was published after AtMs.
    private readonly List<(long End, long AtMs)> _entries = [];

    /// <summary>A lower bound for the node's start on the clock of the stored receive times, in UTC ticks.</summary>
    public long StartTicks { get; set; }

    /// <summary>Records the messages of one write to the store.</summary>
    public void Add(IReadOnlyList<FloodMessage> messages)
    {
        var earlierEntries = _entries.Count;
        foreach (var message in messages)
        {
            var (end, atMs) = _entries.Count > 0 ? _entries[^1] : (restoredEnd, 0);
            if (message.Position < end) continue;
            // History from before this node's start has entries of its own, even if it arrives among new messages.
            var extends = message.PublishedBeforeStart ? atMs < 0 : atMs >= 0 && _entries.Count > earlierEntries;
            if (extends) _entries[^1] = (message.Position + 1, Math.Max(atMs, message.PublishedAtMs));
            else _entries.Add((message.Position + 1, message.PublishedAtMs));
        }
        while (_entries.Count >= MaxEntries)
        {
            for (var i = MaxEntries / 2; i > 0; i -= 2)
            {
                _entries[i + 1] = (_entries[i + 1].End, Math.Max(_entries[i].AtMs, _entries[i + 1].AtMs));
                _entries.RemoveAt(i);
            }
        }
    }

    /// <summary>Sets the publish times of messages that were read from the store.</summary>
    /// <param name="messages">The messages, in the order of the log.</param>
    /// <param name="uptimeMs">The node's current uptime, used as the publish time of messages that are not indexed
    /// yet.</param>
    public void Apply(IEnumerable<FloodMessage> messages, long uptimeMs)
    {
        var i = 0;
        foreach (var message in messages)
        {
            while (i < _entries.Count && _entries[i].End <= message.Position) i++;
            message.PublishedAtMs = message.Position < restoredEnd
                ? Math.Min(-1, ((message.ReceivedTicks - StartTicks) / TimeSpan.TicksPerMillisecond) + 1)
                : i < _entries.Count ? _entries[i].AtMs : uptimeMs;
        }
    }
}
