using FloodActors.Storage;
using FloodActors.Wire;

namespace FloodActors.Tests.Wire;

public sealed class HeaderExtensionTests
{
    private static readonly TopicCodecAndKey Subject = TopicCodecAndKey.Of("t", "text");

    [Fact]
    public void Extension_that_is_not_negotiated_or_malformed_ends_the_link()
    {
        var (valid, own) = (HeaderWith(1000), ProtocolCapabilities.Own);
        var extension = MessageHeader.OverflowOf(valid);
        var keyed = MessageHeader.Create(default, Subject.WithKey("k", removes: false));
        MessageHeader.SetVersion(keyed, 1);
        var alone = new LinkRecord(RecordType.HeaderExtension, null, extension);

        Assert.Null(Read(own, Record(valid)));
        Assert.All(
            [
                Read(ProtocolCapabilities.None, Record(valid)),
                Read(own, Record(valid[..^1])),
                Read(own, Record([.. valid, MessageHeader.PaddingTag, 1, 1])),
                Read(own, Record([.. keyed, .. extension.Span])),
                Read(own, Record([.. valid, .. Enumerable.Repeat(extension, 40).SelectMany(part => part.ToArray())])),
                Read(own, alone, alone),
                Read(own, alone, Record(null)),
            ],
            cause => Assert.Equal(LinkEnd.ProtocolError, cause));
    }

    [Fact]
    public void Stored_extensions_are_outside_the_records_and_their_damage_is_reported()
    {
        byte[]?[] headers = [null, HeaderWith(8000), HeaderWith(10), HeaderWith(260), HeaderWith(500), null];
        var writer = new MessageGroupWriter();
        writer.Begin(0);
        foreach (var header in headers) writer.Add(Record(header).Message!);
        var (records, blob) = (writer.Finish().ToArray(), writer.EncodeNumbers().ToArray());
        List<byte[]?> ReadWith(byte[] numbers)
        {
            var reader = new MessageGroupReader(0, writer.Ids, records, numbers: numbers);
            List<byte[]?> read = [];
            while (reader.Next()) read.Add(reader.ToMessage(null).Header);
            return read;
        }

        Assert.Equal(headers, ReadWith(blob));
        Assert.All(ReadWith([]), header => Assert.InRange(header?.Length ?? 0, 0, MessageHeader.MaxLength));
        blob[blob.Length / 2] ^= 1;
        Assert.Throws<StoreIOException>(() => ReadWith(blob));
    }

    private static byte[] HeaderWith(int bytes) =>
        MessageHeader.WithHeaders(Subject.Header(false), new Dictionary<string, string> { ["n"] = new('x', bytes) })!;

    private static LinkRecord Record(byte[]? header) => new(
        new FloodMessage(new MessageId(1, 1), PayloadKind.Text, new byte[1], LinkSamples.Author, 0, 1, null, 0, null)
            .WithHeader(header));

    private static LinkEnd? Read(ProtocolCapabilities capabilities, params LinkRecord[] records)
    {
        var writer = new RecordWriter(sequenceIds: true);
        writer.Begin(60_000);
        Assert.All(records, record => Assert.True(writer.Write(record)));
        var frame = writer.ToFrame(1, 1, default, true);
        return new RecordReader(1024, null) { Capabilities = capabilities }
            .Read(frame.Bytes.AsMemory(frame.Start, frame.Size), new ReceivedBatch())?.Cause;
    }
}
