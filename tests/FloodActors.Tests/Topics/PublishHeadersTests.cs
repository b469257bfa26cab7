using System.Diagnostics;

namespace FloodActors.Tests.Topics;

public sealed class PublishHeadersTests
{
    [Theory]
    [InlineData(MessageIdMode.Content), InlineData(MessageIdMode.Sequence)]
    public async Task Headers_reach_a_handler_behind_a_relay_and_belong_to_one_message(MessageIdMode ids)
    {
        await using var a = TestNode.Start("a", configure: s => s with { MessageId = ids });
        await using var relay = TestNode.Start("relay", configure: s => s with { MessageId = ids });
        await using var b = TestNode.Start("b", configure: s => s with { MessageId = ids });
        await relay.Flood.ConnectAsync(a.Address);
        await relay.Flood.ConnectAsync(b.Address);
        var handler = new RecordingMessageHandler<byte[]>();
        await b.Flood.SubscribeAsync<byte[]>("t", handler.HandleAsync);
        var headers = new Dictionary<string, string> { ["tenant"] = "Müller", ["Tenant"] = "" };

        var topic = a.Flood.Topic<byte[]>("t");
        await topic.PublishAsync([1], new() { Headers = headers });
        await topic.PublishAsync([2]);

        var calls = await handler.CallsAsync(2);
        Assert.Equal([1, 2], calls.SelectMany(call => call.Value));
        Assert.Equal(headers, calls[0].Headers);
        Assert.Empty(calls[1].Headers);
    }

    [Fact]
    public async Task Publish_above_the_limit_or_with_invalid_text_is_refused()
    {
        await using var local = new LocalOnlyActorSystem();
        var topic = Flood.Get(local.System).Topic<int>("t");
        Task Publish(string name, string value) =>
            topic.PublishAsync(1, new() { Headers = new Dictionary<string, string> { [name] = value } });

        await Publish("n", new string('x', 8191));
        var large = await Assert.ThrowsAsync<FloodRejectedException>(() => Publish("n", new string('x', 8192)));
        Assert.Contains("exceed 8192 bytes", large.Message);
        foreach (var (name, value) in new[] { ("", "v"), ("n", null!), ("n", "a\nb"), ("\ud800", "v") })
            await Assert.ThrowsAnyAsync<ArgumentException>(() => Publish(name, value));
        Assert.Equal(8191, (await topic.Flood.ReadAsync().SingleAsync()).Headers["n"].Length);
    }

    [Fact]
    public void Largest_headers_leave_room_for_any_codec_and_a_trace()
    {
        var subject = TopicCodecAndKey.Of("t", new string('c', TopicCodecAndKey.MaxCodec));
        var trace = new ActivityContext(
            ActivityTraceId.CreateRandom(), ActivitySpanId.CreateRandom(), default, new string('s', 200));
        var headers = new Dictionary<string, string> { ["n"] = new('x', 251) };

        var header = MessageHeader.WithTrace(MessageHeader.WithHeaders(subject.Header(true), headers)!, trace);

        Assert.InRange(header.Length, 1, MessageHeader.MaxLength);
        Assert.Equal(trace.TraceId, MessageHeader.TraceOf(header)?.TraceId);
    }

    [Fact]
    public void Malformed_and_repeated_header_fields_are_skipped()
    {
        byte[] header = [12, 0, 12, 1, 0, 12, 2, 9, 1, 12, 3, 1, .. "ab"u8, 12, 3, 1, .. "ac"u8, 12, 200, 1];
        Assert.Equal(KeyValuePair.Create("a", "b"), Assert.Single(MessageHeader.HeadersOf(header)));
    }
}
