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

    [Theory, InlineData(20, false), InlineData(120, true)]
    public void Type_is_abbreviated_once_for_a_long_key_but_never_for_a_trace(int keyLength, bool isAbbreviated)
    {
        var subject = TopicCodecAndKey.Of(new('t', 128), "json").WithKey(new('k', keyLength), removes: false);
        var trace = new ActivityContext(
            ActivityTraceId.CreateRandom(), ActivitySpanId.CreateRandom(), default, "a=".PadRight(200, 's'));

        var header = MessageHeader.Create(default, subject.WithType(LongName.Encode()));
        header = MessageHeader.WithHeaders(header, new Dictionary<string, string> { ["h"] = "v" })!;
        header = MessageHeader.WithBaggage(MessageHeader.WithTrace(header, trace), ["a=".PadRight(200, 'b')], out _);

        Assert.Equal(
            isAbbreviated ? MessageTypeName.Abbreviate(LongName.Name) : LongName.Name,
            MessageTypeName.Parse(MessageHeader.TypeOf(header))?.Name);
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
}
