using System.Text;
using FloodActors.Log;
using FloodActors.Storage;

namespace FloodActors.Keys;

/// <summary>
/// Holds the latest value or tombstone of each key, separately from the log and independently of peers and subscribers.
/// See docs/internals/protocol.md.
/// </summary>
/// <remarks>
/// When a quota is exhausted, tombstones are evicted, oldest removal first, and recorded in <see cref="Evicted"/>.
/// </remarks>
/// <param name="settings">Provides the quotas.</param>
/// <param name="shared">Receives a warning when a quota is nearly exhausted.</param>
/// <param name="salt">A random hash seed that peers do not know.</param>
internal sealed class KeyTable(FloodSettings settings, SharedNodeContext shared, ulong salt)
{
    /// <summary>The bookkeeping bytes that each key counts against the byte quota, in addition to its value.</summary>
    internal const int Overhead = 256;

    /// <summary>
    /// A value that has crossed more links than this is assumed to be a stale value that keeps circulating. A newly
    /// written value reaches every node in fewer hops.
    /// </summary>
    internal const int MaxFreshHops = 32;

    /// <summary>The maximum number of keys in reserved topics, such as membership entries.</summary>
    internal const int MaxReservedKeys = 10_000;

    /// <summary>The byte quota for keys in reserved topics.</summary>
    internal const long MaxReservedBytes = 16 << 20;

    internal const int MaxName = 1 + TopicCodecAndKey.MaxTopic + TopicCodecAndKey.MaxKey;

    private readonly Dictionary<byte[], KeyEntry> _entries = new(Utf8NameComparer.Comparer);
    private readonly KeyQuota _users = new(settings.KeysMaxCount, settings.KeysMaxBytes);
    private readonly KeyQuota _reserved = new(MaxReservedKeys, MaxReservedBytes); // reserved topics
    private readonly TopicKeyQuotas _topicQuotas = new(TopicRules.Of(settings));

    // Scheduled messages have their own dictionary, so that a scan of the other keys does not pass them.
    private readonly Dictionary<byte[], KeyEntry> _scheduledEntries = new(Utf8NameComparer.Comparer);

    // Twice the highest limit for local calls, so that there is room for what other nodes have accepted concurrently.
    private readonly KeyQuota _scheduled = new(2 * ScheduleIndex.MaxCount, 2 * ScheduleIndex.MaxBytes);
    private bool _areUsersCrowded;

    /// <summary>Called for each evicted tombstone.</summary>
    public Action<KeyEntry>? TombstoneEvicted { get; set; }

    /// <summary>The number of keys, including tombstones, but without scheduled messages.</summary>
    public int Count => _entries.Count;

    /// <summary>The number of user keys, including tombstones. Reserved topics have a separate quota.</summary>
    public int UserCount => _users.Count;

    /// <summary>The bytes that the application's keys count against <c>keys.max-bytes</c>.</summary>
    public long Bytes => _users.Bytes;

    /// <summary>The bytes of the library's own keys, which have a separate quota.</summary>
    public long ReservedBytes => _reserved.Bytes;

    /// <summary>
    /// True if live values use much of the node's quota or of a topic's quota (see <see cref="KeyQuota.IsCrowded"/>).
    /// A peer with the same limits may then need each tombstone to make room for the next key.
    /// </summary>
    public bool IsCrowded => _areUsersCrowded || _topicQuotas.AnyIsCrowded;

    /// <summary>The per-topic rules.</summary>
    public TopicRules Topics { get; } = TopicRules.Of(settings);

    /// <summary>
    /// A counter that is incremented by every key update. Each entry records its value at the last update.
    /// </summary>
    public long Changes { get; private set; }

    /// <summary>True once the table has held a value of a consumer group or singleton task.</summary>
    public bool HasSeenGroups { get; private set; }

    /// <summary>Counts the checkpoints and deletions of groups that have appeared or gone.</summary>
    public long GroupChanges { get; private set; }

    /// <summary>Called when <see cref="GroupChanges"/> has risen. It must return at once.</summary>
    public Action? GroupsChanged { get; set; }

    /// <summary>The number of updates that have freed quota, by removing a value or making it smaller.</summary>
    public long Releases { get; private set; }

    public HybridClock Versions { get; } = new();

    /// <summary>The highest key version that this node knew before it restarted, as loaded from the store.</summary>
    public long RestoredUpTo { get; private set; }

    /// <summary>The key changes not yet written to the store.</summary>
    public UnsavedKeys Unsaved { get; } = new();

    public EvictedTombstones Evicted { get; } = new(settings.KeysMaxBytes, salt);

    /// <inheritdoc cref="KeyVersionWatermarks"/>
    public KeyVersionWatermarks Watermarks => new(Changes, _users.EvictedUpTo, _users.FarEvictedUpTo, Versions.Highest);

    /// <summary>All entries, including tombstones, except for the <see cref="ScheduledValues"/>.</summary>
    public IReadOnlyCollection<KeyEntry> Values => _entries.Values;

    /// <summary>The entries of scheduled messages, including tombstones.</summary>
    public IReadOnlyCollection<KeyEntry> ScheduledValues => _scheduledEntries.Values;

    public ScheduleIndex Schedule => field ??= new(_scheduled, Topics);

    /// <summary>Finds the entry for the key in a header.</summary>
    public KeyEntry? Find(ReadOnlySpan<byte> header)
    {
        Span<byte> name = stackalloc byte[MaxName];
        return FindName(name[..NameOf(MessageHeader.TopicOf(header), MessageHeader.KeyOf(header), name)]);
    }

    public KeyEntry? Find(string topic, string key)
    {
        var (utf8, other) = (Encoding.UTF8.GetBytes(topic), Encoding.UTF8.GetBytes(key));
        if (utf8.Length > TopicCodecAndKey.MaxTopic || other.Length > TopicCodecAndKey.MaxKey) return null;
        Span<byte> name = stackalloc byte[MaxName];
        return FindName(name[..NameOf(utf8, other, name)]);
    }

    /// <inheritdoc cref="EvictedTombstones.FindSuperseding"/>
    /// <param name="header">The value's header.</param>
    /// <param name="version">The value's version.</param>
    /// <param name="author">The incarnation that wrote the value.</param>
    public EvictedTombstone? FindSupersedingTombstone(ReadOnlySpan<byte> header, long version, ulong author)
    {
        Span<byte> name = stackalloc byte[MaxName];
        var length = NameOf(MessageHeader.TopicOf(header), MessageHeader.KeyOf(header), name);
        return Evicted.FindSuperseding(name[..length], version, author);
    }

    /// <inheritdoc cref="KeyQuota.IsBelowWatermark"/>
    /// <param name="header">The tombstone's header.</param>
    /// <param name="version">The tombstone's version.</param>
    public bool IsBelowWatermark(ReadOnlySpan<byte> header, long version) => QuotaOf(header).IsBelowWatermark(version);

    /// <summary>
    /// Records the version up to which a peer has forgotten tombstones, after that peer has sent all its keys. The peer
    /// could not send those tombstones, so this node may be missing them too.
    /// </summary>
    /// <param name="version">The peer's <see cref="EvictedTombstones.DroppedUpTo"/>.</param>
    public void OnPeerDroppedTombstones(long version)
    {
        if (version <= Evicted.DroppedUpTo || version > HybridClock.MaxClockVersion) return;
        Evicted.Add(Evicted.WatermarkRecord with { Version = version });
        Unsaved.AddWatermark(Evicted.WatermarkRecord);
    }

    /// <summary>Loads the keys recovered from the store.</summary>
    public void Restore(RecoveredState stored)
    {
        Unsaved.Enable(() => Values.Concat(ScheduledValues).Where(entry => !IsUnstored(entry.Message.Header)));
        foreach (var tombstone in stored.EvictedTombstones) Evicted.Add(tombstone);
        foreach (var key in stored.Keys)
        {
            // The key's topic is no longer configured to be stored. Delete the key, or its stale value would stay in
            // the store forever.
            if (IsUnstored(key.Message.Header))
            {
                Unsaved.Delete(key.Name);
                continue;
            }
            var version = MessageHeader.VersionOf(key.Message.Header, out _);
            // Skip a key that does not fit because the quota was lowered. This affects the most recently changed keys;
            // peers resend them when there is space.
            if (Store(null, key.Message, version) is not { } entry) continue;
            (entry.Change, entry.IsUnsaved, entry.IsRestored) = (key.Change, false, true);
            key.Message.KeyChange = key.Change;
            if (version <= HybridClock.MaxClockVersion) RestoredUpTo = Math.Max(RestoredUpTo, version);
        }
        var marks = stored.KeyWatermarks;
        RestoredUpTo = Math.Max(RestoredUpTo, Math.Min(marks.Highest, HybridClock.MaxClockVersion));
        Changes = marks.Changes;
        _users.Restore(marks);
        Versions.Restore(marks.Highest);
        Unsaved.OnRestored(marks.Changes);
    }

    /// <summary>Returns the end of an error message that says which key quota is full and how to fix that.</summary>
    public string DescribeQuota(ReadOnlySpan<byte> header) => _topicQuotas.ReachedLimit(header) is { } max
        ? $"its topic has reached the limit of {max} keys in flood.topics: remove some, or raise the limit on all "
            + $"nodes"
        : ReservedTopics.IsScheduled(header)
        ? $"{_scheduled.LiveCount} messages of {_scheduled.LiveBytes} bytes are scheduled, and the limit is "
            + Schedule.DescribeLimits()
        : $"this node has {UserCount} keys of {Bytes} bytes: remove some, or raise flood.keys.max-count or "
            + "flood.keys.max-bytes on all nodes";

    /// <summary>Stores a newer value. Returns its entry, or null if the quota is exhausted.</summary>
    /// <param name="entry">The key's existing entry, if any.</param>
    /// <param name="message">The value or tombstone.</param>
    /// <param name="version">The message's version.</param>
    public KeyEntry? Store(KeyEntry? entry, FloodMessage message, long version)
    {
        var (hadValue, hasValue) = (entry is { IsRemoved: false }, !message.IsRemoval);
        if (hasValue && !hadValue && _topicQuotas.ReachedLimit(message.Header) is not null) return null;
        var added = message.AccountedSize - (entry is null ? -Overhead : entry.Message.AccountedSize);
        var quota = QuotaOf(message.Header);
        var isScheduledRemoval = quota == _scheduled && !hasValue;
        var expiredAt = isScheduledRemoval || ExpiryTombstones.IsExpiry(message.Header)
            ? Versions.Read(message.ReceivedTicks) : 0;
        var evictBelow = MayEvictNewer(entry, message) ? long.MaxValue : Math.Max(version, expiredAt);
        if (!TryEvict(quota, entry, added, evictBelow)) return null;
        if (entry is null)
        {
            Span<byte> name = stackalloc byte[MaxName];
            var length = NameOf(MessageHeader.TopicOf(message.Header), MessageHeader.KeyOf(message.Header), name);
            entry = new KeyEntry(name[..length].ToArray());
            EntriesFor(entry.Name).Add(entry.Name, entry);
            quota.AdjustUsage(1, 0);
        }
        if (Ascii.Equals(MessageHeader.TopicOf(message.Header), ConsumerGroupKeyFormat.Topic))
        {
            HasSeenGroups |= hasValue;
            if (hasValue != hadValue && ConsumerGroupKeyFormat.DecidesExistence(MessageHeader.KeyOf(message.Header)))
            {
                GroupChanges++;
                GroupsChanged?.Invoke();
            }
        }
        if (entry.IsRemoved) quota.RemoveTombstone(entry);
        quota.AdjustUsage(0, added);
        if (hadValue && (!hasValue || added < 0)) Releases++;
        (entry.Message, entry.Version, entry.SetAt, entry.Rewrites) = (message, version, null, 0);
        entry.ClearAllKnown();
        entry.IsRestored = false;
        (entry.IsRemoved, entry.ExpiredAt) = (message.IsRemoval, expiredAt);
        if (isScheduledRemoval && quota.OldestOfAtLeast(ScheduleIndex.MaxTombstones) is { } oldest) Evict(oldest);
        if (entry.IsRemoved) quota.AddTombstone(entry);
        if (quota == _scheduled) Schedule.OnChanged(entry);
        if (hadValue != hasValue && _topicQuotas.Record(message.Header, hasValue) is { } nearlyFull)
            RaiseWarning(nearlyFull);
        if (hasValue && quota == _users && quota.CheckUsage() is { } warning) RaiseWarning(warning);
        _areUsersCrowded = KeyQuota.IsCrowded(_users.Usage, _areUsersCrowded);
        entry.Change = message.KeyChange = ++Changes;
        if (!IsUnstored(message.Header)) Unsaved.OnChanged(entry);
        return entry;
    }

    /// <summary>
    /// Returns true if storing the message may evict tombstones that are newer than the message.
    /// <para>
    /// A value normally may, because it can still be current however many other keys were deleted after it.
    /// </para>
    /// <para>
    /// The exception is a value with more than <see cref="MaxFreshHops"/> hops. It may be a stale value whose tombstone
    /// was evicted, and two such values and their tombstones could evict each other forever. Each round adds hops, so
    /// the limit ends that cycle.
    /// </para>
    /// </summary>
    private static bool MayEvictNewer(KeyEntry? entry, FloodMessage message) =>
        // A tombstone for an unknown key may also evict newer ones. This cannot loop, because it is accepted only if it
        // is newer than every tombstone evicted so far.
        message.IsRemoval ? entry is null : message.Hops <= MaxFreshHops;

    /// <summary>
    /// Frees quota by evicting tombstones older than <c>below</c>, oldest first. If that cannot free enough, evicts
    /// nothing and returns false.
    /// </summary>
    private bool TryEvict(KeyQuota quota, KeyEntry? entry, long added, long below)
    {
        if (quota.FindEvictions(entry, added, below) is not { } evicted) return false;
        evicted.ForEach(Evict);
        return true;
    }

    private void Evict(KeyEntry tombstone)
    {
        var quota = QuotaOf(tombstone.Message.Header);
        quota.RemoveTombstone(tombstone);
        EntriesFor(tombstone.Name).Remove(tombstone.Name);
        quota.AdjustUsage(-1, -tombstone.Message.AccountedSize - Overhead);
        quota.RecordEviction(tombstone.Version);
        tombstone.IsEvicted = true;
        RecordEviction(tombstone, quota);
        TombstoneEvicted?.Invoke(tombstone);
    }

    /// <summary>
    /// Records the evicted tombstone of a map key or a scheduled message. The library's other tombstones are numerous
    /// and not needed.
    /// </summary>
    private void RecordEviction(KeyEntry tombstone, KeyQuota quota)
    {
        EvictedTombstone? past = quota != _reserved
            ? new EvictedTombstone(EvictedTombstones.IdOf(tombstone.Name), tombstone.Version, tombstone.Message.Author)
            : null;
        var forgotten = Evicted.DroppedUpTo;
        if (past is { } remembered) Evicted.Add(remembered);
        if (!IsUnstored(tombstone.Message.Header)) Unsaved.Delete(tombstone, past, Evicted.Capacity);
        if (Evicted.DroppedUpTo > forgotten) Unsaved.AddWatermark(Evicted.WatermarkRecord);
    }

    /// <summary>
    /// Returns true if the key is not written to the store. Besides topics configured that way, this covers the
    /// library's internal votes and heartbeats, which change several times a second and are meaningless after a
    /// restart.
    /// </summary>
    private bool IsUnstored(ReadOnlySpan<byte> header) =>
        Topics.IsUnstored(header) || MessageHeader.TopicOf(header).SequenceEqual("$flood.votes"u8);

    private void RaiseWarning(FloodEvent warning)
    {
        shared.Events.Raise(warning, 0);
        shared.LogEvent(warning);
    }

    private KeyQuota QuotaOf(ReadOnlySpan<byte> header) =>
        !ReservedTopics.IsKnown(header) ? _users : ReservedTopics.IsScheduled(header) ? _scheduled : _reserved;

    private Dictionary<byte[], KeyEntry> EntriesFor(ReadOnlySpan<byte> name) =>
        ReservedTopics.IsScheduledKey(name) ? _scheduledEntries : _entries;

    private KeyEntry? FindName(ReadOnlySpan<byte> name) =>
        EntriesFor(name).GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(name, out var found) ? found : null;

    /// <summary>Encodes a table key. The topic is length-prefixed so that the encoding is unambiguous.</summary>
    internal static int NameOf(ReadOnlySpan<byte> topic, ReadOnlySpan<byte> key, Span<byte> name)
    {
        name[0] = (byte)topic.Length;
        topic.CopyTo(name[1..]);
        key.CopyTo(name[(1 + topic.Length)..]);
        return 1 + topic.Length + key.Length;
    }
}
