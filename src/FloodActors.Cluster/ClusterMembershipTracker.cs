using Akka.Cluster;

namespace FloodActors.Cluster;

/// <summary>
/// Tracks which cluster members take part in a flood. This class performs no I/O.
/// <code>
///   joining            does not take part yet, because it may never be admitted
///   weakly up, up      takes part
///   leaving, exiting   keeps its links and gets no new links; its flood leaves gracefully
///   unreachable        unchanged; the state of the link decides
///   down, removed      disconnected
/// </code>
/// A restarted member keeps its address, and the cluster may report the new incarnation before it removes the old
/// incarnation. Events for an old incarnation are therefore ignored.
/// </summary>
internal sealed class ClusterMembershipTracker(string self, string role)
{
    private readonly Dictionary<string, int> _present = []; // The value is the incarnation's uid.
    private readonly HashSet<string> _active = [];
    private readonly Dictionary<string, int> _unreachable = [];

    /// <summary>The addresses of the members that take part in the flood: those that are up or weakly up.</summary>
    public IReadOnlySet<string> Active => _active;

    /// <summary>The addresses of the members that are leaving or exiting.</summary>
    public IEnumerable<string> Leaving => _present.Keys.Where(address => !_active.Contains(address));

    public IReadOnlyCollection<string> Unreachable => _unreachable.Keys;

    /// <summary>Whether this node is up or weakly up in the cluster, and so may dial peers.</summary>
    public bool SelfIsActive => _active.Contains(self);

    /// <summary>Whether this node is a cluster member. A node that is leaving still counts as a member.</summary>
    public bool SelfIsMember => IsMember(self);

    public bool IsMember(string address) => _present.ContainsKey(address);

    /// <summary>Applies a member's status. Returns true if the address has left the cluster.</summary>
    public bool Apply(Member member)
    {
        if (role.Length > 0 && !member.HasRole(role)) return false;
        var (address, incarnation) = (member.Address.ToString(), member.UniqueAddress.Uid);
        switch (member.Status)
        {
            case MemberStatus.WeaklyUp or MemberStatus.Up:
                _present[address] = incarnation;
                _active.Add(address);
                return false;
            case MemberStatus.Leaving or MemberStatus.Exiting when IsCurrentIncarnation():
                _present[address] = incarnation;
                _active.Remove(address);
                return false;
            case MemberStatus.Down or MemberStatus.Removed:
                if (_unreachable.GetValueOrDefault(address) == incarnation) _unreachable.Remove(address);
                if (!IsCurrentIncarnation()) return false;
                _present.Remove(address);
                _active.Remove(address);
                return true;
            default:
                if (!IsCurrentIncarnation()) return false;
                _present.Remove(address);
                _active.Remove(address);
                return false;
        }

        bool IsCurrentIncarnation() => _present.GetValueOrDefault(address, incarnation) == incarnation;
    }

    public void SetReachable(Member member, bool reachable)
    {
        if (role.Length > 0 && !member.HasRole(role)) return;
        var (address, incarnation) = (member.Address.ToString(), member.UniqueAddress.Uid);
        if (!reachable) _unreachable[address] = incarnation;
        else if (_unreachable.GetValueOrDefault(address) == incarnation) _unreachable.Remove(address);
    }
}
