using FloodActors.Storage;

namespace FloodActors.Simulation.Tests;

/// <summary>Checks that the in-memory store behaves like the SQLite store.</summary>
public sealed class InMemoryStoreTests
{
    [Fact]
    public void Range_read_ends_at_the_query_bound_when_the_whole_range_is_deleted()
    {
        var store = new InMemoryStore(log: 1, retainCount: 5, retainFor: TimeSpan.FromHours(1));
        var state = store.Write(new WriteBatch { Messages = [.. Enumerable.Range(0, 20).Select(Message)] });
        Assert.Equal(14, state.First);

        var page = store.Read(new LogRangeQuery(3, 10));
        Assert.Equal((10, 10), (page.From, page.Next));
        page = store.Read(new LogRangeQuery(3, 16));
        Assert.Equal((14, 16), (page.From, page.Next));
    }

    private static FloodMessage Message(int position) => new(
        new MessageId(1, (ulong)position + 1), PayloadKind.Bytes, new byte[8], new Origin(1, "n0", ""), position,
        receivedTicks: position + 1, from: null, hops: 0, decoder: null);
}
