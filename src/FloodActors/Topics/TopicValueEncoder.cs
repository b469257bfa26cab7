using FloodActors.Payloads;
using FloodActors.Topics;

namespace FloodActors.Actors;

/// <summary>Encodes the values of a topic.</summary>
internal static class TopicValueEncoder
{
    /// <summary>Encodes a value for the test kit's probe. The codec's exceptions propagate.</summary>
    public static FloodPayload Write<T>(
        IFloodCodec<T> codec, T value, TopicCodecAndKey subject, bool addsDiscriminator = false)
    {
        using var buffer = EncodeBuffer.Rent(int.MaxValue);
        var (body, type, _) = TypedValueWriter<T>.Of(codec).Write(codec, value, buffer, addsDiscriminator);
        return codec is HyperionMarkerCodec<T>
            ? FloodPayload.Object(value!).WithSubject(subject.WithType(type))
            : FloodPayload.Encoded(KindOf(codec.Name), body.ToArray(), subject.WithType(type));
    }

    /// <summary>Creates a tombstone for a key.</summary>
    public static FloodPayload Removal(TopicCodecAndKey topic, string key) =>
        FloodPayload.Encoded(PayloadKind.Bytes, [], topic.WithKey(key, removes: true));

    public static PayloadKind KindOf(string codec) => codec switch
    {
        "text" => PayloadKind.Text,
        "json" => PayloadKind.Json,
        _ => PayloadKind.Bytes,
    };
}
