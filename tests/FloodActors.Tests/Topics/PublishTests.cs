using System.Buffers;
using System.Collections.Concurrent;

namespace FloodActors.Tests.Topics;

public sealed class PublishTests
{
    [Theory]
    [InlineData(MessageIdMode.Content), InlineData(MessageIdMode.Sequence)]
    public async Task Equal_values_are_separate_messages_with_every_codec(MessageIdMode mode)
    {
        await using var publisher = TestNode.Start("publisher", configure: s => s with { MessageId = mode });
        await using var relay = TestNode.Start("relay", configure: s => s with { MessageId = mode });
        await using var subscriber = TestNode.Start("subscriber", configure: s => s with { MessageId = mode });
        await relay.Flood.ConnectAsync(publisher.Address);
        await subscriber.Flood.ConnectAsync(relay.Address);

        await CheckAsync(FloodCodec.Text, "invalidate \t");
        await CheckAsync(FloodCodec.Json<Price>(), new Price("x", 1));
        await CheckAsync(FloodCodec.Bytes, [1, 2, 3]);
        await CheckAsync(FloodCodec.Bytes, []);
        await CheckAsync(FloodCodec.Objects<long>(), 7);
        await CheckAsync(new LongNamedCodec(), (byte)9);

        async Task CheckAsync<T>(IFloodCodec<T> codec, T value)
        {
            var (name, received) = (Guid.NewGuid().ToString(), new RecordingMessageHandler<T>());
            await using var subscription = await subscriber.Flood.Topic(name, codec)
                .SubscribeAsync(received.HandleAsync);
            var ids = new List<MessageId>();
            for (var i = 0; i < 4; i++) ids.Add(await publisher.Flood.Topic(name, codec).PublishAsync(value));
            var calls = await received.CallsAsync(4);
            Assert.Equal(ids, calls.Select(call => call.Message.Id));
            Assert.All(calls, call => Assert.Equivalent(value, call.Value, strict: true));
            Assert.All(calls, call => Assert.Equal(codec.Name, call.Message.Codec));
        }
    }

    [Fact]
    public async Task Validator_sees_the_original_value_and_codec_without_the_nonce_that_PublishAsync_adds()
    {
        var validator = new RecordingValidator();
        await using var node = TestNode.Start("node", configure: s => s with { Validator = validator });
        await node.Flood.Topic<byte[]>("bytes").PublishAsync([1, 2]);
        Assert.Equal(("bytes", "0102"), Assert.Single(validator.Seen));
        // The header names "$flood.nonce" as the codec. Subscribers of earlier releases check the codec name, so they
        // report the message as undecodable instead of misreading it.
        var message = Assert.Single((await node.Flood.DataAsync()).Messages);
        Assert.Equal("$flood.nonce"u8, MessageHeader.CodecOf(message.Header));
    }

    [Theory]
    [InlineData(""), InlineData("0000000000000000"), InlineData("000000000000000000")]
    [InlineData("00000000000000000561"), InlineData("0000000000000000010A")]
    public void Body_with_a_malformed_nonce_wrapper_is_returned_without_being_unwrapped(string hex)
    {
        var header = MessageHeader.Create(default, TopicCodecAndKey.Of("topic", "bytes").Enveloped);
        var body = Convert.FromHexString(hex);
        Assert.Equal(body, NonceEnvelope.ValueOf(header, PayloadKind.Bytes, body).ToArray());
        Assert.Equal("$flood.nonce", NonceEnvelope.CodecOf(header, PayloadKind.Bytes, body));
    }

    [Fact]
    public async Task Publish_throws_unless_the_message_was_accepted()
    {
        await using var node = TestNode.Start("node", "flood.max-message-size = 1 KiB");
        var topic = node.Flood.Topic<byte[]>("bytes");
        Assert.Equal(RejectReason.TooLarge, await ReasonAsync(topic.PublishAsync(new byte[1024])));
        Assert.Equal(
            RejectReason.NoStore,
            await ReasonAsync(topic.PublishAsync([1], new() { Durability = DurabilityLevel.OnDisk })));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => topic.PublishAsync([1], new CancellationToken(canceled: true)));
        var wildcard = await Assert.ThrowsAsync<InvalidOperationException>(
            () => node.Flood.Topic<string>("prices.*").PublishAsync("1"));
        Assert.Contains("wildcard", wildcard.Message, StringComparison.Ordinal);
        Assert.Equal(0, (await node.Flood.StatsAsync(CancellationToken.None)).LogCount);

        static async Task<RejectReason> ReasonAsync(Task publish) =>
            (await Assert.ThrowsAsync<FloodRejectedException>(() => publish)).Rejection.Reason;
    }

    private sealed class LongNamedCodec : IFloodCodec<byte>
    {
        public string Name { get; } = new('c', 32);

        public void Encode(byte value, IBufferWriter<byte> into) => into.Write([value]);

        public byte Decode(ReadOnlyMemory<byte> body) => body.ToArray().Single();
    }

    private sealed class RecordingValidator : IFloodValidator
    {
        public ConcurrentQueue<(string?, string)> Seen { get; } = new();

        public FloodVerdict Check(in FloodCandidate candidate)
        {
            Seen.Enqueue((candidate.Codec, Convert.ToHexString(candidate.Body.Span)));
            return FloodVerdict.Accept;
        }
    }
}
