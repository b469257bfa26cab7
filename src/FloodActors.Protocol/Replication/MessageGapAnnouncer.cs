using FloodActors.Ingest;
using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Scheduling;
using FloodActors.Wire;

namespace FloodActors.Replication;

/// <summary>
/// Tells a peer when messages may be missing from what this node sends it, using two <see cref="RecordType.Progress"/>
/// records. The first record warns that gaps follow. The second carries the version vector, and is sent after all
/// messages that it covers. A link without gaps carries only one version vector, at its start.
/// </summary>
internal sealed class MessageGapAnnouncer(FloodLog log, GapDetector detector)
{
    private static readonly VersionVectorProgressRecord s_gapsFollow = new(ProgressRecordFlags.GapsFollow, 0, []);

    /// <summary>
    /// True if a warning about missing messages, or a version vector, is waiting to be sent to the peer.
    /// </summary>
    public bool HasRecordsFor(Peer peer) =>
        (peer.Gaps.NeedsInitialVector || peer.Gaps.Vector is not null || peer.Gaps.HasUncoveredGap(detector.GapCount))
        && peer.Capabilities.Has(LinkFeatures.Progress) && !peer.IsStream && !peer.AwaitsStart;

    /// <summary>
    /// Adds any pending warning about missing messages, and any pending version vector, to a batch that already holds
    /// its log entries.
    /// </summary>
    public void Send(OutboundBatchBuilder builder)
    {
        var (peer, gaps) = (builder.Peer, builder.Peer.Gaps);
        SendPreamble(builder);
        SendPreviousPositions(builder);
        if (!HasRecordsFor(peer)) return;
        if (gaps.IsAnnounced ? CompleteMs(gaps) < gaps.AnnouncedCompleteMs : gaps.HasUncoveredGap(detector.GapCount))
        {
            // Put the warning first, because the gap may be anywhere in this batch.
            var warning = RecordOf(s_gapsFollow, gaps);
            builder.PrependOrdered(warning, WeightOf(warning));
            gaps.IsAnnounced = true;
        }
        while (HasRecordsFor(peer))
        {
            var (vector, position) = gaps.Vector ?? Collect(gaps);
            if (peer.Cursor.Sent < position || peer.Outbox.HasDataToOffer || !peer.Cursor.InFlight.HasCapacity) return;
            var gapsFollow = gaps.HasUncoveredGap(detector.GapCount);
            if (gaps.IsAnnounced || gaps.IsResumed || vector.Entries.Count > 0)
            {
                var record = RecordOf(
                    gapsFollow ? vector with { Flags = vector.Flags | ProgressRecordFlags.GapsFollow } : vector, gaps);
                builder.AddOrdered(record, WeightOf(record));
            }
            gaps.OnVectorSent(peer.Cursor.Sent, gapsFollow);
        }
    }

    /// <summary>Puts a preamble before the batch's messages if its content has changed.</summary>
    private void SendPreamble(OutboundBatchBuilder builder)
    {
        var (peer, gaps) = (builder.Peer, builder.Peer.Gaps);
        // After the initial version vector, the peer finds further losses by itself.
        var isResuming = gaps.IsResumed
            && (gaps.NeedsInitialVector || gaps.Vector?.Record.Flags == ProgressRecordFlags.Initial);
        var missed = isResuming ? peer.SkipCounts.Lost : gaps.SentPreamble.Missed;
        var state = (gaps.IsResumed, missed, detector.BackfillChanges);
        if (state == gaps.SentPreamble || peer.AwaitsStart || peer.IsStream
            || !peer.Capabilities.Has(LinkFeatures.Preambles)) return;
        gaps.SentPreamble = state;
        var flags = ProgressRecordFlags.Preamble | (gaps.IsResumed ? ProgressRecordFlags.Resumes : default);
        var record = new LinkRecord(
            RecordType.Progress, null, new VersionVectorProgressRecord(flags, missed, detector.Backfills()).ToBytes());
        builder.PrependOrdered(record, WeightOf(record));
    }

    /// <summary>Begins each link to a restarted peer with the subscriber positions of its previous run.</summary>
    private static void SendPreviousPositions(OutboundBatchBuilder builder)
    {
        var peer = builder.Peer;
        if (peer.Gaps is not { PreviousPositions: { } positions, HasSentPreviousPositions: false } || peer.AwaitsStart
            || !peer.Capabilities.Has(LinkFeatures.SubscriberPositions)) return;
        peer.Gaps.HasSentPreviousPositions = true;
        // The receiver applies this record on arrival, so it takes no room in the hold-back queue.
        builder.PrependOrdered(new LinkRecord(RecordType.PreviousPositions, null, positions), weight: 0);
    }

    private (VersionVectorProgressRecord, long) Collect(PeerMessageGapState gaps)
    {
        var flags = gaps.NeedsInitialVector ? ProgressRecordFlags.Initial : ProgressRecordFlags.None;
        var record = new VersionVectorProgressRecord(flags, gaps.GoneSent, detector.VectorSince(gaps.VectorChange));
        gaps.OnCollected(record, log.Next, detector.Changes, detector.GapCount);
        return (record, log.Next);
    }

    private LinkRecord RecordOf(VersionVectorProgressRecord record, PeerMessageGapState gaps)
    {
        gaps.AnnouncedCompleteMs = record.Flags.HasFlag(ProgressRecordFlags.GapsFollow) ? CompleteMs(gaps) : 0;
        record = record with
        {
            Flags = gaps.IsResumed ? record.Flags | ProgressRecordFlags.Resumes : record.Flags,
            CompleteBeforeStartMs = gaps.AnnouncedCompleteMs,
        };
        return new LinkRecord(RecordType.Progress, null, record.ToBytes());
    }

    /// <summary>Returns for how long before the peer's start its stream is known to lack no message, or 0.</summary>
    private long CompleteMs(PeerMessageGapState gaps)
    {
        var missingUpToMs = Math.Max(Math.Max(detector.MissingUpToMs, gaps.UnsentUpToMs), int.MinValue);
        return gaps.PeerStartMs is { } startMs && startMs > missingUpToMs ? startMs - missingUpToMs : 0;
    }

    private static long WeightOf(in LinkRecord record) => InFlightBatches.EntryOverhead + record.Control.Length;
}
