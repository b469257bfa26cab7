namespace FloodActors;

/// <summary>
/// The kind and provenance of a message. Many messages share one instance; see
/// <see cref="SharedMessageMetadataCache"/>.
/// </summary>
/// <param name="Kind">The kind of payload.</param>
/// <param name="Author">The node that appended the message.</param>
/// <param name="From">The id of the sending peer, or null for a local append.</param>
/// <param name="Hops">The number of links crossed.</param>
/// <param name="Decoder">The payload decoder, or the already decoded object.</param>
/// <param name="BringsOrigin">True for the first message from its publishing node on a link. The <c>Author</c> object
/// was allocated for that message, so its memory counts towards that message's size.</param>
internal sealed record SharedMessageMetadata(
    PayloadKind Kind, Origin Author, string? From, int Hops, object? Decoder, bool BringsOrigin)
{
    /// <summary>
    /// The storage for <see cref="FloodMessage.KeyChange"/>. It can be kept here because each keyed value has its own
    /// source instance.
    /// </summary>
    public long KeyChange { get; set; }

    /// <summary>The storage for <see cref="FloodMessage.IsLate"/>. A late message has its own instance.</summary>
    public bool IsLate { get; init; }

    /// <summary>
    /// The storage for <see cref="FloodMessage.AgeOnArrival"/>, which a log message keeps as a negative KeyChange. A
    /// further field would enlarge every key, and the build 7638116e could not deserialize it.
    /// </summary>
    public MessageAge AgeOnArrival
    {
        get => new((uint)Math.Max(0, -KeyChange));
        init => KeyChange = -value.Encoded;
    }
}

/// <summary>
/// Lets messages share <see cref="SharedMessageMetadata"/> instances (flyweight pattern), by caching the latest one for
/// each origin.
/// <para>
/// An origin's messages usually arrive over the same path. Without sharing, the memory overhead per message would be a
/// third larger.
/// </para>
/// </summary>
internal sealed class SharedMessageMetadataCache(IPayloadDecoder? decoder)
{
    private const int Size = 64;

    private readonly SharedMessageMetadata?[] _latest = new SharedMessageMetadata?[Size];

    public SharedMessageMetadata Of(
        PayloadKind kind, Origin author, string? from, int hops, bool bringsOrigin, MessageAge age = default)
    {
        ref var latest = ref _latest[author.Incarnation % Size];
        if (latest is { } same && same.Kind == kind && ReferenceEquals(same.Author, author)
            && ReferenceEquals(same.From, from) && same.Hops == hops && same.BringsOrigin == bringsOrigin
            && same.AgeOnArrival == age) return same;
        return latest = new SharedMessageMetadata(kind, author, from, hops, decoder, bringsOrigin)
        {
            AgeOnArrival = age,
        };
    }
}
