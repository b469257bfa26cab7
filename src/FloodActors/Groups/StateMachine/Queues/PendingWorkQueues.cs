using System.Runtime.InteropServices;
using FloodActors.Groups.Records;

namespace FloodActors.Groups;

/// <summary>
/// Holds the unfinished messages of all partitions, in one FIFO list per ordering key. The first message of a list is
/// ready to run if this member may start messages in its partition, and no previous owner is still running its key.
/// Ready messages are taken in log order.
/// </summary>
internal sealed class PendingWorkQueues
{
    private readonly Dictionary<MessageId, WorkItem> _open = [];
    private readonly Dictionary<(ulong, bool), WorkItem> _lastOfKey = [];
    private readonly PriorityQueue<WorkItem, long> _firstAttempts = new();
    private readonly PriorityQueue<WorkItem, long> _retries = new();
    private readonly PriorityQueue<WorkItem, long> _delayed = new();
    private readonly HashSet<WorkItem> _running = [];
    private readonly HashSet<WorkItem> _waitingForCall = []; // first in their lists, while the key's other list runs
    private readonly HashSet<ulong> _blockedKeys = [];
    private readonly int[] _inFlight = new int[PartitionSet.Capacity];
    private readonly int[] _counts = new int[PartitionSet.Capacity];
    private WorkItem? _lastRanked;
    private int _runningRetries;
    private int _runningClosed;

    public int Count => _open.Count;

    public int UnreadableCount { get; private set; }

    public long PayloadBytes { get; private set; }

    /// <summary>The highest log position of any message that has been queued.</summary>
    public long NewestPosition { get; private set; }

    public IReadOnlyCollection<WorkItem> Items => _open.Values;

    /// <summary>The messages that this member has in flight.</summary>
    public IReadOnlyCollection<WorkItem> Running => _running;

    /// <summary>The partitions in which this member may start messages.</summary>
    public PartitionSet Startable { get; private set; }

    /// <summary>The partitions that have unfinished messages in these queues.</summary>
    public PartitionSet WithWork { get; private set; }

    /// <summary>The partitions in which this member has messages in flight.</summary>
    public PartitionSet InFlight { get; private set; }

    /// <summary>Whether this member still runs a message that is finished or dead-lettered.</summary>
    public bool IsRunningClosed => _runningClosed > 0;

    public long? NextRetryAt => _delayed.TryPeek(out _, out var at) ? at : null;

    /// <summary>The ready messages that have not failed on this member, in no particular order.</summary>
    public IEnumerable<WorkItem> FirstAttempts => _firstAttempts.UnorderedItems.Select(entry => entry.Element)
        .Where(item => IsReady(item) && !IsOtherListRunning(item));

    public int InFlightIn(int partition) => _inFlight[partition];

    public WorkItem? Find(MessageId id) => _open.GetValueOrDefault(id);

    public void Add(WorkItem item)
    {
        _open.Add(item.Id, item);
        NewestPosition = Math.Max(NewestPosition, item.Position);
        if (_counts[item.Partition]++ == 0) WithWork = WithWork.With(item.Partition);
        if (item.IsUnreadable) UnreadableCount++;
        // A message without an ordering key has a hash that is derived from its id, and needs no list. Dead-letter
        // retries of one message share that hash, so they do.
        item.IsOrdered = item.IsDeadLetterRetry || item.KeyHash != PartitionSet.KeyHashOf(item.Id);
        if (item.IsOrdered)
        {
            ref var last = ref CollectionsMarshal.GetValueRefOrAddDefault(_lastOfKey, item.ListKey, out _);
            last?.Next = item;
            (item.Previous, last) = (last, item);
        }
        Offer(item);
    }

    /// <summary>Moves a message ahead of those of its key that have no rank or a higher one, and do not run.</summary>
    public void SetRank(WorkItem item, int rank)
    {
        item.Rank = rank;
        // Ranks usually arrive in order, so start behind the previous one instead of at the end of a long list.
        var next = item.Previous is not null && _lastRanked is { Next: { } following } last
            && last.ListKey == item.ListKey && last.Rank == rank - 1 && MayPass(following) ? following : item;
        _lastRanked = item;
        while (next.Previous is { } ahead && MayPass(ahead)) next = ahead;
        if (next == item) return;
        Unblock(item);
        (item.IsOrdered, item.Previous, item.Next) = (true, next.Previous, next);
        item.Previous?.Next = item;
        next.Previous = item;
        Offer(item);

        bool MayPass(WorkItem other) => other.State != WorkItemState.InFlight && (other.Rank == 0 || other.Rank > rank);
    }

    public void KeepPayload(WorkItem item, in LogEntry entry)
    {
        (item.Payload, item.PayloadSize) = (entry.Payload, entry.Size);
        PayloadBytes += entry.Size;
    }

    /// <summary>Removes a message. If it is in flight here, it blocks its ordering key until the call ends.</summary>
    public void Close(WorkItem item)
    {
        _open.Remove(item.Id);
        if (--_counts[item.Partition] == 0) WithWork = WithWork.Without(item.Partition);
        if (item.IsUnreadable) UnreadableCount--;
        PayloadBytes -= item.PayloadSize;
        (item.IsClosed, item.Payload) = (true, null);
        if (item.State == WorkItemState.InFlight) _runningClosed++;
        else Unblock(item);
    }

    public void SetStartable(PartitionSet startable)
    {
        var gained = startable - Startable;
        Startable = startable;
        OfferAllIn(gained);
    }

    /// <summary>Replaces the ordering keys that must wait, because another member is still running them.</summary>
    public void SetBlockedKeys(HashSet<ulong> keys)
    {
        if (_blockedKeys.SetEquals(keys)) return;
        var released = PartitionSet.OfKeys(_blockedKeys.Except(keys));
        _blockedKeys.Clear();
        _blockedKeys.UnionWith(keys);
        OfferAllIn(released & Startable);
    }

    public bool MayStart(WorkItem item) => Startable.Contains(item.Partition) && !IsRunningElsewhere(item);

    /// <summary>Whether a previous owner is still running the message's ordering key.</summary>
    public bool IsRunningElsewhere(WorkItem item) => _blockedKeys.Contains(item.KeyHash);

    public bool IsReady(WorkItem item) =>
        item is { State: WorkItemState.Queued, IsClosed: false, Previous: null } && MayStart(item);

    /// <summary>Makes the messages whose retry delay has elapsed ready for delivery again.</summary>
    public void ReleaseDue(long now)
    {
        while (_delayed.TryPeek(out var item, out var at) && at <= now)
        {
            _delayed.Dequeue();
            if (item.RetryAt == at) Expedite(item);
        }
    }

    /// <summary>Ends the delay of a message. Returns whether it was delayed.</summary>
    public bool Expedite(WorkItem item)
    {
        if (item.State != WorkItemState.Delayed || item.IsClosed) return false;
        item.State = WorkItemState.Queued;
        Offer(item);
        return true;
    }

    /// <summary>The oldest ready message that has not failed on this member.</summary>
    public WorkItem? PeekFirstAttempt() => Peek(_firstAttempts);

    /// <summary>The oldest ready message that has failed on this member.</summary>
    public WorkItem? PeekRetry() => Peek(_retries);

    public void MarkInFlight(WorkItem item)
    {
        item.State = WorkItemState.InFlight;
        _running.Add(item);
        if (item.IsDeadLetterRetry) _runningRetries++;
        if (_inFlight[item.Partition]++ == 0) InFlight = InFlight.With(item.Partition);
        // Peek discards items that are no longer ready. That removes this item from its ready queue, so that it can be
        // queued again later.
        Peek(_firstAttempts);
        Peek(_retries);
        // A probe of the circuit breaker need not be the first in its queue.
        if (item.IsOffered) item.IsOffered = !_firstAttempts.Remove(item, out _, out _);
    }

    /// <summary>
    /// Notes that a message's handler call has ended. An unfinished message becomes ready for delivery again, at once
    /// or at <c>retryAt</c>.
    /// </summary>
    public void Release(WorkItem item, long? retryAt)
    {
        _running.Remove(item);
        if (item.IsDeadLetterRetry) _runningRetries--;
        foreach (var waiting in _waitingForCall) Offer(waiting);
        _waitingForCall.Clear();
        if (--_inFlight[item.Partition] == 0) InFlight = InFlight.Without(item.Partition);
        item.State = WorkItemState.Queued;
        if (item.IsClosed)
        {
            _runningClosed--;
            Unblock(item);
        }
        else if (retryAt is { } at)
        {
            Delay(item, at);
        }
        else
        {
            Offer(item);
        }
    }

    /// <summary>Delays a message until <paramref name="retryAt"/>. The message must not be in flight.</summary>
    public void Delay(WorkItem item, long retryAt)
    {
        (item.State, item.RetryAt) = (WorkItemState.Delayed, Math.Max(retryAt, 1));
        _delayed.Enqueue(item, item.RetryAt);
    }

    /// <summary>Takes a message out of the list of its ordering key, so that the next one can start.</summary>
    public void Unblock(WorkItem item)
    {
        if (!item.IsOrdered) return;
        var (previous, next) = (item.Previous, item.Next);
        (item.IsOrdered, item.Previous, item.Next) = (false, null, null);
        previous?.Next = next;
        if (next is not null)
        {
            next.Previous = previous;
            Offer(next);
        }
        else if (previous is not null)
        {
            _lastOfKey[item.ListKey] = previous;
        }
        else
        {
            _lastOfKey.Remove(item.ListKey);
        }
    }

    private bool IsOtherListRunning(WorkItem item)
    {
        if (!item.IsDeadLetterRetry && _runningRetries == 0) return false;
        foreach (var running in _running)
            if (running.ListKey == (item.KeyHash, !item.IsDeadLetterRetry)) return true;
        return false;
    }

    private void OfferAllIn(PartitionSet partitions)
    {
        if (!partitions.Overlaps(WithWork)) return;
        foreach (var item in _open.Values)
            if (partitions.Contains(item.Partition)) Offer(item);
    }

    private void Offer(WorkItem item)
    {
        if (item.IsOffered || !IsReady(item)) return;
        item.IsOffered = true;
        (item.IsRetry ? _retries : _firstAttempts).Enqueue(item, item.Position);
    }

    private WorkItem? Peek(PriorityQueue<WorkItem, long> ready)
    {
        while (ready.TryPeek(out var item, out _))
        {
            if (IsReady(item))
            {
                if (!IsOtherListRunning(item)) return item;
                _waitingForCall.Add(item);
            }
            ready.Dequeue().IsOffered = false;
        }
        return null;
    }
}
