using FloodActors.Keys;

namespace FloodActors.Peers;

/// <summary>
/// Holds back keyed values that a peer is expected to receive over another link. If the peer does not confirm
/// in time that it has a value, the value is sent anyway.
/// <para>This class also queues the confirmations that this node owes the peer.</para>
/// </summary>
internal sealed class DeferredKeyUpdates
{
    /// <summary>Collections with a smaller capacity than this are not trimmed.</summary>
    private const int TrimThreshold = 256;

    private readonly Dictionary<KeyEntry, DeferredKeySend> _deferrals = [];
    private readonly SortedSet<DeferredKeySend> _bySince = new(Comparer<DeferredKeySend>.Create(
        (one, other) => (one.Since, one.Number).CompareTo((other.Since, other.Number))));
    private readonly SortedSet<DeferredKeySend> _byTime = new(Comparer<DeferredKeySend>.Create(
        (one, other) => (one.DueAt, one.Number).CompareTo((other.DueAt, other.Number))));
    private readonly SortedSet<DeferredKeySend> _byWriter = new(Comparer<DeferredKeySend>.Create(
        (one, other) => (one.Writer, one.Since, one.Number).CompareTo((other.Writer, other.Since, other.Number))));
    private readonly HashSet<KeyEntry> _toAnnounce = [];
    private long _number;
    private long _expeditedUpTo; // entries up to this number are due immediately
    private long _announceBy = long.MaxValue;

    public int Count => _deferrals.Count;

    /// <summary>
    /// The number of values that were not sent, because the peer had them or newer values replaced them.
    /// </summary>
    public long ConflatedCount { get; private set; }

    /// <summary>
    /// When a deferred value, or a confirmation that this node has a value, must next be sent to the peer. In
    /// milliseconds of the monotonic clock.
    /// </summary>
    public long NextAt =>
        _deferrals.Count == 0 ? _announceBy : HasExpedited ? 0 : Math.Min(_byTime.Min.DueAt, _announceBy);

    // True if a deferred value has been made due immediately. Checking the oldest entry is enough, because expediting
    // covers all entries up to a number.
    private bool HasExpedited => _expeditedUpTo > 0 && _bySince.Min.Number <= _expeditedUpTo;

    public bool Contains(KeyEntry entry) => _deferrals.ContainsKey(entry);

    /// <summary>True if the peer should have received the key's value by now.</summary>
    public bool IsOverdue(KeyEntry entry, long now) =>
        _deferrals.TryGetValue(entry, out var deferral) && IsDue(deferral, now);

    public int CountOverdue(long now) => _deferrals.Values.Count(deferral => IsDue(deferral, now));

    /// <summary>Defers a key's new value. Returns true if it replaces a deferred value.</summary>
    /// <param name="entry">The key.</param>
    /// <param name="dueAt">The deadline for sending the value.</param>
    /// <param name="writer">The incarnation whose messages the value must precede; 0 for none.</param>
    public bool Add(KeyEntry entry, long dueAt, ulong writer = 0)
    {
        if (_deferrals.TryGetValue(entry, out var deferral))
        {
            if (dueAt < deferral.DueAt || writer != deferral.Writer)
                Move(deferral, deferral with { DueAt = Math.Min(dueAt, deferral.DueAt), Writer = writer });
            ConflatedCount++;
            return true;
        }
        Put(new DeferredKeySend(entry.Change, ++_number, entry, dueAt, writer));
        return false;
    }

    /// <summary>Removes a key that no longer needs to be sent.</summary>
    /// <param name="entry">The key.</param>
    /// <param name="isConflated">Whether to count the deferred value as conflated.</param>
    public bool Remove(KeyEntry entry, bool isConflated)
    {
        if (!_deferrals.Remove(entry, out var deferral)) return false;
        Unindex(deferral);
        if (_deferrals.Capacity >= TrimThreshold && _deferrals.Count <= _deferrals.Capacity / 4)
            _deferrals.TrimExcess();
        if (isConflated) ConflatedCount++;
        return true;
    }

    /// <summary>
    /// Postpones sending a key's current value. Called when the peer confirms an earlier value of the key, which shows
    /// that it is receiving the key over another link.
    /// </summary>
    /// <param name="entry">The key.</param>
    /// <param name="change">The change number of the earlier value.</param>
    /// <param name="dueAt">The new deadline for sending the current value.</param>
    public void Renew(KeyEntry entry, long change, long dueAt)
    {
        if (_deferrals.TryGetValue(entry, out var deferral) && change >= deferral.Since
            && deferral.Number > _expeditedUpTo)
            Move(deferral, deferral with { Since = change + 1, DueAt = dueAt });
    }

    /// <summary>Makes all deferred values due immediately, because a caller waits for the peer to have them.</summary>
    public void Expedite() => _expeditedUpTo = _number;

    /// <summary>Removes and returns a key that is due.</summary>
    public bool TryTake(long now, out KeyEntry entry)
    {
        entry = null!;
        if (_deferrals.Count == 0) return false;
        var deferral = HasExpedited ? _bySince.Min : _byTime.Min;
        if (!IsDue(deferral, now)) return false;
        entry = deferral.Entry;
        return Remove(entry, isConflated: false);
    }

    /// <summary>Removes and returns a key that a writer has set, up to the given change.</summary>
    public bool TryTake(ulong writer, long change, out KeyEntry entry)
    {
        var first = new DeferredKeySend(Since: 0, Number: 0, null!, DueAt: 0, writer);
        var last = first with { Since = change, Number = _number };
        entry = _byWriter.Count == 0 ? null! : _byWriter.GetViewBetween(first, last).Min.Entry;
        return entry is not null && Remove(entry, isConflated: false);
    }

    /// <summary>
    /// Returns the highest key change number, at most <c>changes</c>, such that no value changed up to that number is
    /// still being held back from the peer.
    /// </summary>
    public long SentUpTo(long changes) => _deferrals.Count == 0 ? changes : Math.Min(changes, _bySince.Min.Since - 1);

    /// <summary>Schedules an announcement to the peer that this node has the value.</summary>
    public void ScheduleAnnouncement(KeyEntry entry, long by)
    {
        if (_toAnnounce.Count == 0) _announceBy = by;
        _toAnnounce.Add(entry);
    }

    /// <summary>
    /// Cancels the plan to tell the peer that this node has the key's value, because the peer already knows that.
    /// </summary>
    public void CancelAnnouncement(KeyEntry entry)
    {
        if (_toAnnounce.Remove(entry) && _toAnnounce.Count == 0) _announceBy = long.MaxValue;
    }

    /// <summary>
    /// Removes and returns the keys whose values this node must confirm to the peer. Returns none before the
    /// confirmation deadline.
    /// </summary>
    public KeyEntry[] TakeAnnouncements(long now)
    {
        if (_toAnnounce.Count == 0 || now < _announceBy) return [];
        KeyEntry[] all = [.. _toAnnounce];
        _toAnnounce.Clear();
        if (all.Length >= TrimThreshold) _toAnnounce.TrimExcess();
        _announceBy = long.MaxValue;
        return all;
    }

    private bool IsDue(in DeferredKeySend deferral, long now) =>
        deferral.Number <= _expeditedUpTo || deferral.DueAt <= now;

    private void Move(DeferredKeySend from, DeferredKeySend to)
    {
        Unindex(from);
        Put(to);
    }

    private void Unindex(DeferredKeySend deferral)
    {
        _bySince.Remove(deferral);
        _byTime.Remove(deferral);
        _byWriter.Remove(deferral);
    }

    private void Put(DeferredKeySend deferral)
    {
        _deferrals[deferral.Entry] = deferral;
        _bySince.Add(deferral);
        _byTime.Add(deferral);
        if (deferral.Writer != 0) _byWriter.Add(deferral);
    }

    /// <summary>A key whose value is being held back.</summary>
    /// <param name="Since">The first change that the peer may lack.</param>
    /// <param name="Number">A unique, increasing number.</param>
    /// <param name="Entry">The key.</param>
    /// <param name="DueAt">The deadline for sending the value.</param>
    /// <param name="Writer">The incarnation whose messages the value must precede, or 0.</param>
    private readonly record struct DeferredKeySend(long Since, long Number, KeyEntry Entry, long DueAt, ulong Writer);
}
