using FloodActors.Ingest;
using FloodActors.Payloads;

namespace FloodActors;

/// <content>
/// Splits a publish into two steps, between which an outbox keeps the encoded message. The first step fixes the nonce
/// and thus the content id, so any node can repeat the second step without creating another message.
/// </content>
public sealed partial class Flood
{
    /// <summary>Traces a publish as if it happened now, and returns its message.</summary>
    /// <exception cref="FloodRejectedException">The message cannot be encoded, or its topic is not stored.</exception>
    internal AppendRequest Defer(string topic, in PreparedAppend append)
    {
        var rejection = append.Rejection
            ?? (Settings.WhyNotStored(topic) is { } why ? Reject(ValidationFilter.NotStored(why)) : null);
        var span = StartAppendSpan(append.Subject);
        var request = Traced(append).Request;
        EndSpan(span, rejection is null ? new Appended(request.ContentId, true) : new Rejected(rejection));
        return rejection is null ? request : throw new FloodRejectedException(rejection);
    }

    /// <summary>
    /// Appends a message from <see cref="Defer"/>, and paces the caller. The message is checked again, because a node
    /// with other settings may have encoded it. If the append queue rejects the message, the task is already complete.
    /// </summary>
    internal async Task<AppendResult> AppendDeferredAsync(PayloadKind kind, byte[] header, byte[] body, Saved until)
    {
        if (body.Length > Settings.MaxMessageSize)
            return new Rejected(Reject(PayloadCodec.TooLarge(body.Length, Settings.MaxMessageSize)));
        if (!Enum.IsDefined(kind) || MessageHeader.Validate(header) is not null || MessageHeader.TopicOf(header).IsEmpty
            || MessageHeader.AppendedAt(header) is null || NonceEnvelope.NonceOf(header, kind, body) is null)
            return new Rejected(Reject(new FloodRejection(
                RejectReason.NotSerializable, "The encoded message is damaged. Delete it, and publish it again.")));
        var request = new AppendRequest(kind, body, _shared.Codec.ContentId(kind, body, header), null)
        {
            Header = header, Until = until,
        };
        var result = await EnqueueAsync(new PreparedAppend(null, request)).ConfigureAwait(false);
        if (!Throttle.IsOpen && result is Appended { IsNew: true })
            await Throttle.WaitAsync(request, CancellationToken.None).ConfigureAwait(false);
        return result;
    }
}
