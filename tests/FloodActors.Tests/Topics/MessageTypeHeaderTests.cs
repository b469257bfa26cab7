using System.Diagnostics;

namespace FloodActors.Tests.Topics;

/// <summary>Tests the header field that records a message's type.</summary>
public sealed class MessageTypeHeaderTests
{
    private static readonly MessageTypeName LongName = new(new('C', 60), [new('d', 60)], IsListed: true);

    [Fact]
    public void Field_keeps_its_format()
    {
        Assert.Equal("\u0001Paid\0paid"u8.ToArray(), new MessageTypeName("Paid", ["paid"], IsListed: true).Encode());
        Assert.Equal("#78BA42B48C", MessageTypeName.Abbreviate("paid"));
    }

    [Theory, InlineData(20, false), InlineData(240, true)]
    public void Type_is_abbreviated_only_if_the_trace_state_needs_its_room(int length, bool isAbbreviated)
    {
        var state = "a=".PadRight(length, 's');
        var trace = new ActivityContext(ActivityTraceId.CreateRandom(), ActivitySpanId.CreateRandom(), default, state);

        var header = MessageHeader.Create(trace, TopicCodecAndKey.Of("t", "json").WithType(LongName.Encode()));

        Assert.Equal((state, NameIf(isAbbreviated)), (MessageHeader.TraceOf(header)?.TraceState, NameIn(header)));
    }

    [Theory, InlineData(20, false), InlineData(200, true)]
    public void Type_of_a_keyed_value_is_abbreviated_only_if_the_baggage_needs_its_room(int length, bool isAbbreviated)
    {
        var subject = TopicCodecAndKey.Of("t", "json").WithKey(new('k', 100), removes: false);
        var header = MessageHeader.Create(default, subject.WithType(LongName.Encode()));

        header = MessageHeader.WithBaggage(header, ["a=".PadRight(length, 'b')], out var isWhole);

        Assert.Equal((true, NameIf(isAbbreviated)), (isWhole, NameIn(header)));
    }

    [Fact]
    public void Type_is_abbreviated_only_once_although_every_further_field_lacks_room()
    {
        var subject = TopicCodecAndKey.Of(new('t', 128), "json").WithKey(new('k', 120), removes: false);
        var trace = new ActivityContext(
            ActivityTraceId.CreateRandom(), ActivitySpanId.CreateRandom(), default, "a=".PadRight(200, 's'));

        var header = MessageHeader.Create(default, subject.WithType(LongName.Encode()));
        header = MessageHeader.WithHeaders(header, new Dictionary<string, string> { ["h"] = "v" })!;
        header = MessageHeader.WithBaggage(MessageHeader.WithTrace(header, trace), ["a=".PadRight(200, 'b')], out _);

        Assert.Equal(NameIf(isAbbreviated: true), NameIn(header));
    }

    [Fact]
    public void Arbitrary_bytes_are_a_named_type_or_none()
    {
        var random = new Random(116);
        for (var i = 0; i < 500; i++)
        {
            var field = random.GetItems<byte>([0, 1, 4, 5, 97, 255], random.Next(6));
            Assert.True(MessageTypeName.Parse(field) is null or { Name: not null }, Convert.ToHexString(field));
        }
    }

    private static string NameIf(bool isAbbreviated) =>
        isAbbreviated ? MessageTypeName.Abbreviate(LongName.Name) : LongName.Name;

    private static string? NameIn(byte[] header) => MessageTypeName.Parse(MessageHeader.TypeOf(header))?.Name;
}
