using System.Collections.Concurrent;
using Akka.Event;
using FloodActors.Groups.Records;
using FloodActors.Storage;
using FloodActors.Subscriptions;

namespace FloodActors.Groups.Ledger;

/// <summary>
/// Keeps the store from deleting messages that a consumer group has not handled, on a node that runs no member of that
/// group, such as a producer.
/// <para>
/// For each group, this class reads the group's replicated checkpoints and keeps a durable offset at the oldest
/// unfinished message. <c>flood.store.keep-unhandled</c> therefore applies even while the group has no members.
/// </para>
/// </summary>
internal sealed class ConsumerGroupRetentionGuard
{
    private readonly Flood _flood;
    private readonly ConcurrentDictionary<(string Topic, string Group), LocalGroupMemberRegistration> _members = new();
    private readonly SemaphoreSlim _updating = new(1);
    private Dictionary<(string Topic, string Group), GuardedGroup> _groups = [];
    private HashSet<string> _keys = []; // the keys of all groups' checkpoints, dead letters and deletions
    private long _keyChanges = -1;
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

    /// <summary>Updates the offsets now, after any update that is in progress.</summary>
    public async Task UpdateOffsetsAsync()
    {
        await _updating.WaitAsync().ConfigureAwait(false);
        try
        {
            var syncedEnd = await _flood.Invoke(node => node.State.StoreCopy.SyncedLogEnd).ConfigureAwait(false);
            await UpdateAsync().ConfigureAwait(false);
            await _flood.Invoke(node => ReleaseCopies(node.State, syncedEnd)).ConfigureAwait(false);
        }
        finally
        {
            _updating.Release();
        }
    }

    private async Task UpdateAsync()
    {
        var (changes, values, logEnd) = await _flood.Invoke(node => (
            node.State.Keys.Changes,
            node.State.Keys.Changes == _keyChanges ? null : node.State.Keys.Latest(ConsumerGroupKeyFormat.Topic),
            node.State.Log.Next)).ConfigureAwait(false);
        if (values is not null)
            (_groups, _keys, _keyChanges) = (Load(values), [.. values.Select(value => value.Key!)], changes);
        var offsets = await _flood.Invoke(node => RemoveObsolete(node.State.Subscribers.Durable)).ConfigureAwait(false);
        var guarded = _groups.Where(group => !_members.ContainsKey(group.Key)).ToList();
        foreach (var (key, progress) in guarded)
        {
            // Start again if the offset is new, or if an operator has moved it.
            if (!offsets.TryGetValue(key, out var offset) || progress.Scanner?.Oldest != offset)
                progress.Scanner = new(key.Topic, key.Group, offset) { StartFrom = progress.StartFrom };
            progress.Scanner.IsDone = progress.Done.Contains;
        }
        await UnfinishedMessageScanner.AdvanceAsync(_flood, guarded.ConvertAll(group => group.Value.Scanner!), logEnd)
            .ConfigureAwait(false);
        foreach (var (key, progress) in guarded)
        {
            var position = progress.Scanner!.Oldest;
            if (offsets.TryGetValue(key, out var offset) && position == offset) continue;
            var refusal = await _flood.Invoke(node => node.State.Subscribers.Durable.SetOffset(
                ConsumerGroupKeyFormat.OffsetPrefix + key.Group, key.Topic, position)).ConfigureAwait(false);
            if (refusal is not null) Warn(refusal);
        }
        await UpdateDueTimesAsync(logEnd).ConfigureAwait(false);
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
    /// Removes the offsets that no group needs, and returns the remaining ones that this class maintains. Runs in the
    /// node's actor, so that it cannot remove the offset of a member that is starting.
    /// </summary>
    private Dictionary<(string Topic, string Group), long> RemoveObsolete(DurableSubscriptions durable)
    {
        var offsets = new Dictionary<(string Topic, string Group), long>();
        foreach (var (name, topic, position, _, _) in durable.Offsets.Where(one => one.Topic is not null).ToList())
        {
            var key = (Topic: topic!, Group: ConsumerGroupKeyFormat.GroupOfOffset(name));
            if (name != key.Group)
            {
                if (_groups.ContainsKey(key) && !_members.ContainsKey(key)) offsets[key] = position;
                else durable.Forget(name, topic);
            }
            else if (durable.IsGroup(name, topic) && !_groups.ContainsKey(key) && !_members.ContainsKey(key)
                && _keys.Contains(ConsumerGroupKeyFormat.Deletion(ConsumerGroupKeyFormat.Hash(topic, name))))
            {
                durable.Forget(name, topic);
            }
        }
        return offsets;
    }

    /// <summary>
    /// Lets retention delete the copied messages before a position by their true age. Returns false if a group still
    /// lacks the offset that protects its jobs, or if the application is still creating its subscriptions.
    /// </summary>
    private bool ReleaseCopies(Core.FloodState state, long syncedEnd)
    {
        var protectedGroups = state.Subscribers.Durable.Offsets
            .Select(offset => (offset.Topic ?? "", ConsumerGroupKeyFormat.GroupOfOffset(offset.Name)));
        if (state.Subscribers.Positions.IsStarting || _groups.Keys.Except(protectedGroups).Any()) return false;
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

    private Dictionary<(string Topic, string Group), GuardedGroup> Load(FloodMessage[] values)
    {
        var groups = new Dictionary<(string Topic, string Group), GuardedGroup>();
        foreach (var ((topic, group), checkpoints) in GroupProgress.Load(values))
        {
            // Skip singleton tasks, which consume no topic, and names that no offset can have.
            if (string.IsNullOrEmpty(topic) || group.Length is 0 or > 100 || group.Any(char.IsControl)) continue;
            var progress = groups[(topic, group)] = new GuardedGroup(checkpoints);
            if (!_groups.TryGetValue((topic, group), out var earlier)) continue;
            if (earlier.StartFrom == progress.StartFrom) progress.Scanner = earlier.Scanner;
            if (earlier.Due.CheckpointedAt == progress.Due.CheckpointedAt) progress.Due = earlier.Due;
        }
        // Count replicated dead letters and postponed messages as done, because the log need not retain them.
        var byHash =
            groups.ToLookup(one => ConsumerGroupKeyFormat.Hash(one.Key.Topic, one.Key.Group), one => one.Value);
        foreach (var key in values.Select(value => value.Key!))
        {
            if ((ConsumerGroupKeyFormat.MessageIn(key) ?? ConsumerGroupKeyFormat.PostponedIn(key)) is not { } id)
                continue;
            foreach (var progress in byHash[ConsumerGroupKeyFormat.HashIn(key)])
                if (progress.Done.Add(id) && ConsumerGroupKeyFormat.IsDeadLetter(key)) progress.DeadLetters++;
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

    private sealed class GuardedGroup(GroupProgress checkpoints)
    {
        /// <summary>The messages that the log need not retain.</summary>
        public MessageIdRangeSet Done { get; } = checkpoints.Finished;

        public int DeadLetters { get; set; }

        /// <summary>The due time by the newest checkpoint, and how far the log after it has been searched.</summary>
        public (DateTimeOffset CheckpointedAt, long? UnixMs, long ScannedUpTo) Due { get; set; } =
            (checkpoints.Newest.Received, checkpoints.Newest.DueUnixMs, 0);

        public UnfinishedMessageScanner? Scanner { get; set; }

        public DateTimeOffset? StartFrom { get; } = checkpoints.StartFrom;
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
