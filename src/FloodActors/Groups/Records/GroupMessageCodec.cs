using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace FloodActors.Groups.Records;

/// <summary>
/// Converts between <see cref="GroupMessage"/> and its stored form. Any node can append to the reserved topics, so
/// every record is validated here, and the state machine only sees well-formed ones.
/// </summary>
internal static class GroupMessageCodec
{
    private const int MaxAttempts = int.MaxValue / 2;
    private const long MaxTimeMs = long.MaxValue / 4;

    /// <exception cref="InvalidDataException">The bytes are not a record.</exception>
    public static GroupMessageDto Parse(ReadOnlySpan<byte> json) =>
        Parse(json, GroupMessageJsonContext.Default.GroupMessageDto);

    /// <inheritdoc cref="Parse(ReadOnlySpan{byte})"/>
    public static T Parse<T>(ReadOnlySpan<byte> json, JsonTypeInfo<T> type)
    {
        try
        {
            return JsonSerializer.Deserialize(json, type) ?? throw new InvalidDataException("the record is null");
        }
        catch (JsonException e)
        {
            throw new InvalidDataException(e.Message, e);
        }
    }

    /// <summary>Returns the record's payload, or null if it has none that this release knows.</summary>
    /// <exception cref="InvalidDataException">The record is malformed.</exception>
    public static GroupMessage? Decode(GroupMessageDto record)
    {
        Require(record.Member != 0, "the member id is 0");
        Require(record.ResumePosition >= 0 && record.ViewPosition >= -1, "a log position is negative");
        GroupMessage? payload = null;
        if (record.IsStarting == true) Set(new MemberStarting());
        if (record.Types is { } types) Set(new TypesAnnounced(TypeSet.Decode(types)));
        if (record.Rule is { } rule) Set(new MemberJoined(rule));
        if (record.View is { } view) Set(Decode(view, record.Member));
        if (record.Ack is { } ack)
        {
            Require(ack.Number >= 0, "the view number is negative");
            Require(ack.InFlight.All(one => one is >= 0 and < PartitionSet.Capacity), "a partition is out of range");
            Set(new ViewAck(new ViewId(ack.Number, ack.Author), ack.Rule, PartitionSet.Of(ack.InFlight), ack.HasLeft)
            {
                Keys = ack.Keys ?? [],
            });
        }
        if (record.Completed is { } completed) Set(DecodeCompletion(Decode(completed), record));
        if (record.Cancellation is { } cancel) Set(new CancellationRequested(cancel.Id));
        if (record.IgnoredCancellation is { } ignored) Set(new CancellationIgnored(ignored.Id));
        if (record.DelayEnd is { } delayed) Set(new DelayEnded(delayed.Id));
        if (record.DeadLettered is { } dead)
        {
            Require(dead.Attempts is >= 0 and <= MaxAttempts, "the attempt count is out of range");
            Set(new WorkDeadLettered(
                new MessageId(dead.Origin, dead.Number), dead.Reason, dead.Attempts, Decode(dead.Requests),
                dead.IsSuspected) { DurationMs = dead.DurationMs });
        }
        if (record.Retries is { } retries) Set(new RetryRequested([.. retries.Select(one => Decode(one, record))]));
        if (record.Attempts is { } attempts) Set(new AttemptsRecorded([.. attempts.Select(Validate)]));
        if (record.Probe is { } nonce) Set(new AssignmentProbe(nonce) { AsksForLoad = record.AsksForLoad == true });
        if (record.ProbeReply is { } reply)
        {
            Require(reply.Slots is null or > 0 && reply.FreeSlots >= 0, "the number of slots is out of range");
            Require(reply.FreeSlots <= (reply.Slots ?? 0), "more slots are free than exist");
            Set(reply);
        }
        if (record.Overdue is { } overdue) Set(new OverdueMessagesQuery(overdue.Owner, Decode(overdue.Ids)));
        return payload;

        void Set(GroupMessage found)
        {
            Require(payload is null, "the record has more than one payload");
            payload = found;
        }
    }

    public static GroupMessageDto Encode(GroupMessageDto envelope, GroupMessage? payload) => payload switch
    {
        MemberStarting => envelope with { IsStarting = true },
        TypesAnnounced announced => envelope with { Types = announced.Types.Encode() },
        MemberJoined joined => envelope with { Rule = joined.Rule },
        View view => envelope with
        {
            View = new ViewDto(view.Id.Number, view.Rule, view.Members, view.Owners, view.Others),
        },
        ViewAck ack => envelope with
        {
            Ack = new ViewAckDto(ack.View.Number, ack.View.Author, ack.Rule, ack.InFlight.ToArray(), ack.HasLeft)
            {
                Keys = ack.Keys.Count > 0 ? ack.Keys : null,
            },
        },
        WorkCompleted done => EncodeCompletion(envelope, done),
        CancellationRequested { Id: var id } => envelope with { Cancellation = new(id.High, id.Low) },
        CancellationIgnored { Id: var id } => envelope with { IgnoredCancellation = new(id.High, id.Low) },
        DelayEnded { Id: var id } => envelope with { DelayEnd = new(id.High, id.Low) },
        WorkDeadLettered dead => envelope with
        {
            DeadLettered = new WorkDeadLetteredDto(
                dead.Id.High, dead.Id.Low, dead.Reason, dead.Attempts, Encode(dead.Requests))
            {
                IsSuspected = dead.IsSuspected, DurationMs = dead.DurationMs,
            },
        },
        RetryRequested retry => envelope with
        {
            Retries =
                [.. retry.Requests.Select(one => new RetryRequestDto(one.Id.Low, one.Message.High, one.Message.Low)
            {
                KeyHash = one.KeyHash, IsForwarded = one.IsForwarded ? true : null, Trigger = one.Trigger,
            })],
        },
        AttemptsRecorded recorded => envelope with { Attempts = recorded.Attempts },
        AssignmentProbe probe => envelope with { Probe = probe.Nonce, AsksForLoad = probe.AsksForLoad ? true : null },
        AssignmentProbeReply reply => envelope with { ProbeReply = reply },
        OverdueMessagesQuery query => envelope with { Overdue = new OverdueQueryDto(query.Owner, Encode(query.Ids)) },
        null => envelope,
    };

    /// <summary>
    /// Returns smaller records to append in place of one that is too large: the halves of a batch, a dead letter
    /// with half of its reason, an attempt without its error, or an acknowledgement without its keys. Returns none if
    /// the record cannot be made smaller.
    /// </summary>
    public static GroupMessageDto[] Shrink(GroupMessageDto record)
    {
        return Decode(record) switch
        {
            WorkCompleted { Ids.Count: 0 } done => Halve(done.ContentIds, half => done with { ContentIds = half }),
            WorkCompleted { ContentIds.Count: > 0 } done =>
                [Encode(record, done with { Ids = [] }), Encode(record, done with { ContentIds = [] })],
            WorkCompleted completed => Halve(completed.Ids, half => completed with { Ids = half }),
            RetryRequested retry => Halve(retry.Requests, half => new RetryRequested(half)),
            // The errors are only for display, and must not multiply the records.
            AttemptsRecorded { Attempts: var attempts } when attempts.Any(one => one.Detail is not null) =>
                [Encode(record, new AttemptsRecorded([.. attempts.Select(one => one with { Detail = null })]))],
            AttemptsRecorded { Attempts: var attempts } when attempts.Any(one => one.Error is not null) =>
                [Encode(record, new AttemptsRecorded([.. attempts.Select(one => one with { Error = null })]))],
            AttemptsRecorded recorded => Halve(recorded.Attempts, half => new AttemptsRecorded(half)),
            OverdueMessagesQuery query => Halve(query.Ids, half => query with { Ids = half }),
            WorkDeadLettered { Requests.Count: > 1 } dead =>
                Halve(dead.Requests, half => dead with { Requests = half }),
            WorkDeadLettered { Reason.Length: > 0 } dead =>
                [Encode(record, dead with { Reason = Truncate(dead.Reason, dead.Reason.Length / 2) })],
            ViewAck { Keys.Count: > 0 } ack => [Encode(record, ack with { Keys = [] })],
            _ => [],
        };

        GroupMessageDto[] Halve<T>(IReadOnlyList<T> all, Func<T[], GroupMessage> create) =>
            all.Count > 1 ? [.. all.Chunk((all.Count + 1) / 2).Select(half => Encode(record, create(half)))] : [];
    }

    /// <summary>Shortens a text, and replaces its unpaired surrogates, which a node refuses to append.</summary>
    public static string Truncate(string text, int maxLength) =>
        Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(text[..Math.Min(text.Length, maxLength)]));

    public static void Require([DoesNotReturnIf(false)] bool condition, string otherwise)
    {
        if (!condition) throw new InvalidDataException(otherwise);
    }

    private static GroupMessageDto EncodeCompletion(GroupMessageDto envelope, WorkCompleted done)
    {
        var ids = Encode(done.Ids);
        return envelope with
        {
            Completed = ids,
            CompletedContentIds = done.ContentIds.Count > 0 ? ConsumerGroupKeyFormat.PackIds(done.ContentIds) : null,
            // The record pairs outcomes with ids by position. Encode(done.Ids) changes the order of the ids, because it
            // groups those with the same MessageId.High. Therefore decode the ids again, and list the outcomes in the
            // order in which a reader will get the ids.
            Outcomes = done.Outcomes.Count == 0 ? null
                : [.. Decode(ids).Concat(done.ContentIds).Select(id => done.Outcomes.GetValueOrDefault(id).Pack())],
        };
    }

    private static WorkCompleted DecodeCompletion(MessageId[] ids, GroupMessageDto record)
    {
        var contentIds = ConsumerGroupKeyFormat.UnpackIds(record.CompletedContentIds ?? []);
        var done = new WorkCompleted(ids) { ContentIds = contentIds };
        // Outcomes are paired with ids by position, so ignore all outcomes if the two counts differ. Outcomes are only
        // for display, so the record stays valid in that case, and its messages still count as finished.
        if (record.Outcomes is not { } packed || packed.Length != ids.Length + contentIds.Length) return done;
        var outcomes = new Dictionary<MessageId, MessageOutcome>(ids.Length);
        for (var i = 0; i < packed.Length; i++)
            if (MessageOutcome.Unpack(packed[i]) is { } outcome)
                outcomes[i < ids.Length ? ids[i] : contentIds[i - ids.Length]] = outcome;
        return done with { Outcomes = outcomes };
    }

    private static View Decode(ViewDto view, ulong author)
    {
        Require(view.Number > 0, "the view number is not positive");
        Require(view.Members.Concat(view.Others).All(one => one.Id != 0 && one.Node is not null), "a member is empty");
        Require(view.Members.DistinctBy(one => one.Id).Count() == view.Members.Count, "a member is listed twice");
        Require(
            view.Owners.Count == PartitionSet.Capacity && view.Owners.All(one => one >= 0 && one < view.Members.Count),
            "a partition has no owner");
        return new View(new ViewId(view.Number, author), view.Rule, view.Members, view.Owners, view.Others);
    }

    private static RetryRequest Decode(RetryRequestDto request, GroupMessageDto record)
    {
        var message = new MessageId(request.Origin, request.Number);
        return new RetryRequest(
            new MessageId(record.Member, request.Request), message, request.KeyHash ?? PartitionSet.KeyHashOf(message),
            request.IsForwarded == true, request.Trigger);
    }

    public static AttemptRecord Validate(AttemptRecord attempt)
    {
        Require(
            attempt is { Count: >= 0 and <= MaxAttempts, Crashes: >= 0 and <= MaxAttempts },
            "the attempt count is out of range");
        Require(
            attempt is { DelayMs: >= 0 and <= MaxTimeMs, RetryAtUnixMs: >= 0 and <= MaxTimeMs },
            "the retry time is out of range");
        return Enum.IsDefined(attempt.State) ? attempt : attempt with { State = AttemptState.Ended };
    }

    private static MessageId[] Decode(IReadOnlyList<MessageIdsDto> groups)
    {
        Require(groups.All(group => group.Numbers is not null), "a list of ids is missing");
        return [.. groups.SelectMany(group => group.Numbers.Select(number => new MessageId(group.Origin, number)))];
    }

    private static MessageIdsDto[] Encode(IReadOnlyList<MessageId> ids) =>
        [.. ids.GroupBy(id => id.High).Select(same => new MessageIdsDto(same.Key, [.. same.Select(id => id.Low)]))];
}
