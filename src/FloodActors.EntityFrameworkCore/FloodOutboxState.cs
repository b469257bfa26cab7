namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// A row of the table in which an outbox with <see cref="FloodOutboxOptions.KeepUntilFinished"/> keeps its lease, the
/// names of consumer groups, and the progress of recurring jobs. Use this entity type to rename the table.
/// </summary>
public class FloodOutboxState
{
    internal const int MaxNameLength = 128;

    /// <summary>The key, which says what the row holds.</summary>
    public string Name { get; set; } = "";

    /// <summary>A random number, which every write replaces.</summary>
    public long Version { get; set; }

    /// <summary>The content, as JSON.</summary>
    public string Value { get; set; } = "";
}
