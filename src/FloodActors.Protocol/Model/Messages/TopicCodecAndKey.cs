using System.Buffers.Binary;
using System.Text;
using System.Text.Unicode;

namespace FloodActors;

/// <summary>
/// The topic, codec, optional key and optional type in a message's header. Nodes can forward a message without knowing
/// any of them.
/// </summary>
internal sealed class TopicCodecAndKey
{
    /// <summary>The most bytes of UTF-8 in a topic's name.</summary>
    public const int MaxTopic = 128;

    /// <summary>The most bytes of UTF-8 in a codec's name.</summary>
    public const int MaxCodec = 32;

    /// <summary>The most bytes of UTF-8 in a key.</summary>
    public const int MaxKey = 128;

    /// <summary>The maximum TTL of a value: 100 years.</summary>
    public const long MaxLifetimeMs = 100L * 366 * 24 * 3600 * 1000;

    private static readonly UTF8Encoding Strict = new(false, throwOnInvalidBytes: true);

    private readonly byte[] _topic;
    private readonly byte[] _codec;
    private readonly CodecVariant _variant;
    private readonly byte[]? _key;
    private readonly bool _removes;
    private readonly long _lifetimeMs; // TTL in milliseconds; 0 for no expiry
    private byte[]? _header;
    private byte[]? _paddedHeader;
    private TopicCodecAndKey? _lastTyped; // reused, so that consecutive messages of one type share their header

    private TopicCodecAndKey(
        byte[] topic, byte[] codec, CodecVariant variant, byte[]? key, bool removes, long lifetime = 0) =>
        (_topic, _codec, _variant, _key, _removes, _lifetimeMs) = (topic, codec, variant, key, removes, lifetime);

    /// <exception cref="ArgumentException">A name is too long, empty, or not printable; the message says
    /// which.</exception>
    public static TopicCodecAndKey Of(string topic, string codec) => Of(topic, codec, CodecVariant.Unrecorded);

    /// <inheritdoc cref="Of(string, string)"/>
    public static TopicCodecAndKey Of(string topic, string codec, CodecVariant variant) =>
        new(Checked("topic", topic, MaxTopic), Checked("codec", codec, MaxCodec), variant, null, removes: false);

    /// <summary>Reads the variant of the writer's codec from a header. Safe for untrusted input.</summary>
    public static CodecVariant VariantOf(ReadOnlySpan<byte> header) =>
        MessageHeader.Field(header, MessageHeader.VariantTag) is [var variant, ..]
            ? (CodecVariant)variant : CodecVariant.Unrecorded;

    /// <summary>Returns this subject with a key, for a value or a tombstone.</summary>
    /// <exception cref="ArgumentException">The key is too long, empty, or not printable.</exception>
    public TopicCodecAndKey WithKey(string key, bool removes) =>
        new(_topic, _codec, _variant, Checked("key", key, MaxKey), removes);

    /// <summary>Returns this subject with a key and a TTL.</summary>
    /// <exception cref="ArgumentException">The key is too long, empty, or not printable.</exception>
    /// <exception cref="ArgumentOutOfRangeException">The TTL is not positive, or is too long.</exception>
    public TopicCodecAndKey WithKey(string key, TimeSpan lifetime)
    {
        var milliseconds = (long)Math.Ceiling(lifetime.TotalMilliseconds);
        if (milliseconds is <= 0 or > MaxLifetimeMs)
            throw new ArgumentOutOfRangeException(
                nameof(lifetime), lifetime, "The lifetime must be positive and at most 100 years.");
        return new TopicCodecAndKey(
            _topic, _codec, _variant, Checked("key", key, MaxKey), removes: false, milliseconds);
    }

    /// <summary>Returns this subject with a type. Add the type last, because <c>WithKey</c> does not keep it.</summary>
    /// <param name="type">An encoded <see cref="MessageTypeName"/>; null for none.</param>
    public TopicCodecAndKey WithType(byte[]? type) => type is null ? this
        : _lastTyped is { } last && last.Type == type ? last
        : _lastTyped = new(_topic, _codec, _variant, _key, _removes, _lifetimeMs) { Type = type };

    /// <summary>The topic's name. Each access decodes it from UTF-8.</summary>
    public string Topic => Strict.GetString(_topic);

    /// <summary>True if the subject has a key.</summary>
    public bool HasKey => _key is not null;

    /// <summary>The codec's name in UTF-8.</summary>
    public ReadOnlySpan<byte> Codec => _codec;

    /// <summary>
    /// A copy of this subject for messages that are wrapped in a <see cref="NonceEnvelope"/>. It has the same topic and
    /// the envelope's codec name.
    /// </summary>
    public TopicCodecAndKey Enveloped =>
        field ??= new(_topic, NonceEnvelope.Codec.ToArray(), _variant, null, false) { Type = Type };

    /// <summary>The encoded size in a header, in bytes.</summary>
    public int Length =>
        4 + _topic.Length + _codec.Length + (_key is null ? 0 : 4 + _key.Length + MessageHeader.VersionLength)
            + (_lifetimeMs == 0 ? 0 : 2 + MessageHeader.LifetimeLength) + (_variant == CodecVariant.Unrecorded ? 0 : 3)
            + (Type is null ? 0 : 2 + Type.Length);

    private byte[]? Type { get; init; }

    /// <summary>Returns a header without a trace. Without a key, all calls return the same array.</summary>
    /// <param name="isPadded">Whether the payload ends with <see cref="PayloadPadding"/>.</param>
    public byte[] Header(bool isPadded) =>
        HasKey ? MessageHeader.Create(default, this)
        : isPadded ? _paddedHeader ??= MessageHeader.Create(default, this, PayloadPadding.Count)
        : _header ??= MessageHeader.Create(default, this);

    public int WriteTo(Span<byte> header)
    {
        var at = Write(header, MessageHeader.TopicTag, _topic);
        at += Write(header[at..], MessageHeader.CodecTag, _codec);
        if (_variant != CodecVariant.Unrecorded) at += Write(header[at..], MessageHeader.VariantTag, [(byte)_variant]);
        if (Type is not null) at += Write(header[at..], MessageHeader.TypeTag, Type);
        if (_key is null) return at;
        at += Write(header[at..], MessageHeader.KeyTag, _key);
        Span<byte> version = stackalloc byte[MessageHeader.VersionLength];
        version.Clear();
        version[8] = _removes ? (byte)1 : (byte)0;
        at += Write(header[at..], MessageHeader.VersionTag, version);
        if (_lifetimeMs == 0) return at;
        Span<byte> lifetime = stackalloc byte[MessageHeader.LifetimeLength];
        BinaryPrimitives.WriteInt64BigEndian(lifetime, _lifetimeMs);
        return at + Write(header[at..], MessageHeader.LifetimeTag, lifetime);
    }

    /// <summary>Validates a name. Returns the error, or null if it is valid.</summary>
    public static string? Validate(string fieldName, ReadOnlySpan<byte> utf8, int maxBytes)
    {
        if (utf8.IsEmpty) return $"the {fieldName} is empty";
        if (utf8.Length > maxBytes) return $"the {fieldName} has {utf8.Length} bytes; the limit is {maxBytes}";
        if (!Utf8.IsValid(utf8)) return $"the {fieldName} is not UTF-8";
        // Reject control characters, because names are written to logs and terminals. In UTF-8, a C1 control character
        // is the byte C2 followed by 80 to 9F.
        for (var i = 0; i < utf8.Length; i++)
        {
            if (utf8[i] < 0x20 || utf8[i] == 0x7F || (utf8[i] == 0xC2 && utf8[i + 1] < 0xA0))
                return $"the {fieldName} contains control characters";
        }
        return null;
    }

    /// <summary>Encodes a name as UTF-8.</summary>
    /// <exception cref="ArgumentException">The name is too long, empty, or not printable.</exception>
    public static byte[] Checked(string fieldName, string text, int maxBytes)
    {
        ArgumentNullException.ThrowIfNull(text, fieldName);
        var error = "";
        byte[] utf8 = [];
        try
        {
            utf8 = Strict.GetBytes(text);
        }
        catch (EncoderFallbackException)
        {
            error = $"the {fieldName} contains a lone surrogate";
        }
        if (error.Length == 0) error = Validate(fieldName, utf8, maxBytes) ?? "";
        return error.Length == 0
            ? utf8 : throw new ArgumentException($"{error}: '{UntrustedTextSanitizer.Escape(text, 64)}'.", fieldName);
    }

    private static int Write(Span<byte> header, byte tag, ReadOnlySpan<byte> value)
    {
        (header[0], header[1]) = (tag, (byte)value.Length);
        value.CopyTo(header[2..]);
        return 2 + value.Length;
    }
}
