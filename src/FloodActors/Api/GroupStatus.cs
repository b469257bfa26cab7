namespace FloodActors;

/// <summary>A snapshot of a consumer group or singleton task.</summary>
/// <param name="Name">The name of the group or task.</param>
/// <param name="Topic">The topic that the group consumes; null for a singleton task.</param>
public sealed record GroupStatus(string Name, string? Topic)
{
    /// <summary>Whether this node has a member. The status then describes the group as that member sees it.</summary>
    public bool IsLocal { get; init; }

    /// <summary>The state of this node's member, or of the group as a whole if the node has none.</summary>
    public GroupState State { get; init; }

    /// <summary>The operator's pause; null if there is none. It is set whatever the <see cref="State"/> is.</summary>
    public GroupPause? Pause { get; init; }

    /// <summary>The number of the current partition assignment. It rises with every rebalance.</summary>
    public long Generation { get; init; }

    /// <summary>The topic's messages that are neither finished nor dead-lettered, including those in flight.</summary>
    public long Lag { get; init; }

    /// <summary>The running handler calls of this node's member, or of all members if the node has none.</summary>
    public int InFlight { get; init; }

    /// <summary>The number of messages in the dead-letter queue.</summary>
    public int DeadLetters { get; init; }

    /// <summary>The members that this node can reach.</summary>
    public IReadOnlyList<GroupMemberStatus> Members { get; init; } = [];

    /// <summary>The state of the quorum; null if the group has none.</summary>
    public QuorumStatus? Quorum { get; init; }

    /// <summary>
    /// When the first unfinished message is or was due, in Unix milliseconds; <c>long.MaxValue</c> if there is none.
    /// Null until the member has seen a postponement.
    /// </summary>
    internal long? DueUnixMs { get; init; }

    /// <summary>When the oldest unfinished message arrived or came due; null if none is due.</summary>
    internal DateTimeOffset? OldestWaitingSince { get; init; }

    /// <summary>
    /// A lower bound on the number of messages with a missing or unknown type that the group has skipped, guessing that
    /// they are meant for other consumers. Every member sees every message, so a sum of the members' counts would count
    /// a message repeatedly. The value is instead the highest count of any present or former member.
    /// </summary>
    internal long PassedOverByGuess { get; init; }

    /// <summary>The successful calls of all <see cref="Members"/>. The sum falls when a member leaves.</summary>
    internal long Handled => Members.Aggregate(0L, (sum, member) => sum + member.Handled);

    /// <summary>The failed calls of all <see cref="Members"/>. The sum falls when a member leaves.</summary>
    internal long Failed => Members.Aggregate(0L, (sum, member) => sum + member.Failed);

    /// <inheritdoc cref="Groups.Records.CheckpointDto.HasRoundFailed"/>
    internal bool? HasRoundFailed { get; init; }

    /// <summary>
    /// The problems of the other reachable members, if this node has a member. They are not among the
    /// <see cref="Problems"/>, because this node's health check must not fail for a problem on another node.
    /// </summary>
    internal IReadOnlyList<string> OtherMembersProblems { get; init; } = [];

    /// <summary>
    /// The reasons why work is stalled or at risk, as sentences for an operator: those of this node's member, or of all
    /// members if the node has none. A sentence can quote an inner exception, so show it only to operators.
    /// </summary>
    public IReadOnlyList<string> Problems { get; init; } = [];

    /// <summary>
    /// The <see cref="Problems"/> of this node's member, worded for health checks. A sentence names an inner
    /// exception's type instead of quoting its message, which can hold a secret.
    /// </summary>
    internal IReadOnlyList<string> ProblemsForHealthChecks { get; init; } = [];

    /// <summary>Whether there are no <see cref="Problems"/>.</summary>
    public bool IsHealthy => Problems.Count == 0;
}

/// <summary>A snapshot of one member of a group.</summary>
/// <param name="Node">The name of the member's node.</param>
public sealed record GroupMemberStatus(string Node)
{
    /// <summary>Whether the member runs on this node.</summary>
    public bool IsSelf { get; init; }

    /// <inheritdoc cref="FloodNode.Application"/>
    public string? Application { get; init; }

    /// <summary>The member's state.</summary>
    public GroupState State { get; init; }

    /// <summary>How many of the group's 256 partitions the member owns. For a singleton task it is 1 or 0.</summary>
    public int Partitions { get; init; }

    /// <summary>The member's running handler calls. For another node the figure can be a few seconds old.</summary>
    public int InFlight { get; init; }

    /// <inheritdoc cref="Presence.GroupMembershipDto.JobSchedule"/>
    internal string? JobSchedule { get; init; }

    /// <summary>The member's successful calls since it started; 0 for a singleton task.</summary>
    internal long Handled { get; init; }

    /// <summary>The member's failed calls since it started; 0 for a singleton task.</summary>
    internal long Failed { get; init; }
}

/// <summary>The state of a group's quorum.</summary>
/// <param name="Voters">The node names of all voters.</param>
/// <param name="MissingVoters">The voters that have no reachable member.</param>
public sealed record QuorumStatus(IReadOnlyList<string> Voters, IReadOnlyList<string> MissingVoters)
{
    /// <summary>Whether more than half of the voters are reachable.</summary>
    public bool HasMajority => Voters.Count - MissingVoters.Count > Voters.Count / 2;
}

/// <summary>The state of a member of a group. The numbers are stored in checkpoints.</summary>
public enum GroupState
{
    /// <summary>The member is waiting for its node to catch up.</summary>
    Joining = 0,

    /// <summary>The member handles the messages of its partitions.</summary>
    Active = 1,

    /// <summary>The member is waiting for an assignment, a handover or a lease.</summary>
    Rebalancing = 2,

    /// <summary>The member cannot reach a majority of the voters.</summary>
    NoQuorum = 3,

    /// <summary>
    /// The member has paused after many consecutive failures. See <see cref="ConsumerOptions{T}.PauseAfterFailures"/>.
    /// </summary>
    Paused = 4,

    /// <summary>
    /// The member has no partitions, because its handler keeps failing, its ordering key version differs from the
    /// group's, or another member handles more message types.
    /// </summary>
    Standby = 5,

    /// <summary>The member is finishing its messages in flight.</summary>
    Leaving = 6,

    /// <summary>The member has left.</summary>
    Stopped = 7,

    /// <summary>The group has no reachable member. Its messages wait in the stores.</summary>
    NoMembers = 8,

    /// <summary>
    /// The member starts no calls, because an operator has paused the group. See <see cref="GroupStatus.Pause"/>.
    /// </summary>
    PausedByOperator = 9,
}
