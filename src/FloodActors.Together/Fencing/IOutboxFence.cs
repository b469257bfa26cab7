using FloodActors.Together.Groups;

namespace FloodActors.Together.Fencing;

/// <summary>
/// Says what a node does with a message whose outbox row stays in the database until the work is finished.
/// </summary>
internal enum FenceVerdict
{
    Deliver,

    /// <summary>
    /// The node must not handle the message now, and asks again later. Either another flood may hold the lease that
    /// lets only one flood handle the outbox's work, or the outbox's database cannot be read.
    /// </summary>
    Withhold,

    /// <summary>The row has been deleted, because its work was finished or cancelled.</summary>
    Skip,
}

/// <summary>Names the group that is about to handle a message, and when that message was published.</summary>
internal readonly record struct PendingDelivery(GroupNameDto Group, DateTimeOffset? PublishedAt);

/// <summary>
/// Keeps a node from handling an outbox's messages while another flood holds the lease in that outbox's database. The
/// lease lets only one of the floods that share the database handle the outbox's work. Each outbox with
/// <c>KeepUntilFinished</c> has a fence. See docs/internals/kept-rows.md.
/// </summary>
internal interface IOutboxFence
{
    /// <summary>
    /// True if this node or another node of its flood is known to hold the lease. It is also true if no node at all has
    /// tried to acquire the lease for a long time, as while the outbox's relay is paused.
    /// </summary>
    bool IsWorking { get; }

    /// <summary>Whether another flood may hold the lease, as far as this node can tell.</summary>
    bool IsExcluded { get; }

    /// <summary>Whether another flood is known to hold the lease.</summary>
    bool IsStandby { get; }

    /// <summary>Says in a sentence which instance holds the lease.</summary>
    string Description { get; }

    /// <summary>
    /// Decides whether this node may handle a message now. The call does not throw. Once the fence has read its lease,
    /// it returns <see cref="FenceVerdict.Deliver"/> for the messages of other outboxes.
    /// </summary>
    /// <param name="mark">The outbox row from which the message comes.</param>
    /// <param name="delivery">Null if the scheduler is about to publish the message.</param>
    ValueTask<FenceVerdict> CheckAsync(KeptRowMark mark, PendingDelivery? delivery);

    /// <summary>
    /// Reads a recurring job's schedule from the outbox's database, where the lease's holder saves it whenever the job
    /// has no unfinished run. Returns null if none is saved.
    /// </summary>
    Task<JobScheduleDto?> ReadScheduleAsync(string job, CancellationToken cancellation);
}
