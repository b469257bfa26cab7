using System.Buffers;
using System.Collections;
using System.Text.Json.Serialization.Metadata;

namespace FloodActors.Topics;

/// <summary>
/// Refuses a value that would lose the state of a member that a reader cannot set. Nothing is lost if the member is an
/// empty collection, or if the reader's constructor gives it the same value. To find that out, the check reads the
/// message back and compares those members.
/// </summary>
internal static class UnsettableMemberCheck
{
    /// <summary>Ends the comparison of cyclic values, which then count as different.</summary>
    private const int MaxDepth = 16;

    /// <summary>The unsettable members of the value that this thread is writing; null outside a check.</summary>
    [ThreadStatic] private static List<(JsonPropertyInfo Member, object? Value)>? s_written;

    /// <summary>Makes a contract record its unsettable members whenever it writes a value.</summary>
    public static void AddTo(JsonTypeInfo type)
    {
        foreach (var member in JsonRoundTripValidator.UnsettableMembersOf(type))
            type.OnSerializing += owner =>
            {
                var value = member.Get!(owner);
                if (member.ShouldSerialize?.Invoke(owner, value) != false) s_written?.Add((member, value));
            };
    }

    /// <exception cref="NotSupportedException">The value would lose data. The message names the member.</exception>
    public static void Write<T>(JsonCodec<T> codec, T value, IBufferWriter<byte> into)
    {
        var message = new CopyingWriter(into);
        var sent = Record(codec, value, message);
        if (sent.All(values => values.All(IsEmpty)) || ReadBack(codec, message.Copy) is not { } arrived) return;
        foreach (var values in sent)
        {
            var copies = arrived[values.Key];
            // A derived value without a discriminator is read back as its base type, which lacks the member.
            if (!copies.Any() && codec.AmbiguousBaseType is not null) continue;
            if (values.Where((one, i) => !IsEmpty(one) && !AreEqual(one, copies.ElementAtOrDefault(i), MaxDepth)).Any())
                throw new NotSupportedException(
                    $"{values.Key.DeclaringType.Name}.{JsonRoundTripValidator.DescribeUnsettable(values.Key)}.");
        }
    }

    /// <summary>
    /// Returns null if the codec cannot read its own message, as with a converter that only writes. Such a message is
    /// meant for readers of another type, and a reader with this codec reports it as undecodable.
    /// </summary>
    private static ILookup<JsonPropertyInfo, object?>? ReadBack<T>(JsonCodec<T> codec, ArrayBufferWriter<byte> message)
    {
        T copy;
        try
        {
            copy = codec.Decode(message.WrittenMemory);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return null;
        }
        return Record(codec, copy, new ArrayBufferWriter<byte>());
    }

    private static ILookup<JsonPropertyInfo, object?> Record<T>(JsonCodec<T> codec, T value, IBufferWriter<byte> into)
    {
        // A getter or a callback of the value may publish another value.
        var outer = s_written;
        var written = s_written = [];
        try
        {
            codec.WriteUnchecked(value, into);
            return written.ToLookup(entry => entry.Member, entry => entry.Value);
        }
        finally
        {
            s_written = outer;
        }
    }

    private static bool IsEmpty(object? value) => value is IEnumerable items && !items.Cast<object?>().Any();

    private static bool AreEqual(object? sent, object? arrived, int depth)
    {
        if (Equals(sent, arrived)) return true;
        if (depth == 0 || sent is null || sent.GetType() != arrived?.GetType()) return false;
        var (ours, theirs) = (PartsOf(sent), PartsOf(arrived));
        return !sent.GetType().IsPrimitive && ours.Count == theirs.Count
            && ours.Zip(theirs).All(pair => AreEqual(pair.First, pair.Second, depth - 1));
    }

    private static List<object?> PartsOf(object value) => value is IEnumerable items
        ? [.. items] : [.. JsonRoundTripValidator.FieldsOf(value.GetType()).Select(field => field.GetValue(value))];

    /// <summary>Keeps a copy of what is written, while the destination still enforces its size limit.</summary>
    private sealed class CopyingWriter(IBufferWriter<byte> destination) : IBufferWriter<byte>
    {
        private Memory<byte> _current;

        public ArrayBufferWriter<byte> Copy { get; } = new();

        public Memory<byte> GetMemory(int sizeHint) => _current = destination.GetMemory(sizeHint);

        public Span<byte> GetSpan(int sizeHint) => GetMemory(sizeHint).Span;

        public void Advance(int count)
        {
            Copy.Write(_current.Span[..count]);
            destination.Advance(count);
        }
    }
}
