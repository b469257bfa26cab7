namespace FloodActors.Groups.Records;

/// <summary>The format of the copy that a group keeps of a dead letter or a postponed message.</summary>
internal static class MessageCopyCodec
{
    /// <summary>
    /// Serializes a message with its id, publisher and header, so that a copy can be kept after the message has been
    /// deleted from the log.
    /// </summary>
    public static byte[] Encode(FloodMessage message)
    {
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes);
        writer.Write(message.Id.High);
        writer.Write(message.Id.Low);
        writer.Write((byte)message.Kind);
        writer.Write(message.Author.Incarnation);
        writer.Write(message.Author.Name);
        writer.Write(message.Author.Stream);
        writer.Write((ushort)(message.Header?.Length ?? 0));
        writer.Write(message.Header ?? []);
        writer.Write(message.Encoded.Span);
        return bytes.ToArray();
    }

    /// <summary>
    /// Restores a message that <see cref="Encode"/> serialized, without appending it to the log.
    /// </summary>
    /// <param name="flood">The flood, whose codec decodes the payload.</param>
    /// <param name="exported">The serialized message.</param>
    /// <param name="position">The <see cref="FloodMessage.Position"/> of the restored message.</param>
    /// <exception cref="InvalidDataException">The bytes are not an exported message.</exception>
    public static FloodMessage Decode(Flood flood, byte[] exported, long position)
    {
        using var reader = new BinaryReader(new MemoryStream(exported));
        try
        {
            var (id, kind) = (new MessageId(reader.ReadUInt64(), reader.ReadUInt64()), (PayloadKind)reader.ReadByte());
            var origin = new Origin(reader.ReadUInt64(), reader.ReadString(), reader.ReadString());
            var headerLength = reader.ReadUInt16();
            var header = reader.ReadBytes(headerLength);
            if (!Enum.IsDefined(kind) || header.Length != headerLength
                || MessageHeader.Validate(header) is not null || origin.WireSize > Origin.MaxWireSize
                || Wire.LinkCodec.HasControls(origin.Name + origin.Stream))
                throw new InvalidDataException("the exported message is malformed");
            return new FloodMessage(
                id, kind, exported.AsMemory((int)reader.BaseStream.Position), origin, position, DateTime.UtcNow.Ticks,
                from: origin.Name, hops: 1, flood.PayloadCodec)
            {
                Header = header.Length > 0 ? header : null,
            };
        }
        catch (Exception e) when (e is IOException or FormatException)
        {
            throw new InvalidDataException("the exported message is truncated", e);
        }
    }
}
