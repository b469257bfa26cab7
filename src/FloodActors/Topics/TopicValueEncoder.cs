using FloodActors.Payloads;

namespace FloodActors.Actors;

/// <summary>Encodes the values of a topic.</summary>
internal static class TopicValueEncoder
{
    /// <summary>Encodes a value for the test kit's probe. The codec's exceptions propagate.</summary>
    public static FloodPayload Write<T>(IFloodCodec<T> codec, T value, TopicCodecAndKey subject)
    {
        if (codec is HyperionMarkerCodec<T>) return FloodPayload.Object(value!).WithSubject(subject);
        using var buffer = EncodeBuffer.Rent(int.MaxValue);
        return FloodPayload.Encoded(KindOf(codec.Name), buffer.Encode(codec, value).ToArray(), subject);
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
