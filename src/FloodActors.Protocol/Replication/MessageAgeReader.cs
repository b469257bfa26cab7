using System.Buffers.Binary;
using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Storage;
using FloodActors.Wire;

namespace FloodActors.Replication;

/// <summary>
/// Sets the <see cref="ReceivedRecord.Age"/> of the messages that a node with a store receives, and passes its peers'
/// clock readings to the <see cref="MessageAgeClock"/>.
/// </summary>
internal sealed class MessageAgeReader(MessageAgeClock clock, SharedNodeContext shared)
{
    public void Apply(Peer from, ReceivedBatch batch, MonotonicAndWallTime at)
    {
        var history = from.History;
        foreach (ref var entry in batch.Entries.AsSpan(batch.Next..batch.Count))
        {
            if (entry.Type == RecordType.Age && BinaryPrimitives.TryReadUInt32BigEndian(entry.Body.Span, out var age))
                history.ReceivedAge = new MessageAge(age);
            else if (entry.Type == RecordType.Place && ClockReading.Read(entry.Body.Span) is { } reading)
                clock.OnPeerClock(reading, shared.UptimeMs);
            else if (entry.IsMessage)
                entry.Age = from.CopiesWholeLog ? history.ReceivedAge : new(EstimateSeconds(entry, from, at), false);
        }
    }

    /// <summary>
    /// Estimates the age of a message from a peer without a store, which sends no <see cref="RecordType.Age"/> records.
    /// The age that such a peer states can rest on a wall clock, so it counts only as far as the peer's uptime and the
    /// publisher's timestamp both confirm it.
    /// </summary>
    private long EstimateSeconds(in ReceivedRecord entry, Peer from, MonotonicAndWallTime at)
    {
        var publishedAtMs = Math.Max(entry.PublishedAtMs(shared.UptimeMs), from.Gaps.PeerStartMs ?? shared.UptimeMs);
        var seconds = shared.AgeOf(publishedAtMs) / 1000;
        return seconds > 0 && MessageHeader.AppendedAt(entry.Header.Span) is { } appendedTicks
            ? Math.Min(seconds, (at.WallTicks - appendedTicks) / TimeSpan.TicksPerSecond) : 0;
    }
}
