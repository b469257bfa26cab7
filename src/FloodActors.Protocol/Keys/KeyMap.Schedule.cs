namespace FloodActors.Keys;

/// <content>The keyed values of scheduled messages, which replicate like others but reach no subscriber.</content>
internal sealed partial class KeyMap
{
    public ScheduleIndex Schedule => _table.Schedule;

    /// <summary>Returns the entries that are replicated to a peer.</summary>
    public IEnumerable<KeyEntry> Replicated(bool withSchedule) =>
        withSchedule ? this.Concat(_table.ScheduledValues) : this;

    public int ReplicatedCount(bool withSchedule) => Count + (withSchedule ? _table.ScheduledValues.Count : 0);

    /// <summary>Writes the time and the key's next version into the header, and returns the change.</summary>
    public ScheduleChange IssueChange(byte[] header, ReadOnlyMemory<byte> body, MonotonicAndWallTime at)
    {
        MessageHeader.Stamp(header, at.WallTicks);
        MessageHeader.SetVersion(header, NextVersion(_table.Find(header), header, at));
        return new ScheduleChange(self, header, body);
    }

    /// <summary>Returns the latest version of a change's key, or null if the key is unknown.</summary>
    public ScheduleVersion? FindLatest(ScheduleChange change) =>
        _table.Find(change.Header) is { Message: var latest } entry
            ? new(entry.Version, latest.Author.Incarnation, MessageHeader.OutboxRowOf(latest.Header))
        : _table.FindSupersedingTombstone(change.Header, 0, 0) is { } evicted
            ? new(evicted.Version, evicted.Author.Incarnation, null) { IsEvicted = true }
        : null;

    /// <summary>Returns why a change is refused, or null. A full schedule accepts replacements and removals.</summary>
    public FloodRejection? Check(ScheduleChange change)
    {
        if (change.Version >= MessageHeader.MaxVersion) return VersionsUsedUp;
        var isAddition = !MessageHeader.IsRemoval(change.Header) && _table.Find(change.Header)?.IsRemoved != false;
        return isAddition && Schedule.IsFull ? ScheduleFull(change) : null;
    }

    /// <summary>Returns the changed entry, or null if the change is refused or is not newer than the entry.</summary>
    public KeyEntry? Apply(ScheduleChange change, MonotonicAndWallTime at, out FloodRejection? refusal)
    {
        var (entry, version, author) = (_table.Find(change.Header), change.Version, change.Author);
        var isNew = entry is not null ? isNewer(version, author.Incarnation, entry)
            : _table.FindSupersedingTombstone(change.Header, version, author.Incarnation) is null;
        refusal = isNew ? Check(change) : null;
        if (!isNew || refusal is not null) return null;
        _table.Versions.Observe(version, at);
        var message = Message(
            PayloadKind.Bytes, change.Body, author, bringsOrigin: false, from: null, hops: 0, at, change.Header,
            version);
        entry = _table.Store(entry, message, version);
        if (entry is null) refusal = ScheduleFull(change);
        return entry;
    }

    private FloodRejection ScheduleFull(ScheduleChange change) =>
        new(RejectReason.KeysFull, $"The schedule is full: {DescribeQuota(change.Header)}.");
}
