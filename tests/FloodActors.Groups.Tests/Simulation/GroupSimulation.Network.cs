namespace FloodActors.Groups.Tests.Simulation;

/// <content>Links, initial syncs and presence.</content>
internal sealed partial class GroupSimulation
{
    private readonly Dictionary<(SimProcess, SimProcess), long> _lastVoteArrivals = [];
    private readonly HashSet<SimProcess> _presenceIsDue = [];
    private readonly HashSet<SimProcess> _timedOut = []; // frozen for longer than the peer time-out

    public void WakeLinks(SimProcess process)
    {
        foreach (var link in process.Outbound) Wake(link);
    }

    /// <summary>Sends a vote or heartbeat. A newer value never arrives before an older one.</summary>
    public void Broadcast(SimProcess sender, bool isVote, Action<GroupMemberStateMachine> input)
    {
        foreach (var link in sender.Outbound)
        {
            if (link.To.Member is null || (!isVote && link.To.IsOldRelease)) continue;
            var arrival = Math.Max(Now + Latency(), _lastVoteArrivals.GetValueOrDefault((sender, link.To)));
            _lastVoteArrivals[(sender, link.To)] = arrival;
            link.To.After(arrival - Now, () =>
            {
                if (!link.IsClosed) link.To.Enter(input);
            });
        }
    }

    public void UpdatePresence()
    {
        foreach (var process in Members)
        {
            if (!_presenceIsDue.Add(process)) continue;
            process.After(Random.Next(300), () =>
            {
                _presenceIsDue.Remove(process);
                SetPresence(process, Processes.Where(other => IsReachable(process, other)));
            });
        }
    }

    private static bool IsReachable(SimProcess process, SimProcess other) => other == process || process.Inbound.Exists(
        link => link.From == other || link.From.Inbound.Exists(second => second.From == other));

    private void SetPresence(SimProcess process, IEnumerable<SimProcess> reachable)
    {
        var hasSilentNodes = Has(Faults.SilentProducer);
        var members = reachable.Where(_ => Now >= process.PresenceReadyAt).Append(process)
            .Select(other => other.Advertisement)
            .Concat(hasSilentNodes ? _nodes.Select(node => node.Ghost) : []).OfType<ReachableMember>()
            .Concat(Now < process.StalePresenceUntil ? process.Node.StoredAdvertisements : [])
            .DistinctBy(one => one.Member).Select(one => one with
            {
                MayBeStale = one.Member != process.Self && !process.Inbound.Exists(to => to.From.Self == one.Member),
            }).ToList();
        Trace?.Invoke($"{process} sees {string.Join(",", members.Select(one => one.Member.Node))}");
        process.Enter(member => member.OnPresence(new PresenceSnapshot(members, _ => true, hasSilentNodes)));
    }

    private int Latency() => Random.Next(30) == 0 ? Random.Next(100, 400) : Random.Next(1, 30);

    private bool CanLink(SimProcess one, SimProcess other) => one.IsAlive && other.IsAlive
        && one.Node.Side == other.Node.Side && !_timedOut.Contains(one) && !_timedOut.Contains(other);

    /// <summary>Closes the links that cannot work any more, and dials the missing ones.</summary>
    private void Relink()
    {
        foreach (var process in Processes)
        {
            foreach (var link in process.Inbound.FindAll(link => !CanLink(link.From, link.To)))
            {
                link.IsClosed = true;
                process.Inbound.Remove(link);
                process.PlanRead(Random.Next(10, 500));
            }
            process.Outbound.RemoveAll(link => link.IsClosed |= !CanLink(link.From, link.To));
            foreach (var other in Processes.Where(other => other.Node.Index < process.Node.Index
                && !IsLinked(process, other)))
                After(Random.Next(5, 600), () => Link(process, other));
        }
        UpdatePresence();
    }

    private static bool IsLinked(SimProcess one, SimProcess other) => one.Inbound.Exists(link => link.From == other);

    private void Link(SimProcess one, SimProcess other)
    {
        if (!CanLink(one, other) || one.IsFrozen || other.IsFrozen || IsLinked(one, other)) return;
        Trace?.Invoke($"{one} links to {other}");
        foreach (var (from, to) in new[] { (one, other), (other, one) })
        {
            var link = new SimLink(from, to, Now) { IsSlow = to.Node == _slowNode && to.Member?.HasJoined == false };
            from.Outbound.Add(link);
            to.Inbound.Add(link);
            to.PlanRead(Random.Next(10, 500));
            Wake(link);
            if (Has(Faults.StaleAdvertisements) && to.StalePresenceUntil is null) ShowStoredAdvertisements(to);
        }
        UpdatePresence();
    }

    private void ShowStoredAdvertisements(SimProcess process)
    {
        var durationMs = Random.Next(4_000);
        process.StalePresenceUntil = Now + durationMs;
        Extend(durationMs);
        Disturb(durationMs);
        After(durationMs, UpdatePresence);
    }

    private void Wake(SimLink link)
    {
        if (link.IsSending) return;
        link.IsSending = true;
        After(link is { IsSlow: true, SyncedAt: null } ? 2_000 : Latency(), () => Send(link));
    }

    /// <summary>Keyed values and the log share a link, so neither is sure to arrive before the other.</summary>
    private void Send(SimLink link)
    {
        link.IsSending = false;
        if (link.IsClosed || link.From.IsFrozen || link.To.IsFrozen) return;
        if (link is { IsSlow: true, SyncedAt: null })
        {
            Extend(2_000);
            Disturb(2_000);
        }
        var store = link.From.Node.Store;
        for (var room = Random.Next(1, 12); room > 0 && link.DirtyKeys.TryDequeue(out var key); room--)
        {
            link.To.Ingest(store.Values[key].Value);
            link.KeysToSync--;
        }
        link.Cursor = Math.Max(link.Cursor, store.First);
        for (var room = link is { IsSlow: true, SyncedAt: null } ? 4 : Random.Next(1, 40); room > 0
            && link.Cursor < store.Log.Count;)
        {
            if (!store.Has(link.Cursor++)) continue;
            var message = store.Log[link.Cursor - 1].Message;
            if (!link.To.Node.Store.Seen.Contains(message.Id)) room--;
            link.To.Ingest(message, link.From.Node);
        }
        if (link is { SyncedAt: null, KeysToSync: <= 0 } && link.Cursor >= link.SyncEnd)
        {
            link.SyncedAt = Now;
            link.To.PlanRead(Random.Next(10, 60));
        }
        if (link.DirtyKeys.Count > 0 || link.Cursor < store.Log.Count) Wake(link);
    }
}
