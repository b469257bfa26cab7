using FloodActors.Groups.Records;

namespace FloodActors.Groups.Tests.Simulation;

/// <content>Injects the faults of a simulation run.</content>
internal sealed partial class GroupSimulation
{
    private const long PeerTimeoutMs = 5_000;

    /// <summary>Retention deletes only messages of this age.</summary>
    private const long KeepForMs = 6_000;

    private const Faults Events = Faults.WrongPresence | Faults.Kills | Faults.Partitions | Faults.Deployments
        | Faults.ScaleToZero | Faults.Freezes | Faults.Overflow | Faults.SlowSync | Faults.Outages | Faults.Starvation
        | Faults.StaggeredRestart | Faults.RejectedAppends;

    private SimNode? _slowNode;
    private long _outageEndsAt;
    private long _partitionEndsAt = long.MinValue / 2;
    private long _wrongPresenceAt = long.MinValue / 2;
    private bool _isScaledToZero;

    public void OnMemberStopped(SimProcess process)
    {
        Trace?.Invoke($"{process} has left");
        After(0, () => process.Advertise(null, isActive: false));
        // The node shuts down when its peers have received all its messages, or after the leave timeout.
        var deadline = Now + 4_000;
        process.After(200, Exit);

        void Exit()
        {
            if (Now < deadline && process.Outbound.Exists(link => link.IsSending))
            {
                process.After(100, Exit);
                return;
            }
            process.Node.Store.Synced = process.Node.Store.Log.Count;
            End(process);
        }
    }

    private void InjectFault()
    {
        var kinds = Enum.GetValues<Faults>().Where(kind => (kind & Events & _faults) != 0).ToArray();
        if (kinds.Length == 0) return;
        var node = _consumers[Random.Next(_consumers.Length)];
        var kind = kinds[Random.Next(kinds.Length)];
        if (node.Process is not { IsFrozen: false, IsLeaving: false } process) return;
        // One fault in ten outlasts every time-out.
        var duration = Random.Next(10) == 0 ? Random.Next(35_000, 80_000) : Random.Next(100, 12_000);
        Trace?.Invoke($"fault {kind} on {process} for {duration}");
        switch (kind)
        {
            case Faults.WrongPresence when Now - _wrongPresenceAt > 2_000:
                _wrongPresenceAt = Now;
                for (var i = 0; i < 4; i++)
                    process.After(
                        Random.Next(400), () => SetPresence(process, Processes.Where(_ => Random.Next(10) < 6)));
                After(Random.Next(400, 550), UpdatePresence);
                break;
            case Faults.Kills:
                Kill(Random.Next(6) == 0 && Producer.Process is { IsFrozen: false } producer ? producer : process,
                    duration);
                break;
            case Faults.Partitions when Now > _partitionEndsAt:
                Partition(duration);
                break;
            case Faults.Deployments:
                if (Has(Faults.MixedReleases)) DeployRelease(0);
                else Leave(process, Random.Next(10, 2_000));
                if (!Has(Faults.BrokenMember | Faults.MixedReleases) && Random.Next(3) == 0) node.KeyVersion = "2";
                break;
            case Faults.ScaleToZero when !_isScaledToZero:
                ScaleToZero(duration);
                break;
            case Faults.StaggeredRestart:
                RestartInTurn();
                break;
            case Faults.Freezes or Faults.Starvation:
                Freeze(process, duration, isStarved: kind == Faults.Starvation);
                break;
            case Faults.Overflow:
                Destroy(node, () => node.Store.First = Math.Max(node.Store.First, node.Store.Log.Count - 20),
                    isOverflow: true);
                break;
            case Faults.SlowSync when _consumers.Length > 1:
                _slowNode = node;
                Leave(process, 100);
                break;
            case Faults.RejectedAppends:
                RejectAppends(process);
                break;
            case Faults.Outages:
                _outageEndsAt = Math.Max(_outageEndsAt, Now + duration);
                Extend(duration);
                break;
        }
    }

    private void Extend(long durationMs) => _lastFaultEndsAt = Math.Max(_lastFaultEndsAt, Now + durationMs);

    private void Kill(SimProcess process, long downMs)
    {
        var (node, store) = (process.Node, process.Node.Store);
        Trace?.Invoke($"{process} is killed");
        Disturb(downMs);
        // The store writes several times a second, and keyed values in the same transaction as the log.
        var durableAt = Math.Max(
            Now - Random.Next(300), store.Values.Values.Select(one => one.ReceivedAt).DefaultIfEmpty().Max());
        Destroy(node, () =>
        {
            while (store.Log.Count > Math.Max(store.Synced, store.First) && store.Log[^1].ReceivedAt > durableAt)
            {
                store.Seen.Remove(store.Log[^1].Message.Id);
                store.Log.RemoveAt(store.Log.Count - 1);
            }
        });
        node.Ghost = process.Advertisement;
        if (!node.IsStartPlanned) PlanStart(node, downMs);
        End(process);
    }

    private void End(SimProcess process)
    {
        process.Node.Process = null;
        process.Node.StoredAdvertisements =
            [.. process.Inbound.Select(link => link.From.Advertisement).OfType<ReachableMember>()];
        foreach (var call in _running.Where(call => call.Process == process)) call.EndedAt = Now;
        _running.RemoveAll(call => call.Process == process);
        Relink();
    }

    private void Leave(SimProcess process, long downMs)
    {
        PlanStart(process.Node, downMs);
        Leave(process);
    }

    private void Leave(SimProcess process)
    {
        process.IsLeaving = true;
        process.Enter(member => member.Leave());
        var deadlineMs = Has(Faults.LongJobs) ? 2 * LongJobMs : 10_000;
        process.After(deadlineMs, () => process.Enter(member => member.CancelCalls()));
    }

    /// <summary>Restarts a node some time after its process has ended, perhaps with another store.</summary>
    private void PlanStart(SimNode node, long downMs)
    {
        node.IsStartPlanned = true;
        After(0, WhenDown);

        void WhenDown()
        {
            Extend(downMs + 1_000);
            if (node.Process is not null) After(100, WhenDown);
            else After(downMs, Restart);
        }

        void Restart()
        {
            var current = node.Store;
            if (node.IsConsumer && (node == _slowNode || (Has(Faults.LostStores) && Random.Next(3) > 0)))
                Destroy(node, () => node.Store = node.Backup is { } backup && Random.Next(2) == 0
                    ? backup.Snapshot() : new SimStore());
            if (Has(Faults.LostStores)) node.Backup ??= current.Snapshot();
            node.RunsOldRelease = false;
            Start(node);
        }
    }

    private void DeployRelease(int index)
    {
        if (index == _consumers.Length) return;
        if (_consumers[index].Process is { IsOldRelease: true, IsLeaving: false, IsFrozen: false } process)
            Leave(process, Random.Next(10, 2_000));
        Extend(7_000);
        After(Random.Next(2_000, 6_000), () => DeployRelease(index + 1));
    }

    private void ScaleToZero(long downMs)
    {
        _isScaledToZero = true;
        Disturb(downMs + 12_000);
        foreach (var process in Members.Where(process => process is { IsLeaving: false, IsFrozen: false }).ToList())
            Leave(process, downMs + Random.Next(500));
        if (Random.Next(2) == 0) return;
        // The new members find only each other, and the history arrives after they have joined.
        After(downMs, () =>
        {
            if (Producer.Process is not { IsFrozen: false } producer) return;
            Producer.Store.Synced = Producer.Store.Log.Count;
            PlanStart(Producer, Random.Next(3_000, 12_000));
            End(producer);
        });
    }

    private void Partition(long durationMs)
    {
        foreach (var node in _nodes) node.Side = Random.Next(2);
        Trace?.Invoke($"sides {string.Join("", _nodes.Select(node => node.Side))}");
        _partitionEndsAt = Now + durationMs;
        Extend(durationMs);
        Disturb(durationMs);
        Relink();
        After(durationMs, () =>
        {
            foreach (var node in _nodes) node.Side = 0;
            Relink();
        });
    }

    private void Freeze(SimProcess process, long durationMs, bool isStarved)
    {
        process.Freeze(isStarved);
        Extend(durationMs);
        Disturb(durationMs);
        if (durationMs > PeerTimeoutMs)
        {
            After(PeerTimeoutMs, () =>
            {
                _timedOut.Add(process);
                Relink();
            });
        }
        After(durationMs, () =>
        {
            Trace?.Invoke($"{process} resumes");
            _timedOut.Remove(process);
            process.Thaw(durationMs);
            foreach (var link in process.Inbound.Concat(process.Outbound)) Wake(link);
            Relink();
        });
    }

    private void ApplyRetention()
    {
        foreach (var node in _nodes.Where(node => node.Process is { IsFrozen: false }))
        {
            var store = node.Store;
            var limit = Mutation == InjectedGroupDefect.RetentionIgnoresOffset
                ? long.MaxValue : store.RetainFrom ?? OldestOpen(store);
            while (store.First < Math.Min(limit, store.Log.Count - 1)
                && Now - store.Log[store.First].ReceivedAt >= KeepForMs)
            {
                if (store.Log[store.First++].Message.Body is SimCoordinationRecord { Payload: WorkCompleted done })
                    foreach (var id in done.ContentIds) _jobs[id].HasLostCompletion = true;
            }
            CheckLogIsNotPinned(node);
        }
        After(2_000, ApplyRetention);
    }

    /// <summary>
    /// Returns the log position of the oldest unfinished job, which limits retention on a node that runs no group
    /// member. Before the first checkpoint, nothing is old enough to delete.
    /// </summary>
    private static long OldestOpen(SimStore store)
    {
        var done = DoneByValues(store);
        foreach (var stored in store.Retained)
            if (stored.Message.Body is SimCoordinationRecord { Payload: WorkCompleted completed })
                foreach (var id in completed.ContentIds) done.Add(id);
        // A job counts at the position of its latest relocation.
        var positions = new Dictionary<SimWorkMessage, int>();
        for (var position = store.First; position < store.Log.Count; position++)
        {
            if (store.Log[position] is not { Job: { } job, Message: var message }) continue;
            if (!done.Contains(job.Id, (message.Body as SimPostponed)?.Entry.SequenceId ?? message.SequenceId))
                positions[job] = position;
        }
        return positions.Values.DefaultIfEmpty(store.Log.Count).Min();
    }

    /// <summary>Returns the jobs that a checkpoint has finished, or that have a replicated copy.</summary>
    private static MessageIdRangeSet DoneByValues(SimStore store)
    {
        var done = new MessageIdRangeSet();
        foreach (var (value, _) in store.Values.Values)
        {
            if (value.Body is SimCheckpoint checkpoint) done.UnionWith(MessageIdRangeSet.Decode(checkpoint.Finished));
            if (value.Body is SimDeadLetter dead) done.Add(dead.Job.Id);
            if (value.Body is SimPostponed mirror) done.Add(mirror.Entry.Id);
        }
        return done;
    }

    /// <summary>Destroys part of a store, and marks the jobs that have no copy left as allowed to be lost.</summary>
    private void Destroy(SimNode node, Action destroy, bool isOverflow = false)
    {
        var before = _jobs.Values.Where(node.Store.Holds).ToList();
        destroy();
        foreach (var job in before.Where(job => !node.Store.Holds(job)))
            job.MayBeLost |= !(isOverflow ? _consumers : _nodes).Any(other => other.Store.Holds(job));
    }
}
