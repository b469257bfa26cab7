namespace FloodActors.Store.Tests;

/// <summary>Messages that a durable subscription has not handled have a longer retention period.</summary>
public sealed class UnhandledMessageRetentionTests : StoreTestBase
{
    [Theory]
    [InlineData(30, true), InlineData(60, false)]
    public async Task Unhandled_messages_are_deleted_only_after_their_longer_retention(int days, bool isDeleted)
    {
        var (clock, made) = (new TestClock(), new SampleData(16));
        using (var disk = SqliteStore.Open(Setup with { Ids = 0, KeepFor = TimeSpan.FromDays(100) }))
        {
            for (var i = 0; i < 5; i++)
            {
                disk.Write(new WriteBatch
                {
                    At = clock.Now, From = 100 * i, Messages = made.Messages(100 * i, 100, size: 1000),
                    Subscribers = [new SubscriptionOffset("billing", null, 0, 0, clock.Now.WallTicks)],
                });
                clock.Pass(TimeSpan.FromHours(1));
            }
            clock.Pass(TimeSpan.FromDays(40));
            disk.Write(new WriteBatch { At = clock.Now, From = 500 });
        }
        await using var node = new RestartableNode("flood", Folder, settings => settings with
        {
            Capacity = 10, StoreKeepUnhandled = TimeSpan.FromDays(days),
        });
        node.Start();
        Assert.IsType<Appended>(await node.Flood.AppendAsync("new", DurabilityLevel.OnDisk));

        if (isDeleted)
            await Eventually.Holds(() => node.Events.OfType<SubscriberMissed>().Any(), "an event reports the loss");
        Assert.Equal(isDeleted, node.Events.OfType<SubscriberMissed>().Any());
    }

    [Theory]
    [InlineData(null), InlineData("orders")]
    public void Messages_deleted_before_an_offset_was_saved_count_as_missed(string? topic)
    {
        var (clock, made) = (new TestClock(), new SampleData(17));
        using var disk = SqliteStore.Open(Setup with { Ids = 0, Recent = 1, KeepFor = TimeSpan.FromHours(1) });
        for (var i = 0; i < 5; i++) Write(messages: made.Messages(100 * i, 100, size: 1000));
        clock.Pass(TimeSpan.FromMinutes(1));
        Write();
        clock.Pass(TimeSpan.FromDays(1));
        var first = Write().First;
        Assert.InRange(first, 100, 499);

        // Save offsets that lie before the oldest retained message. That happens if a subscription started while
        // retention was deleting, or if a user rewound it.
        Assert.Equal(first - 50, Assert.Single(Write(offset: 50).Missed!).Count);
        Assert.Equal(20, Assert.Single(Write(offset: 30).Missed!).Count);
        Assert.Empty(Write(offset: 40).Missed!);
        Assert.Equal(first - 30, Assert.Single(disk.Load().Missed).Count);
        Write(offset: first);
        Assert.Empty(disk.Load().Missed);

        StoreExtentAndSize Write(long? offset = null, params FloodMessage[] messages) => disk.Write(new WriteBatch
        {
            At = clock.Now, From = messages.Length > 0 ? messages[0].Position : 500, Messages = messages,
            Subscribers = offset is { } position ? [new SubscriptionOffset("billing", topic, position, 0, 1)] : [],
        });
    }
}
