namespace FloodActors.Store.Tests;

/// <summary>Tests that a restarted node knows the numbers of all its stored messages.</summary>
public sealed class LogSummaryTests : StoreTestBase
{
    [Theory, InlineData(false), InlineData(true)]
    public void Start_reads_only_the_messages_after_an_intact_snapshot(bool isDamaged)
    {
        var data = new SampleData(1);
        var messages = Enumerable.Range(0, 1000)
            .Select(i => data.Message(i, size: 4000, number: i + 1, age: new MessageAge(0, isCold: i < 10))).ToArray();
        using var store = Open();
        Write(store, messages[..800]);
        var snapshot = store.Load().Summary!.TakeSnapshot(position: 800)!;
        if (isDamaged) snapshot[^1] ^= 1;
        Write(store, messages[800..]);

        List<long> reads = [];
        var summary = LogSummary.Load(store.Load() with { SummarySnapshot = snapshot }, maxOrigins: 10, query =>
        {
            reads.Add(query.From);
            return store.Read(query);
        }).Summary!;

        Assert.Equal(isDamaged ? 0 : 800, reads[0]);
        Assert.All(messages, one => Assert.True(summary.Numbers.Contains(one.Author.Incarnation, one.Number)));
        Assert.Equal(10, summary.ColdEnd);
        store.Write(new WriteBatch { SummarySnapshot = snapshot });
        Assert.Equal(isDamaged, store.Load().Summary!.TakeSnapshot(position: 1000) is not null);
    }
}
