using FloodActors.Storage;

namespace FloodActors.Simulation;

/// <summary>A node's store under virtual time. Operations have latency, and the contents outlive the node.</summary>
/// <remarks>
/// Killing the process loses unfinished writes. A power cut also loses a suffix of the unsynced writes.
/// </remarks>
internal sealed class SimStore(SimWorld world, int node, SeededRandom random)
{
    // The writes since the last fsync. A power cut may undo any number of the newest ones. Opening the store is
    // recorded as a write too, because it switches the store to the new process's clock.
    private readonly List<Action<InMemoryStore>> _unsynced = [];
    private readonly List<long> _writtenAt = []; // write time of each position, in microseconds
    private WriteBatch? _inFlight;
    private long _begin; // the end of the log when the node started
    private (InMemoryStore Content, ExpectedNodeState? Writer)? _replacement;

    /// <summary>Everything written to the store, including writes that have not been fsynced.</summary>
    public InMemoryStore Content { get; private set; } = Empty(world, random);

    /// <summary>The store's contents as of the last fsync, which survive any power cut.</summary>
    public InMemoryStore Synced { get; private set; } = null!;

    /// <summary>The current maximum latency of an operation.</summary>
    public long MaxLatencyMicros { get; set; } = world.Options.DiskMicros;

    /// <summary>The rate at which message bodies are written, or 0 for no limit.</summary>
    public long BytesPerSecond { get; set; }

    /// <summary>The highest maximum latency of any operation, including the time to write its messages.</summary>
    public long PeakLatencyMicros { get; private set; }

    /// <summary>The number of active faults that make writes fail.</summary>
    public int WriteFaults { get; set; }

    /// <summary>The number of active faults that make reads fail.</summary>
    public int ReadFaults { get; set; }

    /// <summary>The number of readers that hold an older snapshot, as a backup does.</summary>
    public int Readers { get; set; }

    /// <summary>The invariant checkers' model of the node that last opened the store, or null.</summary>
    public ExpectedNodeState? User { get; private set; }

    /// <summary>
    /// The invariant checkers' model of the node before its latest restart, which wrote the data that
    /// <see cref="User"/> recovered.
    /// </summary>
    public ExpectedNodeState? PreviousUser { get; private set; }

    /// <summary>
    /// Whether the store was ever replaced by a backup or an empty store, which voids its guarantees.
    /// </summary>
    public bool WasReplaced { get; private set; }

    /// <summary>Whether a read or write has ever failed.</summary>
    public bool HasFailed { get; private set; }

    /// <summary>Whether the message or keyed value with this id has been fsynced.</summary>
    public bool IsSynced(in MessageId id) => Synced.Has(id);

    /// <summary>Opens the store for a starting node.</summary>
    public RecoveredState Open(SimNode user)
    {
        var settings = user.Settings;
        (PreviousUser, User) = (_replacement is { } other ? other.Writer : User, user.Record);
        if (_replacement is { } replacement)
        {
            (Content, _replacement, WasReplaced) = (replacement.Content, null, true);
            Synced = Content.Copy();
            _unsynced.Clear();
        }
        Synced ??= Content.Copy();
        _unsynced.Add(store => store.Load(settings)); // loading affects retention
        _begin = Content.Next;
        return world.Mutation.Recovered(Content.Load(settings));
    }

    public void Write(WriteBatch writeBatch, SimNode user)
    {
        if (_inFlight is not null) world.Oracle.Break(Guarantee.Bounded, $"n{node} has two store writes in progress");
        _inFlight = writeBatch;
        var transferMicros = BytesPerSecond == 0
            ? 0 : writeBatch.Messages.Sum(message => 1_000_000L * message.Encoded.Length) / BytesPerSecond;
        Later(user, transferMicros, () =>
        {
            _inFlight = null;
            HasFailed |= WriteFaults > 0;
            if (WriteFaults > 0) return new StoreResponse.Failed("The disk is full.");
            return new StoreResponse.Written(Apply(writeBatch));
        });
    }

    public void Read(PendingRangeRead range, SimNode user) => Later(user, transferMicros: 0, () =>
    {
        HasFailed |= ReadFaults > 0;
        return new StoreResponse.Read(range, ReadFaults > 0 ? null : Content.Read(range));
    });

    /// <summary>Closes the store after a clean stop, writing pending changes.</summary>
    public void Close(SimNode user)
    {
        if (WriteFaults == 0)
        {
            if (_inFlight is { } writeBatch) Apply(writeBatch);
            if (user.Node.WriteScheduler.FinalBatch() is { } last) Apply(last);
            world.Oracle.Durability.OnStoreClosed(user, this);
        }
        _inFlight = null;
    }

    /// <summary>Simulates a crash of the node, and of its machine if <c>isPowerCut</c> is set.</summary>
    public void Kill(SimNode user, bool isPowerCut)
    {
        // A write may have succeeded without the node learning of it.
        if (_inFlight is { } writeBatch && WriteFaults == 0 && random.Chance(0.5)) Apply(writeBatch);
        _inFlight = null;
        if (!isPowerCut) return;
        user.Record.LostPower = true;
        foreach (var write in _unsynced.Take(random.Next(_unsynced.Count + 1))) write(Synced);
        Content = Synced.Copy();
        _unsynced.Clear();
    }

    /// <summary>Arranges for the node to find different store contents at its next start.</summary>
    /// <param name="backup">An older snapshot, or null for an empty store.</param>
    /// <param name="writer">The node that was using the store when the snapshot was taken.</param>
    public void Replace(InMemoryStore? backup, ExpectedNodeState? writer) =>
        _replacement = (backup ?? Empty(world, random), writer);

    private static InMemoryStore Empty(SimWorld world, SeededRandom random) =>
        new(random.NextULong() | 1, world.Options.DiskKeeps, world.Options.DiskKeepsFor);

    private StoreExtentAndSize Apply(WriteBatch writeBatch)
    {
        writeBatch = world.Mutation.Writing(writeBatch);
        var first = Content.State.First;
        var state = Content.Write(writeBatch);
        CheckRetention(first);
        _unsynced.Add(store => store.Write(writeBatch));
        if (!writeBatch.RequiresSync || !world.Mutation.Syncs(writeBatch, Readers > 0)) return state;
        foreach (var write in _unsynced) write(Synced);
        _unsynced.Clear();
        return state;
    }

    /// <summary>
    /// Checks that no message is deleted before its retention time has passed, even if the wall clock jumps. In runs
    /// with clock faults, messages written before the last restart are exempt, because the clock may have been wrong
    /// all along.
    /// </summary>
    private void CheckRetention(long first)
    {
        var keepFor = SimWorld.Micros(world.Options.DiskKeepsFor);
        if (_writtenAt.Count > Content.Next)
            _writtenAt.RemoveRange((int)Content.Next, _writtenAt.Count - (int)Content.Next);
        if (world.Options.Faults.Any(fault => fault is ClockFault)) first = Math.Max(first, _begin);
        for (var position = first; position < Math.Min(Content.State.First, _writtenAt.Count); position++)
        {
            var kept = world.Time - _writtenAt[(int)position];
            // Allow one timer interval of slack, because a failing node timestamps its final write with the time of the
            // last input that it processed.
            if (kept + PeakLatencyMicros + world.TickMicros >= keepFor || world.Options.DiskKeeps < int.MaxValue
                || Content.AllWritten[(int)position] is null) continue;
            world.Oracle.Break(
                Guarantee.Everywhere,
                $"the store of n{node} deleted message {position} after {kept / 1000} ms; retention is "
                    + $"{keepFor / 1000} ms");
            return;
        }
        while (_writtenAt.Count < Content.Next) _writtenAt.Add(world.Time);
    }

    private void Later(SimNode user, long transferMicros, Func<StoreResponse> work)
    {
        PeakLatencyMicros = Math.Max(PeakLatencyMicros, MaxLatencyMicros + transferMicros);
        world.Later(random.Between(1, MaxLatencyMicros) + transferMicros, () =>
        {
            // Do nothing if the node's process has stopped. Close or Kill has already completed or discarded its store
            // operations.
            if (user.Process.HasEnded) return;
            var response = work();
            user.Post(() => user.Node.OnStoreResponse(response, user.Time));
            user.Process.Run();
        });
    }
}
