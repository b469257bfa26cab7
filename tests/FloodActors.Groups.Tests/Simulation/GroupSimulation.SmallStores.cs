using FloodActors.Groups.Ledger;
using FloodActors.Groups.Records;
using FloodActors.Retention;
using FloodActors.Storage;
using FloodActors.Subscriptions;

namespace FloodActors.Groups.Tests.Simulation;

/// <content>
/// Applies the production rules of <c>keep-bytes</c> to small stores with unrelated traffic, and checks that accepted
/// work is never deleted, and that finished work is.
/// </content>
internal sealed partial class GroupSimulation
{
    private const string JobTopic = "jobs";
    private const int TrafficIntervalMs = 250;
    private const int MessageBytes = 100;

    /// <summary>The messages that fit into a store, which are a few seconds of traffic.</summary>
    private const int StoreCapacity = 150;

    private readonly Dictionary<SimProcess, (UnfinishedMessageTracker Tracker, GroupBacklogs Backlogs)> _ledgers = [];

    public int RefusedJobs { get; private set; }

    /// <summary>How often a store has deleted a finished job that followed an unfinished one.</summary>
    public int JobsDeletedAroundOthers { get; private set; }

    private bool IsRefused(SimProcess process)
    {
        if (!_ledgers.TryGetValue(process, out var ledger)) return false;
        var isRefused = ledger.Backlogs.Check("jobs"u8) is not null;
        if (isRefused) RefusedJobs++;
        else ledger.Backlogs.Add("jobs"u8, MessageBytes);
        return isRefused;
    }

    private void FillAndSweepStores()
    {
        for (var i = 0; i < 5 && Now < _lastFaultEndsAt && Producer.Process is { IsFrozen: false } producer; i++)
            producer.Publish(producer.NextId(), body: null);
        foreach (var process in Processes.Where(process => !process.IsFrozen)) Sweep(process);
        After(TrafficIntervalMs, FillAndSweepStores);
    }

    private void Sweep(SimProcess process)
    {
        var (store, rule) = (process.Node.Store, Measure(process));
        var excess = store.Retained.Count() - StoreCapacity;
        for (var position = store.First; excess > 0 && position < store.Log.Count - (StoreCapacity / 2); position++)
        {
            if (!store.Has(position) || IsNeeded(store.Log[position], position, rule)) continue;
            CheckMayBeDeleted(process.Node, position);
            if (position > store.First && store.Log[position].Job is not null) JobsDeletedAroundOthers++;
            if (store.Log[position].Message.Body is SimCoordinationRecord { Payload: WorkCompleted done })
                foreach (var id in done.ContentIds) _jobs[id].HasLostCompletion = true;
            store.Deleted.Add(position);
            while (store.Deleted.Remove(store.First)) store.First++;
            (store.Synced, excess) = (store.Log.Count, excess - 1);
        }
        if (excess > 0) CheckOnlyUnfinishedJobsStay(process);
    }

    private bool IsNeeded(StoredMessage stored, int position, RetentionRule rule) => Mutation switch
    {
        InjectedGroupDefect.RetentionIgnoresOffset => false,
        InjectedGroupDefect.RetentionStopsAtOffset => position >= rule.FirstOffset,
        InjectedGroupDefect.RetentionDeletesRecords when stored.Job is null => false,
        _ => rule.NeedOf(stored.Message.Body is null ? "other" : JobTopic, position) == MessageNeed.Group,
    };

    /// <summary>Does the work of a node's ledger, and returns the rule that its store then applies.</summary>
    private RetentionRule Measure(SimProcess process)
    {
        var store = process.Node.Store;
        if (!_ledgers.TryGetValue(process, out var ledger))
            _ledgers[process] = ledger = (new(store.First, batchSize: 1_000), new(StoreCapacity * MessageBytes / 2));
        var (tracker, done) = (ledger.Tracker, DoneByValues(store));
        ledger.Backlogs.BeginMeasurement();
        tracker.IsDone = done.Contains;
        tracker.FinishedBefore = process.Member is null ? 0 : store.RetainFrom!.Value;
        tracker.RemoveDone(store.First);
        for (; tracker.Next < store.Log.Count; tracker.MoveTo(tracker.Next + 1))
        {
            var (position, message) = (tracker.Next, store.Log[(int)tracker.Next].Message);
            if (!store.Has(position)) continue;
            if (message.Body is SimWorkMessage)
                tracker.OnMessage(message.Id, message.SequenceId, position, MessageBytes);
            else if (message.Body is SimPostponed { Entry: var entry })
                tracker.OnRelocated(entry.Id, entry.SequenceId, position, MessageBytes);
            else if (message.Body is SimCoordinationRecord { Payload: { } content })
                tracker.OnRecord(new LoggedRecord("", "", content), isOwn: true, position, MessageBytes);
        }
        ledger.Backlogs.EndMeasurement(
            new Dictionary<string, (string, long)?> { [JobTopic] = ("group", tracker.Bytes) });
        var offset = process.Member is null ? tracker.Oldest : tracker.FinishedBefore;
        return new RetentionRule(
            [new SubscriptionOffset("group", JobTopic, offset, DurableSubscriptions.GroupKeyChange, UsedTicks: 1)],
            new Dictionary<(string, string), UnfinishedPositions> { [(JobTopic, "group")] = tracker.GetPositions() });
    }

    /// <summary>Only its outcome removes a job, or the request to cancel it, from a store.</summary>
    private void CheckMayBeDeleted(SimNode node, int position)
    {
        var (store, stored) = (node.Store, node.Store.Log[position]);
        var job = stored.Message.Body is SimCoordinationRecord { Payload: CancellationRequested request }
            ? store.Retained.Select(one => one.Job).FirstOrDefault(one => one?.Id == request.Id) : stored.Job;
        if (job is null or { HasEnded: true } or { WasDeadLettered: true } || IsUnreadable(job)
            || DoneByValues(store).Contains(job.Id)) return;
        if (stored.Job is null) Fail($"{node.Name} deletes the cancellation of the waiting {job}");
        if (store.Retained.Count(one => one.Job == job) == 1) Fail($"{node.Name} deletes the accepted {job}");
    }

    /// <summary>A store that is over its limit holds no old job whose completion it has long had.</summary>
    private void CheckOnlyUnfinishedJobsStay(SimProcess process)
    {
        var store = process.Node.Store;
        foreach (var job in store.Retained.SkipLast(StoreCapacity).Select(one => one.Job).OfType<SimWorkMessage>())
            if (Now - store.KnowsSince(job) > KeepForMs) Fail($"{process.Node.Name} keeps the finished {job}");
    }
}
