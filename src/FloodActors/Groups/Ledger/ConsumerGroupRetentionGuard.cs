using System.Collections.Concurrent;
using Akka.Event;
using FloodActors.Core;
using FloodActors.Groups.Records;
using FloodActors.Storage;
using FloodActors.Subscriptions;

namespace FloodActors.Groups.Ledger;

/// <summary>
/// Tells the store which messages the consumer groups still need, and tells the node how large their backlogs are.
/// <para>
/// A member on this node maintains its group's offset itself. For every other group, this class keeps an offset at the
/// oldest unfinished message. If a backlog is large or old, it also lists the unfinished messages after the offset, so
/// that retention can delete the finished ones around them.
/// </para>
/// </summary>
internal sealed class ConsumerGroupRetentionGuard
{
    /// <summary>How long the records that end a deleted group's jobs may take to follow the deletion.</summary>
    private const long DeletionSettleMs = 4_000;

    private readonly Flood _flood;
    private readonly ConcurrentDictionary<(string Topic, string Group), LocalGroupMemberRegistration> _members = new();
    private readonly SemaphoreSlim _updating = new(1);
    private volatile Dictionary<(string Topic, string Group), GuardedGroup> _groups = [];
    private GroupValues _values = new(keyChanges: -1, []);
    private bool _hasWarned;

    public ConsumerGroupRetentionGuard(Flood flood) => _flood = flood;

    /// <summary>The groups that have a member on this node.</summary>
    public IEnumerable<(string Topic, string Group)> LocalGroups => _members.Keys;

    /// <summary>
    /// For each group that has postponed messages, with or without a member on this node, the Unix time in
    /// milliseconds at which its first unfinished message is due.
    /// </summary>
    public IReadOnlyDictionary<(string? Topic, string Group), long>? DueTimes { get; private set; }

    /// <summary>
    /// Declares that a member of a group runs on this node, until the result is disposed. The member then protects the
    /// group's messages itself, and <paramref name="lag"/> returns the group's lag.
    /// </summary>
    public IAsyncDisposable RegisterMember(string topic, string group, Func<long> lag) =>
        _members[(topic, group)] = new LocalGroupMemberRegistration(this, (topic, group), lag);

    /// <summary>
    /// Gives an offset the exact lag, if it belongs to a group with a member on this node. The node's actor must not
    /// call this method, because it takes the member's lock.
    /// </summary>
    public NamedSubscriber WithLag(NamedSubscriber offset) => ConsumerGroupOffsets.WithLag(
        offset, key => key.Topic is null ? null : _members.GetValueOrDefault((key.Topic, key.Group))?.Lag);

    /// <summary>Returns the entry of <see cref="DueTimes"/> for a group's offset, or null.</summary>
    public DateTimeOffset? DueAt(NamedSubscriber offset) =>
        DueTimes?.TryGetValue((offset.Topic, ConsumerGroupKeyFormat.GroupOfOffset(offset.Name)), out var unixMs) == true
            ? DateTimeOffset.FromUnixTimeMilliseconds(
                Math.Clamp(unixMs, 0, DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()))
            : null;

    /// <summary>
    /// Returns true if a durable name on this node belongs to a consumer group. Earlier builds did not mark a group's
    /// offset, so a checkpoint that this node has written counts too.
    /// </summary>
    public Task<bool> IsGroupAsync(string name, string? topic) => _flood.Invoke(node =>
    {
        var (durable, hash) = (node.State.Subscribers.Durable, ConsumerGroupKeyFormat.Hash(topic, name));
        return durable.IsGroup(name, topic) || (topic is not null && durable.Find(name, topic) is null
            && node.State.Keys.Latest(ConsumerGroupKeyFormat.Topic).Any(value =>
                value.IsOwn && ConsumerGroupKeyFormat.IsCheckpoint(value.Key!)
                && ConsumerGroupKeyFormat.HashIn(value.Key!) == hash));
    });

    /// <summary>Returns the groups whose dead letters in this node's store differ from the replicated ones.</summary>
    public Task<List<(string Topic, string Group)>> FindUnsynchronizedAsync() => _flood.Invoke(node => (
        from queue in node.State.Subscribers.Durable.DeadLetters.Names
        let name = GroupToSynchronize(node.State.Subscribers.Durable, queue)
        where name is not null
        select (queue.Topic!, name)).Distinct().ToList());

    public bool HasMember(string topic, string group) => _members.ContainsKey((topic, group));

    /// <summary>Whether the flood has a group that runs jobs.</summary>
    public bool HasJobs => _groups.Keys.Any(key => JobTopics.Of(key.Group) == key.Topic);

    /// <summary>Whether a group is known to exist. The call is cheap, and may be a moment behind.</summary>
    public bool Protects(string topic, string group) =>
        _groups.GetValueOrDefault((topic, group)) is { DeletedAt: null };

    /// <summary>Updates the offsets now, after any update that is in progress.</summary>
    public async Task UpdateOffsetsAsync()
    {
        await _updating.WaitAsync().ConfigureAwait(false);
        try
        {
            await UpdateAsync().ConfigureAwait(false);
        }
        finally
        {
            _updating.Release();
        }
    }

    private async Task UpdateAsync()
    {
        var (groupChanges, syncedEnd, logStart, logEnd, small) = await _flood.Invoke(node => (
            node.State.Keys.GroupChanges, node.State.StoreCopy.SyncedLogEnd, node.State.StoredLog.First,
            node.State.Log.Next, node.State.Backlogs.BeginMeasurement())).ConfigureAwait(false);
        var values = await _flood.Services.Ledger.ReadAsync().ConfigureAwait(false);
        if (values != _values) (_groups, _values) = (Load(values), values);
        var offsets = await _flood.Invoke(node => ReconcileOffsets(node.State, groupChanges)).ConfigureAwait(false);
        var scanned = _groups.Where(group => offsets.TryGetValue(group.Key, out var offset)
            && (!offset.IsOfMember || offset.Position < logStart || !small.Contains(group.Key.Topic))).ToDictionary();
        foreach (var (key, group) in _groups)
            if (scanned.ContainsKey(key)) group.ScanFrom(offsets[key]);
            else group.Scanner = null;
        await UnfinishedMessageScanner.AdvanceAsync(_flood, [.. scanned.Values.Select(one => one.Scanner!)], logEnd)
            .ConfigureAwait(false);
        var results = scanned.ToDictionary(group => group.Key, group => group.Value.Scanner!.Tracker);
        var backlogs = _groups.Keys.GroupBy(key => key.Topic).ToDictionary(
            topic => topic.Key,
            topic => topic.All(results.ContainsKey)
                ? topic.Select(key => (key.Group, results[key].Bytes)).MaxBy(one => one.Bytes)
                : default((string, long)?));
        var (oldest, unfinished) = (
            results.ToDictionary(one => one.Key, one => one.Value.Oldest),
            results.ToDictionary(one => one.Key, one => one.Value.GetPositions()));
        await _flood.Invoke(node =>
        {
            foreach (var (key, position) in oldest) MoveOffset(node.State.Subscribers.Durable, key, position);
            node.State.Backlogs.Unfinished = unfinished;
            node.State.Backlogs.EndMeasurement(backlogs);
            return ReleaseCopies(node.State, syncedEnd);
        }).ConfigureAwait(false);
        await UpdateDueTimesAsync(logEnd).ConfigureAwait(false);
        if (syncedEnd > 0) await PreserveGroupsAsync().ConfigureAwait(false);
    }

    /// <summary>Writes a checkpoint for each group that would otherwise vanish with unfinished messages.</summary>
    private async Task PreserveGroupsAsync()
    {
        foreach (var (key, group) in _groups)
        {
            if (group.IsAboutToExpire(_flood.Settings))
                await new GroupValueWriter(_flood, key.Topic, key.Group)
                    .WriteCheckpointAsync(group.Progress.Finished, group.Progress.StartFrom).ConfigureAwait(false);
            if (!(Environment.TickCount64 - group.DeletedAt >= DeletionSettleMs)) continue;
            // A job that the deletion has not ended was accepted at the same time, or across a partition.
            if (group.Scanner?.Tracker.Ids.Any() == true)
                await _flood.Services.Ledger.EnsureGroupAsync(key.Topic, key.Group).ConfigureAwait(false);
            else _groups = _groups.Where(other => other.Key != key).ToDictionary();
        }
    }

    /// <summary>
    /// Publishes the due time in each group's newest checkpoint. A message that has arrived since then is due at once,
    /// so that the last checkpoint of a group without members hides no backlog.
    /// </summary>
    private async Task UpdateDueTimesAsync(long logEnd)
    {
        var dueTimes = new Dictionary<(string? Topic, string Group), long>();
        foreach (var (key, progress) in _groups)
        {
            if (progress.Due is not (var checkpointedAt, { } dueMs, var scannedUpTo)) continue;
            var later = new FloodRange { Topic = key.Topic, Since = checkpointedAt, From = scannedUpTo };
            if (await _flood.ReadAsync(later).FirstOrDefaultAsync().ConfigureAwait(false) is { } first)
                dueMs = Math.Min(dueMs, first.Received.ToUnixTimeMilliseconds());
            progress.Due = (checkpointedAt, dueTimes[key] = dueMs, logEnd);
        }
        DueTimes = dueTimes;
    }

    /// <summary>
    /// Gives every group an offset, removes those that no group needs, and returns the offset of each group. Runs in
    /// the node's actor, so that it cannot remove the offset of a member that is starting.
    /// </summary>
    private Dictionary<(string Topic, string Group), GroupOffset> ReconcileOffsets(FloodState state, long groupChanges)
    {
        var (durable, offsets) = (state.Subscribers.Durable, new Dictionary<(string, string), GroupOffset>());
        foreach (var (name, topic, _, _, _) in durable.Offsets.Where(one => one.Topic is not null).ToList())
        {
            var key = (Topic: topic!, Group: ConsumerGroupKeyFormat.GroupOfOffset(name));
            if (_groups.ContainsKey(key) || _members.ContainsKey(key)) continue;
            if (name != key.Group || (durable.IsGroup(name, topic) && _values.DeletionOf(topic, name) is not null))
                durable.Forget(name, topic);
            // The offset of a former member holds its dead letters, but must not hold messages for an unknown group.
            else if (durable.IsGroup(name, topic)) durable.SetOffset(name, topic, state.Log.Next, isGroup: true);
        }
        foreach (var key in _groups.Keys)
        {
            var name = ConsumerGroupKeyFormat.OffsetPrefix + key.Group;
            var position = durable.PositionOf(name, key.Topic, ifUnknown: -1);
            var own = durable.IsGroup(key.Group, key.Topic) ? durable.PositionOf(key.Group, key.Topic) : -1;
            if (own >= 0 && _members.ContainsKey(key))
            {
                durable.Forget(name, key.Topic);
                offsets[key] = new GroupOffset(own, IsOfMember: true);
            }
            else if (position >= 0
                || durable.SetOffset(name, key.Topic, position = state.StoredLog.Oldest) is not { } refusal)
            {
                offsets[key] = new GroupOffset(position, IsOfMember: false);
            }
            else
            {
                Warn(refusal);
            }
        }
        state.StoredLog.CoveredGroupChanges = groupChanges;
        return offsets;
    }

    /// <summary>Moves the offset of a group that has no member on this node, and that of its former member.</summary>
    private void MoveOffset(DurableSubscriptions durable, (string Topic, string Group) key, long position)
    {
        if (_members.ContainsKey(key)) return;
        var name = ConsumerGroupKeyFormat.OffsetPrefix + key.Group;
        if (durable.PositionOf(name, key.Topic, ifUnknown: position) != position)
            durable.SetOffset(name, key.Topic, position);
        if (durable.IsGroup(key.Group, key.Topic) && durable.PositionOf(key.Group, key.Topic) < position)
            durable.SetOffset(key.Group, key.Topic, position, isGroup: true);
    }

    /// <summary>
    /// Lets retention delete the copied messages before a position by their true age. Returns false if the application
    /// is still creating its subscriptions.
    /// </summary>
    private static bool ReleaseCopies(FloodState state, long syncedEnd)
    {
        if (state.Subscribers.Positions.IsStarting) return false;
        state.StoredLog.OffsetsCoverEnd = Math.Max(state.StoredLog.OffsetsCoverEnd, syncedEnd);
        return true;
    }

    /// <summary>
    /// Returns the name of the group whose local dead-letter queue must be synchronized, or null. That is a queue with
    /// discards or, without a local member, one with retry requests or with more rows than the group has dead letters.
    /// </summary>
    private string? GroupToSynchronize(DurableSubscriptions durable, (string Name, string? Topic) queue)
    {
        if (queue.Topic is null) return null;
        if (queue.Name.StartsWith(ConsumerGroupKeyFormat.DiscardedPrefix, StringComparison.Ordinal))
            return queue.Name[ConsumerGroupKeyFormat.DiscardedPrefix.Length..];
        var rows = durable.DeadLetters.Of(queue);
        return _groups.TryGetValue((queue.Topic, queue.Name), out var progress) && !HasMember(queue.Topic, queue.Name)
            && (rows.Count > progress.DeadLetters || rows.Values.Contains(DeadLetterCause.Asked)) ? queue.Name : null;
    }

    private Dictionary<(string Topic, string Group), GuardedGroup> Load(GroupValues values)
    {
        var groups = new Dictionary<(string Topic, string Group), GuardedGroup>();
        foreach (var ((topic, group), progress) in values.Progress)
        {
            // Skip singleton tasks, which consume no topic, and names that no offset can have.
            if (string.IsNullOrEmpty(topic) || group.Length is 0 or > 100 || group.Any(char.IsControl)) continue;
            groups[(topic, group)] = new(topic, group, progress, values, _groups.GetValueOrDefault((topic, group)));
        }
        foreach (var (key, earlier) in _groups)
        {
            if (groups.ContainsKey(key) || JobTopics.Of(key.Group) != key.Topic
                || values.DeletionOf(key.Topic, key.Group) is null) continue;
            var ended = new GroupProgress();
            ended.Finished.UnionWith(values.FinishedAtDeletion(key.Topic, key.Group));
            groups[key] = new(key.Topic, key.Group, ended, values, earlier)
            {
                DeletedAt = earlier.DeletedAt ?? Environment.TickCount64,
            };
        }
        return groups;
    }

    public void Warn(string reason)
    {
        if (_hasWarned) return;
        _hasWarned = true;
        _flood.Log.Warning(
            "The store cannot follow the state of a consumer group, so retention may delete unhandled messages and "
            + "discards may not be replicated; retrying: {Reason}",
            reason);
    }

    private sealed class LocalGroupMemberRegistration(
        ConsumerGroupRetentionGuard retention, (string Topic, string Group) key, Func<long> lag) : IAsyncDisposable
    {
        public long Lag => lag();

        public ValueTask DisposeAsync()
        {
            retention._members.TryRemove(new(key, this));
            return default;
        }
    }
}
