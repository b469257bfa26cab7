using FloodActors.Nodes;
using FloodActors.Payloads;
using FloodActors.Wire;
using Xunit.Abstractions;

namespace FloodActors.Tests.Wire;

/// <summary>
/// Fuzzes the link decoders. For any input they must return a message or an error, never throw, and allocate only in
/// proportion to the input.
/// </summary>
public class LinkFuzzTests(ITestOutputHelper output)
{
    private const int Inputs = 10_000;
    private const int MaxRandomLength = 96;
    private const int MaxMessage = 1 << 20;
    private const int FreeAllocation = 32 * 1024;

    /// <summary>
    /// The allowed allocation per input byte. At worst, a 3-byte record decodes to a 56-byte entry in an array that
    /// grows by doubling.
    /// </summary>
    private const int AllocationPerByte = 100;

    private static readonly PayloadCodec Payloads = new(new PayloadOptions(ContentHash.XxHash128, MaxMessage, 64, []));

    public static TheoryData<string> Manifests { get; } = [.. LinkSamples.Golden.Keys];

    [Theory]
    [MemberData(nameof(Manifests))]
    public void Arbitrary_bytes_decode_to_a_link_message_or_malformed(string manifest)
    {
        // Splice different message types too, because bytes that are valid in one are invalid in another.
        byte[][] samples = [
            LinkSamples.Bytes(manifest), LinkSamples.Bytes(manifest),
            .. LinkSamples.Golden.Keys.Select(LinkSamples.Bytes)];
        Fuzz(samples, (bytes, _) => LinkSamples.Decode(manifest, bytes) switch
        {
            MalformedLinkMessage malformed =>
                malformed.Reason.Length is > 0 and < 200
                    ? false
                    : throw new InvalidOperationException("The error reason is empty or too long."),
            Hello { Node: { } node } => Plausible(node.NodeName, node.Address),
            Welcome { Node: { } node } =>
                Plausible(node.NodeName, node.Address) && node.Window > 0 && node.MaxMessageSize > 0,
            Refused refused => Plausible(refused.Reason),
            Bye bye => Plausible(bye.Reason),
            Frame frame => frame.Seq >= 0 && frame.Start + frame.Size == bytes.Length,
            _ => true,
        });
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void Arbitrary_bytes_decode_to_records_or_an_error(bool sequenceIds)
    {
        var samples = RecordSamples(sequenceIds);
        Fuzz(samples, (bytes, random) =>
        {
            var reader = new RecordReader(MaxMessage, sequenceIds ? null : Payloads.ContentId);
            var batch = new ReceivedBatch();
            // Split the input into frames at random offsets, including offsets inside a record header.
            for (var at = 0; at < bytes.Length;)
            {
                var length = Math.Min(bytes.Length - at, random.Next(4) == 0 ? 1 + random.Next(20) : bytes.Length);
                var problem = reader.Read(bytes.AsMemory(at, length), batch);
                if (problem is not null)
                    return problem.Reason.Length is > 0 and < 200
                        ? false
                        : throw new InvalidOperationException("The error reason is empty or too long.");
                at += length;
            }
            foreach (var entry in batch.Span)
                if (entry.Body.Length > MaxMessage || entry.Hops < 0
                    || (entry.IsAnnouncement && entry.Body.Length % LinkRecord.AnnouncementSize != 0))
                    throw new InvalidOperationException($"The decoded record {entry} is invalid.");
            return true;
        });
    }

    [Fact]
    public void Mutated_addressed_and_key_digest_records_are_refused_or_decode_to_what_was_sent()
    {
        LinkRecord[] records =
        [
            new(RecordType.Addressed, null, new AddressedRecord(1, [1, 2], "a", "body"u8.ToArray()).Encode()),
            new(RecordType.Addressed, null, new AddressedRecord(2, [1, 2, 3, 4], "", default).Encode()),
            new AddressedDeadline(9, 5, true).ToRecord(new AddressedRecord(1, [1, 2, 3], "a", default).Encode()),
            new KeyDigestRecord(IsRequest: true, 100, []).ToRecord(),
            new KeyDigestRecord(IsRequest: false, 16, [1, 2]).ToRecord(),
            new(RecordType.ValueRoutes, null, new byte[2 * LinkRecord.ValueRouteSize]),
        ];
        byte[][] samples =
            [.. records.Select(record => new RecordWriter(false).Frames([record]).Single().Records().ToArray())];
        Fuzz(samples, (bytes, _) =>
        {
            var reader = new RecordReader(MaxMessage, Payloads.ContentId) { Capabilities = ProtocolCapabilities.Own };
            var batch = new ReceivedBatch();
            if (reader.Read(bytes, batch) is not null) return false;
            foreach (var entry in batch.Span)
            {
                if (entry.Type == RecordType.KeyDigest)
                    Assert.Equal(entry.Body, KeyDigestRecord.Read(entry.Body.Span).ToRecord().Control);
                if (entry.Type is not (RecordType.Addressed or RecordType.AddressedWithDeadline)) continue;
                var offset = entry.Type == RecordType.Addressed ? 0 : AddressedDeadline.Size;
                var message = AddressedRecord.Read(entry.Body.Span[offset..]);
                Assert.InRange(message.Hop, 1, Math.Min(message.Path.Length - 1, AddressedRecord.MaxHops));
                Assert.True(entry.Body.Span.EndsWith(message.Body.Span));
            }
            return true;
        });
    }

    private static byte[][] RecordSamples(bool sequenceIds)
    {
        var random = new Random(5);
        return Enumerable.Range(0, 20).Select(i =>
        {
            List<LinkRecord> records = [];
            for (var n = random.Next(6); n >= 0; n--)
            {
                records.Add(random.Next(5) switch
                {
                    2 => LinkSamples.Control(RecordType.Prune, new byte[8 * random.Next(3)]),
                    0 => LinkSamples.Control(RecordType.Ids, new byte[LinkRecord.AnnouncementSize * random.Next(4)]),
                    1 => LinkSamples.Control(RecordType.Want, new byte[16 * random.Next(4)]),
                    _ =>
                        new LinkRecord(LinkSamples.Message(
                            new byte[random.Next(40)], new MessageId((ulong)random.Next(3), (ulong)random.Next()),
                            PayloadKind.Text, random.Next(300))),
                });
            }
            return new RecordWriter(sequenceIds).Frames(records).Single().Records().ToArray();
        }).ToArray();
    }

    private static bool Plausible(params string[] texts) =>
        texts.All(t => t.Length <= 1024 && !t.Any(char.IsControl))
            ? true
            : throw new InvalidOperationException("Decoded text is too long or has control characters.");

    private void Fuzz(byte[][] samples, Func<byte[], FuzzInputGenerator, bool> decode)
    {
        var random = new FuzzInputGenerator(output);
        var good = 0;
        var peakBytes = 0L;
        foreach (var sample in samples) decode(sample, random);
        for (var i = 0; i < Inputs; i++)
        {
            var bytes = (i % 4) switch
            {
                0 => random.Bytes(MaxRandomLength),
                1 => random.Spliced(samples),
                _ => random.Mutated(samples),
            };
            var before = GC.GetAllocatedBytesForCurrentThread();
            try
            {
                good += decode(bytes, random) ? 1 : 0;
            }
            catch (Exception exception)
            {
                Assert.Fail($"Input {i}, {Convert.ToHexString(bytes)}: {exception}");
            }
            var allocated = GC.GetAllocatedBytesForCurrentThread() - before;
            peakBytes = Math.Max(peakBytes, allocated);
            Assert.True(
                allocated <= FreeAllocation + (AllocationPerByte * (long)bytes.Length),
                $"Input {i}, {Convert.ToHexString(bytes)}: {allocated} bytes allocated");
        }
        output.WriteLine($"{Inputs} inputs, {good} decoded, at most {peakBytes} bytes allocated for one.");
    }
}
