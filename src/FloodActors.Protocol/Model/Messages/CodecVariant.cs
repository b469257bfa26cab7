namespace FloodActors;

/// <summary>
/// Tells apart the codecs that share a name, such as <c>json</c>. The writer records the variant in the message's
/// header. An unknown value counts as <see cref="Other"/>.
/// </summary>
internal enum CodecVariant : byte
{
    /// <summary>The header has no variant: an earlier build stored the message, or the topic is reserved.</summary>
    Unrecorded = 0,

    /// <summary>The JSON codec without options, which writes each member as it is declared.</summary>
    DefaultJson = 1,

    /// <summary>Any other codec, or JSON that the application supplied as it is.</summary>
    Other = 2,
}
