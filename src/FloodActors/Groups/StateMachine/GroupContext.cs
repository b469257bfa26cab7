using FloodActors.Groups.Records;

namespace FloodActors.Groups;

/// <summary>The state that the parts of a <see cref="GroupMemberStateMachine"/> share.</summary>
internal sealed class GroupContext
{
    public GroupContext(
        Member self, GroupDefinition definition, DeliveryPolicy policy, GroupTimeouts timeouts, IGroupDriver driver)
    {
        (Self, Definition, Policy, Timeouts, Driver) = (self, definition, policy, timeouts, driver);
        Records = new GroupRecordBatcher(this);
        Types = new MemberTypePolicy(this);
        UnresolvedFailures = new UnresolvedFailureTracker(Queues);
    }

    public Member Self { get; }

    public GroupDefinition Definition { get; }

    public DeliveryPolicy Policy { get; }

    public GroupTimeouts Timeouts { get; }

    public IGroupDriver Driver { get; }

    public GroupRecordBatcher Records { get; }

    public MemberTypePolicy Types { get; }

    public PendingWorkQueues Queues { get; } = new();

    public UnresolvedFailureTracker UnresolvedFailures { get; }

    /// <summary>
    /// The group's progress: the ids of handled or discarded messages, and of completed retry requests. The set also
    /// includes the publishers' messages in other topics, which keeps its ranges contiguous.
    /// <para>
    /// Dead-lettered messages are not included. Such a message is delivered again if all copies of its dead-letter
    /// entry are lost.
    /// </para>
    /// </summary>
    public FinishedMessageSet Finished { get; } = new();

    /// <summary>
    /// The requests to cancel a message that have not been carried out yet, by the message's id.
    /// <see cref="JobCanceller"/> carries them out.
    /// </summary>
    public Dictionary<MessageId, OpenCancellation> Cancellations { get; } = [];

    /// <summary>The ids of earlier members that used this node's store, for example before a restart.</summary>
    public HashSet<ulong> Predecessors { get; } = [];

    /// <summary>The reports in the other members' checkpoints. An entry is removed with its checkpoint.</summary>
    public Dictionary<ulong, MemberReport> Reports { get; } = [];

    /// <summary>The monotonic time in milliseconds, as last passed to <c>GroupMemberStateMachine.Advance</c>.</summary>
    public long Now { get; set; }

    /// <summary>The wall clock's time at <see cref="Now"/>; null before the first <c>Advance</c>.</summary>
    public long? NowUnixMs { get; set; }

    /// <summary>The log position of the message that any member has last finished in a single attempt.</summary>
    public long LastFinishedPosition { get; set; }

    /// <summary>The operator's pause, which is independent of the <see cref="HandlerCircuitBreaker"/>.</summary>
    public GroupPause? Pause { get; set; }

    public bool IsPaused => Pause is not null;

    /// <summary>Whether this member is on standby because its handler fails.</summary>
    public bool IsOnStandby { get; set; }

    /// <summary>Whether this member leaves its partitions to the others, for any reason.</summary>
    public bool DeclinesPartitions => IsOnStandby || Types.IsYielding;

    /// <summary>
    /// Returns the log position of the oldest request in <see cref="Cancellations"/>, or <c>long.MaxValue</c> if there
    /// is none. A restarted member must resume reading the log at or before this position, so that it finds the request
    /// again.
    /// </summary>
    public long OldestCancellation() => Cancellations.Values.Select(one => one.Position).Append(long.MaxValue).Min();

    public void Report(GroupDiagnosticEventKind kind, string text, Exception? error = null) =>
        Driver.Report(new GroupDiagnosticEvent(kind, text, error));
}
