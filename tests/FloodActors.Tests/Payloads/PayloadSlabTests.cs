using System.Runtime.InteropServices;
using FloodActors.Payloads;

namespace FloodActors.Tests.Payloads;

public sealed class PayloadSlabTests
{
    [Theory, InlineData(true), InlineData(false)]
    public void Bodies_of_mixed_sizes_stay_intact_and_keep_bounded_memory_alive(bool usesSlabs)
    {
        var options = new PayloadOptions(ContentHash.XxHash128, 1 << 20, 64, []) { UsesSlabs = usesSlabs };
        var (codec, random) = (new PayloadCodec(options), new Random(1));
        var values = Enumerable.Range(0, 4200).Select(size => random.GetItems("abcdef"u8, size)).ToArray();
        random.Shuffle(values);

        var bodies = Array.ConvertAll(values, value => BodyOf(codec, value));

        foreach (var (value, body) in values.Zip(bodies))
        {
            Assert.True(body.AsSpan(..^PayloadPadding.Count).SequenceEqual(value));
            Assert.Equal(usesSlabs && body.Count <= 4096, body.Count < body.Array!.Length);
            Assert.InRange(body.Array.Length, body.Count, Math.Max(8192, 16 * body.Count));
        }
    }

    private static ArraySegment<byte> BodyOf(PayloadCodec codec, byte[] value)
    {
        var encoded = new EncodedPayload(PayloadKind.Text, value);
        TopicCodecAndKey? subject = null;
        Assert.True(codec.TryMakeUnique(nonce: 1, ref encoded, ref subject, out _, out _));
        Assert.True(MemoryMarshal.TryGetArray(encoded.Body, out var body));
        return body;
    }
}
