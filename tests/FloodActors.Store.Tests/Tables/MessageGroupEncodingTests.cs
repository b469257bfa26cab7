using System.Buffers.Binary;
using FloodActors.Wire;

namespace FloodActors.Store.Tests;

/// <summary>
/// Tests the encoding of message groups: batches of consecutive messages that the store saves in one row.
/// </summary>
public sealed class MessageGroupEncodingTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Messages_round_trip(int seed)
    {
        var made = new SampleData(seed);
        var writer = new MessageGroupWriter();
        for (var i = 0; i < 50; i++)
        {
            var messages = made.Messages(made.Random.NextInt64(1L << 50), made.Random.Next(1, 60));
            MessageEqualityAssert.Messages(messages, Read(messages[0].Position, writer, messages, out _, out _));
            Assert.Equal(messages[0].ReceivedTicks, writer.FirstTicks);
            Assert.Equal(messages[^1].ReceivedTicks, writer.LastTicks);
            var topics = messages.Select(m => m.Topic).Where(t => t is not null).Distinct();
            Assert.Equal(topics, writer.Topics!.Split('\n', StringSplitOptions.RemoveEmptyEntries));
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Corrupt_bytes_throw_only_StoreIOException(bool isChecksumValid)
    {
        var made = new SampleData(3);
        Read(5, new MessageGroupWriter(), made.Messages(5, 20, size: 10), out var ids, out var records);
        for (var i = 0; i < 20_000; i++)
        {
            var (otherIds, other) = (ids.ToArray(), records.ToArray());
            for (var k = made.Random.Next(1, 4); k > 0; k--)
                other[made.Random.Next(other.Length)] ^= (byte)made.Random.Next(1, 256);
            if (made.Random.Next(10) == 0) Array.Resize(ref other, made.Random.Next(other.Length));
            if (made.Random.Next(10) == 0) Array.Resize(ref otherIds, made.Random.Next(otherIds.Length));
            if (isChecksumValid && other.Length >= MessageGroupWriter.RecordsOffset)
            {
                other[0] = MessageGroupWriter.Plain;
                BinaryPrimitives.WriteUInt64BigEndian(
                    other.AsSpan(MessageGroupWriter.ChecksumOffset), MessageGroupWriter.ChecksumOf(5, otherIds, other));
            }
            try
            {
                Decode(5, otherIds, other);
                Assert.True(isChecksumValid);
            }
            catch (StoreIOException e)
            {
                Assert.Contains("5", e.Message, StringComparison.Ordinal);
            }
        }
    }

    [Fact]
    public void Stored_message_group_omits_its_topic_list_when_it_has_too_many_topics()
    {
        var made = new SampleData(4);
        var messages = Enumerable.Range(0, 100).Select(i => made.Message(i, topic: $"t{i}")).ToArray();
        var writer = new MessageGroupWriter();
        MessageEqualityAssert.Messages(messages, Read(0, writer, messages, out _, out _));
        Assert.Null(writer.Topics);
    }

    private static List<FloodMessage> Read(
        long first, MessageGroupWriter writer, FloodMessage[] messages, out byte[] ids, out byte[] records)
    {
        writer.Begin(first);
        foreach (var message in messages) writer.Add(message);
        (ids, records) = (writer.Ids.ToArray(), writer.Finish().ToArray());
        Assert.Equal(messages.Length * LinkRecord.AnnouncementSize, ids.Length);
        return Decode(first, ids, records);
    }

    private static List<FloodMessage> Decode(long first, byte[] ids, byte[] records)
    {
        var messages = new List<FloodMessage>();
        var reader = new MessageGroupReader(first, ids, records);
        while (reader.Next()) messages.Add(reader.ToMessage(decoder: null));
        return messages;
    }
}
