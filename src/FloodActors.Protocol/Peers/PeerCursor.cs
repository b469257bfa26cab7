namespace FloodActors.Peers;

/// <summary>
/// A peer's progress through this node's log. The cursor outlives links, so a peer resumes where it left off. <code>
///   0 ------------- Acked ------------- Sent ------------------ Scanned ------------- end of the log
///     acknowledged         in flight         ids to be announced        not yet scanned
/// </code></summary>
/// <remarks>
/// <see cref="Restart"/> resets the cursor when a link begins or ends. A send pass calls <see cref="ScanTo"/> and then
/// <see cref="EndWithBatch"/> or <see cref="EndWithoutBatch"/>. <see cref="OnAck"/> applies an acknowledgement.
/// <see cref="SkipTo"/> and <see cref="RecordLost"/> account for messages that left the log too early. The methods that
/// advance the cursor check that the positions remain in this order.
/// </remarks>
internal sealed class PeerCursor
{
    private readonly int _slot;
    private long _atRiskEnd; // an acknowledgement of this position covers all messages at risk

    public PeerCursor(int slot) => (_slot, InFlight) = (slot, new InFlightBatches(slot));

    /// <summary>
    /// Every message before this log position was acknowledged by the peer, or was skipped and reported as missed.
    /// </summary>
    public long Acked { get; private set; }

    /// <summary>The log position at which the last batch sent to the peer ended.</summary>
    public long LastBatchEnd { get; private set; }

    /// <summary>Every message before this position was sent or needs no sending.</summary>
    public long Sent => PendingAnnouncements.Count > 0 ? PendingAnnouncements[0].Position : Scanned;

    /// <summary>
    /// Every message before this position was sent, needs no sending, or is in <see cref="PendingAnnouncements"/>.
    /// </summary>
    public long Scanned { get; private set; }

    /// <summary>
    /// The messages for which the peer must still be sent the id instead of the payload (lazy push), in log order.
    /// </summary>
    public List<PendingIdAnnouncement> PendingAnnouncements { get; } = [];

    /// <summary>
    /// The end of the log when the link came up. For earlier messages, the peer is sent only the ids and requests the
    /// messages that it lacks.
    /// </summary>
    public long OfferEnd { get; private set; }

    /// <summary>
    /// The number of messages that were sent to the peer and then evicted from the log before being acknowledged. They
    /// cannot be resent, so they are lost if the link ends now.
    /// </summary>
    public long AtRisk { get; private set; }

    /// <summary>The unacknowledged batches.</summary>
    public InFlightBatches InFlight { get; private set; }

    /// <summary>Resets the cursor when a link begins or ends, discarding all in-flight state.</summary>
    /// <param name="position">The position from which to send.</param>
    /// <param name="offerEnd">See <see cref="OfferEnd"/>. The default means that there are no earlier messages.</param>
    public void Restart(long position, long offerEnd = 0)
    {
        InFlight.OnLinkLost();
        InFlight = new InFlightBatches(_slot);
        (OfferEnd, AtRisk, _atRiskEnd) = (offerEnd, 0, 0);
        BeginAt(position);
    }

    /// <summary>
    /// Moves the cursor to the log position from which the peer has asked to resume. Call this before any log entry is
    /// sent on the link.
    /// </summary>
    public void BeginAt(long position)
    {
        PendingAnnouncements.Clear();
        Acked = LastBatchEnd = Scanned = position;
    }

    /// <summary>Moves the cursor back, before any log entry has been sent on the link.</summary>
    public void Rewind(long position)
    {
        BeginAt(position);
        InFlight.Rewind(position);
    }

    /// <summary>Moves the cursor back while no log entry is in flight. The passed entries are offered by id.</summary>
    public void OfferAgain(long position)
    {
        OfferEnd = Math.Max(OfferEnd, Sent);
        Rewind(position);
    }

    /// <summary>Records that every log entry before the position has been examined for sending to this peer.</summary>
    public void ScanTo(long position)
    {
        Scanned = position;
        CheckInvariants();
    }

    /// <summary>
    /// Discards the message ids queued for the peer and rewinds the cursor to the first of them, because their messages
    /// are being evicted from memory. The ids are read again from the store.
    /// </summary>
    public void Rescan()
    {
        Scanned = Sent;
        PendingAnnouncements.Clear();
    }

    /// <summary>Records that a batch with the log entries examined so far has been built for the peer.</summary>
    /// <param name="keys">
    /// The change number up to which all keys are sent or need no sending; null if the batch has no values.
    /// </param>
    public void EndWithBatch(long? keys)
    {
        var sent = Sent;
        if (sent > LastBatchEnd || InFlight.HasNewKeys || InFlight.HasNewLogData) InFlight.CloseBatch(sent, keys);
        LastBatchEnd = sent;
        CheckInvariants();
    }

    /// <summary>Closes a batch without log entries that the peer must acknowledge. Returns the batch number.</summary>
    /// <param name="keys">As for <see cref="EndWithBatch"/>.</param>
    public long CloseControlBatch(long keys)
    {
        InFlight.CloseBatch(LastBatchEnd, keys);
        return InFlight.Last;
    }

    /// <summary>
    /// Records that none of the newly examined log entries had to be sent to the peer. They count as acknowledged if no
    /// batch is in flight.
    /// </summary>
    public void EndWithoutBatch()
    {
        if (Acked >= LastBatchEnd) Acked = Sent;
        CheckInvariants();
    }

    /// <summary>Applies the acknowledgement of all batches up to a number.</summary>
    public void OnAck(long batch)
    {
        var position = InFlight.OnAck(batch);
        if (position >= _atRiskEnd) AtRisk = 0;
        // The messages after the last batch need no sending, so they count as acknowledged too.
        var sent = Sent;
        if (position >= LastBatchEnd) position = sent;
        Acked = Math.Max(Acked, Math.Min(position, sent));
        CheckInvariants();
    }

    /// <summary>Advances the cursor past unacknowledged messages that are leaving the log.</summary>
    /// <param name="floor">The new first position.</param>
    /// <param name="inFlight">How many of those messages are in flight.</param>
    public void SkipTo(long floor, long inFlight)
    {
        if (Acked < Sent)
        {
            AtRisk += inFlight;
            // The messages after the last batch need no sending and are acknowledged together with that batch, so the
            // range at risk ends there.
            _atRiskEnd = Math.Min(Math.Min(Sent, floor), LastBatchEnd);
        }
        if (Sent < floor) PendingAnnouncements.RemoveAll(id => id.Position < floor);
        (Acked, Scanned) = (floor, Math.Max(Scanned, floor));
        CheckInvariants();
    }

    /// <summary>
    /// Records that in-flight messages before a position were evicted, so they are lost if the link ends now. The
    /// cursor does not move, because older messages may still be available.
    /// </summary>
    public void MarkAtRisk(long count, long before)
    {
        AtRisk += count;
        _atRiskEnd = Math.Max(_atRiskEnd, Math.Min(Math.Min(Sent, before), LastBatchEnd));
    }

    /// <summary>
    /// Records that messages requested by the peer no longer exist. Returns how many of them were counted in
    /// <see cref="AtRisk"/>.
    /// </summary>
    public long RecordLost(long count)
    {
        var lost = Math.Min(AtRisk, count);
        AtRisk -= lost;
        return lost;
    }

    private void CheckInvariants()
    {
        var sent = Sent;
        if (Acked <= sent && LastBatchEnd <= sent && sent <= Scanned) return;
        throw new InvalidOperationException(
            $"A peer's cursor is inconsistent: acknowledged {Acked}, last batch end {LastBatchEnd}, sent {sent}, "
                + $"scanned "
                + $"{Scanned}.");
    }
}

/// <summary>
/// A message id that is queued for announcement to a peer. Holds the message's log position, and the time by which the
/// message itself should have reached the peer over another link.
/// </summary>
internal readonly record struct PendingIdAnnouncement(long Position, long Since);
