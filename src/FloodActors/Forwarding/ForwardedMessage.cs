using System.Text.Json;
using Akka.Actor;
using FloodActors.Payloads;

namespace FloodActors.Forwarding;

/// <summary>
/// The form in which Akka's serializers carry a <see cref="FloodMessage"/> to a remote actor. The message itself refers
/// to its node's decoder, and may share a buffer with other messages. The names here are part of the serialized form.
/// </summary>
internal sealed record ForwardedMessage(
    MessageId Id, PayloadKind Kind, byte[] Encoded, byte[]? Header, string Origin, string OriginStream, string? From,
    int Hops, long Position, long ReceivedTicks, long PublishedAtMs, long KeyChange, bool IsLate)
{
    public static ForwardedMessage Of(FloodMessage message) => new(
        message.Id, message.Kind, message.Encoded.ToArray(), message.Header, message.Origin, message.Author.Stream,
        message.From, message.Hops, message.Position, message.ReceivedTicks, message.PublishedAtMs, message.KeyChange,
        message.IsLate);

    public FloodMessage Restore(ActorSystem system) => new(
        Id, Kind, Encoded, new Origin(0, Origin, OriginStream), Position, ReceivedTicks, From, Hops,
        new ReceiverDecoder(system))
    {
        Header = Header, PublishedAtMs = PublishedAtMs, KeyChange = KeyChange, IsLate = IsLate,
    };

    /// <summary>Decodes payloads in the receiving system. An object must be allowed by one of its floods.</summary>
    private sealed class ReceiverDecoder(ActorSystem system) : IPayloadDecoder
    {
        private static readonly PayloadCodec Default = new(PayloadOptions.Of(new FloodSettings { JsonMaxDepth = 512 }));

        public string DecodeText(ReadOnlySpan<byte> body) => Default.DecodeText(body);

        public JsonElement DecodeJson(ReadOnlyMemory<byte> body, bool isCanonical) =>
            Default.DecodeJson(body, isCanonical);

        public object DecodeObject(ReadOnlyMemory<byte> body)
        {
            UndecodablePayloadException? refusal = null;
            foreach (var codec in FloodExtension.Of(system).Floods().Select(f => f.PayloadCodec).Append(Default))
            {
                try
                {
                    return codec.DecodeObject(body);
                }
                catch (UndecodablePayloadException e)
                {
                    refusal ??= e;
                }
            }
            throw refusal!;
        }
    }
}
