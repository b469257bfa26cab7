using System.Buffers;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace FloodActors.Presence;

/// <summary>
/// The JSON codec of a reserved topic. Any node can append to such a topic, so each record is validated as it is
/// decoded, and the code behind the codec sees only valid records.
/// </summary>
/// <param name="type">The record's JSON contract.</param>
/// <param name="validate">Returns the normalised record, or throws <see cref="JsonException"/>.</param>
internal sealed class ValidatingCodec<T>(JsonTypeInfo<T> type, Func<T, T> validate) : IFloodCodec<T>
    where T : class
{
    private readonly IFloodCodec<T> _json = FloodCodec.Json(type);

    public string Name => _json.Name;

    public void Encode(T value, IBufferWriter<byte> into) => _json.Encode(value, into);

    public T Decode(ReadOnlyMemory<byte> body) =>
        validate(_json.Decode(body) ?? throw new JsonException("The record is null."));
}
