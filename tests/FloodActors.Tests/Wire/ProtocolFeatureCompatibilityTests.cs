using FloodActors.Wire;

namespace FloodActors.Tests.Wire;

/// <summary>
/// Checks the encoding of link features, and that they are never sent to a probe, which ends the link on unknown input.
/// </summary>
public sealed class ProtocolFeatureCompatibilityTests
{
    [Fact]
    public void Handshake_feature_bits_match_the_golden_bytes()
    {
        var bytes = new byte[HandshakeExtensions.MaxLength];
        var length = HandshakeExtensions.Write(
            bytes, LinkSamples.Node with { Capabilities = ProtocolCapabilities.Own });
        Assert.Equal("0204FF1DD17F", Convert.ToHexString(bytes.AsSpan(0, length)));
    }

    [Fact]
    public void CaughtUp_record_matches_the_golden_bytes()
    {
        const RecordType type = RecordType.CaughtUp;
        const string hex = "190101";
        Assert.Equal(hex, Convert.ToHexString(Encode(LinkSamples.Control(type, 1))));
        var batch = new ReceivedBatch();
        var reader = new RecordReader(1024, null) { Capabilities = ProtocolCapabilities.Own };
        Assert.Null(reader.Read(Convert.FromHexString(hex), batch));
        Assert.Equal((type, 1), (batch.Entries[0].Type, batch.Count));
        reader = new RecordReader(1024, null);
        Assert.Equal(LinkEnd.ProtocolError, reader.Read(Convert.FromHexString(hex), new ReceivedBatch())?.Cause);
    }

    [Fact]
    public void Probe_is_sent_only_records_that_it_can_read()
    {
        var node = new ScriptedNodeHarness(
            new FloodSettings { Label = "production", Peers = [ScriptedNodeHarness.AddressOf("source").Text] });
        var source = node.Links[0];
        source.Ready(ScriptedNodeHarness.InfoOf("source", 9));
        Assert.Null(node.Hello(ScriptedNodeHarness.InfoOf("probe", 10, ProtocolCapabilities.Probe), 1));
        var probe = node.Links[1];
        probe.Ready(probe.Setup.Peer!);
        probe.AckAll();

        // Make the node forward four kinds of data: a normal message, a message that arrives before its predecessor,
        // that predecessor, and a keyed value.
        source.Receive(new LinkRecord(Message(1)));
        probe.AckAll();
        var missing = new byte[LinkRecord.AnnouncementSize];
        Message(2).Id.WriteTo(missing);
        source.Receive(LinkSamples.Control(RecordType.Offer, missing), new LinkRecord(Message(3)));
        node.Advance(TimeSpan.FromSeconds(1));
        probe.AckAll();
        source.Receive(new LinkRecord(Message(2), RecordType.Answer));
        probe.AckAll();
        var subject = TopicCodecAndKey.Of("t", "text").WithKey("k", removes: false);
        Assert.Null(node.Node.State.SetKey(
            new AppendRequest(PayloadKind.Text, "x"u8.ToArray(), default, null)
            {
                Header = MessageHeader.Create(default, subject),
            },
            node.At, out _));
        source.Receive(LinkSamples.Control(RecordType.CaughtUp, 1));
        node.Advance(TimeSpan.FromSeconds(2));
        probe.AckAll();
        // An explicit connect and a graceful leave also send control records, so cover both.
        node.Connect("probe");
        probe.AckAll();
        node.Node.Leave(new CallResultRecorder<FlushResult>(), node.At);
        probe.AckAll();
        probe.AckAll();

        var sent = probe.Sent.SelectMany(records => records).ToList();
        Assert.True(sent.Count(record => record.Message is not null) >= 4);
        Assert.All(sent, record => Assert.True(IsBasic(Encode(record)[0]), $"{record}"));
    }

    /// <summary>
    /// Peers close the link on an unknown <c>AckReason</c>, so a new value would need a negotiated feature bit, as
    /// a new record type does.
    /// </summary>
    [Fact]
    public void AckReason_values_are_unchanged_since_protocol_version_4() =>
        Assert.Equal([0, 1, 2, 3], Enum.GetValues<AckReason>().Select(reason => (int)reason));

    /// <summary>Returns true if this first byte of a record needs no feature.</summary>
    private static bool IsBasic(byte type) =>
        type is >= 16 and <= 21 || ((type & 0x1F) is >= 1 and <= 4 && (type & 0x60) != 0x60);

    private static byte[] Encode(LinkRecord record) =>
        new RecordWriter(sequenceIds: false).Frames([record]).First().Records().ToArray();

    private static FloodMessage Message(ulong number) =>
        LinkSamples.Message(new[] { (byte)number }, new MessageId(77, number));
}
