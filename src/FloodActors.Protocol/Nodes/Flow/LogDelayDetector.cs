using FloodActors.Log;

namespace FloodActors.Nodes;

/// <summary>
/// Detects that messages take seconds to cross a link, whether or not the backlog slows a publisher. Only a message
/// that has crossed counts, so a peer that has stopped working causes no delay here.
/// </summary>
internal sealed class LogDelayDetector(FloodLog log, SharedNodeContext shared)
{
    /// <summary>The shortest delay that counts, and how long it is remembered.</summary>
    internal const long DelayMs = 2000;

    private long _delayedUntil = long.MinValue;

    public bool IsDelayed => shared.Now < _delayedUntil;

    public void OnReceived(FloodMessage message)
    {
        if (message.PublishedAtMs <= shared.UptimeMs - DelayMs) _delayedUntil = shared.Now + DelayMs;
    }

    /// <summary>Notes that a peer has newly acknowledged the message at a log position.</summary>
    public void OnAcked(long position)
    {
        if (position < log.MetadataFirst || log.MetadataOf(position).AgeMs(shared.Now) >= DelayMs)
            _delayedUntil = shared.Now + DelayMs;
    }
}
