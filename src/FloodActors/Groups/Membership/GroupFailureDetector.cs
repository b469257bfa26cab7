using FloodActors.Groups.Records;

namespace FloodActors.Groups;

/// <summary>A member of the consumer group that this node can currently reach.</summary>
/// <param name="Member">The member.</param>
/// <param name="Rule">The member's ordering key version and voters. See <see cref="GroupDefinition.Rule"/>.</param>
/// <param name="IsActive">Whether the member has been included in a partition assignment.</param>
/// <param name="IsPaused">Whether the member honours an operator's pause.</param>
internal readonly record struct ReachableMember(Member Member, string Rule, bool IsActive, bool IsPaused = false)
{
    /// <inheritdoc cref="FloodNode.Application"/>
    public string? Application { get; init; }

    /// <inheritdoc cref="Presence.GroupMembershipDto.JobSchedule"/>
    public string? JobSchedule { get; init; }

    /// <summary>
    /// Whether this entry may be outdated, which is assumed unless this node has a direct link to the member's process.
    /// Nodes learn of members from lists that each node publishes, and that stores keep. After a restart, a node reads
    /// old lists from its store, so a member that stopped long ago can briefly look reachable.
    /// </summary>
    public bool MayBeStale { get; init; }
}

/// <summary>A group's members according to the presence service, which tracks the reachable nodes.</summary>
/// <param name="Members">The members that reachable nodes advertise, including this one.</param>
/// <param name="KnowsNode">Whether the node of this name has ever advertised itself.</param>
/// <param name="HasSilentNodes">
/// Whether some nodes run no presence service. A member that dies behind such a node still appears reachable.
/// </param>
internal sealed record PresenceSnapshot(
    IReadOnlyList<ReachableMember> Members, Func<string, bool> KnowsNode, bool HasSilentNodes);

/// <summary>
/// The failure detector of a group. It relies mainly on the presence service, and covers two cases that the service
/// misses. Heartbeats detect a member that dies behind a node that does not run presence. Log records reveal members
/// whose presence advertisements do not arrive.
/// </summary>
internal sealed class GroupFailureDetector(GroupContext context)
{
    private readonly Dictionary<ulong, ReachableMember> _knownByRecords = [];
    private readonly Dictionary<ulong, long> _lastSignOfLife = []; // of members that send heartbeats
    private readonly HashSet<ulong> _timedOut = [];
    private PresenceSnapshot _presence = new([], _ => false, false);
    private long _nextHeartbeatAt = long.MinValue;
    private bool _hasChanged;

    public IReadOnlyDictionary<ulong, ReachableMember> Reachable { get; private set; } =
        new Dictionary<ulong, ReachableMember>();

    /// <summary>Whether any member is tracked by its records or heartbeats, and not by presence alone.</summary>
    public bool HasMembersBeyondPresence => _knownByRecords.Count + _lastSignOfLife.Count > 0;

    /// <summary>
    /// Whether the failure detector would notice the death of the given member, through presence or heartbeats.
    /// </summary>
    public bool IsMonitored(ulong member) =>
        _lastSignOfLife.ContainsKey(member) || (!_presence.HasSilentNodes && !_knownByRecords.ContainsKey(member));

    public void OnPresence(PresenceSnapshot presence)
    {
        (_presence, _hasChanged) = (presence, true);
        // Stop expecting heartbeats once every node runs presence again, because the other members then stop sending
        // them.
        foreach (var member in _lastSignOfLife.Keys)
        {
            if (presence.HasSilentNodes && presence.Members.Any(one => one.Member.Id == member)) continue;
            _lastSignOfLife.Remove(member);
            _timedOut.Remove(member);
        }
    }

    public void OnHeartbeat(ulong member)
    {
        if (!_presence.HasSilentNodes || member == context.Self.Id) return;
        _lastSignOfLife[member] = context.Now;
        _hasChanged |= _timedOut.Remove(member);
    }

    /// <summary>Treats a group record that another member has recently written as evidence that it is alive.</summary>
    public void OnRecord(Member author, GroupMessage? record)
    {
        // A member that used this store earlier is presumed dead. If it still writes, it is alive and runs on a copy of
        // the store.
        _hasChanged |= context.Predecessors.Remove(author.Id);
        if (_timedOut.Remove(author.Id))
        {
            // The member's records arrive but its heartbeats do not, so heartbeats cannot monitor it.
            _lastSignOfLife.Remove(author.Id);
            _hasChanged = true;
        }
        else if (_lastSignOfLife.ContainsKey(author.Id))
        {
            _lastSignOfLife[author.Id] = context.Now;
        }
        if (record is ViewAck { HasLeft: true }) _hasChanged |= _knownByRecords.Remove(author.Id);
        else if (record is ViewAck ack) Discover(new ReachableMember(author, ack.Rule, IsActive: true));
        else if (record is MemberJoined joined) Discover(new ReachableMember(author, joined.Rule, IsActive: false));
    }

    public void RestartTimeouts()
    {
        foreach (var member in _lastSignOfLife.Keys) _lastSignOfLife[member] = context.Now;
    }

    /// <summary>
    /// Sends a heartbeat if one is due, and times out silent members. Returns whether <see cref="Reachable"/> may have
    /// changed.
    /// </summary>
    public bool Tick(bool hasJoined)
    {
        var (now, timeout) = (context.Now, context.Timeouts.HeartbeatTimeoutMs);
        if (hasJoined && _presence is { HasSilentNodes: true, Members.Count: > 1 } && now >= _nextHeartbeatAt)
        {
            _nextHeartbeatAt = now + (timeout / 4);
            context.Driver.SendHeartbeat();
        }
        foreach (var (member, at) in _lastSignOfLife)
            if (now - at >= timeout) _hasChanged |= _timedOut.Add(member);
        if (!_hasChanged) return false;
        _hasChanged = false;
        foreach (var (id, one) in _knownByRecords)
            if (_presence.KnowsNode(one.Member.Node)) _knownByRecords.Remove(id);
        Reachable = _presence.Members.Concat(_knownByRecords.Values)
            .Where(one => !_timedOut.Contains(one.Member.Id) && !IsPredecessor(one.Member))
            .DistinctBy(one => one.Member.Id).ToDictionary(one => one.Member.Id);
        return true;
    }

    /// <summary>
    /// Whether a member ran earlier on this node's store. Such a member must be dead, because only one process can have
    /// a store open.
    /// </summary>
    public bool IsPredecessor(Member member) => context.Predecessors.Contains(member.Id);

    private void Discover(ReachableMember member)
    {
        if (_presence.KnowsNode(member.Member.Node)) return;
        _hasChanged |= _knownByRecords.GetValueOrDefault(member.Member.Id) != member;
        _knownByRecords[member.Member.Id] = member;
    }
}
