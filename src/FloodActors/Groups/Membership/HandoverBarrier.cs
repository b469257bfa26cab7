using FloodActors.Groups.Records;

namespace FloodActors.Groups;

/// <summary>
/// Keeps this member from starting in a partition while another member may still be working in it. The barrier tracks
/// every member named by any known view (partition assignment). It releases a partition when each of them is gone, or
/// has acknowledged the current view. The ordering keys that such a member is still running stay blocked, or their
/// whole partitions if the member does not name the keys.
/// </summary>
internal sealed class HandoverBarrier(ulong self, GroupTimeouts timeouts)
{
    /// <summary>The wait for a record is this many times longer in an overloaded group or flood.</summary>
    private const int OverloadTimeoutFactor = 12;

    /// <summary>For this many missing acknowledgements, a silence may last one more timeout.</summary>
    private const int AcksPerTimeout = 8;

    private readonly Dictionary<ulong, MemberHandoverState> _members = [];

    /// <summary>The members that have not timed out, and so may still acknowledge a partition assignment.</summary>
    public IEnumerable<Member> Responsive =>
        _members.Values.Where(entry => !entry.IsUnresponsive).Select(entry => entry.Member);

    /// <summary>The members whose last acknowledgement listed messages in flight.</summary>
    public IEnumerable<Member> Busy =>
        _members.Values.Where(entry => !entry.InFlight.IsEmpty()).Select(entry => entry.Member);

    /// <summary>When a member last announced itself, proposed a view or acknowledged one.</summary>
    public long LastProgressAt { get; set; } = long.MinValue / 2;

    /// <summary>When a backlog of other messages last delayed the group's records.</summary>
    public long LastBacklogAt { get; set; } = long.MinValue / 2;

    /// <summary>Extends the timeout for a record, until the backlog has been gone for that timeout.</summary>
    public long ExtendForBacklog(long timeoutMs, long now) =>
        now - LastBacklogAt < timeoutMs ? timeoutMs * OverloadTimeoutFactor : timeoutMs;

    /// <summary>
    /// Whether many or most reachable members have yet to acknowledge the view, although records keep arriving. That
    /// shows an overloaded group and not dead members. The more members are missing, the longer a silence is
    /// tolerated, because it then more likely means that this node is behind.
    /// </summary>
    /// <param name="view">The current view.</param>
    /// <param name="silenceMs">The silence that is tolerated in a small group.</param>
    /// <param name="now">The current time.</param>
    public bool AreAcksSlow(View view, long silenceMs, long now)
    {
        var (waiting, done) = (0, 1); // this member has acknowledged the view
        foreach (var entry in _members.Values)
        {
            if (entry is not { IsReachable: true, IsUnresponsive: false, HasLeft: false }) continue;
            if (entry.HasAcknowledged(view)) done++;
            else waiting++;
        }
        return waiting > Math.Min(done, AcksPerTimeout)
            && now - LastProgressAt < silenceMs * Math.Clamp(waiting / AcksPerTimeout, 1, OverloadTimeoutFactor);
    }

    /// <summary>
    /// Starts tracking a member that appears in a partition assignment. Returns true if the member was unknown.
    /// </summary>
    public bool Add(Member member, long now) =>
        member.Id != self && !_members.ContainsKey(member.Id)
        && _members.TryAdd(member.Id, new MemberHandoverState(member) { LastRecordAt = now, AbsentSince = now });

    /// <summary>
    /// Records that a member shares a view with this one, and has therefore been running since this one joined.
    /// Presence can lag by seconds on a busy node, so the member's absence means nothing until it has appeared once.
    /// </summary>
    public void Expect(ulong member, long now)
    {
        if (_members.TryGetValue(member, out var entry)) entry.ExpectedUntil ??= now + timeouts.AckTimeoutMs;
    }

    /// <summary>Whether a member of the view is expected, but has neither appeared nor timed out.</summary>
    public bool AwaitsPresence(View view, long now) => _members.Values.Any(
        entry => entry.IsExpected(now) && !entry.HasLeft && view.Contains(entry.Member.Id));

    /// <summary>
    /// Records that a member has written to the log. Returns true if the member was unknown, or if a partition was
    /// taken from it because it was presumed dead.
    /// </summary>
    public bool OnRecord(Member author, long now)
    {
        if (Add(author, now)) return true;
        if (!_members.TryGetValue(author.Id, out var entry)) return false;
        (entry.LastRecordAt, entry.IsUnresponsive) = (now, false);
        return entry.ClearBypassed();
    }

    public void OnAck(ulong member, ViewAck ack)
    {
        if (!_members.TryGetValue(member, out var entry) || ack.View.CompareTo(entry.Acknowledged) < 0) return;
        // If the member stops naming its keys, keep the earlier ones. This member may be working in their partitions.
        if (ack.Keys.Count > 0 || ack.InFlight.IsEmpty()) entry.Keys = ack.Keys;
        entry.WholePartitions = ack.InFlight - PartitionSet.OfKeys(ack.Keys);
        (entry.Acknowledged, entry.InFlight, entry.HasLeft, entry.Rule) =
            (ack.View, ack.InFlight, ack.HasLeft, ack.Rule);
    }

    /// <summary>
    /// Updates which members are reachable. Returns true if a member has returned after a partition was taken from it
    /// because it was presumed dead.
    /// </summary>
    public bool OnPresence(IReadOnlyDictionary<ulong, ReachableMember> reachable, long now)
    {
        var isAnyBack = false;
        foreach (var entry in _members.Values)
        {
            entry.IsReachable = reachable.ContainsKey(entry.Member.Id);
            entry.WasReachable |= entry.IsReachable;
            if (entry.IsUnresponsive || !entry.IsReachable)
            {
                entry.AbsentSince ??= now;
                continue;
            }
            if (entry.AbsentSince is not null) isAnyBack |= entry.ClearBypassed();
            entry.AbsentSince = null;
        }
        return isAnyBack;
    }

    /// <summary>
    /// Returns the wanted partitions that are safe to take over, because no other member can still be handling a
    /// message in them, except for the keys in <see cref="AddBlockedKeys"/>.
    /// </summary>
    public PartitionSet Acquire(PartitionSet wanted, View view, long viewAt, long now)
    {
        foreach (var entry in _members.Values)
            if (!IsGone(entry, viewAt, now)) wanted -= entry.Claims(view);
        foreach (var entry in _members.Values) entry.IsBypassed |= entry.Claims(view).Overlaps(wanted);
        return wanted;
    }

    /// <summary>Adds the ordering keys that other members may still be running in the acquired partitions.</summary>
    public void AddBlockedKeys(HashSet<ulong> keys, PartitionSet acquired, long viewAt, long now)
    {
        foreach (var entry in _members.Values)
        {
            if (entry.Keys.Count == 0) continue;
            if (IsGone(entry, viewAt, now)) entry.IsBypassed |= entry.InFlight.Overlaps(acquired);
            else keys.UnionWith(entry.Keys);
        }
    }

    /// <summary>The members that have neither left nor gone, and so must acknowledge each view.</summary>
    public IEnumerable<Member> Working(long viewAt, long now) =>
        _members.Values.Where(entry => !entry.HasLeft && !IsGone(entry, viewAt, now)).Select(entry => entry.Member);

    /// <summary>The members that keep this member from acquiring some partitions.</summary>
    public IEnumerable<Member> Blocking(PartitionSet wanted, View view, long viewAt, long now) => _members.Values
        .Where(entry => !IsGone(entry, viewAt, now) && entry.Claims(view).Overlaps(wanted))
        .Select(entry => entry.Member);

    /// <summary>
    /// Marks the members that have not acknowledged the partition assignment in time. Returns true if any member was
    /// newly marked.
    /// </summary>
    public bool MarkUnresponsive(View view, long now)
    {
        var (isAnyNew, timeout) = (false, ExtendForBacklog(timeouts.AckTimeoutMs, now));
        if (AreAcksSlow(view, timeouts.AckTimeoutMs, now)) timeout = timeouts.AckTimeoutMs * OverloadTimeoutFactor;
        foreach (var entry in _members.Values)
        {
            if (entry.IsUnresponsive || (entry.HasLeft && !entry.IsDraining) || entry.HasAcknowledged(view)
                || now - Math.Max(entry.AskedAt, entry.LastRecordAt) < timeout) continue;
            entry.IsUnresponsive = isAnyNew = true;
        }
        return isAnyNew;
    }

    /// <summary>
    /// Starts the acknowledgement timeout for a new partition assignment. A member that has not acknowledged the
    /// previous assignment keeps its earlier deadline.
    /// </summary>
    public void AwaitAcks(View? previous, long now)
    {
        foreach (var entry in _members.Values)
            if (previous is null || entry.HasAcknowledged(previous)) entry.AskedAt = now;
    }

    /// <summary>
    /// Restarts all timeouts after a freeze of this process, because it could not hear from the other members
    /// meanwhile.
    /// </summary>
    public void RestartTimeouts(long now)
    {
        foreach (var entry in _members.Values) entry.LastRecordAt = now;
    }

    public bool IsUnresponsive(ulong member) => _members.TryGetValue(member, out var entry) && entry.IsUnresponsive;

    public bool HasAcknowledged(ulong member, View view) => _members[member].HasAcknowledged(view);

    public bool HasLeft(ulong member) => _members.TryGetValue(member, out var entry) && entry.HasLeft;

    /// <summary>Whether a member has left with nothing in flight.</summary>
    public bool HasDrained(ulong member) =>
        _members.TryGetValue(member, out var entry) && entry is { HasLeft: true, IsDraining: false };

    /// <summary>
    /// Whether any member is suspected to be dead, because it has had work for a long time without writing a record.
    /// Only members that the failure detector does not monitor are checked.
    /// </summary>
    public bool IsAnySuspect(View view, PartitionSet withWork, Func<ulong, bool> isMonitored, long now)
    {
        var isAny = false;
        foreach (var (id, entry) in _members)
        {
            if (!isMonitored(id) && (entry.IsDraining || view.PartitionsOf(id).Overlaps(withWork)))
                entry.HasWorkSince ??= now;
            else entry.HasWorkSince = null;
            isAny |= entry.HasAcknowledged(view)
                && now - Math.Max(entry.HasWorkSince ?? now, entry.LastRecordAt) >= timeouts.SuspicionMs;
        }
        return isAny;
    }

    /// <summary>
    /// Forgets the members that are in neither the current nor the next partition assignment, and can no longer be
    /// working.
    /// </summary>
    public void Prune(View view, View next, long viewAt, long now)
    {
        foreach (var (id, entry) in _members)
        {
            // A dead member that still appears reachable would be given partitions again if it were forgotten.
            if (view.Contains(id) || next.Contains(id)
                || ((entry.IsUnresponsive || entry.HasLeft) && entry.IsReachable))
                continue;
            if ((entry.InFlight | entry.Claims(view)).IsEmpty() || IsGone(entry, viewAt, now)) _members.Remove(id);
        }
    }

    /// <summary>Whether a member has been absent and silent for long enough that its last records have arrived.
    /// </summary>
    private bool IsGone(MemberHandoverState entry, long viewAt, long now) => entry.AbsentSince is { } absent
        && now - Math.Max(Math.Max(absent, viewAt), entry.LastRecordAt) >= timeouts.HandoverGraceMs
        && !entry.IsExpected(now);

    private sealed class MemberHandoverState(Member member)
    {
        public Member Member { get; } = member;

        public ViewId Acknowledged { get; set; }

        public PartitionSet InFlight { get; set; }

        /// <inheritdoc cref="ViewAck.Keys"/>
        public IReadOnlyList<ulong> Keys { get; set; } = [];

        /// <summary>The partitions of <see cref="InFlight"/> for which the member has named no keys.</summary>
        public PartitionSet WholePartitions { get; set; }

        public string Rule { get; set; } = "";

        public bool HasLeft { get; set; }

        public bool IsDraining => HasLeft && !InFlight.IsEmpty();

        /// <summary>
        /// Whether a partition was taken over without this member's acknowledgement, because the member was presumed
        /// dead.
        /// </summary>
        public bool IsBypassed { get; set; }

        /// <summary>Whether the member missed an acknowledgement and has sent nothing since.</summary>
        public bool IsUnresponsive { get; set; }

        public bool IsReachable { get; set; }

        public bool WasReachable { get; set; }

        /// <inheritdoc cref="Expect"/>
        public long? ExpectedUntil { get; set; }

        public long? HasWorkSince { get; set; }

        public long AskedAt { get; set; }

        public long LastRecordAt { get; set; }

        public long? AbsentSince { get; set; }

        public bool IsExpected(long now) => !WasReachable && now < ExpectedUntil;

        public bool HasAcknowledged(View view) => Acknowledged.CompareTo(view.Id) >= 0;

        /// <summary>
        /// The partitions in which this tracked member may still be running a message with an unknown ordering key.
        /// </summary>
        public PartitionSet Claims(View view) =>
            !HasLeft && !HasAcknowledged(view) ? PartitionSet.All
            : InFlight.IsEmpty() || Rule == view.Rule ? WholePartitions : PartitionSet.All;

        public bool ClearBypassed()
        {
            var wasBypassed = IsBypassed;
            IsBypassed = false;
            return wasBypassed;
        }
    }
}
