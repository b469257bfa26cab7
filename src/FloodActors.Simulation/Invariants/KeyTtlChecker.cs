using FloodActors.Keys;

namespace FloodActors.Simulation;

/// <summary>
/// Checks keyed values that have a TTL. Regardless of clock skew, a value never expires early unless an application
/// revokes it (expires it explicitly). A value is gone after its TTL, however often it has been forwarded. A revoked
/// value is never written again. <see cref="KeyConvergenceChecker"/> checks that all nodes agree on the expiry.
/// </summary>
internal sealed class KeyTtlChecker(SimWorld world, Oracle oracle) : InvariantCheckerBase(world, oracle)
{
    /// <summary>How often a node whose keys do not change is checked for values that have outlived their TTL.</summary>
    private const long CheckIntervalMicros = 50_000;

    private readonly Dictionary<KeyedValueIdentity, (long Micros, long LifetimeMs)> _firstStored = [];
    private readonly Dictionary<SimNode, (long Changes, long Micros)> _lastChecked = [];
    private readonly HashSet<KeyedValueIdentity> _revoked = [];
    private readonly HashSet<(string Name, ulong Author, long? AppendedAt)> _revokedWrites = [];
    private readonly HashSet<KeyedValueIdentity> _estimated = [];
    private readonly HashSet<(SimNode Node, MessageId Value)> _measured = [];
    private bool? _mayMisjudgeDowntime;
    private bool? _hasLifetimes;
    private bool? _hasClockFaults;

    public bool HasLifetimes => _hasLifetimes ??= World.Options.Keys.Any(key => key.Lifetime > TimeSpan.Zero);

    public bool HasClockFaults => _hasClockFaults ??= World.Options.Faults.Any(fault => fault is ClockFault);

    /// <summary>
    /// Whether a restarted node may miscalculate how long it was down. Downtime is measured with the wall clock, so
    /// this takes a node with both a store and a clock fault.
    /// </summary>
    private bool MayMisjudgeDowntime => _mayMisjudgeDowntime ??=
        World.Options.Faults.Any(fault => fault is ClockFault clock && World.Options.Disks.Contains(clock.Node));

    /// <summary>
    /// Records that a node has accepted a request to expire a keyed value before its TTL has elapsed.
    /// </summary>
    public void OnRevoked(FloodMessage value)
    {
        _revoked.Add(KeyedValueIdentity.Of(value));
        _revokedWrites.Add(WriteOf(value));
    }

    /// <summary>Records a value that a node has expired by itself.</summary>
    public void OnExpired(SimNode node, FloodMessage tombstone)
    {
        if (ExpiryTombstones.IsProvisional(tombstone) && World.Options.Disks.Count == 0)
        {
            Break(
                Guarantee.Everywhere,
                $"{node.Name} removed {KeyedValues.NameOf(tombstone)} provisionally without any store");
        }
        Oracle.Keys.OnStored(node, tombstone);
    }

    /// <summary>Checks that none of a node's values has outlived its TTL.</summary>
    public void AfterStep(SimNode node)
    {
        if (!HasLifetimes || !node.HasStarted) return;
        var changes = node.Node.State.Keys.Changes;
        if (_lastChecked.TryGetValue(node, out var last) && last.Changes == changes
            && World.Time - last.Micros < CheckIntervalMicros) return;
        _lastChecked[node] = (changes, World.Time);
        foreach (var entry in node.Node.State.Keys)
        {
            if (entry.IsRemoved) continue;
            if (entry.HasEstimatedAge) _measured.Remove((node, entry.Message.Id));
            else _measured.Add((node, entry.Message.Id));
            CheckNotOverdue(node, entry);
        }
    }

    /// <summary>
    /// Records when a value with a TTL first appears, and checks that its expiry does not come early.
    /// </summary>
    public void CheckLifetime(SimNode node, FloodMessage message)
    {
        if (!HasLifetimes || MessageHeader.LifetimeOf(message.Header) is not (> 0 and var lifetime)) return;
        var id = KeyedValueIdentity.Of(message);
        var name = id.Name;
        if (!KeyedValues.IsExpiry(message))
        {
            if (_firstStored.TryAdd(id, (World.Time, lifetime)) && IsRewriteOfRevoked(node, message))
                Break(Guarantee.Everywhere, $"{node.Name} wrote the revoked value of {name} again");
            return;
        }
        if (ExpiryTombstones.IsProvisional(message) && HasMeasuredValueOf(node, message))
            Break(Guarantee.Everywhere, $"{node.Name} removed {name} provisionally, although it had measured its age");
        // A value may expire early in two cases: an application revoked it, or a wrong clock expired it provisionally.
        var mayBeEarly = _revoked.Contains(id) || (MayMisjudgeDowntime && ExpiryTombstones.IsProvisional(message));
        if (!mayBeEarly && _firstStored.TryGetValue(id, out var first)
            && World.Time - first.Micros < (first.LifetimeMs - 1) * 1000)
        {
            Break(
                Guarantee.Everywhere,
                $"{name} expired on {node.Name} after {Ms(World.Time - first.Micros)} ms, but its TTL is "
                    + $"{first.LifetimeMs} ms");
        }
    }

    /// <summary>Describes a value that has yet to expire on a node, or returns null.</summary>
    public string? FindUnexpiredValue(SimNode node)
    {
        // A TTL beyond the run's time limit cannot end within the run.
        if (!HasLifetimes) return null;
        return node.Node.State.Keys.FirstOrDefault(
            entry => !entry.IsRemoved && entry.Message.Lifetime < World.Options.Limit) is { } left
            ? $"{node.Name} still has {KeyedValues.NameOf(left.Message)}" : null;
    }

    /// <summary>Whether a provisional tombstone replaces a value whose deadline the node had measured.</summary>
    private bool HasMeasuredValueOf(SimNode node, FloodMessage tombstone) =>
        node.Record.Keys.TryGetValue(KeyedValues.NameOf(tombstone), out var held)
            && _measured.Contains((node, held.Id)) && ValueReissues.IsSameWrite(held.Id, tombstone.Id);

    private static (string, ulong, long?) WriteOf(FloodMessage value) =>
        (KeyedValues.NameOf(value), value.Author.Incarnation, MessageHeader.AppendedAt(value.Header));

    /// <summary>
    /// Whether the node has republished a value that an application had explicitly expired. A republished value is
    /// recognized by its unchanged append time. With clock faults this check is off, because the node's actions before
    /// a restart may have made the republishing necessary.
    /// </summary>
    private bool IsRewriteOfRevoked(SimNode node, FloodMessage value) =>
        !HasClockFaults && !node.Record.KeysSet.Contains(value.Id) && _revokedWrites.Contains(WriteOf(value));

    /// <summary>Checks that a value outlives its TTL by no more than the time that it spent in transit.</summary>
    private void CheckNotOverdue(SimNode node, KeyEntry entry)
    {
        var value = entry.Message;
        if (!World.Options.HasTimelyExpiry || value.Lifetime is not { } lifetime) return;
        var id = KeyedValueIdentity.Of(value);
        if (entry.HasEstimatedAge) _estimated.Add(id);
        if (entry.HasEstimatedAge && MayMisjudgeDowntime) return;
        if (!_firstStored.TryGetValue(id, out var first)) return;
        // A node that restored the value from its store learns the age from peers, possibly over a longer path than the
        // value took.
        var hops = value.Hops + (_estimated.Contains(id) ? World.Options.Topology.Nodes : 0);
        var late = World.Time - first.Micros - SimWorld.Micros(lifetime);
        // Allow three latencies per hop, because a batch may wait for the acknowledgement of the previous batch.
        var transit = (3 * SimWorld.Micros(World.Options.Network.MaxLatency)) + 20_000;
        if (late > (hops + 1) * transit)
            Break(Guarantee.Everywhere, $"{node.Name} still has {id.Name}, {Ms(late)} ms after its TTL has elapsed");
    }

    /// <summary>
    /// Identifies a keyed value in such a way that the value, its reissues and its expiry tombstones are equal.
    /// </summary>
    private readonly record struct KeyedValueIdentity(string Name, long Version, ulong Author)
    {
        public static KeyedValueIdentity Of(FloodMessage message)
        {
            var (name, (version, author)) = (KeyedValues.NameOf(message), KeyedValues.VersionOf(message));
            return !message.IsRemoval || ExpiryTombstones.IsProvisional(message)
                ? new KeyedValueIdentity(name, version, author >> 33)
                : new KeyedValueIdentity(name, version - 1, author >> 1);
        }
    }
}
