namespace FloodActors;

/// <content>The field that records the type of a message's value.</content>
internal static partial class MessageHeader
{
    internal const byte TypeTag = 17;

    /// <summary>The encoded <see cref="MessageTypeName"/>; empty if the writer has recorded none.</summary>
    public static ReadOnlySpan<byte> TypeOf(ReadOnlySpan<byte> header) => Field(header, TypeTag);

    /// <summary>
    /// Abbreviates the type unless the header has room for a trace and for the fields that relays add. An abbreviated
    /// type always fits, so recording a type never makes a message too large. A trace state and baggage get only the
    /// remaining room, because an upstream caller chooses them, and must not change how a message is routed.
    /// </summary>
    private static byte[] FitType(byte[] header)
    {
        var reservedBytes = TraceField + (LifetimeOf(header) > 0 ? RelayFieldsBytes : 0);
        if (BaseLength(header) + reservedBytes <= MaxLength
            || TypeOf(header).Length <= MessageTypeName.AbbreviatedLength
            || MessageTypeName.Parse(TypeOf(header)) is not { } type)
            return header;
        var at = 0;
        while (header[at] != TypeTag) at += 2 + header[at + 1];
        var (abbreviated, end) = (type.EncodeAbbreviated(), at + 2 + header[at + 1]);
        return [.. header[..at], TypeTag, (byte)abbreviated.Length, .. abbreviated, .. header[end..]];
    }
}
