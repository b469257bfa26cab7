using FloodActors.Storage;
using FloodActors.Subscriptions;

namespace FloodActors.Store.Tests;

/// <summary>Retention deletes around the messages that a group or a durable subscription still needs.</summary>
public sealed class KeptMessageTests : StoreTestBase
{
    private const int KeepBytes = 1 << 20;

    private readonly TestClock _clock = new();
    private readonly SampleData _made = new(31);
    private long _next;

    private StoreOpenOptions Small => Setup with { Ids = 0, Recent = 1, KeepBytes = KeepBytes };

    [Theory]
    [InlineData(1), InlineData(2), InlineData(3)]
    public void Exactly_the_unfinished_jobs_stay_across_restarts(int seed)
    {
        var (random, unfinished) = (new Random(seed), new SortedSet<long>());
        var disk = SqliteStore.Open(Small);
        try
        {
            for (var round = 0; round < 200; round++)
            {
                if (random.Next(20) == 0)
                {
                    disk.Dispose();
                    disk = SqliteStore.Open(Small);
                }
                unfinished.RemoveWhere(position => position % 7 != 0 && random.Next(40) == 0);
                var messages = Next(random.Next(60), () => random.Next(8) == 0 ? "jobs" : "other");
                unfinished.UnionWith(messages.Where(one => one.Topic == "jobs").Select(one => one.Position));
                Assert.InRange(Write(messages).Bytes, 0, KeepBytes * 3 / 2);
            }
            var state = Write([]);
            while (state.HasMoreToDelete) state = Write([]);

            var stored = ReadAll(disk).ConvertAll(message => message.Position);
            Assert.InRange(state.First, _next / 2, _next);
            Assert.Equal(unfinished.Where(one => one < state.First), stored.Where(one => one < state.First));
            Assert.Equal((stored[0], stored.Count), (state.Oldest, state.CountBefore(_next)));
            Assert.Equal(state.Kept, disk.Load().State.Kept);
            Assert.Empty(disk.Load().Missed);
            Assert.Empty(disk.Check());
        }
        finally
        {
            disk.Dispose();
        }

        StoreExtentAndSize Write(FloodMessage[] messages) => disk.Write(
            Batch(messages, Group(unfinished.DefaultIfEmpty(_next).First())) with
            {
                Unfinished = new Dictionary<(string, string), UnfinishedPositions>
                {
                    [("jobs", "workers")] = new(0, _next, [.. unfinished]),
                },
            });
    }

    [Fact]
    public void Subscription_loses_its_oldest_messages_only_after_all_handled_ones_and_a_group_loses_none()
    {
        using var disk = SqliteStore.Open(Small);
        disk.Write(Batch(Next(100, () => "jobs"), Group(0), Subscription(0)));
        disk.Write(Batch(Next(200, () => "orders")));
        for (var i = 0; i < 50; i++) disk.Write(Batch(Next(100, () => "other")));
        Assert.Equal((100, 200), (CountOf(disk, "jobs"), CountOf(disk, "orders")));
        Assert.Empty(disk.Load().Missed);
        var query = new LogRangeQuery(0, _next) { Topic = "orders"u8.ToArray(), Subscription = ("audit", "orders") };
        Assert.Equal(0, disk.Read(query).From);

        for (var i = 0; i < 20; i++)
            Assert.InRange(disk.Write(Batch(Next(100, () => "orders"))).Bytes, 0, 2 * KeepBytes);
        var missed = Assert.Single(disk.Load().Missed);
        Assert.Equal(("audit", 2200 - CountOf(disk, "orders")), (missed.Name, missed.Count));
        Assert.Equal(100, CountOf(disk, "jobs"));
        var page = disk.Read(query with { Before = _next });
        Assert.Equal(page.Messages[0].Position, page.From);
    }

    [Theory]
    [InlineData(null, 0), InlineData(30, 100)]
    public void Backlog_expires_only_if_a_limit_is_set_and_is_then_counted(int? days, int expired)
    {
        var limit = days is { } set ? TimeSpan.FromDays(set) : new FloodSettings().StoreKeepUnhandled;
        using var disk = SqliteStore.Open(
            Setup with { Ids = 0, Recent = 1, KeepFor = TimeSpan.FromDays(7), KeepUnhandled = limit });
        disk.Write(Batch(Next(100, () => "jobs"), Group(0)));
        var missed = 0L;
        for (var day = 0; day < 400; day += 10)
        {
            missed += disk.Write(Batch(Next(100, () => "other"))).Missed!.Sum(one => one.Count);
            _clock.Pass(TimeSpan.FromDays(10));
        }
        Assert.Equal((100 - expired, expired), (CountOf(disk, "jobs"), missed));
        Assert.InRange(CountOf(disk, "other"), 100, 300);
    }

    [Fact]
    public void Messages_that_arrive_before_their_group_wait_for_its_offset()
    {
        using var disk = SqliteStore.Open(Small);
        for (var i = 0; i < 15; i++)
            disk.Write(Batch(Next(100, () => i == 0 ? "jobs" : "other")) with { AwaitsGroups = true });
        disk.Write(Batch([], Group(0)));
        for (var i = 0; i < 15; i++) disk.Write(Batch(Next(100, () => "other")));
        Assert.Equal(100, CountOf(disk, "jobs"));
    }

    [Fact]
    public void Only_a_reader_that_expects_the_deleted_messages_is_told_of_them()
    {
        using var disk = SqliteStore.Open(Small);
        disk.Write(Batch(Next(100, () => _next % 10 == 0 ? "jobs" : "other"), Group(0)));
        for (var i = 0; i < 20; i++) disk.Write(Batch(Next(100, () => "other")));

        var (ofNewPeer, ofReturningPeer) = (
            disk.Read(new LogRangeQuery(1, 100) { LossesFrom = 100 }),
            disk.Read(new LogRangeQuery(1, 100) { LossesFrom = 1 }));
        Assert.Equal((1, 9), (ofNewPeer.From, ofNewPeer.Messages.Count));
        Assert.Equal((10, 1), (ofReturningPeer.From, ofReturningPeer.Messages.Count));
    }

    private static SubscriptionOffset Group(long position) =>
        new("workers", "jobs", position, DurableSubscriptions.GroupKeyChange, UsedTicks: 1);

    private static SubscriptionOffset Subscription(long position) => new("audit", "orders", position, 0, UsedTicks: 1);

    private static long CountOf(IMessageStore disk, string topic) => ReadAll(disk).Count(one => one.Topic == topic);

    private FloodMessage[] Next(int count, Func<string> topic)
    {
        var messages = new FloodMessage[count];
        for (var i = 0; i < count; i++, _next++) messages[i] = _made.Message(_next, size: 1000, topic());
        return messages;
    }

    private WriteBatch Batch(FloodMessage[] messages, params SubscriptionOffset[] offsets) => new()
    {
        At = _clock.Now, From = _next - messages.Length, Messages = messages, Subscribers = offsets,
    };
}
