using System.Collections.Concurrent;
using Microsoft.Data.Sqlite;

namespace FloodActors.Store.Tests;

/// <summary>The store keeps what a node needs to find the messages that it missed while it was down.</summary>
public sealed class LossNoticeTests : InFolder
{
    [Fact]
    public async Task All_but_live_subscriptions_are_notified_of_messages_that_a_peer_dropped_during_a_restart()
    {
        await using var source = new RestartableNode(
            "a", Folder, s => s with { StorePath = "", Capacity = 10, CatchUpWindow = TimeSpan.Zero });
        await using var node = new RestartableNode("b", Folder);
        ConcurrentQueue<FloodEvent> ofHandler = new(), ofPattern = new();
        ConcurrentQueue<FloodEvent> ofPlain = new(), ofLive = new();
        ConcurrentQueue<int> live = new();
        source.Start();
        await StartAsync();
        await source.Append("first");
        await Eventually.Holds(() => !node.Delivered.IsEmpty, "the first message arrives");
        await node.Leave();
        await Eventually.Holds(() => source.Events.OfType<PeerDisconnected>().Any(), "the peer has left");
        for (var i = 0; i < 50; i++) await source.Append($"m{i}");

        await StartAsync();

        ConcurrentQueue<FloodEvent>[] all = [ofHandler, ofPattern];
        await Eventually.Holds(() => all.All(queue => !queue.IsEmpty), "the subscriptions are notified");
        Assert.All(all, queue => Assert.Equal([new MessagesMissed(40)], queue));
        await Eventually.Holds(() => node.Log.Any(line => line.Contains("missed 40")), "the node logs the loss");
        await node.Flood.Topic<int>("quiet").PublishAsync(1);
        await Eventually.Holds(() => !ofPlain.IsEmpty && !live.IsEmpty, "the other subscriptions are up to date");
        Assert.Equal(40, Assert.IsType<MessagesMissed>(Assert.Single(ofPlain)).Count);
        Assert.Empty(ofLive);

        async Task StartAsync()
        {
            node.Start();
            await node.Flood.SubscribeAsync<int>(
                "quiet", _ => Task.CompletedTask, new() { DurableName = "exact", OnMessagesLost = ofHandler.Enqueue });
            await node.Flood.SubscribeAsync<int>(
                "q.*", _ => Task.CompletedTask, new() { DurableName = "pattern", OnMessagesLost = ofPattern.Enqueue });
            await node.Flood.SubscribeAsync<int>(
                "quiet", _ => Task.CompletedTask, new() { OnMessagesLost = ofPlain.Enqueue });
            await node.Flood.SubscribeAsync<int>(
                "quiet", context => Task.Run(() => live.Enqueue(context.Value)),
                new() { Start = StartPosition.Live, OnMessagesLost = ofLive.Enqueue });
            await node.Flood.ConnectAsync(source.Address);
        }
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task Peer_that_has_restarted_supplies_a_returning_node_or_reports_that_it_cannot(bool isDamaged)
    {
        await using var source = new RestartableNode("a", Folder, s => s with { Capacity = 10 });
        await using var node = new RestartableNode("b", Folder, s => s with { StorePath = "" });
        source.Start();
        node.Start();
        await node.Flood.ConnectAsync(source.Address);
        await source.Append("first");
        await Eventually.Holds(() => !node.Delivered.IsEmpty, "the first message arrives");
        await node.Leave();
        var missed = Enumerable.Range(0, 300).Select(i => $"m{i}").ToList();
        foreach (var text in missed) await source.Append(text);
        await source.Leave();
        if (isDamaged)
        {
            using var connection = new SqliteConnection($"Data Source={source.File};Pooling=False");
            connection.Open();
            using var damage = new SqliteCommand("UPDATE facts SET value = x'00' WHERE name = 'peers'", connection);
            Assert.Equal(1, damage.ExecuteNonQuery());
        }

        source.Start();
        node.Start();
        await node.Flood.ConnectAsync(source.Address);

        await Eventually.Holds(() => node.Delivered.Contains(missed[^1]), "the node has caught up");
        if (isDamaged) await Eventually.Holds(() => node.Events.OfType<MessagesMissed>().Any(), "the loss is reported");
        else Assert.Equal(missed, node.Delivered.TakeLast(missed.Count));
    }
}
