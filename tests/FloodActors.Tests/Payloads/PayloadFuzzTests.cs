using System.Text;
using FloodActors.Payloads;
using FloodActors.Tests.Wire;
using Xunit.Abstractions;

namespace FloodActors.Tests.Payloads;

/// <summary>
/// Fuzzes the payload decoders. Each decoder must return a value or throw <see cref="UndecodablePayloadException"/>,
/// with allocations bounded by the input size.
/// </summary>
[Trait("Tier", "Integration")]
public class PayloadFuzzTests(ITestOutputHelper output)
{
    private const int Inputs = 30_000;
    private const int MaxRandomLength = 64;

    /// <summary>
    /// A fixed allowance in bytes for an exception and its stack trace, on top of the per-byte limit.
    /// </summary>
    private const int FreeAllocation = 128 * 1024;

    private const int AllocationPerByte = 100;

    private static readonly PayloadCodec Codec = new(new PayloadOptions(
        ContentHash.XxHash128, 1 << 20, 64, [
            typeof(Order), typeof(SampleOrderLine), typeof(ModelWithManyCollections), typeof(Coordinate),
            typeof(Circle), typeof(Drawing),
            typeof(LinkedListModel), typeof(ModelWithObjectMember)]));

    private static readonly byte[][] JsonSamples =
    [
        .. new[]
        {
            """{"a":[1,2.5,-0.001,1e21],"b":{"c":null,"d":true},"e":"text \"quoted\" \u001f é 😂"}""",
            "[[[[]]],{},[{}]]", "-123456789.5e-7", "\"a string\\u0041\"",
            """{"z":1,"y":{"x":2,"w":[]},"\u20ac":3}""", "9007199254740993", "[\"\\ud83d\\ude00\"]",
        }.Select(Encoding.UTF8.GetBytes),
    ];

    private static readonly byte[][] ObjectSamples =
    [
        .. new object[]
        {
            SamplePayloadObjects.Order(), SamplePayloadObjects.Mutable(),
            new Drawing([new Circle(1)], new ModelWithObjectMember("x")),
            new LinkedListModel(1, new LinkedListModel(2, null)), new SampleOrderLine("tea", 1, 2m),
        }.Select(value => Codec.TryEncode(FloodPayload.Object(value), out var encoded, out var why)
            ? encoded.Body.ToArray()
            : throw new InvalidOperationException(why.Message)),
    ];

    [Fact]
    public void Canonicalizing_arbitrary_bytes_returns_a_canonical_form_or_an_error()
        => Fuzz(JsonSamples, bytes =>
        {
            var good = CanonicalJson.TryCanonicalize(bytes, 64, out var body, out var isText, out var error);
            Assert.Equal(good, error is null);
            if (good && !isText)
                Assert.True(CanonicalJson.IsCanonical(body, 64, out _));
            return good;
        });

    [Fact]
    public void Decoding_arbitrary_bytes_as_JSON_succeeds_or_throws_UndecodablePayloadException()
        => Fuzz(JsonSamples, bytes => Decodes(() => Codec.DecodeJson(bytes).ValueKind));

    [Fact]
    public void Decoding_arbitrary_bytes_as_text_succeeds_or_throws_UndecodablePayloadException()
        => Fuzz(JsonSamples, bytes => Decodes(() => Codec.DecodeText(bytes)));

    [Fact]
    public void Decoding_arbitrary_bytes_as_an_object_succeeds_or_throws_UndecodablePayloadException()
        => Fuzz(ObjectSamples, bytes => Decodes(() => Codec.DecodeObject(bytes)));

    private static bool Decodes<T>(Func<T> decode)
    {
        try
        {
            Assert.NotNull(decode());
            return true;
        }
        catch (UndecodablePayloadException exception)
        {
            Assert.InRange(exception.Message.Length, 1, 10_000);
            return false;
        }
    }

    private void Fuzz(byte[][] samples, Func<byte[], bool> decode)
    {
        var random = new FuzzInputGenerator(output);
        var good = 0;
        var peak = 0L;
        foreach (var sample in samples)
            decode(sample);
        for (var i = 0; i < Inputs; i++)
        {
            var bytes = i % 4 == 0 ? random.Bytes(MaxRandomLength) : random.Mutated(samples);
            var before = GC.GetAllocatedBytesForCurrentThread();
            try
            {
                good += decode(bytes) ? 1 : 0;
            }
            catch (Exception exception)
            {
                Assert.Fail($"Input {i}, {Convert.ToHexString(bytes)}: {exception}");
            }

            var allocated = GC.GetAllocatedBytesForCurrentThread() - before;
            peak = Math.Max(peak, allocated);
            Assert.True(
                allocated <= FreeAllocation + (AllocationPerByte * (long)bytes.Length),
                $"Input {i}, {Convert.ToHexString(bytes)}: {allocated} bytes allocated");
        }

        output.WriteLine($"{Inputs} inputs, {good} decoded, at most {peak} bytes allocated for one.");
    }
}
