using FloodActors.Groups.Records;

namespace FloodActors.Groups.Tests.Simulation;

internal enum SimHandlerBehavior
{
    Normal,
    Slow,
    FailsOnce,
    Postpones,
    Poison,
    Rejected,
    Unreadable,
    HangsOnce,
    Fatal,
    Long,
    Hot,
    InBadBatch,

    /// <summary>Succeeds after <see cref="SimWorkMessage.DurationMs"/>.</summary>
    Timed,
}

/// <summary>A message of the group's topic, with everything that has happened to it.</summary>
internal sealed class SimWorkMessage(int index, MessageId id, int key, SimHandlerBehavior kind)
{
    public int Index { get; } = index;

    public MessageId Id { get; } = id;

    public int Key { get; } = key;

    public SimHandlerBehavior Kind { get; } = kind;

    public long DurationMs { get; init; }

    public long PublishedAt { get; init; }

    /// <summary>The sequence ids of the job's copies.</summary>
    public HashSet<MessageId> SequenceIds { get; } = [];

    /// <summary>The previous job with the same key and publisher.</summary>
    public SimWorkMessage? Predecessor { get; init; }

    public List<SimHandlerCall> Calls { get; } = [];

    public bool WasDeadLettered { get; set; }

    /// <summary>Whether the job has become a dead letter for another reason than an unidentifiable copy.</summary>
    public bool WasDeadLetteredWithoutExcuse { get; set; }

    public bool WasDiscarded { get; set; }

    public bool IsCancellationRequested { get; set; }

    /// <summary>Whether a member has reported the job as cancelled.</summary>
    public bool WasCancelled { get; set; }

    public bool HasDelayEnded { get; set; }

    public bool HasEnded => HasSucceeded || WasCancelled;

    /// <summary>
    /// Whether checkpoints may not identify the job, because its copies have different numbers or none, and retention
    /// has deleted its completion record from some store.
    /// </summary>
    public bool MayBeForgotten => HasLostCompletion && (SequenceIds.Count > 1 || SequenceIds.Any(id => id.Low == 0));

    public bool HasLostCompletion { get; set; }

    /// <summary>Whether a fault has destroyed the job's last copy, or a copy that a group member needed.</summary>
    public bool MayBeLost { get; set; }

    public bool HasSucceeded => Calls.Exists(call => call.HasSucceeded);

    public override string ToString() => $"job {Index} ({Kind}, key {Key})";
}

/// <summary>One call of the simulated handler.</summary>
internal sealed class SimHandlerCall(
    SimProcess process, MessageHandlerInvocation call, SimWorkMessage? job, long startedAt)
{
    public SimProcess Process { get; } = process;

    public MessageHandlerInvocation Call { get; } = call;

    /// <summary>The message being handled, or null for a run of the singleton task.</summary>
    public SimWorkMessage? Job { get; } = job;

    public long StartedAt { get; } = startedAt;

    public long? EndedAt { get; set; }

    public HandlerCallOutcome? Outcome { get; set; }

    public bool HasSucceeded => Outcome == HandlerCallOutcome.Succeeded;

    public bool IgnoresCancellation { get; set; }

    public override string ToString() => $"{Job?.ToString() ?? "round"} on {Process} at {StartedAt}..{EndedAt}";
}

/// <summary>
/// A message in the flood: a job, a member's record, or a message of another topic. <c>PublishedAt</c> includes the
/// skew of the publisher's clock.
/// </summary>
internal sealed record SimMessage(MessageId Id, long PublishedAt, object? Body, MessageId SequenceId);

internal sealed record SimCoordinationRecord(
    Member Author, GroupMessage? Payload, long ResumePosition, long ViewPosition, bool IsCheckpointed);

internal sealed record SimCheckpoint(ulong Member, byte[] Finished, long Generation, MemberReport Report)
{
    public TypeSet Types { get; init; } = TypeSet.Empty;
}

internal sealed record SimDeadLetter(SimWorkMessage Job, string Reason, int Attempts)
{
    public ReplicatedDeadLetter Replicated { get; init; }
}

internal sealed record SimPostponed(LogEntry Entry, AttemptRecord Attempt)
{
    public bool IsCancellationRequested { get; init; }
}

/// <summary>A version of a keyed value. A null body is a tombstone.</summary>
internal sealed record SimKeyedValue(string Key, long Version, object? Body);

internal readonly record struct StoredMessage(SimMessage Message, long ReceivedAt, SimNode? From)
{
    /// <summary>The job that this message is, or that it relocates.</summary>
    public SimWorkMessage? Job => ((Message.Body as SimPostponed)?.Entry.Payload ?? Message.Body) as SimWorkMessage;
}

/// <summary>A node's store.</summary>
internal sealed class SimStore
{
    public List<StoredMessage> Log { get; private init; } = [];

    /// <summary>The position of the first message that retention has left.</summary>
    public int First { get; set; }

    /// <summary>A kill cannot lose the log before this position.</summary>
    public int Synced { get; set; }

    public HashSet<MessageId> Seen { get; private init; } = [];

    public Dictionary<string, (SimKeyedValue Value, long ReceivedAt)> Values { get; private init; } = [];

    public Dictionary<MessageId, (SimDeadLetter Copy, long? Position)> DeadLetters { get; private init; } = [];

    public Dictionary<MessageId, SimPostponed> Postponed { get; private init; } = [];

    /// <summary>The log position from which the node's group member still needs messages.</summary>
    public long? RetainFrom { get; set; }

    /// <summary>The positions after <see cref="First"/> that retention has deleted around unfinished jobs.</summary>
    public HashSet<int> Deleted { get; private init; } = [];

    public IEnumerable<StoredMessage> Retained => Log.Where((_, position) => Has(position));

    public bool Has(long position) => position >= First && !Deleted.Contains((int)position);

    public SimStore Snapshot() => new()
    {
        Log = [.. Log], First = First, Synced = Log.Count, Seen = [.. Seen], Values = new(Values),
        DeadLetters = new(DeadLetters), Postponed = new(Postponed), RetainFrom = RetainFrom, Deleted = [.. Deleted],
    };

    public bool Holds(SimWorkMessage job) => Retained.Any(stored => stored.Job == job)
        || Values.Values.Any(one => one.Value.Body is SimDeadLetter dead && dead.Job == job)
        || Values.Values.Any(one => one.Value.Body is SimPostponed mirror && mirror.Entry.Payload == job);

    /// <summary>
    /// Since when the store has recorded the completion of a job; null if it does not. A checkpoint must cover every
    /// copy of the job.
    /// </summary>
    public long? KnowsSince(SimWorkMessage job) => Retained
        .Where(stored => stored.Message.Body is SimCoordinationRecord { Payload: WorkCompleted done }
            && done.Ids.Concat(done.ContentIds).Contains(job.Id))
        .Select(stored => (long?)stored.ReceivedAt)
        .Concat(Values.Values
            .Where(one => one.Value.Body is SimCheckpoint checkpoint
                && MessageIdRangeSet.Decode(checkpoint.Finished) is var finished
                && job.SequenceIds.All(copy => finished.Contains(job.Id, copy)))
            .Select(one => (long?)one.ReceivedAt))
        .Min();
}

/// <summary>A machine: a store, and the process that currently runs on it.</summary>
internal sealed class SimNode(int index, bool isConsumer)
{
    public int Index { get; } = index;

    public bool IsConsumer { get; } = isConsumer;

    public string Name { get; } = isConsumer ? $"c{index}" : "producer";

    public SimStore Store { get; set; } = new();

    public SimStore? Backup { get; set; }

    public SimProcess? Process { get; set; }

    /// <summary>A dead member that the presence service still lists.</summary>
    public ReachableMember? Ghost { get; set; }

    /// <summary>The advertisements that the node held when its last process ended.</summary>
    public List<ReachableMember> StoredAdvertisements { get; set; } = [];

    /// <summary>How far the node's wall clock is ahead.</summary>
    public long ClockSkewMs { get; set; }

    public int Starts { get; set; }

    /// <summary>The node's side of a network partition. Only nodes on the same side can connect.</summary>
    public int Side { get; set; }

    public string KeyVersion { get; set; } = "";

    public bool RunsOldRelease { get; set; }

    /// <summary>Whether the member neither asks for nor reports load, as a control for work sharing.</summary>
    public bool IgnoresLoad { get; set; }

    /// <summary>Replaces the concurrency of the group's policy.</summary>
    public int? MaxConcurrency { get; set; }

    /// <summary>The factor by which this node's timed jobs take longer.</summary>
    public int Slowness { get; set; } = 1;

    public TypeSet Types { get; set; } = TypeSet.Empty;

    public bool IsBroken { get; set; }

    /// <summary>Whether a fault has planned the next start.</summary>
    public bool IsStartPlanned { get; set; }
}

/// <summary>One direction of a link.</summary>
internal sealed class SimLink(SimProcess from, SimProcess to, long since)
{
    public SimProcess From { get; } = from;

    public SimProcess To { get; } = to;

    public long Since { get; } = since;

    public int Cursor { get; set; } = from.Node.Store.First;

    /// <summary>The initial sync is complete when the log has been sent up to here, and the keyed values too.</summary>
    public int SyncEnd { get; } = from.Node.Store.Log.Count;

    public Queue<string> DirtyKeys { get; } = new(from.Node.Store.Values.Keys);

    public int KeysToSync { get; set; } = from.Node.Store.Values.Count;

    public long? SyncedAt { get; set; }

    public bool IsSlow { get; init; }

    public bool IsSending { get; set; }

    public bool IsClosed { get; set; }
}
