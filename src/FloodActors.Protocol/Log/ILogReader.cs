namespace FloodActors.Log;

/// <summary>A peer or a subscriber. Each reads the log at its own position, and can fall behind.</summary>
internal interface ILogReader
{
    /// <summary>Names the reader in a log message.</summary>
    string Description { get; }
}
