using FloodActors.Nodes;
using FloodActors.Storage;

namespace FloodActors.Simulation.Tests;

/// <summary>Mutations of storage and recovery.</summary>
internal static partial class Mutations
{
    /// <summary>An injected bug that is tested only in simulations whose nodes have persistent stores.</summary>
    public abstract class StoreMutation : Mutation;

    /// <summary>Does not restore the deduplication state after a restart.</summary>
    public sealed class ForgetsSeenIds : StoreMutation
    {
        public override RecoveredState Recovered(RecoveredState stored) =>
            stored with { Ids = [], Origins = [], Recent = [] };
    }

    /// <summary>Timestamps messages by the wall clock, ignoring timestamps from before the restart.</summary>
    public sealed class ResetsTimestamps : StoreMutation
    {
        public override RecoveredState Recovered(RecoveredState stored) => stored with { LastTicks = 0 };
    }

    /// <summary>Completes durable appends without syncing.</summary>
    public sealed class NeverFsyncsStore : StoreMutation
    {
        public override WriteBatch Writing(WriteBatch writeBatch) => writeBatch with { RequiresSync = false };
    }

    /// <summary>
    /// Relies on SQLite's WAL checkpoint instead of an fsync. The checkpoint does nothing while a reader is active.
    /// </summary>
    public sealed class SkipsSyncDuringReads : StoreMutation
    {
        public override bool Syncs(WriteBatch writeBatch, bool isRead) => !isRead;
    }

    /// <summary>Measures message age by the wall clock.</summary>
    public sealed class MeasuresRetentionByWallClock : StoreMutation
    {
        public override WriteBatch Writing(WriteBatch writeBatch) => writeBatch with
        {
            At = writeBatch.At with { Now = writeBatch.At.WallTicks / TimeSpan.TicksPerMillisecond },
        };
    }

    /// <summary>Stores replication checkpoints, but loses some of the messages that they cover.</summary>
    public sealed class StoresCheckpointsWithoutMessages : StoreMutation
    {
        public override WriteBatch Writing(WriteBatch writeBatch) => writeBatch.Messages.Count < 2 ? writeBatch
            : writeBatch with { From = writeBatch.From + 1, Messages = [.. writeBatch.Messages.Skip(1)] };
    }

    /// <summary>Never writes keyed values to the store.</summary>
    public sealed class StoresNoKeys : StoreMutation
    {
        public override WriteBatch Writing(WriteBatch writeBatch) => writeBatch with { Keys = [] };
    }

    /// <summary>Lets peers skip messages that have left memory, although the store has them.</summary>
    public sealed class NeverReadsStore : StoreMutation
    {
        public override void Ticking(SimNode node)
        {
            foreach (var peer in node.Node.State.Peers)
            {
                (peer.Outbox.Durability, peer.BehindSince) = (null, long.MinValue / 2);
                PrivateStateAccessors.SetLog(peer, 0);
            }
        }
    }

    /// <summary>Keeps messages in memory without limit for a slow peer, although the store could supply them.</summary>
    public sealed class KeepsStoredMessagesInMemory : StoreMutation
    {
        public override FloodSettings Settings(FloodSettings settings) => settings with { MaxLag = long.MaxValue };
    }

    /// <summary>Never retries after a failed write.</summary>
    public sealed class NeverRetriesWrites : StoreMutation
    {
        public override void Stepped(SimNode node)
        {
            if (node.Node.State.StoredLog.HasFailed)
                PrivateStateAccessors.RetryAt(node.Node.WriteScheduler) = long.MaxValue;
        }
    }

    private static IReadOnlyList<(Func<Mutation> Plant, Guarantee Breaks)> StoreMutations =>
    [
        (() => new ForgetsSeenIds(), Guarantee.Once),
        (() => new ResetsTimestamps(), Guarantee.InOrder),
        (() => new NeverFsyncsStore(), Guarantee.Everywhere),
        (() => new SkipsSyncDuringReads(), Guarantee.Everywhere),
        (() => new MeasuresRetentionByWallClock(), Guarantee.Everywhere),
        (() => new StoresCheckpointsWithoutMessages(), Guarantee.Everywhere),
        (() => new StoresNoKeys(), Guarantee.Everywhere),
        (() => new NeverReadsStore(), Guarantee.Everywhere),
        (() => new KeepsStoredMessagesInMemory(), Guarantee.Bounded),
        (() => new NeverRetriesWrites(), Guarantee.Alive),
    ];
}
