using FloodActors.Actors;

namespace FloodActors.Tests.Topics;

/// <summary>Consecutive messages share one header, and the delivery path remembers what it has read from it.</summary>
public sealed class SharedHeaderTests
{
    [Fact]
    public void Subscriber_that_starts_between_two_messages_with_one_header_is_woken_by_the_second()
    {
        var (node, header) = (new NodeStateHarness(), TopicCodecAndKey.Of("t", "text").Header(isPadded: false));
        node.State.Append(PayloadKind.Text, "1"u8.ToArray(), new(1, 1), node.Time, out _, header);
        var subscriber = node.State.Subscribers.Add(wantsDrops: false, replay: false, "t");
        node.State.Append(PayloadKind.Text, "2"u8.ToArray(), new(2, 2), node.Time, out _, header);

        Assert.Equal((subscriber, 1), Assert.Single(node.State.Subscribers.Needs));
    }

    [Fact]
    public void Envelopes_with_one_header_can_name_different_codecs()
    {
        var header = TopicCodecAndKey.Of("t", "bytes").Enveloped.Header(isPadded: false);
        var decoder = new TopicMessageDecoder<byte[]>(FloodCodec.Bytes);

        Assert.Equal([7], decoder.Decode(MessageOf("bytes"u8)));
        Assert.Throws<UnreadableMessageException>(() => decoder.Decode(MessageOf("other"u8)));

        FloodMessage MessageOf(ReadOnlySpan<byte> codec) =>
            new(default, PayloadKind.Bytes, NonceEnvelope.Wrap(codec, [7], 1), new(1, "a", ""), 0, 0, null, 0, null)
            {
                Header = header,
            };
    }
}
