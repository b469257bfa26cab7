namespace FloodActors.EntityFrameworkCore;

/// <summary>A call of <see cref="IFloodOutbox"/> whose row is not saved yet.</summary>
/// <param name="Row">The row.</param>
/// <param name="Method">The name of the method.</param>
/// <param name="ScheduleId">The id that the caller has chosen for a scheduled message, or null.</param>
/// <param name="Message">The encoded message; the default for a cancellation.</param>
internal sealed record OutboxCall(FloodOutboxMessage Row, string Method, string? ScheduleId, AppendRequest Message)
{
    private ReadOnlySpan<byte> Value => NonceEnvelope.ValueOf(Message.Header, Message.Kind, Message.Body).Span;

    /// <summary>Compares the arguments, except for the headers and the due time, which a retry may recompute.</summary>
    public bool Repeats(OutboxCall earlier) =>
        (Row.Topic, Method, ScheduleId) == (earlier.Row.Topic, earlier.Method, earlier.ScheduleId)
        && Value.SequenceEqual(earlier.Value)
        && MessageHeader.TypeOf(Message.Header).SequenceEqual(MessageHeader.TypeOf(earlier.Message.Header));
}
