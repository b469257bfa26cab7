using FloodActors.Links;
using FloodActors.Peers;
using FloodActors.Wire;

namespace FloodActors.Tests.Wire;

/// <summary>
/// Checks the encoding of optional link features, and that they are never sent to a version 4 peer, which ends the link
/// on unknown input.
/// </summary>
public sealed class ProtocolFeatureCompatibilityTests
{
    /// <summary>Test cases: each optional protocol feature alone, and all features of this build together.</summary>
    public static TheoryData<ulong> Features =>
        [.. Enum.GetValues<LinkFeatures>().Append(ProtocolCapabilities.Own.Features)
            .Select(features => (ulong)features)];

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

    [Theory]
    [MemberData(nameof(Features))]
    public void Peer_on_protocol_version_4_is_sent_only_records_that_it_can_read(ulong features)
    {
        var capabilities = new ProtocolCapabilities(LinkMessage.Version, (LinkFeatures)features);
        var node = new ScriptedNodeHarness(
            new FloodSettings { Label = "production", Peers = [ScriptedNodeHarness.AddressOf("source").Text] },
            capabilities);
        var source = node.Links[0];
        source.Ready(ScriptedNodeHarness.InfoOf("source", 9));
        Assert.Null(node.Hello(ScriptedNodeHarness.InfoOf("old", 10, ProtocolCapabilities.Version4), 1));
        var old = node.Links[1];
        old.Ready(old.Setup.Peer!);
        old.AckAll();

        // Make the node forward four kinds of data: a normal message, a message that arrives before its predecessor,
        // that predecessor, and a keyed value.
        source.Receive(new LinkRecord(Message(1)));
        old.AckAll();
        var missing = new byte[LinkRecord.AnnouncementSize];
        Message(2).Id.WriteTo(missing);
        source.Receive(LinkSamples.Control(RecordType.Offer, missing), new LinkRecord(Message(3)));
        node.Advance(TimeSpan.FromSeconds(1));
        old.AckAll();
        source.Receive(new LinkRecord(Message(2), RecordType.Answer));
        old.AckAll();
        var subject = TopicCodecAndKey.Of("t", "text").WithKey("k", removes: false);
        Assert.Null(node.Node.State.SetKey(
            new AppendRequest(PayloadKind.Text, "x"u8.ToArray(), default, null)
            {
                Header = MessageHeader.Create(default, subject),
            },
            node.At, out _));
        if (capabilities.Has(LinkFeatures.CaughtUp)) source.Receive(LinkSamples.Control(RecordType.CaughtUp, 1));
        node.Advance(TimeSpan.FromSeconds(2));
        old.AckAll();
        // An explicit connect and a graceful leave also send control records, so cover both.
        node.Connect("old");
        old.AckAll();
        node.Node.Leave(new CallResultRecorder<FlushResult>(), node.At);
        old.AckAll();
        old.AckAll();

        var sent = old.Sent.SelectMany(records => records).ToList();
        Assert.True(sent.Count(record => record.Message is not null) >= 4);
        Assert.All(sent, record => Assert.True(IsOfVersion4(Encode(record)[0]), $"{record}"));
    }

    [Fact]
    public void Peer_on_protocol_version_4_is_sent_only_close_reasons_that_it_supports()
    {
        var self = LinkSamples.Node with { Capabilities = ProtocolCapabilities.Own };
        foreach (var cause in Enum.GetValues<LinkEnd>())
        {
            var output = new SentLinkMessageRecorder();
            var setup = new LinkSetup(new FloodSettings(), 1, self, null, new ReassemblyBudget(1 << 20))
            {
                Peer = LinkSamples.Node,
                PeerSession = 2,
            };
            new LinkState(setup, output).End(cause, "words");
            var refused = Assert.IsType<Refused>(Assert.Single(output.Sent));
            Assert.InRange((int)refused.Cause, 1, 18);
            Assert.Equal("words", refused.Reason);
        }
    }

    /// <summary>
    /// Old peers close the link on an unknown <c>AckReason</c>, so a new value would need a negotiated feature bit, as
    /// a new record type does.
    /// </summary>
    [Fact]
    public void AckReason_values_are_unchanged_since_protocol_version_4() =>
        Assert.Equal([0, 1, 2, 3], Enum.GetValues<AckReason>().Select(reason => (int)reason));

    /// <summary>
    /// Returns true if a node on protocol version 4 (commit 3ade1ac) accepts this first byte of a record.
    /// </summary>
    private static bool IsOfVersion4(byte type) =>
        type is >= 16 and <= 21 || ((type & 0x1F) is >= 1 and <= 4 && (type & 0x60) != 0x60);

    private static byte[] Encode(LinkRecord record) =>
        new RecordWriter(sequenceIds: false).Frames([record]).First().Records().ToArray();

    private static FloodMessage Message(ulong number) =>
        LinkSamples.Message(new[] { (byte)number }, new MessageId(77, number));

    private sealed class SentLinkMessageRecorder : ILinkOutput
    {
        public List<LinkMessage> Sent { get; } = [];

        public void Send(LinkMessage message) => Sent.Add(message);

        public void Admit(NodeHandshakeInfo peer)
        {
        }

        public void Deliver(ReceivedBatch batch)
        {
        }

        public void RequestRecords(int room, long acked)
        {
        }

        public void Acked(long acked)
        {
        }

        public void ReportUnreachable()
        {
        }

        public void WakeAt(long time)
        {
        }

        public ulong Random() => 1;

        public ReceivedBatch CreateBatch() => new();

        public void Ended(LinkEnd cause, string reason)
        {
        }
    }
}
