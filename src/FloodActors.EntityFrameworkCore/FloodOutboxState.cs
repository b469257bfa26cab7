namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// A row of the table in which an outbox with <see cref="FloodOutboxOptions.KeepUntilFinished"/> stores its own state.
/// That state is the names of the consumer groups, the progress of recurring jobs, and a lease. The lease is an
/// expiring lock that lets only one flood (a set of linked application instances) handle the outbox's messages. Use
/// this entity type to rename the table.
/// </summary>
public class FloodOutboxState
{
    internal const int MaxNameLength = 128;

    /// <summary>
    /// The primary key, which names the piece of state in the row, such as <c>lease</c> or <c>groups</c>.
    /// </summary>
    public string Name { get; set; } = "";

    /// <summary>
    /// A random number, which every write replaces. An update succeeds only if the row still has the version that the
    /// writer has read.
    /// </summary>
    public long Version { get; set; }

    /// <summary>The content, as JSON.</summary>
    public string Value { get; set; } = "";
}
