using FloodActors.Together.Groups;

namespace FloodActors.Together.Fencing;

/// <summary>
/// Says what a node does with a message whose outbox row stays in the database until the work is finished.
/// </summary>
internal enum FenceVerdict
{
    Deliver,

    /// <summary>
    /// Another flood may hold the database's lease, so the node must not handle the message now. It asks again later.
    /// </summary>
    Withhold,

    /// <summary>The row has been deleted, because its work was finished or cancelled.</summary>
    Skip,
}

/// <summary>Names the group that is about to handle a message, and when that message was published.</summary>
internal readonly record struct PendingDelivery(GroupNameDto Group, DateTimeOffset? PublishedAt);

/// <summary>
/// Keeps a node from handling an outbox's messages while another flood holds the lease in that outbox's database. An
/// outbox that keeps its rows implements the interface. See docs/internals/kept-rows.md.
/// </summary>
internal interface IOutboxFence
{
    /// <summary>Whether this node's flood is known to hold the lease, or no instance contends for it.</summary>
    bool IsWorking { get; }

    /// <summary>Whether another flood may hold the lease, as far as this node can tell.</summary>
    bool IsExcluded { get; }

    /// <summary>Whether another flood is known to hold the lease.</summary>
    bool IsStandby { get; }

    /// <summary>Says in a sentence which instance holds the lease.</summary>
    string Description { get; }

    /// <summary>Judges a message. The call does not throw, and delivers the messages of other outboxes.</summary>
    /// <param name="mark">The message's row.</param>
    /// <param name="delivery">Null if the scheduler is about to publish the message.</param>
    ValueTask<FenceVerdict> CheckAsync(KeptRowMark mark, PendingDelivery? delivery);

    /// <summary>Returns a recurring job's schedule as of its last finished run; null if none is saved.</summary>
    Task<JobScheduleDto?> ReadScheduleAsync(string job, CancellationToken cancellation);
}
