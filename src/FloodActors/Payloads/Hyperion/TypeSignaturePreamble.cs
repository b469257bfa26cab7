using System.Text;
using FloodActors.Wire;
using static FloodActors.Payloads.HyperionPayloadValidator;

namespace FloodActors.Payloads;

/// <summary>
/// The preamble in front of Hyperion's bytes in an object payload: the format version (one byte), the total length of
/// the signatures (varint), and the <see cref="TypeSignature"/> of each named type in order of first occurrence (each a
/// varint length and UTF-8).
/// <para>
/// Hyperion writes members without their names. Two versions of a type with the same encoding would silently read
/// values into the wrong members; the signatures turn that into an error. The full text is sent instead of a hash,
/// because the receiver must describe the difference and the sender may be gone.
/// </para>
/// </summary>
internal ref struct TypeSignaturePreamble
{
    private const byte Version = 1;

    private readonly ReadOnlySpan<byte> _signatures;
    private int _offset;

    private TypeSignaturePreamble(ReadOnlySpan<byte> shapes) => _signatures = shapes;

    /// <summary>Reads the preamble of a payload.</summary>
    /// <param name="body">The payload body.</param>
    /// <param name="length">The offset of Hyperion's bytes.</param>
    /// <exception cref="UndecodablePayloadException">The preamble is missing or malformed.</exception>
    public static TypeSignaturePreamble Read(ReadOnlySpan<byte> body, out int length)
    {
        length = 1;
        if (body.IsEmpty)
            throw Malformed("it is empty");
        if (body[0] != Version)
        {
            throw Malformed(
                $"its format is version {body[0]}, and this node reads version {Version}: " +
                "run the same FloodActors version on all nodes");
        }

        if (!Varint.TryRead(body, ref length, out var shapes) || shapes > (ulong)(body.Length - length))
            throw Malformed("its preamble is truncated");
        var start = length;
        length += (int)shapes;
        return new TypeSignaturePreamble(body.Slice(start, (int)shapes));
    }

    /// <summary>
    /// Builds a payload body: a preamble that describes the members of the given types, followed by the bytes that
    /// Hyperion wrote.
    /// </summary>
    public static byte[] Compose(IReadOnlyList<HyperionTypeLayout> named, ReadOnlySpan<byte> value)
    {
        Span<byte> number = stackalloc byte[Varint.MaxLength];
        var shapes = new MemoryStream();
        foreach (var shape in named)
        {
            if (shape.Signature is not { } text)
                continue;
            shapes.Write(number[..Varint.Write(number, (ulong)text.Length)]);
            shapes.Write(text);
        }

        var length = number[..Varint.Write(number, (ulong)shapes.Length)];
        return [Version, .. length, .. shapes.GetBuffer().AsSpan(0, (int)shapes.Length), .. value];
    }

    /// <summary>
    /// Checks that the sender's version of a type has the same members as the local version, by comparing the next type
    /// signature in the preamble.
    /// </summary>
    /// <exception cref="UndecodablePayloadException">
    /// The signatures differ. The message names the type and both signatures.
    /// </exception>
    public void Expect(HyperionTypeLayout shape)
    {
        if (shape.Signature is not { } here)
            return;
        if (!Varint.TryRead(_signatures, ref _offset, out var length)
            || length > (ulong)Math.Min(_signatures.Length - _offset, TypeSignature.MaxLength))
            throw Malformed($"the signature of {PermittedTypes.NameOf(shape.Type)} is missing from its preamble");
        var sent = _signatures.Slice(_offset, (int)length);
        _offset += sent.Length;
        if (!sent.SequenceEqual(here))
        {
            throw Malformed(
                $"{PermittedTypes.NameOf(shape.Type)} has different members on the origin node ({Shown(sent)}) " +
                $"than on this node ({Shown(here)}): " +
                "run the same version of the type on all nodes, or send JSON where types change");
        }
    }

    /// <summary>
    /// Checks that the payload used every type signature in the preamble. Unused signatures would allow several
    /// encodings of one value.
    /// </summary>
    public readonly void End()
    {
        if (_offset != _signatures.Length)
            throw Malformed("its preamble has signatures of types that the payload does not use");
    }

    private static string Shown(ReadOnlySpan<byte> text)
        => UntrustedTextSanitizer.Sanitize(Encoding.UTF8.GetString(text), TypeSignature.MaxLength);
}
