using System.Text;
using FloodActors.Keys;
using FloodActors.Peers;
using FloodActors.Wire;

namespace FloodActors.Simulation;

/// <summary>
/// Checks keyed values: last-writer-wins merging, tombstone eviction, conflation and convergence. At the end of a run,
/// neighbours must have the same value for each key. A difference is allowed only if an event or counter reported a
/// refused value, an unsendable value or an evicted tombstone.
/// </summary>
internal sealed class KeyConvergenceChecker(SimWorld world, Oracle oracle) : InvariantCheckerBase(world, oracle)
{
    // When each node last evicted the tombstone of a key, by the node's clock.
    private readonly Dictionary<(ExpectedNodeState, string), long> _evictedAtMs = [];

    // The ids of the keyed values in the batch that is being processed, and the peer that sent it.
    private readonly HashSet<MessageId> _batchValues = [];
    private string? _batchSender;

    /// <summary>Checks the result of a keyed append.</summary>
    public void OnAppendCompleted(SimNode node, SimulatedKeyWrite key, AppendResult outcome)
    {
        var isRefused = World.Options.MostInASecond > 0 || Model.IsRefused(node, World.Body(key), key.Name);
        switch (outcome)
        {
            case Rejected { Rejection.Reason: RejectReason.NotAllowed }:
                node.Record.Refused++;
                node.Record.KeyValidatorRejections++;
                if (!isRefused)
                    Break(Guarantee.NothingSilent, $"{node.Name} refuses {key}, which its validator accepts");
                break;
            case Rejected { Rejection.Reason: RejectReason.StoreFailed }:
                node.Record.Refused++;
                node.Record.StoreRejections++;
                break;
            case Rejected { Rejection.Reason: RejectReason.KeysFull }:
                node.Record.Refused++;
                break;
            case FloodActors.Appended appended:
                if (!node.Record.KeysSet.Add(appended.Id))
                    Break(Guarantee.Once, $"{node.Name} gives {key} a version that another value has: {appended.Id}");
                var entry = node.Node.State.Keys.EntryOf(key.Topic, key.Name);
                if (entry is null || entry.Message.Id != appended.Id)
                    Break(Guarantee.NothingSilent, $"{node.Name} says that it has appended {key}, but it has not");
                else
                    OnStored(node, entry.Message);
                break;
        }
    }

    /// <summary>Records and checks a keyed value that a node accepted from a local append or from a peer.</summary>
    public void OnStored(SimNode node, FloodMessage message)
    {
        var record = node.Record;
        RecordEvictedTombstones(node);
        var (name, version) = (KeyedValues.NameOf(message), KeyedValues.VersionOf(message));
        Oracle.Expiry.CheckLifetime(node, message);
        var isKnown = record.Keys.TryGetValue(name, out var held);
        if (isKnown && version.CompareTo(held.Version) <= 0)
            Break(Guarantee.InOrder, $"{node.Name} replaces {held.Version} of {name} by {version}");
        var isReissue = isKnown && !held.IsRemoval && !message.IsRemoval
            && ValueReissues.IsSameWrite(held.Id, message.Id);
        if (!KeyedValues.IsExpiry(message) && Model.IsRefused(node, message.Body.Span, message.Key))
            Break(Guarantee.NothingSilent, $"{node.Name} accepted {version} of {name}, which its validator refuses");
        Oracle.Promptness.CheckDelay(node, message);
        record.KeyValues.Add(message);
        record.Keys[name] = ExpectedKeyState.Of(message);
        foreach (var subscriber in node.Subscribers)
            if (subscriber is { Subscriber: not null, HasEnded: false } && subscriber.Matches(message))
                subscriber.KeysOffered++;
        // A reissued value keeps its original sender, so the current batch tells which peer supplied it.
        var source = !isReissue ? message.From : _batchValues.Contains(message.Id) ? _batchSender : null;
        foreach (var obligations in record.Obligations.Values)
            if (PeerLinkLookups.IsLinked(node, obligations) && obligations.Cursor!.Id != source)
                obligations.KeysOwed++;
    }

    /// <summary>
    /// Updates the expected number of key updates that a node must send to a peer, before the node processes a batch
    /// from that peer. A value that the peer sends no longer needs to be sent to that peer. If the peer sends a value
    /// that is older than a tombstone, the node must resend the tombstone.
    /// </summary>
    public void BeforeBatch(SimNode node, Link link, ReceivedBatch batch)
    {
        _batchValues.Clear();
        _batchSender = link.Peer?.Id;
        if (!batch.HasControlRecords || PeerLinkLookups.ObligationsOf(node, link) is not { } obligations) return;
        Oracle.Durability.CheckCheckpoints(node, link, batch);
        Dictionary<string, PredictedKeySendState>? states = null;
        var hasDigest = false;
        for (var i = batch.Next; i < batch.Count; i++)
        {
            ref var record = ref batch.Entries[i];
            if (record.Type == RecordType.Have) OnHaveRecord(node, link.Peer!, record.Body.Span, states ??= []);
            hasDigest |= record.Type == RecordType.KeyDigest;
            if (record.Type != RecordType.Keyed) continue;
            obligations.IsUncertain |= hasDigest; // the digest may already have removed the key from the queue
            _batchValues.Add(KeyMap.IdOf(record));
            var header = record.Header.Span;
            var topic = MessageHeader.TopicOf(header);
            var key = MessageHeader.KeyOf(header);
            var name = $"{Encoding.UTF8.GetString(topic)}/{Encoding.UTF8.GetString(key)}";
            var version = (MessageHeader.VersionOf(header, out var removes), record.Author.Incarnation);
            states ??= [];
            if (!states.TryGetValue(name, out var state))
            {
                // If the node evicted this key's tombstone, the model cannot predict whether the node resends it. A key
                // that the node does not have counts as older than any value.
                obligations.IsUncertain |= node.Record.EvictedTombstones.ContainsKey(name);
                state = node.Node.State.Keys.EntryOf(header) is { } entry
                    ? PredictedKeySendState.Of(entry, link.Peer!)
                    : new PredictedKeySendState((long.MinValue, 0), IsRemoval: false, IsDirty: false);
            }
            var order = version.CompareTo(state.Version);
            if (order == 0 && state.IsDirty) obligations.KeysAlreadyKnown++;
            if (order < 0 && state is { IsRemoval: true, IsDirty: false }) obligations.KeysOwed++;
            // If the batch has several values of one key, stop checking the exact number of key updates on this link.
            // The checker cannot predict whether the node accepts the first value.
            obligations.IsUncertain |= state.IsUncertain;
            states[name] = order > 0
                ? new PredictedKeySendState(version, removes, IsDirty: false) { IsUncertain = true }
                : state with { IsDirty = order < 0 && (state.IsDirty || state.IsRemoval) };
        }
    }

    /// <summary>
    /// Stops checking the exact counts of keyed values on this link. Tombstones were evicted while a batch was
    /// processed, and the model cannot tell at which record.
    /// </summary>
    public void OnEvictedDuringBatch(SimNode node, Link link)
    {
        if (PeerLinkLookups.ObligationsOf(node, link) is { } obligations) obligations.IsUncertain = true;
    }

    public void CheckFlushedKeys(SimNode node, NodeStateAtFlushStart snapshot, DeliveryObligations obligations)
    {
        if (obligations.Peer is not ExpectedNodeState peer) return;
        foreach (var message in snapshot.Keys)
        {
            var version = KeyedValues.VersionOf(message);
            if (peer.Keys.TryGetValue(KeyedValues.NameOf(message), out var held)
                && held.Version.CompareTo(version) >= 0)
                continue;
            // The flush may have sent a newer value of the key instead. The peer's missing value is no violation if the
            // peer is allowed to lack this value or any later one.
            var later = node.Record.KeyValues.SkipWhile(value => value.Id != message.Id)
                .Where(value => KeyedValues.NameOf(value) == KeyedValues.NameOf(message));
            if (later.Any(value => MayLack(node, peer.Node, value, hasNothing: true))) continue;
            Break(
                Guarantee.NothingSilent,
                $"{node.Name} reports that {peer.Node.Name} acknowledged everything, but the peer lacks {message.Id} "
                    + $"of "
                + KeyedValues.NameOf(message));
        }
    }

    public void AfterStep(SimNode node)
    {
        var (record, state) = (node.Record, node.Node.State);
        Oracle.Expiry.AfterStep(node);
        RecordEvictedTombstones(node);
        if (state.Keys.Count > node.Settings.KeysMaxCount || state.Keys.Bytes > node.Settings.KeysMaxBytes)
        {
            Break(
                Guarantee.Bounded,
                $"{node.Name} has {state.Keys.Count} keys of {state.Keys.Bytes} bytes; flood.keys.max-count is "
                + $"{node.Settings.KeysMaxCount} and flood.keys.max-bytes {node.Settings.KeysMaxBytes}");
        }
        if (World.Options.HasRoomForAllKeys && state.Counters.KeysFull > 0)
            Break(Guarantee.Everywhere, $"{node.Name} has no room for a key, although its writer had");
        if (state.Keys.Count != record.Keys.Count)
            Break(Guarantee.Everywhere,
                $"{node.Name} should have {record.Keys.Count} keys, but has {state.Keys.Count}");
        if (record.KeyValues.Count == 0) return;
        foreach (var subscriber in node.Subscribers)
        {
            // Skip subscriptions that may dead-letter values, because redeliveries would distort the count of delivered
            // values.
            if (subscriber.Subscriber is not { } listener
                || subscriber is SimDurableSubscriber { Spec.MayDeadLetter: true })
                continue;
            var dirty = listener.DirtyKeys;
            CheckConflation(
                node, "a subscriber", subscriber.KeysOffered,
                subscriber.KeysDelivered + subscriber.ConflatedReported + (dirty?.Conflated ?? 0), dirty);
        }
        foreach (var obligations in record.Obligations.Values)
        {
            if (obligations.IsUncertain || !PeerLinkLookups.IsLinked(node, obligations)) continue;
            var dirty = obligations.Cursor!.DirtyKeys;
            CheckConflation(
                node, obligations.Cursor.Id, obligations.KeysOwed + obligations.Cursor.InitialSync.KeysRequeued,
                obligations.KeysSent + obligations.KeysAlreadyKnown + obligations.KeysUnsupported
                    + (dirty?.TotalConflated ?? 0) + (obligations.Cursor.Outbox.Keys?.MatchedCount ?? 0)
                    - obligations.ConflatedBefore
                    + (obligations.Cursor.DeferredKeys?.ConflatedCount ?? 0),
                dirty, obligations.Cursor.DeferredKeys?.Count ?? 0);
        }
    }

    /// <summary>
    /// Checks that a neighbour has the same or a newer value of each key, unless a reported refusal or a tombstone
    /// eviction explains the difference.
    /// </summary>
    public void CheckConverged(SimNode node, SimNode neighbour)
    {
        foreach (var entry in node.Node.State.Keys)
        {
            var other = neighbour.Node.State.Keys.EntryOf(entry.Message.Header);
            if (IsSameOrNewer(other, entry.Message) || (MayLack(node, neighbour, entry.Message, other is null)
                && !(other is null && !entry.IsRemoved
                    && MustHaveSentTombstone(neighbour, node, entry.Message)))) continue;
            Break(
                Guarantee.Everywhere,
                $"for {KeyedValues.NameOf(entry.Message)} {node.Name} has {entry.Message.Id} and {neighbour.Name} "
                + $"{other?.Message.Id.ToString() ?? "nothing"}");
        }
    }

    /// <summary>
    /// Processes a <c>Have</c> record, in which a peer lists the keyed values that it already has. The listed keys are
    /// marked as uncertain, because the checker cannot tell whether the record made a send unnecessary. The node counts
    /// such an avoided send as a conflated value.
    /// </summary>
    private static void OnHaveRecord(
        SimNode node, Peer peer, ReadOnlySpan<byte> ids, Dictionary<string, PredictedKeySendState> states)
    {
        for (; ids.Length >= MessageId.Size; ids = ids[MessageId.Size..])
        {
            var id = MessageId.Read(ids);
            if (node.Node.State.Keys.FirstOrDefault(entry => entry.Message.Id == id) is not { } entry) continue;
            var name = KeyedValues.NameOf(entry.Message);
            states[name] =
                (states.TryGetValue(name, out var state)
                    ? state : PredictedKeySendState.Of(entry, peer)) with { IsUncertain = true };
        }
    }

    private readonly record struct PredictedKeySendState((long, ulong) Version, bool IsRemoval, bool IsDirty)
    {
        /// <summary>Whether an earlier record in the same batch referred to the key.</summary>
        public bool IsUncertain { get; init; }

        public static PredictedKeySendState Of(KeyEntry entry, Peer peer) => new(
            KeyedValues.VersionOf(entry.Message), entry.Message.IsRemoval,
            peer.DirtyKeys?.Contains(entry) == true || peer.DeferredKeys?.Contains(entry) == true);
    }

    private void CheckConflation(
        SimNode node, string recipient, long owed, long settled, DirtyKeyQueue? dirty, int deferred = 0)
    {
        var open = (dirty?.Count ?? 0) + deferred;
        if (settled + open != owed)
        {
            Break(
                Guarantee.NothingSilent,
                $"{node.Name} had to send {owed} keyed values to {recipient}; {settled} were sent, not needed or "
                    + $"conflated, and {open} are pending");
        }
        if (open > node.Node.State.Keys.Count + node.Node.State.Keys.ReconstructedTombstones
            || dirty?.QueueLength > (2 * open) + 65)
            Break(Guarantee.Bounded,
                $"{node.Name} keeps {open} keys in {dirty!.QueueLength} queue slots for {recipient}");
    }

    /// <summary>
    /// Records the tombstones that a node has evicted, and checks that the key quota required the eviction.
    /// </summary>
    private void RecordEvictedTombstones(SimNode node)
    {
        var (record, state) = (node.Record, node.Node.State);
        if (state.Counters.RemovalsForgotten == record.EvictionCount && state.Keys.Count >= record.Keys.Count) return;
        var names = state.Keys.Select(entry => KeyedValues.NameOf(entry.Message)).ToHashSet();
        var (before, wasOverQuota) = (record.EvictionCount, false);
        foreach (var (name, held) in record.Keys.ToArray())
        {
            if (names.Contains(name)) continue;
            if (!held.IsRemoval) Break(Guarantee.Everywhere, $"{node.Name} has lost the value of {name}");
            wasOverQuota |= state.Keys.Count >= node.Settings.KeysMaxCount
                || state.Keys.Bytes + held.SizeInBytes > node.Settings.KeysMaxBytes;
            record.Keys.Remove(name);
            CheckEvictionOrder(node, name, held);
            if (held.Version.CompareTo(record.EvictedTombstones.GetValueOrDefault(name)) > 0)
                record.EvictedTombstones[name] = held.Version;
            _evictedAtMs[(record, name)] = node.Now;
            record.EvictionCount++;
            record.EvictedUpTo = Math.Max(record.EvictedUpTo, held.Version.Item1);
            foreach (var subscriber in node.Subscribers) subscriber.Versions.Remove(name);
        }
        if (!wasOverQuota && record.EvictionCount > before)
            Break(Guarantee.Everywhere, $"{node.Name} evicted a tombstone, although the key quota was not reached");
        if (state.Counters.RemovalsForgotten != record.EvictionCount)
        {
            Break(
                Guarantee.NothingSilent,
                $"{node.Name} counted {state.Counters.RemovalsForgotten} evicted tombstones, but evicted "
                    + $"{record.EvictionCount}");
        }
    }

    /// <summary>
    /// Checks that tombstones of expired values are evicted oldest first, by expiry time and not by write time. A
    /// recent tombstone must stay, because it may not have been delivered yet.
    /// </summary>
    private void CheckEvictionOrder(SimNode node, string name, ExpectedKeyState evicted)
    {
        if (evicted.ExpiredTicks is not { } ticks || Oracle.Expiry.HasClockFaults) return;
        if (node.Node.State.Keys.FirstOrDefault(entry => KeyedValues.IsExpiry(entry.Message)
            && entry.Message.ReceivedTicks < ticks - TimeSpan.TicksPerMillisecond) is not { } older) return;
        Break(
            Guarantee.Everywhere,
            $"{node.Name} evicted the tombstone of {name} before the older one of {KeyedValues.NameOf(older.Message)}");
    }

    /// <summary>
    /// Whether the neighbour was required to send the node a tombstone for this value, although the neighbour had
    /// evicted it. That is so if the node offered the deleted value over a link that came up after the eviction.
    /// </summary>
    private bool MustHaveSentTombstone(SimNode neighbour, SimNode node, FloodMessage value)
    {
        var name = KeyedValues.NameOf(value);
        if (!_evictedAtMs.TryGetValue((neighbour.Record, name), out var at)
            || !neighbour.Record.Obligations.TryGetValue(node.Incarnation, out var obligations)
            || !(obligations.Cursor?.InitialSync.Since > at)) return false;
        var (version, author) = neighbour.Record.EvictedTombstones[name];
        return KeyedValues.VersionOf(value).CompareTo((version, author)) < 0
            && !Model.IsRefused(node, default, value.Key)
            && !node.Record.KeysRefused.Contains(new MessageId(author, (ulong)version));
    }

    private static bool IsSameOrNewer(KeyEntry? other, FloodMessage message) =>
        other is not null && KeyedValues.VersionOf(other.Message).CompareTo(KeyedValues.VersionOf(message)) switch
        {
            > 0 => true,
            0 => other.Message.IsRemoval == message.IsRemoval
                && other.Message.Body.Span.SequenceEqual(message.Body.Span),
            _ => false,
        };

    private bool MayLack(SimNode node, SimNode neighbour, FloodMessage message, bool hasNothing) =>
        neighbour.Record.KeysRefused.Contains(message.Id)
            || Model.IsRefused(neighbour, message.Body.Span, message.Key)
            || (node.Record.Obligations.TryGetValue(neighbour.Incarnation, out var obligations)
                && obligations.KeysNotSent.Contains(message.Id))
            // After a tombstone is evicted, an older value may reappear.
            || (neighbour.Record.EvictedTombstones.TryGetValue(KeyedValues.NameOf(message), out var forgotten)
                && KeyedValues.VersionOf(message).CompareTo(forgotten) <= 0)
            // A node ignores tombstones that are no newer than those it has evicted.
            || (hasNothing && message.IsRemoval
                && KeyedValues.VersionOf(message).Item1 <= neighbour.Record.EvictedUpTo);
}
