using FloodActors.Wire;

namespace FloodActors.Keys;

/// <content>Values with a time to live (TTL).</content>
internal sealed partial class KeyMap
{
    /// <summary>
    /// The minimum remaining TTL that proves another node's expiry premature, when the remaining TTL is an estimate or
    /// comes from a peer. Transit time does not count against the TTL, and explains a smaller difference.
    /// </summary>
    internal const long MinRemainingToRefuteMs = 1000;

    private readonly KeyExpiryQueue _expiries = new();

    /// <summary>Called with the tombstone of each value that this node expires. Used by the simulator.</summary>
    public Action<FloodMessage>? Expired { get; set; }

    /// <inheritdoc cref="KeyExpiryQueue.NextAt"/>
    public long NextExpiryAt => _expiries.NextAt;

    /// <summary>Expires a value immediately if it is still the key's current value. Returns true on success.</summary>
    public bool Expire(string topic, string key, in MessageId value) =>
        _table.Find(topic, key) is { IsRemoved: false } entry
            && ValueReissues.IsSameWrite(value, entry.Message.Id) && _expiries.Expire(entry);

    /// <summary>
    /// Replaces the next expired value with a tombstone. Returns its entry, or null if no value has expired.
    /// </summary>
    public KeyEntry? ExpireNext(MonotonicAndWallTime at)
    {
        if (_expiries.NextExpired(at) is not { } entry) return null;
        var (version, author) = entry.HasEstimatedAge
            ? (entry.Version, ExpiryTombstones.ProvisionalAuthorOf(entry.Message.Author))
            : (entry.Version + 1, ExpiryTombstones.FinalAuthorOf(entry.Message.Author));
        if (version >= MessageHeader.MaxVersion) return null;
        entry.HasEstimatedAge = false;
        var tombstone = Message(
            PayloadKind.Bytes, default, author, bringsOrigin: false, from: null, hops: 0, at,
            MessageHeader.CreateTombstone(entry.Message.Header, version), version);
        var stored = _table.Store(entry, tombstone, version);
        if (stored is not null) Expired?.Invoke(tombstone);
        return stored;
    }

    /// <summary>
    /// Returns true if a newer record must not replace the entry's value, but causes a reissue of that value. The
    /// record is then either a premature provisional tombstone, or another node's reissue of the same value.
    /// </summary>
    public bool NeedsReissue(KeyEntry entry, in ReceivedRecord newer, long now) =>
        ValueReissues.IsSameWrite(entry.Message.Id, IdOf(newer))
            && _expiries.RemainingMs(entry, now) is { } remaining
            && (!IsRemoval(newer) || !entry.HasEstimatedAge || remaining >= MinRemainingToRefuteMs);

    /// <summary>
    /// Reissues the entry's value in response to a record for which <see cref="NeedsReissue"/> is true. The value keeps
    /// its deadline and its source. Returns false if the key quota refuses the value.
    /// </summary>
    public bool TryReissue(KeyEntry entry, in ReceivedRecord newer)
    {
        var (value, setAt, rewrites) = (entry.Message, entry.SetAt, entry.Rewrites);
        var author = value.Author with { Incarnation = newer.Author.Incarnation };
        var reissued = value.WithAuthor(IsRemoval(newer) ? ValueReissues.AuthorAfter(author) : author);
        if (_table.Store(entry, reissued, entry.Version) is null) return false;
        (entry.SetAt, entry.Rewrites) = (setAt, rewrites);
        return true;
    }

    /// <summary>
    /// Returns the message to send to a peer for a key. For a value with a TTL, the header is updated with the time
    /// that has already elapsed.
    /// </summary>
    public FloodMessage ToSend(KeyEntry entry, long now)
    {
        var message = entry.Message;
        if (_expiries.RemainingMs(entry, now) is not { } remaining) return message;
        var elapsed = MessageHeader.LifetimeOf(message.Header) - remaining;
        var received = ElapsedTimeToLive.Of(message.Header);
        if (received.IsEstimate == entry.HasEstimatedAge && elapsed - received.Ms is 0 or 1) return message;
        // Subtract 1 ms so that the age is never overstated: the clock has a resolution of whole milliseconds.
        var age = new ElapsedTimeToLive(Math.Max(0, elapsed - 1), entry.HasEstimatedAge);
        return new FloodMessage(
            message.Id, message.Kind, message.Encoded, message.Author, message.Position, message.ReceivedTicks,
            message.From, message.Hops, decoder)
        {
            Header = age.WriteTo(message.Header),
        };
    }

    /// <summary>
    /// Compares the TTL deadline of a key with a peer's, when the peer's value is not newer than the local one.
    /// <para>If the local deadline is an estimate and the peer's is measured, the peer's is adopted.</para>
    /// </summary>
    /// <param name="entry">The key.</param>
    /// <param name="received">The peer's value or tombstone.</param>
    /// <param name="now">The monotonic time in milliseconds.</param>
    /// <returns>True if the local value should be sent to the peer, to correct the peer's estimate.</returns>
    public bool ReconcileAge(KeyEntry entry, in ReceivedRecord received, long now)
    {
        if (_expiries.RemainingMs(entry, now) is not { } remaining) return false;
        var version = MessageHeader.VersionOf(received.Header.Span, out _);
        if (!entry.HasVersion(version, received.Author.Incarnation))
            return ExpiryTombstones.IsLegacyOf(entry, version, received.Author) && remaining >= MinRemainingToRefuteMs;
        var age = ElapsedTimeToLive.Of(received.Header.Span);
        if (age.IsEstimate) return !entry.HasEstimatedAge;
        if (entry.HasEstimatedAge) _expiries.Track(entry, now, age);
        return false;
    }

    private static bool IsRemoval(in ReceivedRecord record) => MessageHeader.IsRemoval(record.Header.Span);
}
