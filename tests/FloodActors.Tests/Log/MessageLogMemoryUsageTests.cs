using FloodActors.Nodes;

namespace FloodActors.Tests.Log;

/// <summary>Verifies the memory figures for the log in docs/internals/memory.md.</summary>
public sealed class MessageLogMemoryUsageTests
{
    [Theory]
    [InlineData(0, 1), InlineData(1, 1), InlineData(9, 1), InlineData(100, 1), InlineData(1000, 1)]
    [InlineData(1, 65), InlineData(1, 256), InlineData(1, 1000)]
    public void Full_log_stays_within_the_documented_overhead_per_message(int size, int peers)
    {
        var node = new NodeStateHarness(s => s with { Capacity = 100_000, CapacityBytes = 1 << 19, MaxPeers = 1000 });
        for (var i = 0; i < peers; i++) node.Connect($"{i}", (ulong)i + 10);
        for (var i = 0; node.State.Log.First == 0; i++)
        {
            Assert.True(node.State.Append(
                PayloadKind.Bytes, new byte[size], new MessageId(1, (ulong)i), node.Time, out _));
            foreach (var peer in node.State.Peers) peer.Cursor.BeginAt(node.State.Log.Next);
            node.State.Trim();
        }
        var log = node.State.Log;
        Assert.InRange(RetainedMemory.By(log) - log.DataBytes, 0, log.Count * (150 + (peers / 2)));
    }

    [Theory, InlineData(1), InlineData(1000)]
    public void Full_catch_up_window_stays_within_the_documented_bound_of_the_log(int size)
    {
        const int MaxLag = 1 << 19;
        var node = new NodeStateHarness(s => s with
        {
            CatchUpWindow = new FloodSettings().CatchUpWindow, MaxLag = MaxLag, SeenMaxCount = 100_000,
        });
        var log = node.State.Log;
        for (var i = 0UL; log.TotalBytes < 3 * MaxLag; i++)
        {
            Assert.True(node.State.Append(PayloadKind.Bytes, new byte[size], new MessageId(1, i), node.Time, out _));
            node.State.Trim();
        }
        Assert.InRange(log.RetainedBytes, MaxLag * 0.99, MaxLag);
        Assert.InRange(RetainedMemory.By(log), 0, log.DataBytes + MaxLag + (150 * (log.Next - log.First)));
    }

    [Fact]
    public void Consecutive_messages_with_equal_headers_share_one_copy()
    {
        var node = new NodeStateHarness();
        string[] topics = ["orders", "orders", "offers", "offers"];
        var records = topics.Select((topic, i) =>
            KeyValueTestHelpers.Entry(MessageHeader.Create(default, TopicCodecAndKey.Of(topic, "text")), "x") with
            {
                Id = new MessageId(1, (ulong)i),
            });

        node.State.Receive(node.Connect("peer"), NodeStateHarness.Batch([.. records]), node.Time);

        Assert.Equal(topics, node.State.Log.Data.Select(message => message.Topic));
        Assert.Equal(2, node.State.Log.Data.Select(message => message.Header).Distinct().Count());
    }

    [Fact]
    public void Queued_appends_stay_within_the_documented_overhead()
    {
        const int MaxAppends = 8192;
        var queue = new AppendQueue(MaxAppends, 1 << 20);
        for (var i = 0; i < 2 * MaxAppends; i++)
        {
            var completion = new FloodActors.Actors.TaskCompletion<AppendResult>("flood");
            var request = new AppendRequest(PayloadKind.Bytes, new byte[1], default, completion)
            {
                Header = MessageHeader.Create(default, TopicCodecAndKey.Of("topic", "bytes")),
            };
            Assert.Null(queue.TryAdd(request, out _));
        }
        Assert.InRange(RetainedMemory.By(queue), 0, 2 * MaxAppends * 400);
    }
}
