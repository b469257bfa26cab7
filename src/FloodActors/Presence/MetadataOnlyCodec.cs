using System.Buffers;

namespace FloodActors.Presence;

/// <summary>A codec for subscribers that need only the metadata of messages. It decodes nothing.</summary>
internal sealed class MetadataOnlyCodec(string name) : IFloodCodec<object>
{
    public string Name => name;

    public object Decode(ReadOnlyMemory<byte> body) => this;

    public void Encode(object value, IBufferWriter<byte> into) =>
        throw new NotSupportedException("This codec cannot encode values.");
}
