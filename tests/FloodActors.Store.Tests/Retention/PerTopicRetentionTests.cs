using System.Text;

namespace FloodActors.Store.Tests;

/// <summary>Tests per-topic retention limits.</summary>
public sealed class PerTopicRetentionTests : StoreTestBase
{
    private static readonly string[] s_topics =
        ["prices.eur", "prices.usd", "sensors", "chat", "orders", "$flood.work"];

    private readonly TestClock _clock = new();

    /// <summary>
    /// Each message is retained as long as its own topic's rule requires, and is deleted soon afterwards.
    /// </summary>
    [Theory]
    [InlineData(1), InlineData(2), InlineData(3), InlineData(4), InlineData(5), InlineData(6), InlineData(7)]
    [InlineData(8), InlineData(9), InlineData(10), InlineData(11), InlineData(12)]
    [Trait("Tier", "Integration")]
    public void Retention_of_a_message_is_independent_of_other_topics(int seed)
    {
        var made = new SampleData(seed);
        var random = made.Random;
        string[] lines =
        [
            $"prices.*: keep-for = {random.Next(1, 90)}m", $"chat: keep-count = {random.Next(1, 300)}",
            $"*s: keep-bytes = {random.Next(10, 400)} KiB, keep-for = {random.Next(2, 5)}h", "$flood.*: keep-count = 1",
        ];
        var setup = Setup with { Topics = TopicRules.Of(new FloodSettings { Topics = lines[..random.Next(1, 5)] }) };
        var model = new ExpectedRetentionModel(setup.Topics);
        var disk = SqliteStore.Open(setup);
        try
        {
            for (var i = 0; i < 300; i++)
            {
                var messages = new FloodMessage[random.Next(5) == 0 ? random.Next(200) : random.Next(4)];
                var busy = s_topics[random.Next(s_topics.Length)];
                for (var j = 0; j < messages.Length; j++)
                {
                    var topic = random.Next(3) == 0 ? s_topics[random.Next(s_topics.Length)] : busy;
                    messages[j] = made.Message(model.Next + j, size: random.Next(2000), topic);
                }
                model.Add(messages, _clock.Now);
                WriteNow(disk, messages);
                _clock.Pass(TimeSpan.FromSeconds(random.Next(200)));
                if (random.Next(30) != 0) continue;
                model.Check(disk, WriteNow(disk), _clock.Now);
                disk.Dispose();
                _clock.Restart(after: TimeSpan.FromMinutes(random.Next(100)));
                disk = SqliteStore.Open(setup);
                model.CheckStart(disk.Load());
            }
            // Append enough to move all earlier messages out of the store's newest rows, which retention does not
            // compact.
            var last = made.Messages(model.Next, 600, size: 1000, topic: "$flood.work");
            model.Add(last, _clock.Now);
            WriteNow(disk, last);
            _clock.Pass(TimeSpan.FromMinutes(1));
            WriteNow(disk);
            _clock.Pass(TimeSpan.FromHours(7));
            var state = WriteNow(disk);
            for (var i = 0; state.HasMoreToDelete; i++, state = WriteNow(disk)) Assert.InRange(i, 0, 100);
            model.Check(disk, state, _clock.Now);
            model.CheckGone(disk, _clock.Now);
            Assert.Empty(disk.Check());
        }
        finally
        {
            disk.Dispose();
        }
    }

    [Fact]
    public void Compaction_retains_unhandled_messages_and_reports_no_loss()
    {
        var made = new SampleData(1);
        var setup = Setup with
        {
            Recent = 10, Topics = TopicRules.Of(new FloodSettings { Topics = ["*: keep-for = 1m"] }),
        };
        using var disk = SqliteStore.Open(setup);
        var all = Enumerable.Range(0, 3000)
            .Select(i => made.Message(i, size: 300, topic: i % 3 == 0 ? "orders" : "prices")).ToArray();
        SaveOffset("billing", "orders", 1500);
        foreach (var some in all.Chunk(100)) WriteNow(disk, some);
        for (var i = 0; i < 20; i++)
        {
            _clock.Pass(TimeSpan.FromMinutes(1));
            Assert.Empty(WriteNow(disk).Missed ?? []);
        }

        var there = ReadAll(disk).Where(message => message.Position < 2000).ToList();
        Assert.Equal(Enumerable.Range(500, 167).Select(i => 3L * i), there.Select(message => message.Position));
        // Neither a new subscription that starts at position 0 nor the existing subscription has missed anything.
        Assert.Empty(SaveOffset("audit", null, 0).Missed ?? []);
        Assert.Empty(SaveOffset("billing", "orders", 3000).Missed ?? []);
        Assert.Empty(disk.Load().Missed);

        StoreExtentAndSize SaveOffset(string name, string? topic, long position) => disk.Write(new WriteBatch
        {
            At = _clock.Now, Subscribers = [new SubscriptionOffset(name, topic, position, 0, UsedTicks: 1)],
        });
    }

    /// <summary>
    /// This is the worst case for compaction: two topics alternate under continuous load, so deleting one topic's
    /// messages leaves a separate row for each retained message.
    /// </summary>
    [Theory]
    [InlineData(40, "prices: keep-count = 1000"), InlineData(400, "prices: keep-count = 1000")]
    [InlineData(400, "prices: keep-count = 1000", "*: keep-for = 1m")]
    [Trait("Tier", "Integration")]
    public void Per_topic_retention_bounds_the_file_size_under_continuous_writes(int size, params string[] lines)
    {
        const int each = 400;
        var made = new SampleData(1);
        var setup = Setup with
        {
            Ids = 0, KeepBytes = 4 << 20, Topics = TopicRules.Of(new FloodSettings { Topics = lines }),
        };
        using var disk = SqliteStore.Open(setup);
        var (state, some) = (default(StoreExtentAndSize), made.Messages(0, each, size));
        for (var i = 0; i < 250; i++)
        {
            some = [.. some.Select((_, j) => made.Message((i * each) + j, size, j % 2 == 0 ? "prices" : "orders"))];
            state = WriteNow(disk, some);
            _clock.Pass(TimeSpan.FromMilliseconds(400));
        }
        Assert.InRange(state.Bytes, 1, 7 << 20);
    }

    [Fact]
    public async Task Initial_sync_from_a_compacted_log_delivers_all_retained_messages_and_reports_no_loss()
    {
        await using var a = new RestartableNode("a", Folder, With);
        await using var b = new RestartableNode("b", Folder, With);
        a.Start();
        var (prices, orders) = (Topic("prices.eur"), Topic("orders"));
        for (var i = 0; i < 3000; i++)
        {
            if (i % 300 == 150) await orders.AppendAsync($"o{i}", DurabilityLevel.OnDisk).OrThrow();
            await prices.AppendAsync($"p{i}").OrThrow();
        }
        await Eventually.HoldsAsync(
            async () => (await a.Flood.StatsAsync()).Store is { Unsaved: 0, Messages: < 1500 },
            "all prices are stored, and retention has deleted most of them");
        b.Start();
        await b.Flood.ConnectAsync(a.Address);
        await b.Flood.WhenCaughtUpAsync();
        await Eventually.Holds(() => b.Delivered.Contains("p2999"), "b has delivered the last price");

        string[] all = [.. Enumerable.Range(0, 10).Select(i => $"o{(300 * i) + 150}")];
        Assert.Equal(all, b.Delivered.Where(text => text[0] == 'o'));
        Assert.InRange(b.Delivered.Count, 10 + 100, 1500);
        Assert.DoesNotContain(a.Events.Concat(b.Events), e => e is PeerLagged or SubscriberLagged);
        Assert.All(b.Events.OfType<PeerConnected>(), connected => Assert.Equal(0, connected.HistoryDropped));

        FloodTopic<string> Topic(string name) => a.Flood.Topic(name, FloodCodec.Text);

        static FloodSettings With(FloodSettings settings) =>
            settings with { Topics = ["prices.>: keep-count = 100"], Capacity = 10, CatchUpWindow = TimeSpan.Zero };
    }

    /// <summary>Writes a possibly empty batch at the current test time.</summary>
    private StoreExtentAndSize WriteNow(IMessageStore disk, params FloodMessage[] messages) => disk.Write(new WriteBatch
    {
        At = _clock.Now, From = messages.Length > 0 ? messages[0].Position : 0, Messages = messages,
    });

    /// <summary>A reference model of all written messages and their required retention.</summary>
    private sealed class ExpectedRetentionModel(TopicRules topics)
    {
        private readonly List<(FloodMessage Message, MonotonicAndWallTime At)> _all = [];

        public long Next => _all.Count;

        public void Add(FloodMessage[] messages, MonotonicAndWallTime at) =>
            _all.AddRange(messages.Select(one => (one, at)));

        public void Check(IMessageStore disk, StoreExtentAndSize state, MonotonicAndWallTime now)
        {
            var there = ReadAll(disk);
            var positions = there.Select(message => message.Position).ToHashSet();
            MessageEqualityAssert.Messages(
                _all.Select(one => one.Message).Where(one => positions.Contains(one.Position)), there);
            foreach (var (message, _) in Eligibility(now, slack: 0).Where(one => !one.MayGo).Select(one => one.One))
                Assert.True(positions.Contains(message.Position), $"{message.Position} of {TopicOf(message)} is gone");
            Assert.Equal((0, 0, there.Count), (state.First, state.Missing, state.CountBefore(Next)));
            // Sequential reads must report no loss.
            for (var from = 0L; from < Next;)
            {
                var page = disk.Read(new LogRangeQuery(from, Next) { IdsOnly = from % 2 == 0, MaxBytes = 10_000 });
                Assert.Equal(from, page.From);
                Assert.InRange(page.Next, from + 1, Next);
                from = page.Next;
            }
        }

        /// <summary>
        /// Checks that expired messages are deleted, except in the store's newest rows, and where splitting a row to
        /// remove small messages would enlarge the file.
        /// </summary>
        public void CheckGone(IMessageStore disk, MonotonicAndWallTime now)
        {
            var positions = ReadAll(disk).Select(message => message.Position).ToHashSet();
            var (bytes, runs, last) = (0L, 0, long.MaxValue);
            foreach (var ((message, _), isEligible) in Eligibility(now, slack: 350_000))
            {
                if (!isEligible || message.Position >= Next - 600 || !positions.Contains(message.Position)) continue;
                bytes += TopicRetentionWatermarks.SizeOf(message);
                if (message.Position != last - 1) runs++;
                last = message.Position;
            }
            Assert.InRange(bytes, 0, 2 * MessageRowEditor.RowBytes * runs);
        }

        public void CheckStart(RecoveredState node)
        {
            Assert.Equal(Next, node.Next);
            Assert.Equal(
                _all.Select(one => one.Message.Id).ToHashSet(),
                node.Recent.Select(message => message.Id).Concat(node.Ids).ToHashSet());
        }

        /// <summary>
        /// Computes whether a retention rule allows each message to be deleted. A positive <c>slack</c> widens the
        /// limits, so that only messages well past them qualify.
        /// </summary>
        private IEnumerable<((FloodMessage Message, MonotonicAndWallTime At) One, bool MayGo)> Eligibility(
            MonotonicAndWallTime now, long slack)
        {
            var after = new long[topics.Limits.Count];
            for (var i = _all.Count - 1; i >= 0; i--)
            {
                var isEligible = false;
                var (message, at) = _all[i];
                foreach (var index in topics.LimitsOf(Encoding.UTF8.GetBytes(TopicOf(message))))
                {
                    var limit = topics.Limits[index];
                    var (amount, max) = limit.Unit switch
                    {
                        RetentionUnit.Ticks => (
                            now.WallTicks - at.WallTicks, limit.Max + (slack > 0 ? limit.Max / 20 : 0)),
                        RetentionUnit.Bytes => (after[index], limit.Max + slack),
                        _ => (after[index], limit.Max + (slack / 1000)),
                    };
                    isEligible |= amount >= max;
                    after[index] += limit.Unit == RetentionUnit.Bytes
                        ? message.Encoded.Length + message.Header!.Length + 35 : 1;
                }
                yield return (_all[i], isEligible);
            }
        }

        private static string TopicOf(FloodMessage message) =>
            Encoding.UTF8.GetString(MessageHeader.TopicOf(message.Header));
    }
}
