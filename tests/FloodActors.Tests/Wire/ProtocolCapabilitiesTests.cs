using System.Numerics;
using FloodActors.Wire;

namespace FloodActors.Tests.Wire;

/// <summary>Nodes of different builds use only the protocol features that both support.</summary>
public sealed class ProtocolCapabilitiesTests
{
    private const RecordType UnknownRecordType = (RecordType)63;

    [Fact]
    public void Shared_capabilities_are_the_intersection_of_both_ends()
    {
        var newer = new ProtocolCapabilities(6, (LinkFeatures)0b0111);
        var other = new ProtocolCapabilities(5, (LinkFeatures)0b1110);
        Assert.Equal(new ProtocolCapabilities(5, (LinkFeatures)0b0110), newer.SharedWith(other));
        Assert.Equal(newer.SharedWith(other), other.SharedWith(newer));
        Assert.Equal(ProtocolCapabilities.None, newer.SharedWith(ProtocolCapabilities.None));
        Assert.True(newer.Has((LinkFeatures)0b0011));
        Assert.False(newer.Has((LinkFeatures)0b1001));
    }

    [Fact]
    public void Peer_without_features_supports_only_the_basic_record_types()
    {
        foreach (var type in Enum.GetValues<RecordType>())
            Assert.Equal(type <= RecordType.Early, ProtocolCapabilities.None.Supports(type));
    }

    [Fact]
    public void Current_build_supports_every_defined_record_type()
    {
        Assert.All(
            Enum.GetValues<RecordType>(), type => Assert.True(ProtocolCapabilities.Own.Supports(type), $"{type}"));
        Assert.False(ProtocolCapabilities.Own.Supports(UnknownRecordType));
    }

    [Fact]
    public void Each_feature_has_a_distinct_bit()
    {
        var bits = Enum.GetValues<LinkFeatures>().Where(feature => feature != LinkFeatures.None).ToList();
        Assert.All(bits, feature => Assert.Equal(1, BitOperations.PopCount((ulong)feature)));
        Assert.Equal(bits.Count, bits.Distinct().Count());
    }

    [Fact]
    public void Unsupported_record_type_is_a_protocol_error_both_on_the_wire_and_in_process()
    {
        var reader = new RecordReader(1024, null);
        Assert.Equal(
            LinkEnd.ProtocolError, reader.Read(new byte[] { (byte)UnknownRecordType, 0 }, new ReceivedBatch())?.Cause);
        Assert.Equal(
            LinkEnd.ProtocolError, reader.Read([LinkSamples.Control(UnknownRecordType)], new ReceivedBatch())?.Cause);
    }
}
