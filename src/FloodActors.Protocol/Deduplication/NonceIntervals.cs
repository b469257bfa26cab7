using System.Runtime.CompilerServices;

namespace FloodActors.Deduplication;

/// <summary>
/// Remembers at least the last <c>minCount</c> nonces that were added. An origin takes its nonces from a counter, so
/// they usually form one interval.
/// </summary>
/// <remarks>
/// The set never contains a nonce that was not added: at a limit, it declines the nonce instead of closing a gap. It
/// forgets by discarding the older of two generations, each of which takes about 1 MiB at most.
/// </remarks>
internal sealed class NonceIntervals(long minCount, ulong salt)
{
    /// <summary>The limit on the intervals of all origins in one generation.</summary>
    internal const int MaxIntervals = 8192;

    /// <summary>Keeps an origin with scattered nonces from using up <see cref="MaxIntervals"/>.</summary>
    internal const int MaxIntervalsPerOrigin = 1024;

    // Peers choose the origins, so the keys use the salted hash of message ids.
    private Dictionary<MessageId, StrongBox<IntervalSet>> _current =
        new(new SaltedMessageIdHasher.SaltedMessageIdComparer(salt));
    private Dictionary<MessageId, StrongBox<IntervalSet>> _previous = [];
    private (ulong Origin, StrongBox<IntervalSet>? Set) _latest; // consecutive messages usually share their origin
    private long _nonceCount; // of the current generation, including declined nonces
    private int _intervalCount;

    public bool Contains(ulong origin, ulong nonce) =>
        (_current.TryGetValue(KeyOf(origin), out var set) && set.Value.Contains(nonce))
        || (_previous.TryGetValue(KeyOf(origin), out set) && set.Value.Contains(nonce));

    /// <summary>Adds a nonce. Returns false if there is no room for it.</summary>
    public bool TryAdd(ulong origin, ulong nonce)
    {
        if (++_nonceCount > minCount) BeginGeneration();
        if (_intervalCount >= MaxIntervals) return false;
        if (_latest.Set is null || _latest.Origin != origin)
            _latest = (origin, _current.GetValueOrDefault(KeyOf(origin)));
        if (_latest.Set is null)
        {
            _current.Add(KeyOf(origin), new StrongBox<IntervalSet>(new IntervalSet(nonce)));
            _intervalCount++;
            return true;
        }
        ref var set = ref _latest.Set.Value;
        var before = set.Count;
        if (before >= MaxIntervalsPerOrigin) return false;
        if (!set.Contains(nonce)) set.Add(nonce, MaxIntervalsPerOrigin);
        _intervalCount += set.Count - before;
        return true;
    }

    private void BeginGeneration()
    {
        (_previous, _current) = (_current, new(_current.Comparer));
        (_latest, _nonceCount, _intervalCount) = (default, 1, 0);
    }

    private static MessageId KeyOf(ulong origin) => new(origin, 0);
}
