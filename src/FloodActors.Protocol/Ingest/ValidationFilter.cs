using FloodActors.Deduplication;
using FloodActors.Keys;
using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Scheduling;
using FloodActors.Wire;

namespace FloodActors.Ingest;

/// <summary>
/// Applies the validator or the limits of a reserved topic, and reports, counts and remembers refused messages. See
/// docs/internals/protocol.md for the guarantees.
/// </summary>
internal sealed class ValidationFilter(
    FloodSettings settings, Origin self, SeenSet seen, KeyMap keys, PendingMessageTracker pending, FloodLog log,
    SharedNodeContext shared)
{
    private readonly ReservedTopicLimiter _reserved = new();

    /// <summary>The first received record that violated the limits of its reserved topic, or null.</summary>
    public (string Origin, string Reason)? FirstReservedViolation { get; private set; }

    /// <summary>Collects the ids of refused peer messages; null while no caller needs them.</summary>
    public RecentMessageIdSet? Refused { get; set; }

    /// <summary>False if a message with this header is always accepted. Cheap enough for the hot path.</summary>
    public bool Applies(ReadOnlySpan<byte> header) => settings.Validator is not null || ReservedTopics.Has(header);

    /// <summary>Returns the rejection of a durable append to a topic that is not stored.</summary>
    public static FloodRejection NotStored(string? why) =>
        new(RejectReason.NoStore, $"The message cannot be persisted: {why}.");

    /// <summary>Returns the reason to reject a local append, or null to accept it.</summary>
    public FloodRejection? CheckAppend(in AppendRequest request)
    {
        if (request.Until is { AllowsUnstoredTopic: false } && keys.Topics.IsUnstored(request.Header))
            return NotStored(keys.Topics.WhyNotStored(MessageHeader.TextOf(MessageHeader.TopicOf(request.Header))!));
        if (ReservedTopics.IsKnown(request.Header))
        {
            return _reserved.Check(request.Header, request.Body.Length, self.Incarnation, isLocal: true, shared.Now)
                is { } reason ? new FloodRejection(RejectReason.NotAllowed, $"The record is refused: {reason}.") : null;
        }
        if (settings.Validator is not { } validator) return null;
        var verdict = validator.Check(
            new FloodCandidate(request.Kind, request.Body, request.Header, self, peer: null, hops: 0, shared.Now));
        return verdict.Kind == VerdictKind.Accept
            ? null
            : new FloodRejection(
                RejectReason.NotAllowed, $"This node's validator refuses the message: {verdict.Reason}");
    }

    /// <summary>
    /// Validates a new message or a newer keyed value, and returns true if it is refused. A refused message is marked
    /// as seen, so that later copies are dropped too. Otherwise a copy from another link could be accepted out of
    /// order, after the replies to it.
    /// </summary>
    public bool IsRefused(Peer from, in ReceivedRecord entry, in MessageId id, long now)
    {
        if (!Applies(entry.Header.Span)) return false;
        var isValue = entry.Type == RecordType.Keyed;
        if (!isValue && seen.Contains(id, now, out _)) return false;
        var verdict = VerdictOn(from, entry, now);
        if (verdict.Kind == VerdictKind.Accept) return false;
        if (!isValue)
        {
            // If the deduplication set cannot add the id, return false. The caller then fails to add it too, and
            // refuses the message for that reason instead.
            if (seen.TryAdd(id, SeenSet.NoPosition, now, from.Slot, out _) != DeduplicationResult.New) return false;
            ReportForgottenOrigin();
        }
        else if (verdict.Kind == VerdictKind.Reject)
        {
            keys.Reject(entry);
        }
        var verdicts = from.ValidationFailures ??= new ValidationFailureCounts();
        verdicts.Count(verdict, IsHistory(from, entry, verdicts), now, settings.MaxRejected);
        if (verdict.Kind == VerdictKind.Ignore)
        {
            shared.Counters.Ignored++;
            Refused?.Add(id, shared.Now);
            return true;
        }
        shared.Counters.RejectedFromPeer++;
        Refuse(from, id, RefusalCategory.Rejected, verdict.Reason);
        return true;
    }

    /// <summary>Refuses a message from all peers.</summary>
    public void Refuse(Peer from, in MessageId id, RefusalCategory category, string reason)
    {
        pending.Refuse(id);
        Report(from, id, category, reason);
    }

    /// <summary>Refuses one peer's copy for a reason that does not apply to other copies.</summary>
    public void RefuseFrom(Peer from, in MessageId id, RefusalCategory category, string reason)
    {
        pending.RefuseFrom(id, from);
        Report(from, id, category, reason);
    }

    /// <summary>Raises an event if the deduplication set has evicted a publishing node since the last call.</summary>
    public void ReportForgottenOrigin()
    {
        if (seen.ForgottenOrigins == shared.Counters.OriginsForgotten) return;
        shared.Counters.OriginsForgotten = seen.ForgottenOrigins;
        shared.Events.Raise(new OriginForgotten(seen.LastForgotten), log.End);
    }

    /// <summary>
    /// Validates a received record. An invalid record of a reserved topic is ignored without penalising the peer,
    /// because the peer may run a release with other limits or topics.
    /// </summary>
    private FloodVerdict VerdictOn(Peer from, in ReceivedRecord entry, long now)
    {
        var header = entry.Header.Span;
        if (ReservedTopics.IsKnown(header))
        {
            if (_reserved.Check(header, entry.Body.Length, entry.Author.Incarnation, isLocal: false, now)
                is not { } reason)
                return FloodVerdict.Accept;
            FirstReservedViolation ??= (entry.Author.Name, reason);
            return FloodVerdict.Ignore(reason);
        }
        var verdict = settings.Validator?.Check(
            new FloodCandidate(entry.Kind, entry.Body, entry.Header, entry.Author, from.Id, entry.Hops, now));
        if (verdict is not { Kind: not VerdictKind.Accept } refusal) return FloodVerdict.Accept;
        if (!ReservedTopics.Has(header)) return refusal;
        FirstReservedViolation ??= (
            entry.Author.Name,
            $"this release does not use the reserved topic {MessageHeader.TextOf(MessageHeader.TopicOf(header))}, and "
                + $"the validator refuses the record ({refusal.Reason})");
        return FloodVerdict.Ignore(refusal.Reason);
    }

    private void Report(Peer from, in MessageId id, RefusalCategory category, string reason)
    {
        Refused?.Add(id, shared.Now);
        shared.Events.Raise(new MessageRefused(from.Id, id, reason) { Topic = category }, log.End);
    }

    /// <summary>True if the peer appears to have had the message before the link came up.</summary>
    private static bool IsHistory(Peer from, in ReceivedRecord entry, ValidationFailureCounts verdicts) =>
        // During the initial sync, a peer sends only the ids of its older log messages. The messages themselves
        // therefore arrive as responses to this node's requests.
        (entry.Type is RecordType.Answer or RecordType.Keyed && !from.InitialSync.IsDone)
            || verdicts.IsOlderThanLink(entry);
}
