using FloodActors.Payloads;
using FloodActors.Wire;

namespace FloodActors.Tests.Wire;

/// <summary>
/// Tests the encoding of <see cref="LinkFeatures.Progress"/>, the protocol feature that carries per-publisher sequence
/// numbers so that nodes can detect lost messages.
/// </summary>
public sealed class ReplicationProgressCodecTests
{
    private static readonly PayloadCodec Payloads = new(new PayloadOptions(ContentHash.XxHash128, 1 << 20, 64, []));
    private static readonly Origin Author = new(1, "a", "");

    [Theory]
    [InlineData(false), InlineData(true)]
    public void Progress_tracking_adds_no_bytes_to_consecutively_numbered_recent_messages(bool sequenceIds)
    {
        LinkRecord[] records = [.. Enumerable.Range(1, 100).Select(number => Message(number, ageMs: number % 16))];
        Assert.Equal(Write(records, sequenceIds, hasFeature: false), Write(records, sequenceIds, hasFeature: true));
    }

    [Theory]
    [InlineData(false, "0B01000000000000000001016100200A00 03010100 0B0101000600 4B0101050200")]
    [InlineData(true, "0B010000000000000000010161000A2000 0301010200 0B0101060000 4B0101020500")]
    public void Encoded_jumps_in_sequence_number_or_message_age_match_the_golden_bytes(bool sequenceIds, string hex)
    {
        LinkRecord[] records =
            [Message(5, 40), Message(6, 33), Message(9, 0), Message(10, 5) with { Type = RecordType.Answer }];
        var bytes = Write(records, sequenceIds, hasFeature: true);
        Assert.Equal(hex.Replace(" ", "", StringComparison.Ordinal), Convert.ToHexString(bytes));

        var batch = new ReceivedBatch();
        Assert.Null(Reader(sequenceIds, ProtocolCapabilities.Own).Read(bytes, batch));
        Assert.Equal(
            [(5, 68), (6, 68), (9, 100), (10, 95)],
            batch.Span.ToArray().Select(entry => (entry.Number, entry.PublishedAtMs(uptimeMs: 100))));
        Assert.NotNull(Reader(sequenceIds, ProtocolCapabilities.None).Read(bytes, new ReceivedBatch()));
    }

    [Fact]
    public void Progress_record_matches_the_golden_bytes_and_is_refused_if_truncated()
    {
        var body = new VersionVectorProgressRecord(
            ProgressRecordFlags.Initial, Gone: 3, [new VersionVectorEntry(7, 300, 5)]).ToBytes();
        Assert.Equal("02030000000000000007AC0205", Convert.ToHexString(body));
        Assert.Equal([new VersionVectorEntry(7, 300, 5)], VersionVectorProgressRecord.Read(body)!.Entries);

        var bytes = Write([new LinkRecord(RecordType.Progress, null, body.AsMemory(..^1))], true, hasFeature: true);
        Assert.Equal(
            LinkEnd.ProtocolError, Reader(true, ProtocolCapabilities.Own).Read(bytes, new ReceivedBatch())?.Cause);
    }

    [Fact]
    public void Largest_version_vector_fits_in_one_record()
    {
        var entry = new VersionVectorEntry(ulong.MaxValue, VersionVectorProgressRecord.MaxValue, int.MaxValue);
        var record = new VersionVectorProgressRecord(
            default, long.MaxValue, [.. Enumerable.Repeat(entry, VersionVectorProgressRecord.MaxEntries)]);
        Assert.InRange(record.ToBytes().Length, 1, RecordReader.MaxControl);
    }

    private static LinkRecord Message(int number, int ageMs) => new(
        new FloodMessage(new MessageId(1, (ulong)number), PayloadKind.Bytes, default, Author, 0, 0, null, 0, null)
        {
            Number = number,
        })
    { AgeMs = ageMs };

    private static byte[] Write(LinkRecord[] records, bool sequenceIds, bool hasFeature) =>
        new RecordWriter(sequenceIds) { WritesProgress = hasFeature }.Frames(records).Single().Records().ToArray();

    private static RecordReader Reader(bool sequenceIds, ProtocolCapabilities capabilities) =>
        new(1 << 20, sequenceIds ? null : Payloads.ContentId) { Capabilities = capabilities };
}
