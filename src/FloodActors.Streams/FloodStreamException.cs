namespace FloodActors.Streams;

/// <summary>A stream to a peer could not be connected, or failed. The message names the peer.</summary>
public sealed class FloodStreamException : Exception
{
    /// <summary>Creates the exception.</summary>
    /// <param name="peer">The peer's id, or empty if it is unknown.</param>
    /// <param name="cause">The machine-readable cause.</param>
    /// <param name="reason">The human-readable reason.</param>
    /// <param name="inner">The underlying exception, if any.</param>
    public FloodStreamException(string peer, LinkEnd cause, string reason, Exception? inner = null)
        : base(
            UntrustedTextSanitizer.EscapeMessage(peer.Length > 0 ? $"Stream to peer '{peer}': {reason}" : reason),
            inner)
    {
        Peer = peer;
        Cause = cause;
        Reason = reason;
    }

    /// <summary>The peer's id, or empty.</summary>
    public string Peer { get; }

    /// <summary>The machine-readable cause.</summary>
    public LinkEnd Cause { get; }

    /// <summary>The human-readable reason, without the peer's id.</summary>
    public string Reason { get; }
}
