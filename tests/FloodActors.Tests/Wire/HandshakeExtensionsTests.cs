using FloodActors.Wire;

namespace FloodActors.Tests.Wire;

/// <summary>
/// The extension fields at the end of a handshake. Version 4 skips them, and every later version must read these bytes.
/// </summary>
public sealed class HandshakeExtensionsTests
{
    private static readonly ProtocolCapabilities Later = new(5, (LinkFeatures)0x8103);

    public static TheoryData<string> Manifests { get; } = ["H", "W"];

    [Theory]
    [MemberData(nameof(Manifests))]
    public void Node_without_extensions_sends_the_version_4_handshake(string manifest)
    {
        Assert.Equal(ProtocolCapabilities.None, LinkSamples.Node.Capabilities);
        Assert.Equal(Golden(manifest), Convert.ToHexString(Encode(manifest, ProtocolCapabilities.None)));
        Assert.Equal(ProtocolCapabilities.None, DecodeCapabilities(manifest, ""));
    }

    [Theory]
    [MemberData(nameof(Manifests))]
    public void Version_and_feature_fields_match_the_golden_bytes(string manifest)
    {
        const string extensionHex = "01 01 05  02 02 03 81";
        Assert.Equal(Golden(manifest) + Plain(extensionHex), Convert.ToHexString(Encode(manifest, Later)));
        Assert.Equal(Later, DecodeCapabilities(manifest, extensionHex));
    }

    [Fact]
    public void Label_field_matches_the_golden_bytes()
    {
        const string extensionHex = "03 05 63 61 66 C3 A9";
        var node = LinkSamples.Node with { Label = "café" };
        var hello = LinkCodec.Encode(new Hello(LinkSamples.Session, LinkMessage.Version, node));
        Assert.Equal(Golden("H") + Plain(extensionHex), Convert.ToHexString(hello));
        Assert.Equal("café", Assert.IsType<Hello>(Decode("H", extensionHex)).Node.Label);
        Assert.IsType<MalformedLinkMessage>(Decode("H", "03 02 61 0A")); // a line break would allow log injection
    }

    [Fact]
    public void Log_id_and_deleted_count_fields_match_the_golden_bytes()
    {
        const string extensionHex = "04 08 01 02 03 04 05 06 07 08  05 08 00 00 00 00 00 00 01 02";
        var node = LinkSamples.Node with { Log = 0x0102030405060708, Deleted = 0x102 };
        var hello = LinkCodec.Encode(new Hello(LinkSamples.Session, LinkMessage.Version, node));
        Assert.Equal(Golden("H") + Plain(extensionHex), Convert.ToHexString(hello));
        var read = Assert.IsType<Hello>(Decode("H", extensionHex)).Node;
        Assert.Equal((node.Log, node.Deleted), (read.Log, read.Deleted));
    }

    [Fact]
    public void Field_for_the_version_of_dropped_tombstones_matches_the_golden_bytes()
    {
        const string extensionHex = "06 08 00 00 00 00 00 00 01 02";
        var node = LinkSamples.Node with { DroppedTombstoneVersion = 0x102 };
        var hello = new Hello(LinkSamples.Session, LinkMessage.Version, node);
        Assert.Equal(Golden("H") + Plain(extensionHex), Convert.ToHexString(LinkCodec.Encode(hello)));
        Assert.Equal(0x102, Assert.IsType<Hello>(Decode("H", extensionHex)).Node.DroppedTombstoneVersion);
    }

    [Theory]
    [InlineData("C8 02 00 00  01 01 05  02 02 03 81  C9 00")] // unknown fields
    [InlineData("01 03 05 01 02  02 09 03 81 00 00 00 00 00 00 FF")] // extra bytes in known fields
    public void Unknown_fields_and_extra_bytes_are_skipped(string extensionHex)
    {
        Assert.Equal(Later, DecodeCapabilities("H", extensionHex));
        Assert.Equal(Later, DecodeCapabilities("W", extensionHex));
    }

    [Theory]
    [InlineData("02")] // without a length
    [InlineData("02 02 03")] // cut off
    [InlineData("C8 01")] // unknown and truncated
    [InlineData("01 00")] // no version
    [InlineData("01 01 03")] // a version that has no extension
    public void Truncated_or_invalid_field_makes_the_handshake_malformed(string extensionHex)
    {
        Assert.Equal("a damaged Hello", Assert.IsType<MalformedLinkMessage>(Decode("H", extensionHex)).Reason);
        Assert.Equal("a damaged Welcome", Assert.IsType<MalformedLinkMessage>(Decode("W", extensionHex)).Reason);
    }

    [Fact]
    public void Extensions_larger_than_one_kibibyte_are_malformed()
    {
        var full = string.Concat(Enumerable.Repeat("C8 FE " + new string('0', 508), 4));
        Assert.Equal(ProtocolCapabilities.None, DecodeCapabilities("H", full));
        Assert.IsType<MalformedLinkMessage>(Decode("H", full + "C8 00"));
    }

    private static byte[] Encode(string manifest, ProtocolCapabilities capabilities)
    {
        var node = LinkSamples.Node with { Capabilities = capabilities };
        return manifest == "H"
            ? LinkCodec.Encode(new Hello(LinkSamples.Session, LinkMessage.Version, node))
            : LinkCodec.Encode(new Welcome(LinkSamples.Session, LinkSamples.OwnSession, node));
    }

    private static ProtocolCapabilities DecodeCapabilities(string manifest, string extensionHex)
    {
        var node = Decode(manifest, extensionHex) switch
        {
            Hello hello => hello.Node,
            Welcome welcome => welcome.Node,
            _ => null,
        };
        Assert.NotNull(node);
        Assert.Equal(LinkSamples.Node, node with { Capabilities = ProtocolCapabilities.None });
        return node.Capabilities;
    }

    private static LinkMessage Decode(string manifest, string extensionHex) =>
        LinkSamples.Decode(manifest, Convert.FromHexString(Golden(manifest) + Plain(extensionHex)));

    private static string Golden(string manifest) => Plain(LinkSamples.Golden[manifest]);

    private static string Plain(string hex) => hex.Replace(" ", "", StringComparison.Ordinal);
}
