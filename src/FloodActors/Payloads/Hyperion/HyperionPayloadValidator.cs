using System.Buffers.Binary;
using System.Text.Unicode;

namespace FloodActors.Payloads;

/// <summary>
/// Validates an object payload by parsing it as Hyperion 0.12.2 would, without creating objects. Hyperion trusts all
/// lengths and nesting: five bytes can make it allocate a gigabyte, and a few kilobytes can overflow the stack and kill
/// the process. The scan verifies that every length and count is backed by actual bytes, that every type is permitted
/// and assignable to its declared type, and that nesting is bounded. Deserialization then needs only a small multiple
/// of the payload's size.
/// <para>
/// In Hyperion's format, a value is a header byte and a body. Header 0 is null, 255 introduces a type name on its first
/// occurrence, 254 refers to an earlier type by number, 252 is an array of primitives, and other headers are
/// primitives. Fields of primitive types have no header.
/// </para>
/// </summary>
internal ref struct HyperionPayloadValidator
{
    private const byte Null = 0;
    private const byte ByteArray = 9;
    private const byte PrimitiveArray = 252;
    private const byte KnownType = 254;
    private const byte NamedType = 255;

    private readonly PermittedTypes _permitted;
    private readonly ReadOnlySpan<byte> _bytes;
    private readonly int _maxDepth;
    private readonly List<HyperionTypeLayout> _named = [];
    private readonly bool _hasPreamble;
    private TypeSignaturePreamble _preamble;
    private int _offset;

    private HyperionPayloadValidator(
        PermittedTypes permitted, ReadOnlySpan<byte> bytes, int maxDepth, LossyValueFindings? findings)
    {
        _permitted = permitted;
        _bytes = bytes;
        _maxDepth = maxDepth;
        Findings = findings;
        _hasPreamble = findings is null;
        if (_hasPreamble)
            _preamble = TypeSignaturePreamble.Read(bytes, out _offset);
        Start = _offset;
    }

    /// <summary>The offset at which Hyperion's output starts, after the preamble.</summary>
    private int Start { get; }

    private LossyValueFindings? Findings { get; }

    /// <summary>Validates a received payload.</summary>
    /// <param name="permitted">The permitted types. The root value must be of a payload type.</param>
    /// <param name="body">A <see cref="TypeSignaturePreamble"/> followed by Hyperion's bytes.</param>
    /// <param name="maxDepth">The maximum nesting depth (<c>flood.hyperion.max-depth</c>).</param>
    /// <returns>The range of Hyperion's bytes.</returns>
    /// <exception cref="UndecodablePayloadException">The bytes must not be passed to Hyperion.</exception>
    public static Range Check(PermittedTypes permitted, ReadOnlySpan<byte> body, int maxDepth)
    {
        var scan = new HyperionPayloadValidator(permitted, body, maxDepth, findings: null);
        scan.ScanRoot();
        scan._preamble.End();
        return scan.Start..;
    }

    /// <summary>Validates bytes that this node has serialized, without a preamble.</summary>
    /// <param name="permitted">The permitted types. The root value must be of a payload type.</param>
    /// <param name="value">Hyperion's bytes.</param>
    /// <param name="maxDepth">The maximum nesting depth (<c>flood.hyperion.max-depth</c>).</param>
    /// <param name="findings">The local times and possibly invalid strings that the scan found.</param>
    /// <returns>The types whose names appear in the bytes, in order of first occurrence.</returns>
    /// <exception cref="UndecodablePayloadException">A receiver would reject the bytes.</exception>
    public static IReadOnlyList<HyperionTypeLayout> CheckValue(
        PermittedTypes permitted, ReadOnlySpan<byte> value, int maxDepth, out LossyValueFindings findings)
    {
        var scan = new HyperionPayloadValidator(permitted, value, maxDepth, findings = new LossyValueFindings());
        scan.ScanRoot();
        return scan._named;
    }

    private void ScanRoot()
    {
        var root = Value(typeof(object), 1) ?? throw Malformed("it is null");
        if (!_permitted.IsPayload(root))
            throw NotAllowed(PermittedTypes.NameOf(root));
        if (_offset != _bytes.Length)
            throw Malformed($"{_bytes.Length - _offset} bytes follow its end");
    }

    /// <summary>
    /// Validates one serialized value, which is a header byte and a body. Returns the value's type, or null for a null
    /// value.
    /// </summary>
    private Type? Value(Type declared, int depth)
    {
        var header = Byte();
        if (header == Null)
        {
            if (declared.IsValueType && Nullable.GetUnderlyingType(declared) is null)
                throw Malformed($"null stands where {declared} is expected");
            return null;
        }

        if (PrimitiveTypeWireFormat.Of(header) is { } primitive)
        {
            CheckAssignable(primitive.Type, declared);
            if (primitive.Size == 0 && _bytes[_offset..].StartsWith((byte)0))
                throw Malformed("a string is null where it may not be");
            Primitive(primitive);
            return primitive.Type;
        }

        switch (header)
        {
            case ByteArray:
                CheckAssignable(typeof(byte[]), declared);
                Skip(Count());
                return typeof(byte[]);
            case PrimitiveArray:
                return Primitives(declared);
            case KnownType:
                var number = BinaryPrimitives.ReadUInt16LittleEndian(ReadBytes(sizeof(ushort)));
                if (number >= _named.Count)
                    throw Malformed($"it refers to type number {number} of {_named.Count}");
                return Body(_named[number], declared, depth);
            case NamedType:
                return Body(Named(), declared, depth);
            default:
                throw Malformed(
                    $"it holds a value with header {header}, which is not permitted (a System.Type, "
                    + "a bare System.Object or a reference)");
        }
    }

    private HyperionTypeLayout Register(HyperionTypeLayout shape)
    {
        // Reject a type name that occurs twice. Hyperion writes each name once, and accepting repeats would give one
        // value several encodings.
        if (_named.Contains(shape))
            throw Malformed($"the type {shape.Type} is named twice");
        _named.Add(shape);
        if (_hasPreamble)
            _preamble.Expect(shape);
        return shape;
    }

    private HyperionTypeLayout Named()
    {
        const int longest = 4096;
        var length = Count();
        if (length > longest)
            throw Malformed($"a type's name is {length} bytes long");
        var bytes = ReadBytes(length);
        Span<char> name = stackalloc char[length];
        if (Utf8.ToUtf16(bytes, name, out _, out var written, replaceInvalidSequences: false)
            != System.Buffers.OperationStatus.Done)
            throw Malformed("a type's name is not UTF-8");
        return Register(_permitted.Find(name[..written]) ?? throw NotAllowed(name[..written].ToString()));
    }

    private Type Body(HyperionTypeLayout shape, Type declared, int depth)
    {
        if (depth > _maxDepth)
            throw Malformed($"it is nested deeper than {_maxDepth} levels (flood.hyperion.max-depth)");
        CheckAssignable(shape.Type, declared);
        if (shape.Element is not null)
        {
            for (var left = Count(); left > 0; left--)
                Value(shape.Element, depth + 1);
            return shape.Type;
        }

        foreach (var field in shape.Fields)
        {
            if (PrimitiveTypeWireFormat.Of(field.FieldType) is { } primitive)
                Primitive(primitive);
            else
                Value(field.FieldType, depth + 1);
        }

        return shape.Type;
    }

    private Type Primitives(Type declared)
    {
        var header = Byte();
        var element = PrimitiveTypeWireFormat.Of(header);
        if (element is null || element.Type == typeof(byte))
            throw Malformed($"it holds an array with elements of header {header}");
        CheckAssignable(element.ArrayType, declared);
        var count = Count();
        if (element.Size > 0 && element.Type != typeof(bool) && (element.Type != typeof(DateTime) || Findings is null))
        {
            Skip((long)count * element.Size);
            return element.ArrayType;
        }

        for (; count > 0; count--)
            Primitive(element);
        return element.ArrayType;
    }

    private void Primitive(PrimitiveTypeWireFormat primitive)
    {
        if (primitive.Type == typeof(DateTime))
            Findings?.RecordTime(_bytes[_offset..], _offset);
        if (primitive.Size == 0)
            String();
        else if (primitive.Type != typeof(bool))
            Skip(primitive.Size);
        else if (Byte() > 1)
            throw Malformed("a boolean is neither 0 nor 1");
    }

    /// <summary>
    /// Scans a string. The first byte is 0 for null, length + 1 for up to 253 bytes, or 255 before a four-byte length.
    /// </summary>
    private void String()
    {
        const int shortest = 254;
        const int isLong = 255;
        var lead = Byte();
        if (lead == 0)
            return;
        var length = lead == isLong ? Count() : lead - 1;
        if (length >= shortest != (lead == isLong))
            throw Malformed("a string's length is not in its shortest form");
        var text = ReadBytes(length);
        if (!Utf8.IsValid(text))
            throw Malformed("a string is not UTF-8");
        if (Findings is not null)
            Findings.HasReplacement |= text.IndexOf("\uFFFD"u8) >= 0;
    }

    /// <summary>
    /// Reads a length or count. Every element takes at least one byte, so a count above the remaining bytes is invalid.
    /// </summary>
    private int Count()
    {
        var count = BinaryPrimitives.ReadInt32LittleEndian(ReadBytes(sizeof(int)));
        if (count < 0 || count > _bytes.Length - _offset)
            throw Malformed($"it claims {count} more elements or bytes, and {_bytes.Length - _offset} bytes are left");
        return count;
    }

    private byte Byte() => ReadBytes(1)[0];

    private void Skip(long count)
    {
        if (count > _bytes.Length - _offset)
            throw Malformed("it ends early");
        _offset += (int)count;
    }

    private ReadOnlySpan<byte> ReadBytes(int count)
    {
        var start = _offset;
        Skip(count);
        return _bytes.Slice(start, count);
    }

    private static void CheckAssignable(Type actual, Type declared)
    {
        if (!declared.IsAssignableFrom(actual) && Nullable.GetUnderlyingType(declared) != actual)
            throw Malformed($"{actual} stands where {declared} is expected");
    }

    public static UndecodablePayloadException Malformed(string what) =>
        new($"The object payload cannot be read: {what}.");

    private static UndecodablePayloadException NotAllowed(string name)
    {
        const int maxLength = 200;
        return new UndecodablePayloadException(
            $"The object payload holds the type {UntrustedTextSanitizer.Sanitize(name, maxLength)}, "
            + "which flood.hyperion.types does not list on this node.");
    }
}
