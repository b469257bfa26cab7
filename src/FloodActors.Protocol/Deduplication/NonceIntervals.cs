using System.Runtime.InteropServices;

namespace FloodActors.Deduplication;

/// <summary>
/// Remembers at least the last <c>minCount</c> nonces that were added. An origin takes its nonces from a counter, so
/// they usually form one interval.
/// </summary>
/// <remarks>
/// The set never contains a nonce that was not added: at a limit, it declines the nonce instead of closing a gap. It
/// forgets by discarding the older of two generations, each of which takes less than 1 MiB.
/// </remarks>
internal sealed class NonceIntervals(long minCount, ulong salt)
{
    /// <summary>The limit on the intervals of all origins in one generation.</summary>
    internal const int MaxIntervals = 8192;

    /// <summary>Keeps an origin with scattered nonces from using up <see cref="MaxIntervals"/>.</summary>
    internal const int MaxIntervalsPerOrigin = 1024;

    // Peers choose the origins, so the keys use the salted hash of message ids.
    private Dictionary<MessageId, IntervalSet> _current = new(new SaltedMessageIdHasher.SaltedMessageIdComparer(salt));
    private Dictionary<MessageId, IntervalSet> _previous = [];
    private long _nonceCount; // of the current generation, including declined nonces
    private int _intervalCount;

    public bool Contains(ulong origin, ulong nonce) =>
        (_current.TryGetValue(KeyOf(origin), out var set) && set.Contains(nonce))
        || (_previous.TryGetValue(KeyOf(origin), out set) && set.Contains(nonce));

    /// <summary>Adds a nonce. Returns false if there is no room for it.</summary>
    public bool TryAdd(ulong origin, ulong nonce)
    {
        if (++_nonceCount > minCount)
            (_previous, _current, _nonceCount, _intervalCount) = (_current, new(_current.Comparer), 1, 0);
        if (_intervalCount >= MaxIntervals) return false;
        ref var set = ref CollectionsMarshal.GetValueRefOrAddDefault(_current, KeyOf(origin), out var exists);
        var before = exists ? set.Count : 0;
        if (before >= MaxIntervalsPerOrigin) return false;
        if (!exists) set = new IntervalSet(nonce);
        else if (!set.Contains(nonce)) set.Add(nonce, MaxIntervalsPerOrigin);
        _intervalCount += set.Count - before;
        return true;
    }

    private static MessageId KeyOf(ulong origin) => new(origin, 0);
}
