using FloodActors.Wire;

namespace FloodActors.Keys;

/// <content>Values with a time to live (TTL).</content>
internal sealed partial class KeyMap
{
    /// <summary>
    /// The minimum remaining TTL with which a value refutes a provisional tombstone, unless this node has measured it.
    /// <para>
    /// Transit time does not count against the TTL, so a smaller difference does not show that the estimate was wrong.
    /// </para>
    /// </summary>
    internal const long MinRemainingToRefuteMs = 1000;

    private readonly KeyExpiryQueue _expiries = new();

    /// <summary>False only when simulating nodes without TTL support.</summary>
    public bool ExpiresValues { get; set; } = true;

    /// <inheritdoc cref="KeyExpiryQueue.NextAt"/>
    public long NextExpiryAt => ExpiresValues ? _expiries.NextAt : long.MaxValue;

    /// <summary>Expires a value immediately if it is still the key's current value. Returns true on success.</summary>
    public bool Expire(string topic, string key, in MessageId value) =>
        _table.Find(topic, key) is { IsRemoved: false } entry
            && ExpiryTombstones.IsSameWrite(value, entry.Message.Id) && _expiries.Expire(entry);

    /// <summary>
    /// Replaces the next expired value with a tombstone. Returns its entry, or null if no value has expired.
    /// </summary>
    public KeyEntry? ExpireNext(MonotonicAndWallTime at)
    {
        if (_expiries.NextExpired(at) is not { } entry) return null;
        var (version, author) = entry.HasEstimatedAge
            ? (entry.Version, ExpiryTombstones.NextAuthorOf(entry.Message.Author))
            : (entry.Version + 1, ExpiryTombstones.FinalAuthorOf(entry.Message.Author));
        if (version >= MessageHeader.MaxVersion) return null;
        // Count the value as lost, so that a disconnected peer that cannot refute the tombstone sends the value again.
        if (entry.HasEstimatedAge) CountLost();
        entry.HasEstimatedAge = false;
        var tombstone = Message(
            PayloadKind.Bytes, default, author, bringsOrigin: false, from: null, hops: 0, at,
            MessageHeader.CreateTombstone(entry.Message.Header, version), version);
        return _table.Store(entry, tombstone, version);
    }

    /// <summary>
    /// Reissues a local value if a newer record is its premature provisional tombstone, or is another node's reissue of
    /// it. Only the id changes; the value keeps its deadline and its source. Returns false for any other record.
    /// </summary>
    public bool TryReissue(KeyEntry entry, in ReceivedRecord newer, long now)
    {
        var version = MessageHeader.VersionOf(newer.Header.Span, out var removes);
        if (!ExpiresValues || _expiries.RemainingMs(entry, now) is not { } remaining
            || !ExpiryTombstones.IsSameWrite(entry.Message.Id, IdOf(newer))
            || (removes && entry.HasEstimatedAge && remaining < MinRemainingToRefuteMs))
            return false;
        var author = entry.Message.Author with { Incarnation = newer.Author.Incarnation };
        var (setAt, rewrites) = (entry.SetAt, entry.Rewrites);
        var reissued = entry.Message.WithAuthor(removes ? ExpiryTombstones.NextAuthorOf(author) : author);
        if (_table.Store(entry, reissued, version) is null) return false;
        (entry.SetAt, entry.Rewrites) = (setAt, rewrites);
        return true;
    }

    /// <summary>
    /// Returns true if a received value shows that the local provisional tombstone of that value was premature.
    /// </summary>
    public static bool Refutes(in ReceivedRecord value, KeyEntry tombstone)
    {
        var header = value.Header.Span;
        return tombstone.IsRemoved && !ExpiryTombstones.IsExpiry(header)
            && ExpiryTombstones.IsSameWrite(IdOf(value), tombstone.Message.Id)
            && MessageHeader.LifetimeOf(header) - ElapsedTimeToLive.Of(header).Ms >= MinRemainingToRefuteMs;
    }

    /// <summary>
    /// Returns the message to send to a peer for a key. For a value with a TTL, the header is updated with the time
    /// that has already elapsed.
    /// </summary>
    public FloodMessage ToSend(KeyEntry entry, long now)
    {
        var message = entry.Message;
        if (!ExpiresValues || _expiries.RemainingMs(entry, now) is not { } remaining) return message;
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
        if (!ExpiresValues || _expiries.RemainingMs(entry, now) is not { } remaining) return false;
        var version = MessageHeader.VersionOf(received.Header.Span, out _);
        if (!entry.HasVersion(version, received.Author.Incarnation))
            return ExpiryTombstones.IsLegacyOf(entry, version, received.Author) && remaining >= MinRemainingToRefuteMs;
        var age = ElapsedTimeToLive.Of(received.Header.Span);
        if (age.IsEstimate) return !entry.HasEstimatedAge;
        if (entry.HasEstimatedAge) _expiries.Track(entry, now, age);
        return false;
    }
}
