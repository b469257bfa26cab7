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
        Assert.Equal(!isDamaged, store.Load().Summary!.IsFromSnapshot);
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task Restarted_node_knows_the_numbers_of_deleted_messages(bool isUpgrade)
    {
        await using var node = new RestartableNode("a", Folder, settings => settings with
        {
            Capacity = 1, SeenMaxCount = 1000, Topics = ["ticks: store = off"],
        });
        node.Start();
        for (var i = 0; i < 600; i++) await node.Append($"m{i}");
        var origin = (await node.Flood.DataAsync()).Messages[0].Author.Incarnation;
        await node.Leave();
        // With an unstored topic, this restart erases the runs from the stored version vector.
        node.Start();
        await node.Leave();
        using (var file = new SqliteStoreConnection(node.File, Microsoft.Data.Sqlite.SqliteOpenMode.ReadWrite))
        {
            file.Run("DELETE FROM messages");
            file.SetFact("log_end").Set(2, 600).Run();
            if (isUpgrade) file.Run("DROP TABLE log_summary");
        }

        node.Start();
        await node.Leave();

        using var store = SqliteStore.Open(Setup with { Path = node.File });
        var numbers = store.Load().Summary!.Numbers;
        Assert.Equal(Enumerable.Range(1, 600), Enumerable.Range(0, 700).Where(one => numbers.Contains(origin, one)));
    }
}
