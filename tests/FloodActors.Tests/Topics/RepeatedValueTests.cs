using System.Collections.Concurrent;
using FloodActors.Storage;

namespace FloodActors.Tests.Topics;

/// <summary>
/// When message ids are content hashes, equal values are deduplicated. <c>PublishAsync</c> and <c>MayRepeat</c> add
/// hidden padding, so that equal values become separate messages.
/// </summary>
public sealed class RepeatedValueTests
{
    [Fact]
    public async Task Repeated_values_arrive_as_separate_unmodified_messages()
    {
        await using var first = TestNode.Start("first");
        await using var second = TestNode.Start("second");
        await using var third = TestNode.Start("third");
        Assert.IsType<Connected>(await second.Flood.ConnectAsync(first.Address));
        Assert.IsType<Connected>(await third.Flood.ConnectAsync(second.Address));
        var (prices, texts) = (new ConcurrentQueue<Price>(), new ConcurrentQueue<string>());
        await third.Flood.Topic("orders", PriceJson.Default.Price).OnEachAsync(m => prices.Enqueue(m.Value));
        await third.Flood.Topic("notes", FloodCodec.Text).OnEachAsync(m => texts.Enqueue(m.Value));

        var orders = first.Flood.Topic("orders", PriceJson.Default.Price);
        var notes = first.Flood.Topic("notes", FloodCodec.Text);
        for (var i = 0; i < 3; i++)
        {
            await orders.PublishAsync(new Price("x", 1));
            await notes.PublishAsync(" a \t");
            Assert.True((await first.Flood.AppendAsync(FloodPayload.Text("hello").MayRepeat()).OrThrow()).IsNew);
        }
        Assert.True((await first.Flood.FlushAsync()).IsComplete);

        await Eventually.Holds(() => prices.Count == 3 && texts.Count == 3, "all repeated values have arrived");
        Assert.All(prices, price => Assert.Equal(new Price("x", 1), price));
        Assert.All(texts, text => Assert.Equal(" a \t", text));
        await Eventually.Holds(() => third.Received.Count(text => text == "hello") == 3, "the topicless texts arrive");
        var kept = (await third.Flood.DataAsync()).Messages.Where(m => m.Topic is null).Select(m => m.Body);
        Assert.All(kept, body => Assert.DoesNotContain((byte)' ', body.ToArray()));
    }

    [Fact]
    public async Task Bytes_can_be_repeated_in_a_topic_but_JSON_without_a_topic_cannot()
    {
        await using var content = TestNode.Start("content");
        var bytes = content.Flood.Topic("bytes", FloodCodec.Bytes);
        Assert.NotEqual(await bytes.PublishAsync([1]), await bytes.PublishAsync([1]));
        var refused = await Assert.ThrowsAsync<FloodRejectedException>(
            () => content.Flood.AppendAsync(FloodPayload.Json("[1]").MayRepeat()).OrThrow());
        Assert.Contains("message-id = sequence", refused.Message, StringComparison.Ordinal);
        // A value with a key is never deduplicated, so appending the same bytes again yields a new message.
        Assert.True((await bytes.AppendAsync([1], key: "a").OrThrow()).IsNew);

        await using var sequence = TestNode.Start(
            "sequence", configure: s => s with { MessageId = MessageIdMode.Sequence });
        bytes = sequence.Flood.Topic("bytes", FloodCodec.Bytes);
        Assert.NotEqual(await bytes.PublishAsync([1]), await bytes.PublishAsync([1]));
        var data = await sequence.Flood.DataAsync();
        Assert.All(data.Messages, message => Assert.Equal(1, message.Encoded.Length));
    }

    [Fact]
    public void Forged_padding_length_cannot_remove_payload_bytes()
    {
        var body = PaddedText(5);
        Assert.Equal("text", Read((byte)PayloadPadding.Count));
        Assert.Equal("text" + new string('?', PayloadPadding.Count), Read(PayloadPadding.Count + 1));
        Assert.Equal("text" + new string('?', PayloadPadding.Count), Read(byte.MaxValue));
        Assert.NotEqual(PaddedText(6), body);

        string Read(byte blanks) => System.Text.Encoding.UTF8.GetString(
            PayloadPadding.Strip(MessageHeader.Create(default, null, blanks), PayloadKind.Text, body).Span)
            .Replace(' ', '?').Replace('\t', '?');
    }

    [Fact]
    public void Padding_added_by_MayRepeat_is_stored_but_not_exposed_in_the_message_Body()
    {
        var message = new FloodMessage(
            new MessageId(1, 2), PayloadKind.Text, PaddedText(5), new Origin(
                1, "author", ""), 0, 1, null, 0,
            decoder: null)
        {
            Header = MessageHeader.Create(default, null, PayloadPadding.Count),
        };
        var writer = new MessageGroupWriter();
        writer.Begin(0);
        writer.Add(message);
        var reader = new MessageGroupReader(0, writer.Ids, writer.Finish());
        Assert.True(reader.Next());
        var read = reader.ToMessage(null);
        Assert.Equal(message.Encoded.ToArray(), read.Encoded.ToArray());
        Assert.Equal("text"u8.ToArray(), read.Body.ToArray());
    }

    [Fact]
    public async Task Append_with_a_cancelled_token_throws_and_appends_nothing()
    {
        await using var node = TestNode.Start("node");
        var cancelled = new CancellationToken(canceled: true);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => node.Flood.AppendAsync("no", cancelled));
        Assert.IsType<Appended>(await node.Flood.AppendAsync("yes", CancellationToken.None));
        Assert.Equal(1, (await node.Flood.StatsAsync()).LogCount);
    }

    [Theory]
    [InlineData(0), InlineData(-1), InlineData(0x0123456789ABCDEF), InlineData(long.MinValue)]
    public void Padding_has_a_space_or_a_tab_for_each_bit_of_the_nonce(long nonce) => Assert.Equal(
        Enumerable.Range(0, 64).Select(bit => (byte)((nonce >> bit & 1) == 0 ? ' ' : '\t')), PaddedText(nonce)[4..]);

    [Theory]
    [InlineData(false), InlineData(true)]
    public async Task Small_published_bodies_share_an_array_unless_topics_have_their_own_buffers(bool hasBuffers)
    {
        await using var node = TestNode.Start("node", hasBuffers ? "flood.topics = [\"other: capacity = 5\"]" : "");
        await node.Flood.Topic<string>("t").PublishAsync("text");

        var message = await node.Flood.Inspect(state => state.State.Log[0]);
        Assert.True(System.Runtime.InteropServices.MemoryMarshal.TryGetArray(message.Encoded, out var body));
        Assert.Equal(hasBuffers, body.Array!.Length == body.Count);
    }

    private static byte[] PaddedText(long nonce)
    {
        var padded = new byte[4 + PayloadPadding.Count];
        PayloadPadding.Write("text"u8, nonce, padded);
        return padded;
    }
}
