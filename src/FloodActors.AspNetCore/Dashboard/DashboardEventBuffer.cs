using FloodActors.Hosting.Admin;

namespace FloodActors.AspNetCore;

/// <summary>
/// Buffers recent events for the dashboard, and counts the messages of each publishing node. A single subscription
/// serves all clients. Each client keeps a position in the buffer, so a slow client skips events and uses no extra
/// memory.
/// </summary>
internal sealed class DashboardEventBuffer(TimeProvider time)
{
    /// <summary>The number of events retained, which is the number that the dashboard shows.</summary>
    public const int MaxEvents = 200;

    /// <summary>
    /// The limit on the total size of the retained payloads. The newest payload is kept even if it exceeds the limit.
    /// </summary>
    public const int MaxBytes = 1 << 20;

    /// <summary>
    /// The maximum number of publishing nodes (origins) that get their own message counter. The limit is needed because
    /// a peer can invent any number of publisher names.
    /// </summary>
    public const int MaxOrigins = 50;

    /// <summary>
    /// How long a publishing node must be idle before its message counter may be given to another node.
    /// </summary>
    private static readonly TimeSpan OriginIdleTime = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private readonly Queue<FloodEvent> _events = new();
    private readonly Dictionary<string, (long Messages, long LastAt)> _origins = [];
    private readonly RecentKeyValueCache _values = new();
    private readonly long _startedAt = time.GetTimestamp();
    private long _first;
    private long _bytes;
    private long _others;

    public void Add(FloodEvent floodEvent)
    {
        lock (_gate)
        {
            var message = EventView.MessageOf(floodEvent);
            // Count only messages received since this feed started, because replayed messages are not current traffic.
            // The start time is computed as now minus the elapsed time, so that it follows the wall clock if that is
            // set back.
            if (message?.Received >= time.GetUtcNow() - time.GetElapsedTime(_startedAt)) Count(message.Origin);
            if (message?.Key is not null) _values.Set(message);
            _events.Enqueue(floodEvent);
            _bytes += message?.Body.Length ?? 0;
            while (_events.Count > MaxEvents || (_bytes > MaxBytes && _events.Count > 1))
            {
                _bytes -= EventView.MessageOf(_events.Dequeue())?.Body.Length ?? 0;
                _first++;
            }
        }
    }

    /// <summary>Returns the retained events after a position, and advances the position.</summary>
    /// <param name="position">0 for a new client.</param>
    /// <param name="skipped">The number of events that were discarded before the client read them.</param>
    public FloodEvent[] ReadEvents(ref long position, out long skipped)
    {
        lock (_gate)
        {
            skipped = Math.Max(0, _first - position);
            var skip = (int)Math.Max(0, position - _first);
            position = _first + _events.Count;
            return [.. _events.Skip(skip)];
        }
    }

    /// <summary>Returns the keyed values that changed after a position, and advances the position.</summary>
    /// <param name="position">0 for a new client.</param>
    public FloodMessage[] ReadValues(ref long position)
    {
        lock (_gate) return _values.ReadChanges(ref position);
    }

    /// <summary>Returns each publishing node's message count since the first dashboard client connected.</summary>
    /// <param name="others">The total for the publishing nodes that have no counter of their own.</param>
    public KeyValuePair<string, long>[] Origins(out long others)
    {
        lock (_gate)
        {
            others = _others;
            return [.. _origins.Select(origin => KeyValuePair.Create(origin.Key, origin.Value.Messages))];
        }
    }

    private void Count(string origin)
    {
        var now = time.GetTimestamp();
        if (!_origins.TryGetValue(origin, out var count) && _origins.Count == MaxOrigins)
        {
            var (name, silent) = _origins.MinBy(other => other.Value.LastAt);
            if (time.GetElapsedTime(silent.LastAt, now) < OriginIdleTime)
            {
                _others++;
                return;
            }
            _origins.Remove(name);
            _others += silent.Messages;
        }
        _origins[origin] = (count.Messages + 1, now);
    }
}
