using System.Diagnostics;

namespace FloodActors.Tests.Wire;

public sealed class CodecVariantHeaderTests
{
    [Fact]
    public void Largest_subject_with_a_variant_and_a_trace_leaves_room_for_the_fields_of_relays()
    {
        const byte originalAuthorTag = 11; // see MessageHeader.RelayFieldsBytes
        var subject = TopicCodecAndKey.Of(new string('t', 128), new string('c', 32), CodecVariant.Other)
            .WithKey(new string('k', 128), TimeSpan.FromDays(1));
        var trace = new ActivityContext(ActivityTraceId.CreateRandom(), ActivitySpanId.CreateRandom(), default);

        var header = MessageHeader.With(MessageHeader.Create(trace, subject), MessageHeader.AgeTag, new byte[9]);
        header = MessageHeader.With(header, originalAuthorTag, new byte[8]);

        Assert.InRange(header.Length, 1, 384);
        Assert.Equal(8, MessageHeader.Field(header, originalAuthorTag).Length);
        Assert.Equal(CodecVariant.Other, TopicCodecAndKey.VariantOf(header));
    }
}
