using FloodActors.Keys;

namespace FloodActors.Nodes;

/// <content>Changes to the scheduled messages.</content>
internal sealed partial class Node
{
    /// <summary>How long a frozen peer can delay a change of the schedule, or a batch of due messages.</summary>
    private static readonly TimeSpan ScheduleCopyTimeout = TimeSpan.FromSeconds(2);

    /// <summary>This node's store, and that of one peer if a linked store keeps the schedule.</summary>
    public Saved ScheduleDurability =>
        Saved.OnPeers(Links.Exists(static link => link.Peer is { LogId: not 0, KeepsSchedule: true }) ? 1 : 0)
            with { Within = ScheduleCopyTimeout };

    /// <summary>Applies a change. With a store, the call completes when it or a newer one is durable.</summary>
    public void ChangeSchedule(
        ScheduleChange change, Saved until, ICompletion<AppendResult> answer, MonotonicAndWallTime at)
    {
        if (!Begin(at, answer)) return;
        var before = State.Keys.Changes;
        if ((_context.IsLeaving ? AppendQueue.Left : _context.AppendRejection ?? State.Apply(change, at)) is { } why)
        {
            answer.Complete(new Rejected(why));
            return;
        }
        var id = new MessageId(change.Author.Incarnation, (ulong)change.Version);
        var request = new AppendRequest(PayloadKind.Bytes, change.Body, id, answer) { Header = change.Header };
        var appended = new Appended(id, State.Keys.Changes != before);
        if (State.StoredLog.HasStore) WriteScheduler.CompleteWhenDurable(request with { Until = until }, appended);
        else answer.Complete(appended);
        RunPendingWork();
    }

    /// <summary>Removes the due messages that have been published durably. The others are tried again.</summary>
    public void FinishScheduled(
        IEnumerable<(ScheduledMessage, AppendResult)> results, int requiredPeers, MonotonicAndWallTime at)
    {
        if (!Begin(at)) return;
        var schedule = State.Keys.Schedule;
        foreach (var (message, result) in results)
        {
            if (schedule.OnPublished(message, result, requiredPeers, at.Now)
                && State.Apply(ScheduleChange.RemovalOf(message), at) is { } refusal)
                schedule.OnPublished(message, new Rejected(refusal), requiredPeers, at.Now);
        }
        RunPendingWork();
    }

    private void WarnIfOnlyEarlierStoresRemain()
    {
        if (State.Keys.Schedule.Messages.Count is > 0 and var count && ScheduleDurability.Peers == 0
            && Expected.PeerStores.State == PeerStoreState.Linked)
            _context.Driver.LogWarning(
                $"No linked store has the scheduled messages ({count}), because those nodes run an earlier release. "
                + "Keep this node's store, or the messages may be lost");
    }
}
