using System.Buffers.Binary;
using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Storage;
using FloodActors.Wire;

namespace FloodActors.Scheduling;

/// <summary>
/// Collects one batch of records for one peer, up to the bytes that its link has asked for but with at least one record
/// if any is available. Batches are built one at a time, so a single instance is reused.
/// </summary>
internal sealed class OutboundBatchBuilder(FloodLog log, StoredLog storedLog, SharedNodeContext shared)
{
    private List<LinkRecord> _into = null!;
    private int _start;

    /// <summary>The destination of the current batch.</summary>
    public Peer Peer { get; private set; } = null!;

    /// <summary>How many more bytes the peer's link can accept in this batch.</summary>
    public long RemainingBytes { get; private set; }

    public bool HasCapacity => RemainingBytes > 0;

    /// <summary>True if no record has been added.</summary>
    public bool IsEmpty => _into.Count == _start;

    public void Begin(Peer peer, List<LinkRecord> into) =>
        (Peer, RemainingBytes, _into, _start) = (peer, peer.DemandBytes, into, into.Count);

    /// <summary>Ends the batch and releases the peer. Returns true if the batch has any records.</summary>
    public bool End()
    {
        var isEmpty = IsEmpty;
        (Peer, _into) = (null!, null!);
        return !isEmpty;
    }

    public void Add(in LinkRecord record)
    {
        _into.Add(record);
        RemainingBytes -= record.Size;
    }

    /// <summary>
    /// Adds a record that the peer must process in order. The peer may have to buffer it behind a missing message, so
    /// its <c>weight</c> in bytes counts against the limit on unacknowledged data.
    /// </summary>
    public void AddOrdered(in LinkRecord record, long weight)
    {
        Add(record);
        Peer.Cursor.InFlight.Add(weight);
    }

    /// <summary>Like <see cref="AddOrdered"/>, but puts the record at the start of the batch.</summary>
    public void PrependOrdered(in LinkRecord record, long weight)
    {
        _into.Insert(_start, record);
        RemainingBytes -= record.Size;
        Peer.Cursor.InFlight.Add(weight);
    }

    /// <summary>Adds a log message, as opposed to a keyed value, to the batch and counts it as forwarded.</summary>
    public void AddMessage(FloodMessage message, RecordType type = RecordType.Message)
    {
        if (Peer.CopiesWholeLog) AddAgeOf(message);
        Add(new LinkRecord(message, type) { AgeMs = shared.AgeOf(message.PublishedAtMs) });
        shared.Counters.Forwarded++;
        Peer.CountSent();
        shared.Counters.ForwardedBytes += message.Encoded.Length;
    }

    /// <summary>
    /// Returns true if the peer accepts the message's size and payload kind. Otherwise counts the message as not sent
    /// and raises an event.
    /// </summary>
    public bool CheckSendable(FloodMessage message)
    {
        if (Peer.Accepts(message)) return true;
        ReportUnsendable(message);
        return false;
    }

    /// <summary>States the age of the next message, unless it equals that of the previous one.</summary>
    private void AddAgeOf(FloodMessage message)
    {
        var isCold = message.AgeOnArrival.IsCold
            || (message.Position >= 0 && log.Next - message.Position > storedLog.SpanOf(Peer.DeduplicationDepth));
        var age = new MessageAge(storedLog.Ages.SecondsOf(message), isCold);
        if (age == Peer.History.SentAge) return;
        Peer.History.SentAge = age;
        var body = new byte[sizeof(uint)];
        BinaryPrimitives.WriteUInt32BigEndian(body, age.Encoded);
        Add(new LinkRecord(RecordType.Age, null, body));
    }

    private void ReportUnsendable(FloodMessage message)
    {
        var isWrongKind = !Peer.AcceptsKind(message);
        if (isWrongKind) shared.Counters.UnsuitableForPeer++;
        else shared.Counters.TooLargeForPeer++;
        Peer.SkipCounts.CountUnsendable();
        Peer.Gaps.OnSkipped();
        var reason = isWrongKind switch
        {
            true when message.HasTopic =>
                "it belongs to a topic, and the peer's stream carries only values without a topic",
            true => $"its payload is of kind {message.Kind}, which the peer's stream does not carry",
            false =>
                $"its {message.Encoded.Length} bytes exceed the peer's flood.max-message-size of {Peer.MaxMessageSize}",
        };
        shared.Events.Raise(
            new MessageNotSent(Peer.Id, message.Id, reason)
            {
                Topic = isWrongKind ? RefusalCategory.WrongKind : RefusalCategory.TooLarge,
            },
            log.Next);
    }
}
