using System.Text;
using FloodActors.Core;
using FloodActors.Deduplication;
using FloodActors.Peers;
using FloodActors.Wire;

namespace FloodActors.Tests.Deduplication;

public sealed class NonceDeduplicationTests
{
    private const int RecentCount = 20;
    private const int MaxCount = 10_000;

    private static readonly FloodSettings Settings = new() { Capacity = 1, CatchUpWindow = TimeSpan.Zero };
    private static readonly TopicCodecAndKey Topic = TopicCodecAndKey.Of("orders", "text");

    private FloodState _state = StateWith(new NonceDeduplicator(MaxCount, 3_600_000, salt: 1, RecentCount));
    private MonotonicAndWallTime _time = new(1000, 638_000_000_000_000_000);

    private Peer Peer => field ??= _state.Connect("peer", 2);

    [Theory, InlineData(PayloadKind.Text), InlineData(PayloadKind.Bytes)]
    public void Message_is_still_a_duplicate_after_its_id_has_been_released(PayloadKind kind)
    {
        // The nonces wrap around, and span several generations.
        var messages = Enumerable.Range(-20_000, 25_000).Select(nonce => Publish(nonce, kind: kind)).ToList();
        Assert.All(messages, message => Assert.True(IsDelivered(message)));

        Assert.Equal(RecentCount, _state.SeenCount);
        Assert.DoesNotContain(messages.TakeLast(MaxCount), IsDelivered);
    }

    [Theory, InlineData(1, 1), InlineData(2, 3), InlineData(3, 100_000)]
    public void Each_message_is_delivered_once_with_any_order_gaps_and_number_of_origins(int seed, int origins)
    {
        var random = new Random(seed);
        var messages = Enumerable.Range(0, MaxCount).Select(n => Publish(n, origin: random.Next(origins))).ToArray();
        var delivered = new HashSet<MessageId>();
        foreach (var message in random.GetItems(messages, 3 * MaxCount))
            Assert.Equal(delivered.Add(message.Id), IsDelivered(message));
    }

    [Fact]
    public void Announcement_of_a_released_id_neither_repeats_the_message_nor_blocks_the_link()
    {
        var old = Publish(0);
        IsDelivered(old);
        for (var nonce = 1; nonce < 100; nonce++) IsDelivered(Publish(nonce));
        var offer = new byte[LinkRecord.AnnouncementSize];
        old.Id.WriteTo(offer);
        var next = Publish(100);

        IsDelivered(new ReceivedRecord(RecordType.Offer, default, default, 0, offer));
        Assert.False(IsDelivered(next));
        IsDelivered(old with { Type = RecordType.Answer });

        Assert.Equal(101, _state.Log.Next);
        Assert.Equal(next.Id, _state.Log[100].Id);
    }

    [Theory, InlineData(0), InlineData(TimeSpan.TicksPerDay)]
    public void Forged_nonces_do_not_suppress_messages_that_are_published_later(long forgedTicksAhead)
    {
        for (var nonce = 0; nonce < 100; nonce++) IsDelivered(Publish(nonce, "forged", ticksAhead: forgedTicksAhead));

        for (var nonce = 0; nonce < 100; nonce++) Assert.True(IsDelivered(Publish(nonce)));
    }

    [Fact]
    public void Equal_nonce_from_another_origin_is_not_a_duplicate()
    {
        var delayed = Publish(5, "other", origin: 1);
        for (var nonce = 0; nonce < 100; nonce++) IsDelivered(Publish(nonce));

        Assert.True(IsDelivered(delayed));
    }

    [Theory, InlineData(1), InlineData(20), InlineData(100_000)]
    public void Scattered_nonces_take_bounded_memory(uint origins)
    {
        var nonces = new NonceIntervals(minCount: 50_000, salt: 1);
        for (var i = 0UL; i < 200_000; i++) nonces.TryAdd(i % origins, 2 * i);

        Assert.InRange(RetainedMemory.By(nonces), 0, 2 << 20);
    }

    [Theory, InlineData(ContentHash.XxHash128, 209_716), InlineData(ContentHash.Sha256, 220_000)]
    [Trait("Tier", "Integration")]
    public void Default_limits_release_ids_unless_the_hash_is_for_untrusted_peers(ContentHash hash, int expectedIds)
    {
        _state = StateWith(SeenSet.Create(Settings with { ContentHash = hash }, 1, salt: 1));
        for (var nonce = 0; nonce < 220_000; nonce++) IsDelivered(Publish(nonce));

        Assert.Equal(expectedIds, _state.SeenCount);
    }

    private static FloodState StateWith(SeenSet seen) => new(Settings, new Origin(1, "self", ""), seen);

    private ReceivedRecord Publish(
        long nonce, string text = "value", int origin = 0, PayloadKind kind = PayloadKind.Text, long ticksAhead = 0)
    {
        _time = new MonotonicAndWallTime(_time.Now + 1, _time.WallTicks + TimeSpan.TicksPerMillisecond);
        var value = Encoding.UTF8.GetBytes(text);
        var (header, body) = kind == PayloadKind.Text
            ? (MessageHeader.Create(default, Topic, PayloadPadding.Count), new byte[text.Length + PayloadPadding.Count])
            : (MessageHeader.Create(default, Topic.Enveloped), NonceEnvelope.Wrap(Topic.Codec, value, nonce));
        if (kind == PayloadKind.Text) PayloadPadding.Write(value, nonce, body);
        MessageHeader.Stamp(header, _time.WallTicks + ticksAhead);
        var id = ContentIdHasher.Of(ContentIdHasher.Of(ContentHash.XxHash128), kind, header, body);
        return new ReceivedRecord(RecordType.Message, id, kind, 1, body)
        {
            Header = header, Author = new Origin(10 + (ulong)origin, "publisher", ""),
        };
    }

    private bool IsDelivered(ReceivedRecord record)
    {
        var before = _state.Log.Next;
        _state.Receive(Peer, NodeStateHarness.Batch(record), _time);
        Peer.Cursor.BeginAt(_state.Log.Next);
        _state.Trim();
        return _state.Log.Next > before;
    }
}
