using FloodActors.Subscriptions;

namespace FloodActors.Store.Tests;

/// <summary>Tests what retention does to a durable subscription that waits for a postponed message.</summary>
public sealed class PostponedRetentionTests : StoreTestBase
{
    private const int Row = 10;

    private readonly TestClock _clock = new();
    private readonly SampleData _data = new(1);

    [Fact]
    public void Postponed_messages_outlive_keep_unhandled_as_copies_until_the_offset_passes_them()
    {
        var setup = Setup with { Recent = Row, KeepFor = TimeSpan.FromHours(1), KeepUnhandled = TimeSpan.FromDays(30) };
        using (var store = SqliteStore.Open(setup))
        {
            WriteBehindPostponed(store, rows: 3, size: 7_000);
            var state = Age(store, days: 1);
            Assert.Equal((2 * Row, 0), (state.First, state.Missed!.Count));
            Assert.Empty(Age(store, days: 90).Missed!);
        }
        using var reopened = SqliteStore.Open(setup);
        Assert.Equal([0, 2, 4, 6, 8, 10, 12, 14, 16, 18], CopiesBefore(reopened, 2 * Row));
        Assert.Empty(reopened.Load().DeadLetters.Metadata!);

        reopened.Write(new WriteBatch { At = _clock.Now, Subscribers = [new("send", "jobs", 15, 0, 1)] });
        Assert.Equal([16, 18], CopiesBefore(reopened, 2 * Row));
        reopened.Write(new WriteBatch { At = _clock.Now, Subscribers = [new("send", "jobs", 0, 0, UsedTicks: 0)] });
        Assert.Empty(CopiesBefore(reopened, 2 * Row));
    }

    [Fact, Trait("Tier", "Integration")]
    public void Messages_beyond_the_space_for_copies_are_reported_as_missed()
    {
        using var store = SqliteStore.Open(Setup with { Recent = Row, KeepBytes = 1 << 20 });
        WriteBehindPostponed(store, rows: 16, size: 500_000);
        var first = Age(store, days: 0).First;

        var copies = CopiesBefore(store, first);
        Assert.InRange(copies.Count * 500_000L, 31 << 20, 33 << 20);
        Assert.Equal((first + 1) / 2, copies.Count + Assert.Single(store.Load().Missed).Count);
    }

    [Fact]
    public void Copies_keep_large_headers()
    {
        var headers = new Dictionary<string, string> { ["token"] = new('x', 2000) };
        using var store = SqliteStore.Open(Setup with { Recent = Row, KeepFor = TimeSpan.FromHours(1) });
        WriteBehindPostponed(store, rows: 3, size: 7_000, headers);
        Assert.Equal(2 * Row, Age(store, days: 1).First);

        var query = new LogRangeQuery(0, 2 * Row) { Subscription = ("send", "jobs"), MaxBytes = int.MaxValue };
        var copies = store.Read(query).Messages;

        Assert.Equal(
            Enumerable.Repeat(headers["token"], Row),
            copies.Select(copy => MessageHeader.HeadersOf(copy.Header)["token"]));
    }

    [Theory]
    [InlineData("$group:send", 0, Row + 1, 9), InlineData("send", DurableSubscriptions.GroupKeyChange, Row + 1, 9)]
    [InlineData("$group:other", 0, 2 * Row, 0), InlineData("send", 0, 2 * Row, 0)]
    public void Relocations_are_kept_until_keep_unhandled_only_for_their_own_group(
        string name, long keyChange, long first, long missed)
    {
        var headers = new Dictionary<string, string> { ["group"] = ConsumerGroupKeyFormat.Hash("jobs", "send") };
        using var store = SqliteStore.Open(
            Setup with { Recent = Row, KeepFor = TimeSpan.FromHours(1), KeepUnhandled = TimeSpan.FromDays(30) });
        for (var from = 0; from < 3 * Row; from += Row)
        {
            var messages = Enumerable.Range(from, Row)
                .Select(at => _data.Message(at, size: 7_000, topic: "$flood.postponed"))
                .Select(one => one.WithHeader(MessageHeader.WithHeaders(one.Header!, headers)));
            store.Write(new WriteBatch
            {
                At = _clock.Now, From = from, Messages = [.. messages],
                Subscribers = [new(name, "jobs", Row + 1, keyChange, 1)],
            });
        }

        Assert.Equal(first, Age(store, days: 1).Oldest);
        var expired = Age(store, days: 30);
        Assert.Equal((2 * Row, missed), (expired.Oldest, expired.Missed!.Sum(one => one.Count)));
    }

    private static List<long> CopiesBefore(IMessageStore store, long before)
    {
        var query = new LogRangeQuery(0, before) { Subscription = ("send", "jobs"), MaxBytes = int.MaxValue };
        return [.. store.Read(query).Messages.Select(message => message.Position)];
    }

    /// <summary>Writes messages that alternate between two topics. The first one is postponed.</summary>
    private void WriteBehindPostponed(
        IMessageStore store, int rows, int size, Dictionary<string, string>? headers = null)
    {
        for (var from = 0; from < rows * Row; from += Row)
        {
            var messages = Enumerable.Range(from, Row).Select(at => at % 2 == 0
                ? _data.Message(at, size: size, topic: "jobs") : _data.Message(at, size: 7_000, topic: "x")).ToArray();
            if (headers is not null)
                messages = [.. messages.Select(one => one.WithHeader(MessageHeader.WithHeaders(one.Header!, headers)))];
            var copy = new DeadLetterEntry(PostponedCopies.Prefix + "send", "jobs", new(0, ""), DeadLetterCause.Failed);
            store.Write(new WriteBatch
            {
                At = _clock.Now, From = from, Messages = messages, Subscribers = [new("send", "jobs", 0, 0, 1)],
                DeadLetters = from == 0 ? [copy with { Message = messages[0] }] : [],
            });
        }
    }

    private StoreExtentAndSize Age(IMessageStore store, int days)
    {
        store.Write(new WriteBatch { At = _clock.Now });
        _clock.Pass(TimeSpan.FromHours(1));
        store.Write(new WriteBatch { At = _clock.Now });
        _clock.Pass(TimeSpan.FromDays(days));
        return store.Write(new WriteBatch { At = _clock.Now });
    }
}
