using System.Diagnostics;

namespace FloodActors.Tests.Log;

public sealed class KeptRowMarkTests
{
    [Theory]
    [InlineData(0, 0), InlineData(330, 0), InlineData(330, 500)]
    public void Mark_of_a_kept_row_fits_beside_any_context(int baggageBytes, int headerBytes)
    {
        var header = MessageHeader.Create(default, TopicCodecAndKey.Of("topic", "json"));
        header = MessageHeader.WithHeaders(header, new Dictionary<string, string> { ["h"] = new('h', headerBytes) })!;
        var state = $"a={new string('s', baggageBytes / 3)}";
        header = MessageHeader.WithTrace(
            header, new(ActivityTraceId.CreateRandom(), ActivitySpanId.CreateRandom(), default, state));
        header = MessageHeader.WithBaggage(header, [$"b={new string('b', baggageBytes * 3 / 5)}"], out _);
        var mark = new KeptRowMark(new(1, 2), 3);
        var marked = MessageHeader.WithKeptRow(header, mark);

        Assert.Equal(baggageBytes > 0, marked.Length > MessageHeader.MaxLength);
        Assert.Null(MessageHeader.Validate(marked));
        Assert.Equal(mark, MessageHeader.KeptRowOf(marked));
        Assert.Equal(MessageHeader.HeadersOf(header), MessageHeader.HeadersOf(marked));
        Assert.Equal(MessageHeader.BaggageOf(header), MessageHeader.BaggageOf(marked));
        Assert.Equal(MessageHeader.TraceOf(header), MessageHeader.TraceOf(marked));
    }
}
