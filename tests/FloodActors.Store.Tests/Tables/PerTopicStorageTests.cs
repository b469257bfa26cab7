using System.Text;
using FloodActors.Wire;

namespace FloodActors.Store.Tests;

/// <summary>
/// Tests per-topic storage rules. A topic that is configured not to be stored leaves gaps in the stored log, which must
/// not count as loss.
/// </summary>
public sealed class PerTopicStorageTests : StoreTestBase
{
    private static readonly string[] s_rules = ["prices.*: store = off"];

    [Fact]
    public void Gaps_of_unstored_topics_do_not_count_as_loss()
    {
        var all = new SampleData(1).Messages(0, 400);
        // Leave out the first 100 messages and then two of every three, as if their topic were not stored.
        FloodMessage[] stored = [.. all.Where(message => message.Position >= 100 && message.Position % 3 == 0)];
        using (var disk = Open())
        {
            for (var i = 0; i < stored.Length; i += 7) WriteWithGaps(disk, stored[i..Math.Min(i + 7, stored.Length)]);
            // The gap before the first stored message is not a loss either.
            Check(disk, disk.Write(new WriteBatch { From = 450, Unstored = 450 - stored[^1].Position - 1, End = 450 }));
        }
        using (var disk = Open())
        {
            var node = disk.Load();
            Assert.Equal((450, 0), (node.Next, node.Recent.Count));
            Assert.Equal(stored.Select(message => message.Id), node.Ids);
            Check(disk, node.State);
            Assert.Empty(disk.Check());
        }

        void Check(IMessageStore disk, StoreExtentAndSize state)
        {
            var count = state.CountBefore(450);
            Assert.Equal((0, 0, stored.Length), (state.First, state.Missing, count));
            MessageEqualityAssert.Messages(stored, ReadAll(disk));
            var page = disk.Read(new LogRangeQuery(5, 300) { IdsOnly = true });
            Assert.Equal((5, 300), (page.From, page.Next));
            var told = new List<MessageId>();
            for (var at = 5L; at < 300;)
            {
                var ids = page.AnnouncementsFrom(at, 300, max: 10, out var next);
                Assert.InRange(next, at + 1, 300);
                for (var i = 0; i < ids.Length; i += LinkRecord.AnnouncementSize)
                    told.Add(MessageId.Read(ids.Span[i..]));
                at = next;
            }
            Assert.Equal(stored.Where(message => message.Position < 300).Select(message => message.Id), told);
        }
    }

    [Fact]
    public void Page_of_ids_that_fills_within_a_row_skips_no_message()
    {
        FloodMessage[] stored = [.. new SampleData(1).Messages(0, 29).Where(message => message.Position % 10 != 9)];
        using var disk = Open();
        WriteWithGaps(disk, stored);

        for (var maxBytes = 1; maxBytes < stored.Length * LinkRecord.AnnouncementSize; maxBytes++)
        {
            var page = disk.Read(new LogRangeQuery(0, 29) { IdsOnly = true, MaxBytes = maxBytes });

            Assert.Equal(
                stored.Where(message => message.Position < page.Next).Select(message => message.Id),
                page.Announcements.ToArray().Chunk(LinkRecord.AnnouncementSize).Select(id => MessageId.Read(id)));
        }
    }

    [Fact]
    public void Lost_messages_are_counted_separately_from_unstored_messages()
    {
        var made = new SampleData(2);
        using var disk = Open();
        WriteWithGaps(disk, made.Messages(0, 10));
        disk.Write(new WriteBatch { From = 30, Messages = made.Messages(30, 10) }); // 20 were never written
        disk.Write(new WriteBatch { From = 50, Messages = made.Messages(50, 10), Unstored = 10 });
        // Of the 40 skipped positions, 33 belong to a topic that is not stored. The other 7 messages are lost.
        disk.Write(new WriteBatch { From = 100, Messages = made.Messages(100, 10), Unstored = 33 });
        var state = disk.Write(new WriteBatch { From = 111, Messages = made.Messages(111, 1), Unstored = 1 });

        Assert.Equal((27, 44, 41), (state.Missing, state.Unstored, state.CountBefore(112)));
        Assert.Equal((10 + 20, 60), Ends(disk.Read(new LogRangeQuery(10, 200))));
        Assert.Equal((40, 60), Ends(disk.Read(new LogRangeQuery(40, 200))));
        Assert.Equal((60 + 7, 112), Ends(disk.Read(new LogRangeQuery(60, 200))));
        Assert.Equal((95 + 5, 112), Ends(disk.Read(new LogRangeQuery(95, 200))));

        static (long, long) Ends(LogRangePage page) => (page.From, page.Next);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Late_joining_node_receives_the_messages_retained_in_per_topic_buffers(bool hasStore)
    {
        await using var a = new RestartableNode("a", Folder, With);
        await using var b = new RestartableNode(
            "b", Folder, settings => With(settings) with { StorePath = hasStore ? settings.StorePath : "" });
        a.Start();
        for (var i = 0; i < 5; i++) await Topic(a, "alerts").AppendAsync($"a{i}");
        for (var i = 0; i < 3; i++) await Topic(a, "orders").AppendAsync($"o{i}");
        for (var i = 0; i < 300; i++) await Topic(a, "prices").AppendAsync($"p{i}");
        Assert.True((await Topic(a, "prices").AppendAsync("last", DurabilityLevel.OnDisk)).IsOnDisk());
        // The log keeps more than its capacity while a local subscriber is behind.
        await Eventually.Holds(
            () => a.Events.OfType<MessageAppended>().Any(one => one.Message.AsText() == "last"), "a's callbacks end");
        b.Start();
        await b.Flood.ConnectAsync(a.Address);
        await Eventually.Holds(() => b.Delivered.Contains("last"), "b has received all messages");
        Assert.Equal(["a2", "a3", "a4", "o0", "o1", "o2"], b.Delivered.Take(6));
        Assert.All(b.Events.OfType<PeerConnected>(), connected => Assert.Equal(0, connected.HistoryDropped));

        static FloodSettings With(FloodSettings settings) => settings with
        {
            Topics = ["alerts: store = off, capacity = 3", "prices: capacity = 10"], Capacity = 50,
        };
    }

    [Theory]
    [InlineData("prices: capacity = 10", MessageIdMode.Content)]
    [InlineData("prices: capacity = 10", MessageIdMode.Sequence)]
    [InlineData("prices: capacity = 10, store = off", MessageIdMode.Content)]
    public async Task Topic_buffers_are_restored_after_a_restart(string rule, MessageIdMode ids)
    {
        await using var node = new RestartableNode("a", Folder, settings => settings with
        {
            Topics = [rule, "alerts: capacity = 2"], Capacity = 4, MessageId = ids,
        });
        node.Start();
        for (var i = 0; i < 3; i++)
        {
            await Topic(node, "alerts").AppendAsync($"a{i}");
            await Topic(node, "orders").AppendAsync($"o{i}");
            await node.Flood.AppendAsync($"t{i}");
        }
        for (var i = 0; i < 5000; i++) await Topic(node, "prices").AppendAsync($"p{i}");
        await node.Leave();
        node.Start();

        var prices = rule.EndsWith("off", StringComparison.Ordinal) ? 0 : 10;
        Assert.Equal(
            ["a1", "o1", "t1", "a2", "o2", "t2", .. Enumerable.Range(5000 - prices, prices).Select(i => $"p{i}")],
            await Data());
        await Topic(node, "orders").AppendAsync("o3");
        Assert.Equal(["a1", "t1", "a2", "o2", "t2", "o3"], (await Data()).Where(text => text[0] != 'p'));

        async Task<IEnumerable<string>> Data() =>
            (await node.Flood.DataAsync()).Values.Select(message => Encoding.UTF8.GetString(message.Body.Span));
    }

    /// <summary>
    /// The ids of old messages must stay in the deduplication window, because another node may still have those
    /// messages and resend them.
    /// </summary>
    [Fact]
    public async Task Old_messages_are_still_deduplicated_after_a_restart_despite_heavy_traffic_on_another_topic()
    {
        await using var node = new RestartableNode("a", Folder, settings => settings with
        {
            Topics = ["prices: capacity = 10"], Capacity = 4, SeenMaxCount = 1000, MessageId = MessageIdMode.Content,
        });
        node.Start();
        for (var i = 0; i < 8; i++) await Topic(node, "orders").AppendAsync($"o{i}");
        for (var i = 0; i < 2000; i++) await Topic(node, "prices").AppendAsync($"p{i}");
        await node.Leave();
        node.Start();
        // A slow reader makes more than seen.max-count messages leave the log at once.
        var reader = await Topic(node, "prices")
            .SubscribeAsync(context => Task.Delay(Timeout.Infinite, context.Cancellation));
        for (var i = 2000; i < 4000; i++) await Topic(node, "prices").AppendAsync($"p{i}");
        await reader.StopAsync(new CancellationToken(canceled: true));
        await Topic(node, "prices").AppendAsync("last", DurabilityLevel.OnDisk);
        for (var i = 0; i < 8; i++)
            Assert.False(Assert.IsType<Appended>(await Topic(node, "orders").AppendAsync($"o{i}")).IsNew);
    }

    [Fact]
    public async Task Restarted_peer_catches_up_on_stored_topics_only()
    {
        await using var a = new RestartableNode("a", Folder, With);
        await using var b = new RestartableNode("b", Folder, With);
        a.Start();
        b.Start();
        await b.Flood.ConnectAsync(a.Address);
        var prices = Topic(a, "prices.eur");
        await prices.AppendAsync("first");
        await Eventually.Holds(() => b.Delivered.Contains("first"), "b gets prices");
        await b.Leave();
        for (var i = 0; i < 3000; i++)
        {
            if (i % 300 == 150)
                Assert.True((await Topic(a, "orders").AppendAsync($"o{i}", DurabilityLevel.OnDisk)).IsOnDisk());
            await prices.AppendAsync($"p{i}");
        }
        Assert.Equal(10, (await a.Flood.StatsAsync()).Store!.Messages);
        b.Start();
        await b.Flood.ConnectAsync(a.Address);
        await b.Flood.WhenCaughtUpAsync();
        await Eventually.Holds(() => b.Delivered.Contains("o2850"), "b has delivered the last order");

        string[] orders = [.. Enumerable.Range(0, 10).Select(i => $"o{(300 * i) + 150}")];
        Assert.Equal(orders, b.Delivered.Where(text => text[0] == 'o'));
        // The peer may also receive the newest prices, which are still in memory.
        Assert.InRange(b.Delivered.Count, 11, 11 + 50);
        await prices.AppendAsync("last");
        await Eventually.Holds(() => b.Delivered.Contains("last"), "b gets the next price");
        Assert.DoesNotContain(a.Events.Concat(b.Events), e => e is PeerLagged or SubscriberLagged);
        Assert.All(b.Events.OfType<PeerConnected>(), connected => Assert.Equal(0, connected.HistoryDropped));

        await a.Leave();
        a.Start();
        Assert.Equal(10, await a.Flood.ReadAsync().CountAsync());
        // A new message gets a log position after all earlier messages, including those that were never stored.
        Assert.IsType<Appended>(await Topic(a, "orders").AppendAsync("new"));
        Assert.InRange((await a.Flood.ReadAsync().LastAsync()).Position, 3011, 3100);

        static FloodSettings With(FloodSettings settings) =>
            settings with { Topics = s_rules, Capacity = 50, CatchUpWindow = TimeSpan.Zero };
    }

    [Fact]
    public async Task Durable_append_or_subscription_on_an_unstored_topic_fails_and_names_the_topic_rule()
    {
        await using var node = new RestartableNode("a", Folder, settings => settings with { Topics = s_rules });
        node.Start();
        var prices = Topic(node, "prices.eur");

        foreach (var key in (string?[])[null, "EUR/USD"])
        {
            var rejected = Assert.IsType<Rejected>(
                await prices.AppendAsync("1.09", DurabilityLevel.OnDisk, key));
            Assert.Equal(RejectReason.NoStore, rejected.Rejection.Reason);
            Assert.Contains("'prices.*: store = off'", rejected.Rejection.Message, StringComparison.Ordinal);
        }
        var refused = await Assert.ThrowsAsync<InvalidOperationException>(
            () => prices.OnEachAsync(_ => { }, new() { DurableName = "billing" }));
        Assert.Contains("'prices.*: store = off'", refused.Message, StringComparison.Ordinal);
        Assert.True((await Topic(node, "orders").AppendAsync("one", DurabilityLevel.OnDisk)).IsOnDisk());
    }

    [Fact]
    public async Task Slow_subscriber_of_an_unstored_topic_is_notified_of_skipped_messages()
    {
        await using var node = new RestartableNode("a", Folder, settings => settings with
        {
            Topics = s_rules, Capacity = 10, MaxMessageSize = 1024, MaxLag = 20_000, ListenerBatch = 8,
        });
        node.Start();
        var (gate, told, missed) = (new TaskCompletionSource(), 0L, 0L);
        await Topic(node, "prices.eur").OnEachAsync(
            _ =>
            {
                gate.Task.Wait();
                Interlocked.Increment(ref told);
            },
            new()
            {
                OnMessagesLost = loss => Interlocked.Add(ref missed, Assert.IsType<SubscriberLagged>(loss).Skipped),
            });

        for (var i = 0; i < 1000; i++) await Topic(node, "prices.eur").AppendAsync($"p{i}");
        gate.SetResult();

        await Eventually.Holds(
            () => Interlocked.Read(ref told) + Interlocked.Read(ref missed) == 1000, "all are delivered or skipped");
        Assert.InRange(missed, 500, 999);
    }

    private static FloodTopic<string> Topic(RestartableNode node, string name) =>
        node.Flood.Topic(name, FloodCodec.Text);

    private static StoreExtentAndSize WriteWithGaps(IMessageStore disk, params FloodMessage[] messages) =>
        disk.Write(new WriteBatch { From = messages[0].Position, Messages = messages, Unstored = 1000 });
}

file static class AppendResultExtensions
{
    public static bool IsOnDisk(this AppendResult result) => Assert.IsType<Appended>(result).IsOnDisk;
}
