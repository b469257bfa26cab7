namespace FloodActors.Groups.Tests.Simulation;

/// <summary>The faults and group configurations that a simulation run may use.</summary>
[Flags]
public enum Faults : long
{
    /// <summary>No fault. Some messages still fail once, fail always, ask for a delay or cannot be decoded.</summary>
    None = 0,

    /// <summary>For less than a second, group members get a wrong list of the reachable members.</summary>
    WrongPresence = 1,

    /// <summary>Processes are killed, and lose what their store had not synced.</summary>
    Kills = 1 << 1,

    /// <summary>The network splits in two, for up to longer than every time-out.</summary>
    Partitions = 1 << 2,

    /// <summary>Members leave gracefully and restart, some with another ordering key version.</summary>
    Deployments = 1 << 3,

    /// <summary>The producer runs no presence service, so a dead member still appears reachable.</summary>
    SilentProducer = 1 << 4,

    /// <summary>A member restarts with an empty store, or with an old snapshot of it.</summary>
    LostStores = 1 << 5,

    /// <summary>All members stop at once, and return much later. The producer may restart after them.</summary>
    ScaleToZero = 1 << 6,

    /// <summary>Processes are suspended, for up to longer than every time-out.</summary>
    Freezes = 1 << 7,

    /// <summary>Retention deletes every old message that the consumer group no longer needs.</summary>
    Retention = 1 << 8,

    /// <summary>A store deletes unhandled messages, as with <c>keep-unhandled</c>.</summary>
    Overflow = 1 << 9,

    /// <summary>An initial sync takes longer than every time-out.</summary>
    SlowSync = 1 << 10,

    /// <summary>Some handler calls hang, and some of those also ignore cancellation.</summary>
    Hangs = 1 << 11,

    /// <summary>One member's handler always fails.</summary>
    BrokenMember = 1 << 12,

    /// <summary>All handlers fail for a while.</summary>
    Outages = 1 << 13,

    /// <summary>One message kills every process that handles it.</summary>
    FatalMessage = 1 << 14,

    /// <summary>
    /// Members start as e7dee646, which defines records format 1 without its optional parts, and are upgraded when they
    /// restart. This fills the stores with the records that the current members must still read.
    /// </summary>
    MixedReleases = 1 << 15,

    /// <summary>
    /// A configuration, not a fault: a member needs a lease from a majority of the members before it handles messages.
    /// </summary>
    Quorum = 1 << 16,

    /// <summary>A configuration, not a fault: the members elect one of them to run a singleton task.</summary>
    Singleton = 1 << 17,

    /// <summary>A burst of messages with one ordering key fills the members' windows.</summary>
    HotKey = 1 << 18,

    /// <summary>Some healthy calls take over a minute, and all ordering keys share a few partitions.</summary>
    LongJobs = 1 << 19,

    /// <summary>The nodes' wall clocks differ by seconds.</summary>
    SkewedClocks = 1 << 20,

    /// <summary>A process is frozen except for its dedicated threads, as when its thread pool is blocked.</summary>
    Starvation = 1 << 21,

    /// <summary>
    /// A configuration, not a fault: messages have content ids. Two nodes append some of the jobs, which then have two
    /// numbers, and some copies lose their number.
    /// </summary>
    ContentIds = 1 << 22,

    /// <summary>A batch of messages fails for a long time, and healthy messages stand anywhere in it.</summary>
    BadBatch = 1 << 23,

    /// <summary>
    /// A configuration, not a fault: dead letters are retried after a success, and postponing spends no attempt.
    /// </summary>
    LenientRetries = 1 << 24,

    /// <summary>Some messages are postponed for longer than the stores keep their logs.</summary>
    LongDelays = 1 << 25,

    /// <summary>The logs have room for few relocations, and some messages are too large for one.</summary>
    RelocationLimits = 1 << 26,

    /// <summary>
    /// A configuration, not a fault: members give waiting jobs to each other, as they always do in production. Tests of
    /// single seeds omit it, so that their schedules keep their timing.
    /// </summary>
    WorkSharing = 1 << 27,

    /// <summary>For its first seconds, a process sees no other member, although it receives their records.</summary>
    SlowPresence = 1 << 28,

    /// <summary>An operator pauses the group on any node, and later resumes it.</summary>
    OperatorPause = 1 << 29,

    /// <summary>Jobs of a few seconds fill most slots, and the members have different numbers of slots.</summary>
    BusyMembers = 1 << 30,

    /// <summary>An overdue backlog is dead-lettered faster than the stores can copy the dead letters.</summary>
    MassRejection = 1L << 31,

    /// <summary>
    /// The members stop gracefully in turn, and return in the same order. The last one returns late, or keeps working
    /// but links late.
    /// </summary>
    StaggeredRestart = 1L << 32,

    /// <summary>For some seconds after its first link, a restarted process sees the members that it saw last.</summary>
    StaleAdvertisements = 1L << 33,

    /// <summary>
    /// A node confirms appends late, refuses large records, and for some seconds rejects its member's records.
    /// </summary>
    RejectedAppends = 1L << 34,

    /// <summary>Any node cancels jobs in any state, and ends the delays of others.</summary>
    JobCommands = 1L << 35,

    /// <summary>
    /// A configuration, not a fault: as in a recurring job, a message is superseded some time after it was published,
    /// and the group keeps only a few dead letters.
    /// </summary>
    RecurringPolicy = 1L << 36,

    /// <summary>Unrelated traffic fills the stores every few seconds, and a large backlog is refused.</summary>
    SmallStores = 1L << 37,
}

/// <summary>A defect that the simulator injects between a member and its node, to prove that the checks find it.
/// </summary>
public enum InjectedGroupDefect
{
    None,
    NoHandoverGrace,
    AckHidesInFlight,
    CompletionsAreDropped,
    AppendsAreConfirmedEarly,
    CheckpointsAreIgnored,
    SyncIsIgnored,
    OrderingKeysAreIgnored,
    VotersBlockNothing,
    DeadLetterValuesAreIgnored,
    AttemptsAreDropped,
    FreezesAreHidden,
    RetentionIgnoresOffset,
    RetentionStopsAtOffset,
    RetentionDeletesRecords,
    AckHidesKeys,
    AgesAreIgnored,
    StartsAreNotAnnounced,
    RetryDelaysAreDropped,
    CallsAreNotSupervised,
    ContentIdsAreDropped,
    PostponedCopiesAreIgnored,
    RelocationsAreDropped,
    OperatorPauseIsIgnored,
    FreeSlotsAreHidden,
    CancellationsAreIgnored,
    StoredCancellationsAreIgnored,
    AbandonedCallsAreHidden,
}
