namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// A row of the state table of an outbox with <see cref="FloodOutboxOptions.KeepUntilFinished"/>. The table holds the
/// names of consumer groups, the progress of recurring jobs, and the lease that lets only one flood (a set of linked
/// instances) handle the outbox's work. Use this entity type to rename the table.
/// </summary>
public class FloodOutboxState
{
    internal const int MaxNameLength = 128;

    /// <summary>The key, which says what the row holds.</summary>
    public string Name { get; set; } = "";

    /// <summary>
    /// A number that every write changes. An update succeeds only if the row still has the version that the writer has
    /// read.
    /// </summary>
    public long Version { get; set; }

    /// <summary>The content, as JSON.</summary>
    public string Value { get; set; } = "";
}
