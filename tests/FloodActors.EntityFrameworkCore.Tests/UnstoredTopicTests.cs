namespace FloodActors.EntityFrameworkCore.Tests;

/// <summary>A node with <c>store = off</c> for a topic is no copy of the outbox's messages.</summary>
public sealed class UnstoredTopicTests : OutboxTest
{
    private const string NotesOff = "Topics:0=notes: store = off";
    private const string TicksOff = "Topics:0=ticks: store = off";
    private const string Disagreement = "disagree about the topic";

    [Fact]
    public async Task Outbox_keeps_its_rows_until_a_peer_stores_their_topic()
    {
        var shop = await Build().StartAsync();
        var peer = await JoinAsync(shop, NotesOff);
        var notes = Numbers(300);
        await shop.CommitAsync(notes);
        await peer.ExpectAsync(notes);
        await Eventually.HoldsAsync(
            async () => (await RowsAsync()).TrueForAll(row => row.KeptBy != FloodOutboxMessage.NoRelay),
            "the relay has published every row");
        Assert.Equal(notes.Length, (await RowsAsync()).Count);
        Assert.Contains("'notes: store = off'", await shop.Log.ExpectAsync($"{Disagreement} 'notes'"));
        Assert.Contains("'notes: store = off'", await peer.Log.ExpectAsync($"{Disagreement} 'notes'"));

        await JoinAsync(shop);
        await WaitUntilEmptyAsync();
        Assert.Single(shop.Log.With(Disagreement));
    }

    [Theory]
    [InlineData(TicksOff, true), InlineData("Topics:0=unused: store = off", false)]
    public async Task Rules_for_other_topics_keep_no_row_and_log_no_warning(string rule, bool isShared)
    {
        var shop = await Build(isShared ? [rule] : []).StartAsync();
        var peer = await JoinAsync(shop, rule);
        await shop.Flood.Topic<string>("ticks").PublishAsync("tick");
        await shop.CommitAsync(Numbers(300));
        await WaitUntilEmptyAsync();
        await peer.ExpectAsync(Numbers(300));
        Assert.Empty(shop.Log.With(Disagreement).Concat(peer.Log.With(Disagreement)));
    }

    /// <summary>Starts a node of another service, which has its own database.</summary>
    private async Task<Instance> JoinAsync(Instance first, params string[] settings)
    {
        var peer = await Build([first.AsPeer, .. settings], database: $"{Guid.NewGuid()}").StartAsync();
        await peer.Flood.WhenCaughtUpAsync();
        return peer;
    }
}
