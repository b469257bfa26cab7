using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Text.Json;

namespace FloodActors.Topics;

/// <summary>
/// Lets a topic with a registered codec read the messages of the built-in codec. Such messages were stored or sent
/// before the codec was registered, or by a release in which it applied only to handler classes.
/// </summary>
/// <param name="registered">The codec that the application has registered as a service.</param>
/// <param name="createBuiltIn">Creates the built-in codec, or throws if that does not support the type.</param>
internal sealed class BuiltInCodecFallback<T>(IFloodCodec<T> registered, Func<IFloodCodec<T>> createBuiltIn)
{
    private readonly Lazy<IFloodCodec<T>?> _builtIn = new(() =>
    {
        try
        {
            return createBuiltIn();
        }
        catch (Exception e) when (e is NotSupportedException or InvalidOperationException)
        {
            // The built-in codec cannot have written a value of this type.
            return null;
        }
    });

    public IFloodCodec<T> Registered => registered;

    /// <summary>True if the message carries the name of the built-in codec.</summary>
    public bool Reads(FloodMessage message) => _builtIn.Value is { } builtIn && message.Codec == builtIn.Name;

    /// <summary>
    /// Decodes a message with the codec that wrote it. Returns false to leave the message, and the report of any fault
    /// in it, to the registered codec.
    /// </summary>
    public bool TryDecode(FloodMessage message, [MaybeNullWhen(false)] out T value)
    {
        value = default;
        if (registered.Name == "json" && message.Kind == PayloadKind.Json)
            return TryReadKnownNames(message.Body.Span, out value) || TryReadBuiltInJson(message.Body.Span, out value);
        if (message.Codec == registered.Name) return false;
        value = _builtIn.Value!.Decode(message.Body);
        return true;
    }

    /// <summary>The usual case needs no comparison: the registered codec knows every name in the message.</summary>
    private bool TryReadKnownNames(ReadOnlySpan<byte> json, [MaybeNullWhen(false)] out T value)
    {
        value = default;
        if (registered is not JsonCodec<T> codec) return false;
        try
        {
            value = codec.Reader.Read(json, out var scan);
            return !scan.HasUnknownName;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return false;
        }
    }

    /// <summary>
    /// Both codecs are named <c>json</c>, so only the members tell them apart. Each codec writes the value, and the
    /// built-in one wins if its output has more of the message's members. A tie goes to the registered codec.
    /// </summary>
    private bool TryReadBuiltInJson(ReadOnlySpan<byte> json, [MaybeNullWhen(false)] out T value)
    {
        value = default;
        try
        {
            if (_builtIn.Value is not JsonCodec<T> builtIn || !builtIn.Reader.Scan(json).HasExactName) return false;
            value = builtIn.Reader.Read(json, out _);
            var members = MembersOf(json);
            return CountWritten(builtIn, value, members) > CountWritten(registered, value, members);
        }
        // A codec is application code and may throw any exception.
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return false;
        }
    }

    private static int CountWritten(IFloodCodec<T> codec, T value, HashSet<(string?, JsonTokenType)> members)
    {
        var json = new ArrayBufferWriter<byte>();
        codec.Encode(value, json);
        return MembersOf(json.WrittenSpan).Count(members.Contains);
    }

    /// <summary>Lists the names at every level, with the kind of each value, which a converter may change.</summary>
    private static HashSet<(string?, JsonTokenType)> MembersOf(ReadOnlySpan<byte> json)
    {
        var members = new HashSet<(string?, JsonTokenType)>();
        var reader = new Utf8JsonReader(json);
        while (reader.Read())
        {
            if (reader.TokenType != JsonTokenType.PropertyName) continue;
            var name = reader.GetString();
            reader.Read();
            members.Add((name, reader.TokenType));
        }
        return members;
    }
}
