using System.Collections.Concurrent;

namespace FloodActors.Presence;

/// <summary>
/// Ephemeral keys, like ZooKeeper's ephemeral nodes: values that exist only while the node that wrote them is
/// reachable. Every node expires the values of the incarnations that it cannot reach.
/// </summary>
/// <remarks>
/// <para>Expiry creates the same tombstone on every node, ordered just above the value and below any later write, so
/// any number of nodes may expire a value. An owner that receives the tombstone of its own value was only partitioned,
/// and writes the value again.</para>
/// <para>An isolated node also expires the values of all other nodes, and its tombstones replicate when it reconnects.
/// Owners on the majority side therefore renew their values when they lose nodes, which supersedes those tombstones in
/// advance. A minority does not renew, because that would overwrite the keys that the majority has taken over.</para>
/// </remarks>
internal sealed class EphemeralKeys(Flood flood, PresenceService presence)
{
    /// <summary>
    /// The TTL that marks a value as ephemeral. It is part of the record format, so it must never change.
    /// </summary>
    public static readonly TimeSpan Lifetime = TimeSpan.FromDays(36_000) + TimeSpan.FromMilliseconds(1);

    private const long RetryIntervalMs = 15_000;

    private const int RenewalBatch = 256;

    private readonly ConcurrentDictionary<(string Topic, string Key), OwnedEphemeralValue> _owned = [];
    private readonly TopicObservers _observers = new(flood); // held by each owned value and each running append

    // Only the maintenance loop changes the fields below.
    private readonly PartitionMajorityTracker _majority = new();
    private readonly OrphanExpirySchedule _expiry = new();

    /// <summary>
    /// The number of nodes that run the presence service and were reachable when the maintenance loop last ran.
    /// </summary>
    public int ReachableNodes => _expiry.ReachableNodes;

    private static long Now => Environment.TickCount64;

    /// <summary>Starts the maintenance loop, which runs until the flood ends.</summary>
    public void Start() => BackgroundWork.Start(flood, "maintain ephemeral keys", MaintainAsync);

    public async Task<AppendResult> AppendAsync<T>(FloodTopic<T> topic, T value, string key)
    {
        var metadata = MetadataOf(topic.Name, topic.Codec.Name);
        var owned = new OwnedEphemeralValue(
            metadata, key, () => topic.AppendAsync(value, new AppendOptions { Key = key, Lifetime = Lifetime }));
        var observing = _observers.HoldAsync(metadata, OnUpdate);
        AppendResult? result = null;
        try
        {
            await observing.ConfigureAwait(false);
            result = await owned.AppendAsync().ConfigureAwait(false);
        }
        finally
        {
            if (result is not Appended) _observers.Release(metadata);
        }
        // If the append was rejected, leave the list of owned values unchanged, because this node still owns the key's
        // previous value.
        if (result is not Appended appended) return result;
        var name = (topic.Name, key);
        while (_owned.GetOrAdd(name, owned) is var previous && previous != owned) Disown(name, previous);
        // Check for a newer write, because OnUpdate ignored any update that arrived before the value was registered.
        var latest = await metadata.FindLatestAsync(key).ConfigureAwait(false);
        if (latest?.Id != appended.Id && !owned.IsRenewed) Disown(name, owned);
        return result;
    }

    private void Disown((string, string) name, OwnedEphemeralValue owned)
    {
        if (_owned.TryRemove(new(name, owned))) _observers.Release(owned.Topic);
    }

    private FloodTopic<object> MetadataOf(string topic, string codec) =>
        flood.Topic(topic, new MetadataOnlyCodec(codec));

    private void OnUpdate(TopicMessage<object> update)
    {
        var name = (update.Topic, update.Key ?? "");
        if (!_owned.TryGetValue(name, out var owned) || owned.Id is not { } id || update.Id.Low <= id.Low) return;
        var isEphemeral = update.Message.Lifetime == Lifetime;
        // Another node expired the value because it could not reach this node.
        if (isEphemeral && update.IsRemoval) Restore(name, owned);
        // Any other update of the key means that this node no longer owns the value, unless the update is this node's
        // own ephemeral write.
        else if (!isEphemeral || !update.Message.IsOwn) Disown(name, owned);
    }

    /// <summary>Writes an expired value again, after a delay in which a newer write or removal may arrive.</summary>
    private void Restore((string, string) name, OwnedEphemeralValue owned) =>
        BackgroundWork.Start(flood, "restore an ephemeral key", async () =>
        {
            owned.IsExpired = true;
            await Task.Delay(OrphanExpirySchedule.LostGraceMs).ConfigureAwait(false);
            if (!owned.IsExpired || _owned.GetValueOrDefault(name) != owned) return;
            owned.IsExpired = await owned.AppendAsync().ConfigureAwait(false) is Rejected;
        });

    private async Task MaintainAsync()
    {
        for (var retryAt = Now; !flood.Completion.IsCompleted;)
        {
            var change = presence.Changed;
            if (_majority.HasKeptMajority([.. presence.Nodes.Select(node => node.Address)], Now))
                await BackgroundWork.RunAsync(flood, "renew ephemeral keys", RenewOwnedAsync).ConfigureAwait(false);
            await BackgroundWork.RunAsync(flood, "expire ephemeral keys", ExpireOrphansAsync).ConfigureAwait(false);
            if (Now >= retryAt)
            {
                foreach (var (name, owned) in _owned)
                    if (owned.IsExpired) Restore(name, owned);
                retryAt = Now + RetryIntervalMs;
            }
            var delay = Math.Min(retryAt, Math.Min(_expiry.DueAt ?? retryAt, _majority.DueAt ?? retryAt)) - Now;
            await Task.WhenAny(change, flood.Completion, Task.Delay((int)Math.Clamp(delay, 100, RetryIntervalMs)))
                .ConfigureAwait(false);
        }
    }

    private async Task RenewOwnedAsync()
    {
        foreach (var batch in _owned.Values.Chunk(RenewalBatch))
            await Task.WhenAll(batch.Select(owned => owned.RenewAsync())).ConfigureAwait(false);
    }

    /// <summary>
    /// Expires the ephemeral values whose writer is no longer reachable. A restarted node counts as a different writer,
    /// so the values from its previous run expire too.
    /// </summary>
    private async Task ExpireOrphansAsync()
    {
        var (advertised, reachable) = presence.Incarnations();
        if (!_expiry.TryStartScan(advertised, reachable, Now)) return;
        var data = await flood.DataAsync().ConfigureAwait(false);
        var orphans = data.Latest
            .Where(value => value.Lifetime == Lifetime && !reachable.Contains(PresenceService.WriterOf(value.Id)))
            .ToLookup(value => PresenceService.WriterOf(value.Id));
        foreach (var writer in _expiry.OnScanned(orphans.Select(values => values.Key)))
        {
            foreach (var value in orphans[writer])
                await MetadataOf(value.Topic!, value.Codec!).ExpireAsync(value.Key!, value.Id).ConfigureAwait(false);
            _expiry.OnExpired(writer);
        }
    }

    /// <summary>An ephemeral value that this node wrote.</summary>
    /// <param name="topic">The value's topic.</param>
    /// <param name="key">The value's key.</param>
    /// <param name="append">Writes the value.</param>
    private sealed class OwnedEphemeralValue(FloodTopic<object> topic, string key, Func<Task<AppendResult>> append)
    {
        private readonly Lock _gate = new();
        private MessageId? _id;

        public FloodTopic<object> Topic => topic;

        /// <summary>The id of the latest write, or null before the first has completed.</summary>
        public MessageId? Id
        {
            get
            {
                lock (_gate) return _id;
            }
        }

        /// <summary>Whether another node has expired the value, and it has not been written again yet.</summary>
        public bool IsExpired { get; set; }

        /// <summary>Whether this node has started to renew the value. A renewal gives the value a new id.</summary>
        public bool IsRenewed { get; private set; }

        public async Task<AppendResult> AppendAsync()
        {
            var result = await append().ConfigureAwait(false);
            if (result is Appended appended) Advance(appended.Id);
            return result;
        }

        public async Task RenewAsync()
        {
            IsRenewed = true;
            if (await topic.RenewAsync(key, Id!.Value).ConfigureAwait(false) is { } renewed) Advance(renewed);
        }

        private void Advance(MessageId id)
        {
            lock (_gate)
                if (_id is not { } current || id.Low > current.Low) _id = id;
        }
    }
}
