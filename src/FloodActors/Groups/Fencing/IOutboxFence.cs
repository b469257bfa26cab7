using FloodActors.Groups.Records;

namespace FloodActors.Groups;

/// <summary>
/// Says whether a node may handle a message from an outbox with <c>KeepUntilFinished</c>. Such an outbox keeps each
/// message's row in its database until the message has been handled.
/// </summary>
internal enum FenceVerdict
{
    Deliver,

    /// <summary>
    /// The node must not handle the message now, and checks again later. Either the outbox's database cannot be read,
    /// or another flood that shares that database may be in charge of the outbox's messages.
    /// </summary>
    Withhold,

    /// <summary>
    /// The node must drop the message. Its outbox row has been deleted, so it was already handled or cancelled.
    /// </summary>
    Skip,
}

/// <summary>Names the group that is about to handle a message, and when that message was published.</summary>
internal readonly record struct PendingDelivery(GroupNameDto Group, DateTimeOffset? PublishedAt);

/// <summary>
/// Keeps two floods (clusters of linked nodes) that share an outbox's database from both handling that outbox's
/// messages. The nodes compete for a lease, which is a row in that database, and the fence stops this node from
/// handling the messages while a node of another flood holds the lease. Each outbox with <c>KeepUntilFinished</c> has a
/// fence. See docs/internals/kept-rows.md.
/// </summary>
internal interface IOutboxFence
{
    /// <summary>
    /// True if a node of this flood is known to hold the lease, so that this flood does the outbox's work. Also true if
    /// no node of any flood has renewed or acquired the lease for a long time, for example because publishing from the
    /// outbox is paused. Recurring jobs would otherwise stop during that time.
    /// </summary>
    bool IsWorking { get; }

    /// <summary>
    /// Whether this node must leave the outbox's work alone: another flood holds the lease, or this node has not been
    /// able to read the lease recently and so cannot rule that out.
    /// </summary>
    bool IsExcluded { get; }

    /// <summary>Whether another flood is known to hold the lease.</summary>
    bool IsStandby { get; }

    /// <summary>Says in a sentence which instance holds the lease.</summary>
    string Description { get; }

    /// <summary>
    /// Decides whether this node may handle a message now. The call does not throw. For a message of another outbox,
    /// the result is <see cref="FenceVerdict.Deliver"/>. Until the fence has first read its database, however, it does
    /// not know its own outbox's identity, and withholds every message.
    /// </summary>
    /// <param name="mark">The outbox row from which the message comes.</param>
    /// <param name="delivery">
    /// The consumer group that is about to handle the message. Null if the message is a scheduled one that is due and
    /// about to be published.
    /// </param>
    ValueTask<FenceVerdict> CheckAsync(KeptRowMark mark, PendingDelivery? delivery);

    /// <summary>
    /// Reads a recurring job's schedule and progress from the outbox's database; null if none is saved. The lease's
    /// holder saves that value whenever the job has no unfinished run, so that another flood can continue from it.
    /// </summary>
    Task<JobScheduleDto?> ReadScheduleAsync(string job, CancellationToken cancellation);
}
