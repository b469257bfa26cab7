using FloodActors.Deduplication;
using FloodActors.Keys;
using FloodActors.Peers;
using FloodActors.Scheduling;
using FloodActors.Wire;

namespace FloodActors.Simulation.Tests;

/// <summary>Mutations of keyed values, payloads and validators.</summary>
internal static partial class Mutations
{
    /// <summary>On every timer tick, discards the key updates that are waiting to be sent to each peer.</summary>
    public sealed class DropsUnsentKeyUpdates : Mutation
    {
        public override void Ticking(SimNode node)
        {
            foreach (var peer in node.Node.State.Peers) peer.DirtyKeys?.Clear();
        }
    }

    /// <summary>Keeps message bodies in frame buffers that later frames reuse.</summary>
    public sealed class AliasesReusedFrameBuffers : Mutation
    {
        public override void Delivering(ReceivedBatch batch)
        {
            for (var i = 0; i < batch.Count; i++) batch.Entries[i].OwnsBody = true;
        }
    }

    /// <summary>Corrupts the version of a keyed value in flight.</summary>
    public sealed class CorruptsKeyVersionsInFlight : Mutation
    {
        public override void Sending(Peer cursor, List<LinkRecord> records)
        {
            for (var i = 0; i < records.Count; i++)
            {
                if (records[i].Message is not { HasKey: true } message) continue;
                var header = (byte[])message.Header!.Clone();
                MessageHeader.SetVersion(header, MessageHeader.VersionOf(header, out _) ^ 0xFFF);
                records[i] = new LinkRecord(new FloodMessage(
                    message.Id, message.Kind, message.Body, message.Author, message.Position, message.ReceivedTicks,
                    message.From, message.Hops, null) { Header = header });
            }
        }
    }

    /// <summary>Resolves conflicting values of a key in favour of the later arrival, regardless of version.</summary>
    public sealed class LastArrivedKeyValueWins : Mutation
    {
        public override ForwardingAndKeyConflictPolicy Rule { get; } = new CustomKeyConflictRule(
            (version, _, present) => version != present.Version);
    }

    /// <summary>Resolves conflicting values of a key in favour of the lower version.</summary>
    public sealed class OlderKeyVersionWins : Mutation
    {
        public override ForwardingAndKeyConflictPolicy Rule { get; } = new CustomKeyConflictRule(
            (version, _, present) => version < present.Version);
    }

    /// <summary>Of two values with the same version the one that arrives later wins.</summary>
    public sealed class BreaksVersionTiesByArrival : Mutation
    {
        public override ForwardingAndKeyConflictPolicy Rule { get; } = new CustomKeyConflictRule(
            (version, incarnation, present) =>
            version > present.Version || (version == present.Version && !present.HasVersion(version, incarnation)));
    }

    /// <summary>Of two values with the same version the one that arrives first stays.</summary>
    public sealed class TreatsVersionTiesAsDuplicates : Mutation
    {
        public override ForwardingAndKeyConflictPolicy Rule { get; } = new CustomKeyConflictRule(
            (version, _, present) => version > present.Version);
    }

    private sealed class CustomKeyConflictRule(Func<long, ulong, KeyEntry, bool> isNewer)
        : ForwardingAndKeyConflictPolicy
    {
        public override bool ShouldSend(FloodMessage message, Peer peer, bool peerHasIt) => !peerHasIt;

        public override bool IsNewer(long version, ulong incarnation, KeyEntry present) =>
            isNewer(version, incarnation, present);
    }

    /// <summary>Evicts tombstones although the quota is not reached.</summary>
    public sealed class EvictsTombstonesEarly : Mutation
    {
        public override void Ticking(SimNode node)
        {
            foreach (var entry in node.Node.State.Keys.Where(entry => entry.IsRemoved).ToList())
                PrivateStateAccessors.Evict(PrivateStateAccessors.Table(node.Node.State.Keys), entry);
        }
    }

    /// <summary>Keeps no record of evicted tombstones.</summary>
    public sealed class ForgetsEvictedTombstones : Mutation
    {
        public override void Stepped(SimNode node) =>
            PrivateStateAccessors.Tombstones(PrivateStateAccessors.Table(node.Node.State.Keys).Evicted) = new(1, 1);
    }

    /// <summary>Does not count evicted tombstones.</summary>
    public sealed class DoesNotCountEvictions : Mutation
    {
        public override void Stepped(SimNode node) => node.Node.State.Counters.RemovalsForgotten = 0;
    }

    /// <summary>Sends a tombstone as an empty value.</summary>
    public sealed class SendsTombstonesAsValues : Mutation
    {
        public override void Sending(Peer cursor, List<LinkRecord> records)
        {
            for (var i = 0; i < records.Count; i++)
            {
                if (records[i].Message is not { IsRemoval: true } message) continue;
                var header = (byte[])message.Header!.Clone();
                header[^1] = 0; // the last byte of the version, which is the last field
                records[i] = new LinkRecord(new FloodMessage(
                    message.Id, message.Kind, message.Body, message.Author, message.Position, message.ReceivedTicks,
                    message.From, message.Hops, null) { Header = header });
            }
        }
    }

    /// <summary>Removes the limits on the number and total size of keys.</summary>
    public sealed class IgnoresKeyQuota : Mutation
    {
        public override FloodSettings Settings(FloodSettings settings) =>
            settings with { KeysMaxCount = int.MaxValue, KeysMaxBytes = long.MaxValue };
    }

    /// <summary>Skips validation of keyed values.</summary>
    public sealed class DoesNotValidateKeys : Mutation
    {
        public override FloodSettings Settings(FloodSettings settings) =>
            FilteredValidator.Of(settings, static (in FloodCandidate candidate) => candidate.Key is null);
    }

    /// <summary>Skips validation of local appends.</summary>
    public sealed class DoesNotValidateAppends : Mutation
    {
        public override FloodSettings Settings(FloodSettings settings) =>
            FilteredValidator.Of(settings, static (in FloodCandidate candidate) => candidate.Peer is not null);
    }

    /// <summary>Skips validation of messages from peers.</summary>
    public sealed class DoesNotValidatePeerMessages : Mutation
    {
        public override FloodSettings Settings(FloodSettings settings) => FilteredValidator.Of(
            settings, static (in FloodCandidate candidate) => candidate.Peer is null || candidate.Key is not null);
    }

    private delegate bool ShouldValidatePredicate(in FloodCandidate candidate);

    private sealed class FilteredValidator(IFloodValidator validator, ShouldValidatePredicate isAsked) : IFloodValidator
    {
        public static FloodSettings Of(FloodSettings settings, ShouldValidatePredicate isAsked) =>
            settings.Validator is null
                ? settings : settings with { Validator = new FilteredValidator(settings.Validator, isAsked) };

        public FloodVerdict Check(in FloodCandidate candidate) =>
            isAsked(candidate) ? validator.Check(candidate) : FloodVerdict.Accept;
    }

    /// <summary>
    /// Does not tell subscribers how many key updates were skipped because a newer value replaced them.
    /// </summary>
    public sealed class DoesNotReportConflation : Mutation
    {
        public override void Ticking(SimNode node)
        {
            var subscribers = node.Node.State.Subscribers;
            foreach (var listener in PrivateStateAccessors.Open(subscribers).Concat(subscribers.Awake))
                if (listener.DirtyKeys is { } due) due.Conflated = 0;
        }
    }

    /// <summary>
    /// Counts key updates that were sent to a peer as if a newer value had replaced them before sending.
    /// </summary>
    public sealed class CountsSentAsConflated : Mutation
    {
        public override void Sending(Peer cursor, List<LinkRecord> records)
        {
            foreach (var record in records)
                if (record.Message is { HasKey: true }) PrivateStateAccessors.TotalConflated(cursor.DirtyKeys!)++;
        }
    }

    /// <summary>Does not remember refused messages, and so validates them again.</summary>
    public sealed class RevalidatesRefusedMessages : Mutation
    {
        public override SeenSet SeenSet(SeenSet seen) => new SeenSetWithoutRefusedIds(seen);

        private sealed class SeenSetWithoutRefusedIds(SeenSet seen) : SeenSet
        {
            public override int Count => seen.Count;

            public override DeduplicationResult TryAdd(
                in MessageId id, long position, long now, int bringer, out long known)
            {
                known = NoPosition;
                return position == NoPosition
                    ? DeduplicationResult.New
                    : seen.TryAdd(id, position, now, bringer, out known);
            }

            public override void ReleaseSender(int bringer) => seen.ReleaseSender(bringer);

            public override bool Contains(in MessageId id, long now, out long known) =>
                seen.Contains(id, now, out known);

            public override void OnRemovedFromLog(in MessageId id) => seen.OnRemovedFromLog(id);
        }
    }
}
