using System.Collections;
using System.Text;
using FloodActors.Deduplication;
using FloodActors.Log;
using FloodActors.Storage;
using FloodActors.Wire;

namespace FloodActors.Keys;

/// <summary>How a received value or tombstone compares with the local entry.</summary>
internal enum KeyComparison : byte
{
    /// <summary>The received value supersedes the local entry.</summary>
    Newer,

    /// <summary>The received value is already present.</summary>
    Same,

    /// <summary>The local entry supersedes the received value.</summary>
    Older,

    /// <summary>
    /// The update is ignored. It is either a value that this node rejected earlier, or a tombstone that is no newer
    /// than the tombstones already evicted.
    /// </summary>
    Ignored,

    /// <summary>The value names this node as its author, but this node never issued its version.</summary>
    Forged,
}

/// <summary>The result of merging a received value.</summary>
/// <param name="Entry">The key's entry; null if the quota is exhausted.</param>
/// <param name="IsOwn">True if the local value was rewritten with a version above the received value.</param>
/// <param name="DaysAhead">The author's clock skew in days, if the value overrode a local write.</param>
internal readonly record struct KeyMergeResult(KeyEntry? Entry, bool IsOwn, int DaysAhead);

/// <summary>
/// A replicated last-writer-wins map (a CRDT) that holds the latest value or tombstone of each key. Versions come from
/// a hybrid logical clock and are totally ordered, so maps that receive the same updates converge. See
/// docs/internals/protocol.md.
/// </summary>
/// <remarks>
/// The map is independent of links and the log. Its owner sets local values, merges received values and forwards
/// changed entries; reordering and duplicates are harmless.
/// </remarks>
/// <param name="settings">Provides the quotas.</param>
/// <param name="self">The local node.</param>
/// <param name="isNewer">The version order, normally <see cref="IsNewer"/>.</param>
/// <param name="shared">Provides message timestamps, and receives warnings.</param>
/// <param name="decoder">Decodes payloads when a message is read.</param>
/// <param name="salt">A random hash seed that peers do not know.</param>
internal sealed partial class KeyMap(
    FloodSettings settings, Origin self, Func<long, ulong, KeyEntry, bool> isNewer, SharedNodeContext shared,
    IPayloadDecoder? decoder, ulong salt) : IReadOnlyCollection<KeyEntry>
{
    private static readonly FloodRejection VersionsUsedUp = new(
        RejectReason.KeysFull,
        "The versions of this key have been used up, either deliberately or by a node whose clock is wrong by "
            + "thousands of years: use another key.");

    private readonly KeyTable _table = new(settings, shared, salt);
    private readonly ValidatorRejectedValueCache _rejected = new(settings.KeysMaxCount, salt);

    /// <summary>Called for each evicted tombstone.</summary>
    public Action<KeyEntry>? TombstoneEvicted
    {
        get => _table.TombstoneEvicted;
        set => _table.TombstoneEvicted = value;
    }

    /// <inheritdoc cref="KeyTable.Count"/>
    public int Count => _table.Count;

    /// <inheritdoc cref="KeyTable.UserCount"/>
    public int UserCount => _table.UserCount;

    /// <inheritdoc cref="KeyTable.Bytes"/>
    public long Bytes => _table.Bytes;

    /// <inheritdoc cref="KeyTable.ReservedBytes"/>
    public long ReservedBytes => _table.ReservedBytes;

    /// <inheritdoc cref="KeyTable.DescribeQuota"/>
    public string DescribeQuota(ReadOnlySpan<byte> header) => _table.DescribeQuota(header);

    /// <inheritdoc cref="KeyTable.Topics"/>
    public TopicRules Topics => _table.Topics;

    /// <inheritdoc cref="KeyTable.Changes"/>
    public long Changes => _table.Changes;

    /// <inheritdoc cref="KeyTable.HasSeenGroups"/>
    public bool HasSeenGroups => _table.HasSeenGroups;

    /// <inheritdoc cref="KeyTable.GroupChanges"/>
    public long GroupChanges => _table.GroupChanges;

    /// <inheritdoc cref="KeyTable.GroupsChanged"/>
    public void WatchGroups(Action changed) => _table.GroupsChanged = changed;

    /// <summary>
    /// The number of values and tombstones that could not be retained. Peers may wrongly assume that this node has
    /// them.
    /// </summary>
    public long Lost { get; private set; }

    /// <inheritdoc cref="KeyTable.Releases"/>
    public long Releases => _table.Releases;

    /// <inheritdoc cref="KeyTable.Unsaved"/>
    public UnsavedKeys Unsaved => _table.Unsaved;

    /// <inheritdoc cref="KeyTable.Watermarks"/>
    public KeyVersionWatermarks Watermarks => _table.Watermarks;

    /// <summary>The number of evicted tombstones that were reconstructed for peers.</summary>
    public long ReconstructedTombstones { get; private set; }

    /// <inheritdoc cref="EvictedTombstones.DroppedUpTo"/>
    public long TombstonesDroppedUpTo => _table.Evicted.DroppedUpTo;

    /// <inheritdoc cref="KeyTable.OnPeerDroppedTombstones"/>
    public void OnPeerDroppedTombstones(long version) => _table.OnPeerDroppedTombstones(version);

    /// <summary>
    /// Returns true if a value loaded from the store may have been deleted while this node was offline. That is
    /// possible if the peer has forgotten tombstones from that period.
    /// </summary>
    /// <param name="entry">The value.</param>
    /// <param name="forgotten">
    /// The highest version of a tombstone that the peer has forgotten: its <see cref="TombstonesDroppedUpTo"/>.
    /// </param>
    public bool MayHaveBeenDeleted(KeyEntry entry, long forgotten) =>
        entry is { IsRestored: true, IsRemoved: false } && forgotten > _table.RestoredUpTo
            && entry.Version <= forgotten;

    public int MaxCount => settings.KeysMaxCount;

    /// <inheritdoc cref="KeyTable.IsCrowded"/>
    public bool IsCrowded => _table.IsCrowded;

    /// <inheritdoc cref="KeyTable.Restore"/>
    public void Restore(RecoveredState stored)
    {
        _table.Restore(stored);
        _expiries.Restore(_table.Values);
    }

    /// <summary>
    /// The higher version wins, and the higher incarnation breaks ties. This order is total and identical on all nodes.
    /// </summary>
    public static bool IsNewer(long version, ulong incarnation, KeyEntry present) =>
        version != present.Version
            ? version > present.Version : incarnation > present.Message.Author.Incarnation;

    /// <summary>Returns the id of a received value or tombstone, which consists of its author and version.</summary>
    public static MessageId IdOf(in ReceivedRecord value) =>
        new(value.Author.Incarnation, (ulong)MessageHeader.VersionOf(value.Header.Span, out _));

    /// <summary>Returns the entry for a key, or null if the key is unknown.</summary>
    public KeyEntry? EntryOf(ReadOnlySpan<byte> header) => _table.Find(header);

    /// <inheritdoc cref="EntryOf(ReadOnlySpan{byte})"/>
    public KeyEntry? EntryOf(string topic, string key) => _table.Find(topic, key);

    /// <summary>Returns the latest value of a key, or null if the key has no value.</summary>
    public FloodMessage? LatestOf(string topic, string key) =>
        _table.Find(topic, key) is { IsRemoved: false } entry ? entry.Message : null;

    /// <summary>Returns the latest value of each key in one topic or in all topics, in order of arrival.</summary>
    public FloodMessage[] Latest(string? topic = null)
    {
        var utf8 = topic is null ? null : Encoding.UTF8.GetBytes(topic);
        return
        [
            .. this.Where(entry => !entry.IsRemoved && (utf8 is null || entry.IsInTopic(utf8)))
                .OrderBy(entry => entry.Change).Select(entry => entry.Message),
        ];
    }

    /// <summary>Sets or removes a key locally.</summary>
    /// <param name="request">
    /// The append, whose header names the key. The map takes ownership of the header and the body.
    /// </param>
    /// <param name="at">The current time.</param>
    /// <param name="refusal">The reason for a rejection; null on success.</param>
    /// <returns>The changed entry.</returns>
    public KeyEntry? Set(in AppendRequest request, MonotonicAndWallTime at, out FloodRejection? refusal)
    {
        var header = request.Header!;
        var entry = _table.Find(header);
        var version = NextVersion(entry, header, at);
        if (version >= MessageHeader.MaxVersion)
        {
            refusal = VersionsUsedUp;
            return null;
        }
        MessageHeader.Stamp(header, at.WallTicks);
        entry = Set(entry, request.Kind, request.Body, header, version, at);
        refusal = entry is not null
            ? null
            : new FloodRejection(RejectReason.KeysFull, $"The key quota is full: {DescribeQuota(header)}.");
        return entry;
    }

    /// <summary>
    /// Compares a value or tombstone from another node with the local entry. A newer value can then be merged.
    /// </summary>
    /// <param name="value">The received value, whose header names the key.</param>
    /// <param name="at">The current time.</param>
    /// <param name="present">The key's entry or a reconstructed tombstone; null if there is neither.</param>
    public KeyComparison Compare(in ReceivedRecord value, MonotonicAndWallTime at, out KeyEntry? present)
    {
        var version = MessageHeader.VersionOf(value.Header.Span, out var removes);
        var author = value.Author.Incarnation;
        present = _table.Find(value.Header.Span);
        if (present is not null && !isNewer(version, author, present))
            return present.HasVersion(version, author) ? KeyComparison.Same : KeyComparison.Older;
        if (present is null && !removes
            && _table.FindSupersedingTombstone(value.Header.Span, version, author) is { } tombstone)
        {
            present = ReconstructTombstone(tombstone, value, at);
            return KeyComparison.Older;
        }
        if ((present is null && removes && _table.IsBelowWatermark(value.Header.Span, version))
            || _rejected.Contains(value))
            return KeyComparison.Ignored;
        if (author == self.Incarnation && version > _table.Versions.Highest) return KeyComparison.Forged;
        // Observe the version even if the value is then rejected: other nodes may accept it, and a later local write
        // must supersede it.
        _table.Versions.Observe(version, at);
        return KeyComparison.Newer;
    }

    /// <summary>Merges a value that <see cref="Compare"/> has just reported as newer.</summary>
    /// <param name="value">The received value.</param>
    /// <param name="present">The key's entry, if any.</param>
    /// <param name="from">The id of the sending peer.</param>
    /// <param name="at">The current time.</param>
    public KeyMergeResult Merge(in ReceivedRecord value, KeyEntry? present, string from, MonotonicAndWallTime at)
    {
        var version = MessageHeader.VersionOf(value.Header.Span, out _);
        var overruled = 0;
        if (present?.SetAt is { } since)
        {
            // Do not rewrite the local value in response to its own expiry tombstone, which can look like a write from
            // before this node restarted. The second check covers tombstones in the stores of earlier builds, which
            // omitted the TTL when they reconstructed one.
            var isExpiry = ExpiryTombstones.IsExpiry(value.Header.Span)
                || ExpiryTombstones.IsFinalOf(present, version, value.Author);
            if (!isExpiry && TryRewrite(present, value.Author, version, at))
                return new KeyMergeResult(present, IsOwn: true, 0);
            if (!WasAppendedWithin(value, at, at.Now - since))
                overruled = HybridClock.DaysAhead(version, present.Version, at.Now - since);
        }
        var body = value.OwnsBody ? value.Body : value.Body.ToArray();
        var message = Message(
            value.Kind, body, value.Author, value.BringsOrigin, from, value.Hops, at, value.Header.ToArray(), version);
        var stored = _table.Store(present, message, version);
        if (stored is not null) _expiries.Track(stored, at.Now);
        return new KeyMergeResult(stored, IsOwn: false, overruled);
    }

    /// <summary>
    /// Counts a value or tombstone that this node discarded, although peers may assume that it has it.
    /// </summary>
    public void CountLost() => Lost++;

    /// <summary>Remembers a rejected value so that it is ignored when any peer sends it again.</summary>
    public void Reject(in ReceivedRecord value) => _rejected.Add(value);

    /// <summary>
    /// The number of entries enumerated, assuming that every enumeration completes. Tests use it to check how often the
    /// whole map is scanned.
    /// </summary>
    public long EntriesEnumerated { get; private set; }

    /// <summary>Enumerates all keys, including tombstones, but no scheduled messages.</summary>
    public IEnumerator<KeyEntry> GetEnumerator()
    {
        EntriesEnumerated += Count;
        return _table.Values.GetEnumerator();
    }

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    /// <summary>
    /// Reconstructs an evicted tombstone for a peer that sent an older value. The result matches the tombstone on other
    /// nodes and is not added to the table.
    /// </summary>
    private KeyEntry ReconstructTombstone(
        in EvictedTombstone tombstone, in ReceivedRecord received, MonotonicAndWallTime at)
    {
        var value = received.Header.Span;
        var isProvisional = ValueReissues.IsSameWrite(
            IdOf(received), new MessageId(tombstone.Author.Incarnation, (ulong)tombstone.Version));
        var subject = TopicCodecAndKey.Of(
            MessageHeader.TextOf(MessageHeader.TopicOf(value))!, MessageHeader.TextOf(MessageHeader.CodecOf(value))!);
        var key = MessageHeader.TextOf(MessageHeader.KeyOf(value))!;
        // Give an expiry tombstone a TTL, because the TTL tells the value's author not to override it. The original TTL
        // was not recorded, so use the TTL of the received value.
        subject = isProvisional || ExpiryTombstones.IsShortened(tombstone.Author)
            ? subject.WithKey(key, TimeSpan.FromMilliseconds(Math.Max(1, MessageHeader.LifetimeOf(value))))
            : subject.WithKey(key, removes: true);
        var header = MessageHeader.CreateTombstone(MessageHeader.Create(default, subject), tombstone.Version);
        MessageHeader.Stamp(header, DateTime.UnixEpoch.Ticks + (tombstone.Version * TimeSpan.TicksPerMicrosecond));
        // Count the value as lost, so that the peer sends it again if the link closes before the tombstone arrives.
        CountLost();
        ReconstructedTombstones++;
        return new KeyEntry([])
        {
            Message = Message(
                PayloadKind.Bytes, default, tombstone.Author, bringsOrigin: false, from: null, hops: 0, at, header,
                tombstone.Version),
            Version = tombstone.Version, Change = Changes, IsRemoved = true, IsEvicted = true,
        };
    }

    /// <summary>Issues a version above the key's, or above its evicted tombstone, which peers still remember.</summary>
    private long NextVersion(KeyEntry? entry, ReadOnlySpan<byte> header, MonotonicAndWallTime at) =>
        _table.Versions.Next(entry?.Version ?? _table.FindSupersedingTombstone(header, 0, 0)?.Version ?? 0, at);

    /// <summary>Stores a local value. Returns null if the quota is exhausted.</summary>
    private KeyEntry? Set(
        KeyEntry? entry, PayloadKind kind, ReadOnlyMemory<byte> body, byte[] header, long version,
        MonotonicAndWallTime at)
    {
        MessageHeader.SetVersion(header, version);
        var message = Message(kind, body, self, bringsOrigin: false, from: null, hops: 0, at, header, version);
        if (_table.Store(entry, message, version) is not { } stored) return null;
        stored.SetAt = at.Now;
        _expiries.Track(stored, at.Now);
        return stored;
    }

    /// <summary>
    /// Rewrites a local value with a higher version, so that it supersedes a value that this node wrote before a
    /// restart. The older value can have the higher version if the clock was set back.
    /// <para>The number of rewrites is limited, in case two running nodes have the same name.</para>
    /// </summary>
    private bool TryRewrite(KeyEntry entry, Origin author, long version, MonotonicAndWallTime at)
    {
        if (entry.Rewrites == KeyEntry.MaxRewrites || author.Incarnation == self.Incarnation
            || author.Stream.Length > 0 || author.Name != self.Name)
            return false;
        var (own, times) = (entry.Message, entry.Rewrites);
        var above = _table.Versions.Next(version, at);
        if (above >= MessageHeader.MaxVersion || Set(entry, own.Kind, own.Encoded, [.. own.Header!], above, at) is null)
            return false;
        entry.Rewrites = (byte)(times + 1);
        return true;
    }

    /// <summary>
    /// Returns true if the value's append timestamp is within the last <c>withinMs</c> and is plausible by the local
    /// clock.
    /// <para>
    /// The version is not used for this check, because versions stay ahead long after a wrong clock has been corrected.
    /// </para>
    /// </summary>
    private static bool WasAppendedWithin(in ReceivedRecord value, MonotonicAndWallTime at, long withinMs) =>
        MessageHeader.AppendedAt(value.Header.Span) is { } appended
            && appended > at.WallTicks - (withinMs * TimeSpan.TicksPerMillisecond)
            && appended < at.WallTicks + TimeSpan.TicksPerDay;

    private FloodMessage Message(
        PayloadKind kind, ReadOnlyMemory<byte> body, Origin author, bool bringsOrigin, string? from, int hops,
        MonotonicAndWallTime at, byte[] header, long version) =>
        new(
            new MessageId(author.Incarnation, (ulong)version), kind, body, author, SeenSet.NoPosition,
            shared.NextTicks(at), from, hops, decoder, bringsOrigin)
        {
            Header = header,
        };
}
