namespace FloodActors;

/// <summary>
/// Thrown when a message cannot be decoded, to distinguish codec failures from exceptions of the handler.
/// </summary>
internal sealed class UnreadableMessageException(string message, Exception? inner = null) : Exception(message, inner)
{
    /// <summary>True if the application's codec or converter has failed, as when its schema registry is down.</summary>
    public bool IsCodecFailure { get; init; }
}
