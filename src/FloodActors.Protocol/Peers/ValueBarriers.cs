using System.Runtime.InteropServices;

namespace FloodActors.Peers;

/// <summary>
/// Records, for one link, which keyed values must precede each publisher's messages. The log does not say which values
/// preceded a message, so the first message that finds unsent values sets one barrier for every message that is
/// in the log at that time. Later values do not move the barrier, so a publisher that keeps writing cannot starve its
/// messages.
/// </summary>
internal sealed class ValueBarriers
{
    private readonly Dictionary<ulong, Barrier> _byWriter = [];

    /// <summary>The incarnations that may have unsent values.</summary>
    public IEnumerable<ulong> Writers => _byWriter.Keys;

    /// <summary>Notes a queued value. Adding a writer removes the writers whose values have all been sent.</summary>
    /// <param name="writer">The incarnation that wrote the value.</param>
    /// <param name="change">The value's change number.</param>
    /// <param name="peer">The link's peer.</param>
    public void OnQueued(ulong writer, long change, Peer peer)
    {
        if (!_byWriter.ContainsKey(writer))
        {
            var sent = peer.KeysSentUpTo(change);
            foreach (var (other, barrier) in _byWriter)
                if (barrier.LastWrite <= sent) _byWriter.Remove(other);
        }
        CollectionsMarshal.GetValueRefOrAddDefault(_byWriter, writer, out _).LastWrite = change;
    }

    /// <summary>Returns the key change up to which values must precede a message; null if none must.</summary>
    /// <param name="writer">The incarnation that published the message.</param>
    /// <param name="position">The message's position in the log; negative if it is not there yet.</param>
    /// <param name="logEnd">The position of the log's next message.</param>
    public long? ChangeBefore(ulong writer, long position, long logEnd)
    {
        if (!_byWriter.TryGetValue(writer, out var barrier)) return null;
        if (position < 0) return barrier.LastWrite;
        if (position >= barrier.LogEnd)
            _byWriter[writer] = barrier = barrier with { Change = barrier.LastWrite, LogEnd = logEnd };
        return barrier.Change;
    }

    /// <param name="LastWrite">The change number of the writer's latest value.</param>
    /// <param name="Change">The values up to this change precede the messages before <paramref name="LogEnd"/>.</param>
    /// <param name="LogEnd">The end of the log when the barrier was set.</param>
    private record struct Barrier(long LastWrite, long Change, long LogEnd);
}
