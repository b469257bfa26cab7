using System.Diagnostics.CodeAnalysis;
using FloodActors.Actors;
using FloodActors.Payloads;
using FloodActors.Topics;

namespace FloodActors;

/// <summary>Creates the argument of a message handler without a node, for unit tests.</summary>
/// <example><code>await handler.HandleAsync(TestMessageContext.Create("orders", order) with { Attempt = 2 });</code>
/// </example>
public static class TestMessageContext
{
    /// <summary>Creates the first delivery of a new message, with a unique id and the origin <c>test</c>.</summary>
    /// <param name="topic">The topic's name.</param>
    /// <param name="value">The value.</param>
    /// <param name="headers">The message's headers; null for none.</param>
    /// <param name="codec">Encodes the message's body; null for the default codec.</param>
    /// <param name="isJobCancelled">Whether the job is cancelled, and its token has therefore fired.</param>
    /// <typeparam name="T">The type of the topic's values.</typeparam>
    /// <exception cref="ArgumentException">The topic's name or the headers could not be published.</exception>
    [RequiresUnreferencedCode(FloodCodec.Reflects)]
    [RequiresDynamicCode(FloodCodec.Reflects)]
    public static MessageContext<T> Create<T>(
        string topic, T value, IReadOnlyDictionary<string, string>? headers = null, IFloodCodec<T>? codec = null,
        bool isJobCancelled = false)
    {
        ArgumentNullException.ThrowIfNull(value);
        codec ??= FloodCodec.DefaultOf<T>();
        var (now, origin) = (DateTime.UtcNow.Ticks, new Origin(RandomId.Next(), "test", ""));
        var subject = TopicCodecAndKey.Of(topic, codec.Name);
        using var buffer = EncodeBuffer.Rent(int.MaxValue);
        var (body, type, _) = TypedValueWriter<T>.Of(codec).Write(codec, value, buffer, addsDiscriminator: false);
        var header = MessageHeader.Create(default, subject.WithType(type));
        MessageHeader.Stamp(header, now);
        if (headers is not null)
            header = MessageHeader.WithHeaders(header, headers) ?? throw new ArgumentException(
                MessageHeader.DescribeHeadersLimit(hasKey: false), nameof(headers));
        var message = new FloodMessage(
            new MessageId(origin.Incarnation, 1), TopicValueEncoder.KindOf(codec.Name),
            body.ToArray(), origin, position: 0, now, from: null, hops: 0,
            new PayloadCodec(PayloadOptions.Of(new FloodSettings())))
        {
            Header = header,
        };
        return new MessageContext<T>(value, message)
        {
            Cancellation = isJobCancelled ? CancelledJobTokens.Permanent : default,
        };
    }
}
