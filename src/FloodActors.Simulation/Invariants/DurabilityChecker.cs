using FloodActors.Peers;
using FloodActors.Wire;

namespace FloodActors.Simulation;

/// <summary>
/// Checks that, with a store, a restart behaves like a pause. A restarted node has every message that was reported as
/// stored, delivers no message twice, and misses no message that a peer still has in memory or in its store.
/// </summary>
internal sealed class DurabilityChecker(SimWorld world, Oracle oracle) : InvariantCheckerBase(world, oracle)
{
    /// <summary>
    /// A placeholder for the sender of a message that was recovered from the store, whose real sender is unknown.
    /// </summary>
    private const ulong PreviousIncarnation = ulong.MaxValue;

    /// <summary>
    /// Rebuilds the expected state of a starting node from its store, and checks what the node recovered.
    /// </summary>
    public void OnStarted(SimNode node)
    {
        if (node.Store is not { } store) return;
        var (record, state, content) = (node.Record, node.Node.State, store.Content);
        if (state.Log.Next != content.Next)
        {
            Break(
                Guarantee.Everywhere,
                $"{node.Name} starts at position {state.Log.Next}, but its store ends at {content.Next}");
            return;
        }
        var last = store.PreviousUser;
        for (var position = 0; position < content.Next; position++)
        {
            var index = content.AllWritten[position] is { } message ? Model.IndexOf(message.Id) : -1;
            if (index >= 0) record.Delivered.Add(index);
            // The message never reached the store, because writes were failing, which the node reported. Allow the
            // message to stay missing: if message ids are sequence numbers, the node treats a second copy as a
            // duplicate.
            else if (position < last?.History.Count && last.History[position] is >= 0 and var missed)
                ExcuseUnstored(node, missed);
            record.History.Add(index);
            record.Sources.Add(PreviousIncarnation);
        }
        while (record.LeftAt.Count < state.Log.First) record.LeftAt.Add(node.Now);
        (record.FirstDropped, record.Restored) =
            (state.Log.Next - state.Log.Count - state.Counters.Dropped, state.Log.Next);
        record.LastTicks = content.LastTicks;
        RestoreKeys(node, store);
        Oracle.DurableSubscriptions.OnRestarted(node, store);
        if (last is null) return;
        record.Excused.UnionWith(last.Excused);
        record.Declined.UnionWith(last.Declined);
        record.GivenUp.UnionWith(last.GivenUp);
        record.GivenUpBefore = last.GivenUpBefore + last.Node.Node.State.Counters.GivenUp;
        record.ForgottenOrigins.UnionWith(last.ForgottenOrigins);
    }

    /// <summary>Checks after a clean shutdown that the store contains all of the node's messages and keys.</summary>
    public void OnStoreClosed(SimNode node, SimStore store)
    {
        node.Record.HasClosed = true;
        var state = node.Node.State;
        if (!HasStoredAll(node, store))
        {
            Break(
                Guarantee.Everywhere,
                $"{node.Name} stopped at position {state.Log.Next}, but its store ends at {store.Content.Next}");
        }
        var keys = store.Content.Keys.ToDictionary(
            key => KeyedValues.NameOf(key.Message), key => KeyedValues.VersionOf(key.Message));
        foreach (var entry in state.Keys)
        {
            if (keys.TryGetValue(KeyedValues.NameOf(entry.Message), out var version)
                && version == KeyedValues.VersionOf(entry.Message))
                continue;
            Break(
                Guarantee.Everywhere,
                $"{node.Name} has ended, and {entry.Message.Id} of {KeyedValues.NameOf(entry.Message)} is not in its "
                    + $"store");
        }
    }

    /// <summary>Whether a message that leaves memory can still be sent to a peer from the store.</summary>
    public static bool CanSendFromStore(SimNode node, Peer peer, long position) =>
        node.Store is { } store && !peer.IsStream && peer.Cursor.Acked <= position
            && position < store.Content.Next && store.Content.AllWritten[(int)position] is not null;

    /// <summary>Whether the message at a position has left memory and must be read from the store.</summary>
    public static bool NeedsStoreRead(SimNode node, long position) =>
        node.Store is not null && position < node.Node.State.Log.First;

    /// <summary>
    /// Checks a peer's replication checkpoint, which says how far the peer has already read this node's log. The node
    /// sends nothing before the checkpoint, so the peer must have all earlier messages.
    /// </summary>
    public void CheckCheckpoints(SimNode node, Link link, ReceivedBatch batch)
    {
        if (link.Peer is not { AwaitsCheckpoint: true }
            || PeerLinkLookups.ObligationsOf(node, link) is not { } obligations
            || node.Store is null)
            return;
        for (var i = batch.Next; i < batch.Count; i++)
        {
            if (batch.Entries[i].Type != RecordType.Place) continue;
            var (checkpoint, history) =
                (WireReplicationCheckpoint.Read(batch.Entries[i].Body.Span), node.Record.History);
            // Skip a checkpoint that is empty, or that refers to a part of the log that the node has since lost.
            if (checkpoint.Position <= 0
                || node.Node.State.StoredLog.CommonPrefixEnd(checkpoint.Epoch, checkpoint.Position) is not { } end)
                continue;
            for (var position = 0; position < Math.Min(end, history.Count); position++)
            {
                var index = history[position];
                if (!Model.IsLacking(node, obligations, index)) continue;
                if (obligations.Peer.Excused.Contains(index))
                {
                    obligations.GoneBeforeLink.Add(index);
                    continue;
                }
                Break(
                    Guarantee.Everywhere,
                    $"{link.Node!.NodeName} reports that it has the log of {node.Name} up to {end}, but it "
                    + $"lacks message {index} at {position}");
                return;
            }
        }
    }

    /// <summary>
    /// Records which messages a peer is allowed to miss: those that the node has skipped for the peer since the last
    /// call, and those that are too old for the node to ever offer.
    /// </summary>
    public void RecordSkips(SimNode node, DeliveryObligations obligations)
    {
        if (node.Store is null || obligations.Cursor is not { AwaitsCheckpoint: false } peer) return;
        if (obligations.AwaitsCheckpoint)
        {
            obligations.AwaitsCheckpoint = false;
            // The handshake told the peer how many messages had left the node's memory, but the node's store may still
            // have those messages.
            var first = Math.Max(
                node.Node.Durability.Checkpoints.First, node.Node.State.Log.Next - peer.CatchUpDepth);
            CheckDeletionsReported(node, obligations);
            ExcuseRange(node, obligations, Math.Min(first, obligations.LogAtOpen.First), obligations.GoneBeforeLink);
        }
        var skipped = obligations.Reported + peer.SkipCounts.ToReport;
        if (skipped == obligations.SkipsSeen) return;
        obligations.SkipsSeen = skipped;
        ExcuseRange(node, obligations, peer.Cursor.Sent, obligations.EvictedUnsent);
    }

    /// <summary>
    /// Checks that a node with a store lets a peer skip messages only if the store cannot supply them.
    /// </summary>
    public void CheckLag(SimNode node, PeerLagged lagged)
    {
        if (node.Store is not { } store
            || node.Node.State.Peers.FirstOrDefault(p => p.Id == lagged.Peer) is not { } peer)
            return;
        var state = node.Node.State;
        if (peer.IsStream || state.StoredLog.First > 0 || store.HasFailed || peer.CatchUpDepth < state.Log.Next
            || (peer.LogId == 0 && World.Time > SimWorld.Micros(node.Settings.SeenMaxAge) / 2)
            || MayHaveSkippedTransient(node, lagged.Skipped)) return;
        Break(
            Guarantee.Everywhere,
            $"{node.Name} lets {lagged.Peer} skip {lagged.Skipped} messages, which are in its store");
    }

    /// <summary>
    /// Checks that message timestamps increase, even across restarts. A timestamp may only go back by more than a
    /// minute, which corrects a clock that was far ahead.
    /// </summary>
    public void CheckTimestamps(SimNode node)
    {
        var (record, log) = (node.Record, node.Node.State.Log);
        for (var position = Math.Max(record.Restored, record.TimestampsCheckedUpTo); position < log.Next; position++)
        {
            if (!log.Holds(position)) continue;
            var ticks = log[position].ReceivedTicks;
            if (ticks <= record.LastTicks && ticks >= record.LastTicks - TimeSpan.TicksPerMinute)
                Break(Guarantee.InOrder,
                    $"{node.Name} gave message {record.History[(int)position]} a timestamp that does not increase");
            record.LastTicks = ticks;
        }
        record.TimestampsCheckedUpTo = log.Next;
    }

    /// <summary>Checks the result of an append that waited for durability.</summary>
    public void CheckDurableAppend(SimNode node, DurabilityLevel until, FloodActors.Appended appended, long askedAt)
    {
        Oracle.Appends.Sync(node);
        var index = Model.IndexOf(appended.Id);
        var limit = SimWorld.Micros(until.Timeout) + (2 * World.TickMicros);
        // Check the append's durability timeout, which starts when the node processes the append. That time is known
        // here only if no other node appended the same value.
        var processedAt = Model.Messages[index].AppendedAt;
        if (appended.IsNew && processedAt >= askedAt && Model.Messages[index].Authors.Count == 1
            && World.Time - processedAt > limit && !node.WasStalled)
        {
            Break(Guarantee.Alive,
                $"{node.Name} completed a durable append after {Ms(World.Time - processedAt)} ms; the timeout is "
                    + $"{Ms(SimWorld.Micros(until.Timeout))} ms");
        }
        if (Oracle.Promptness.IsFaultFree && Oracle.Promptness.AbsentNodes.Count == 0 && node.Store is not null
            && !appended.IsOnDisk)
            Break(Guarantee.Prompt, $"{node.Name} did not store {appended.Id} in time, although there were no faults");
        if (appended.IsOnDisk && node.Store?.IsSynced(appended.Id) != true)
            Break(Guarantee.Everywhere, $"{node.Name} reports that {appended.Id} is in its store, but it is not");
        if (appended.PeerDisks == 0) return;
        var stores = World.Stores.Where(store => !ReferenceEquals(store, node.Store)).ToList();
        if (stores.Exists(store => store.WasReplaced)) return;
        var count = stores.Count(store => store.IsSynced(appended.Id));
        if (count < appended.PeerDisks)
        {
            Break(
                Guarantee.Everywhere,
                $"{node.Name} reports that {appended.PeerDisks} peers stored {appended.Id}, but {count} did");
        }
    }

    public static (Guarantee, string)? FindPendingStoreWork(SimNode node)
    {
        if (node.Node.WriteScheduler.Count > 0)
            return (Guarantee.Alive,
                $"{node.Node.WriteScheduler.Count} appends on {node.Name} are waiting for durability");
        if (node.Node.State.StoredLog.HasFailed)
            return (Guarantee.Alive, $"{node.Name} has not retried a failed store write");
        // Only unwritten messages and keys count as pending writes. Replication checkpoints do not, because peers send
        // them continuously.
        var state = node.Node.State;
        return !state.StoredLog.HasStore || (state.StoredLog.Stored == state.Log.Next && !state.Keys.Unsaved.Any) ? null
            : (Guarantee.Alive, $"{node.Name} has not written everything to its store");
    }

    private void ExcuseUnstored(SimNode node, int message)
    {
        node.Record.Excused.Add(message);
        node.Record.Declined.Add(message);
        if (node.Store!.HasFailed || Model.IsTransient(message)) return;
        Break(Guarantee.Everywhere, $"message {message} is not in the store of {node.Name}, which never failed");
    }

    /// <summary>
    /// Whether the store has all of the node's messages, apart from those of the topic that is configured not to be
    /// stored.
    /// </summary>
    private bool HasStoredAll(SimNode node, SimStore store)
    {
        Oracle.Appends.Sync(node);
        for (var position = store.Content.Next; position < node.Node.State.Log.Next; position++)
            if (!Model.IsTransient(node.Record.History[(int)position])) return false;
        return store.Content.Next <= node.Node.State.Log.Next;
    }

    private void RestoreKeys(SimNode node, SimStore store)
    {
        var record = node.Record;
        foreach (var entry in node.Node.State.Keys)
        {
            var message = entry.Message;
            record.Keys.Add(KeyedValues.NameOf(message), ExpectedKeyState.Of(message));
            record.KeyValues.Add(message);
        }
        foreach (var stored in store.Content.Keys)
        {
            var name = KeyedValues.NameOf(stored.Message);
            if (record.Keys.TryGetValue(name, out var held) && held.Version == KeyedValues.VersionOf(stored.Message))
                continue;
            // If the key quota has shrunk, the most recently changed keys are not restored.
            if (!record.Keys.ContainsKey(name) && (stored.Message.IsRemoval || ExceedsKeyQuota(node, stored.Message)))
            {
                if (stored.Message.IsRemoval) record.EvictedTombstones[name] = KeyedValues.VersionOf(stored.Message);
                continue;
            }
            Break(Guarantee.Everywhere, $"{node.Name} did not restore {stored.Message.Id} of {name} from its store");
        }
        record.EvictionCount = node.Node.State.Counters.RemovalsForgotten;
        if (store.PreviousUser is not { } last) return;
        record.EvictedUpTo = last.EvictedUpTo;
        foreach (var (name, version) in last.EvictedTombstones) record.EvictedTombstones.TryAdd(name, version);
    }

    private static bool ExceedsKeyQuota(SimNode node, FloodMessage value) =>
        node.Node.State.Keys.Count >= node.Settings.KeysMaxCount
            || node.Node.State.Keys.Bytes + ExpectedKeyState.Of(value).SizeInBytes > node.Settings.KeysMaxBytes;

    /// <summary>
    /// Checks that data loss through retention is reported. If the store deleted messages that the peer lacks, one of
    /// the two nodes must have raised an event.
    /// </summary>
    private void CheckDeletionsReported(SimNode node, DeliveryObligations obligations)
    {
        if (obligations.Peer is not ExpectedNodeState peer
            || !peer.Obligations.TryGetValue(node.Incarnation, out var source)
            || !PeerLinkLookups.AreEndsOfOneLink(obligations.Link, source.Link)) return;
        var history = node.Record.History.Take((int)node.Node.Durability.Checkpoints.First);
        var lacking = history.Count(index => Model.IsLacking(node, obligations, index));
        if (lacking > source.DroppedReported + obligations.Reported + (obligations.Cursor?.SkipCounts.ToReport ?? 0))
        {
            Break(
                Guarantee.NothingSilent,
                $"{peer.Node.Name} lacks {lacking} messages that the store of {node.Name} has deleted, and "
                    + $"{source.DroppedReported} were reported");
        }
    }

    private static void ExcuseRange(SimNode node, DeliveryObligations obligations, long before, MessageIndexBitSet into)
    {
        for (var position = 0; position < before; position++)
        {
            var index = node.Record.History[position];
            if (index < 0 || obligations.Peer.Delivered.Contains(index)) continue;
            into.Add(index);
            obligations.Peer.Excused.Add(index);
        }
    }

    /// <summary>
    /// Whether all the skipped messages could belong to the topic that is configured not to be stored. A slow peer is
    /// allowed to skip those.
    /// </summary>
    private bool MayHaveSkippedTransient(SimNode node, long skipped) =>
        node.Settings.Topics.Count > 0 && node.Record.History.Count(Model.IsTransient) >= skipped;
}
