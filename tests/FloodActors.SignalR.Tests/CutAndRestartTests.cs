using System.Text;

namespace FloodActors.SignalR.Tests;

public sealed class CutAndRestartTests
{
    [Theory]
    [InlineData("content")]
    [InlineData("sequence")]
    public async Task Sends_and_group_changes_during_a_network_cut_arrive_once_and_in_order(string messageId)
    {
        var options = new ChatServerOptions(messageId)
        {
            PeerTimeout = "2s",
            Settings = { ["Topics:0"] = "signalr.>: store = off" },
        };
        await using var pair = await ServerPair.StartAsync(options);
        var (a, b) = pair;
        ChatClient[] clients = [await b.ConnectAsync("json"), await b.ConnectAsync("messagepack")];
        var onA = await a.ConnectAsync();
        var texts = Enumerable.Range(0, 1_000).Select(number => $"{number}").ToList();

        await pair.CutAsync();
        await Task.WhenAll(clients.Select(client => a.Groups.AddToGroupAsync(client.Id, "group")))
            .WaitAsync(Eventually.DefaultTimeout);
        foreach (var text in texts) await a.Clients.Group("group").SayAsync(text);
        await b.Clients.Client(onA.Id).SayAsync("from b");
        await pair.HealAsync();
        await a.Clients.Group("group").SayAsync("end");

        foreach (var client in clients) await client.ExpectAsync([.. texts, "end"]);
        await onA.ExpectAsync("from b");
    }

    /// <summary>
    /// A permanent network cut simulates a killed process: the sockets close without a goodbye message.
    /// </summary>
    [Theory]
    [Trait("Tier", "Integration")]
    [InlineData("content")]
    [InlineData("sequence")]
    public async Task Killed_server_fails_its_pending_results_and_the_survivor_keeps_serving(string messageId)
    {
        await using var pair = await ServerPair.StartAsync(new(messageId) { PeerTimeout = "5s" });
        var (a, b) = pair;
        var survivor = await a.ConnectAsync();
        ChatClient[] clients = [await b.ConnectAsync("json"), await b.ConnectAsync("messagepack")];
        var calls = clients.Select(client => a.Clients.Client(client.Id).CallAsync<int>("Ask")).ToList();
        await Eventually.Holds(() => a.Backplane.Requests.LocatedCount == 2, "the connections are located");

        await pair.CutAsync();

        foreach (var call in calls)
            Assert.EndsWith("is unreachable.", (await Assert.ThrowsAsync<IOException>(() => call)).Message);
        await Assert.ThrowsAsync<IOException>(() => a.Clients.Client(clients[0].Id).CallAsync<int>("Ask"));
        await a.Clients.All.SayAsync("still here");
        await survivor.ExpectAsync("still here");
    }

    [Theory]
    [InlineData("content")]
    [InlineData("sequence")]
    public async Task Rolling_restart_loses_nothing_and_replays_no_old_broadcast(string messageId)
    {
        var options = new ChatServerOptions(messageId);
        await using var pair = await ServerPair.StartAsync(options);
        var (oldA, oldB) = pair;

        await using var newA = await ReplaceAsync(oldA, oldB, "json");
        await using var newB = await ReplaceAsync(oldB, newA, "messagepack");

        async Task<ChatServer> ReplaceAsync(ChatServer leaving, ChatServer staying, string protocol)
        {
            var (stays, leaves) = (await staying.ConnectAsync(protocol), await leaving.ConnectAsync(protocol));
            var call = staying.Clients.Client(leaves.Id).CallAsync<int>("Ask");
            await leaves.ExpectAsync("asked");
            var lastWords = Enumerable.Range(0, 50).Select(number => $"last {number}").ToList();
            foreach (var text in lastWords) await leaving.Clients.All.SayAsync(text);
            await leaving.StopAsync();
            await stays.ExpectAsync(lastWords);
            Assert.True(await Record.ExceptionAsync(() => call) is HubException or IOException);
            await staying.Clients.All.SayAsync("old");

            // The client connects before the new server has a peer, so the client is present when the server receives
            // the retained messages.
            staying.Proxy.Cut();
            var started = await ChatServer.StartAsync(options, staying);
            var arrives = await started.ConnectAsync(protocol);
            var liveCount = await CountLiveBroadcastsAsync(started, until: "new");
            await staying.Clients.All.SayAsync("new");
            staying.Proxy.Heal();
            // The age of a message omits its transit time. On a loaded machine, the last broadcasts from before the
            // server's start can therefore be dated after it, and are delivered.
            for (var late = await liveCount.Task.WaitAsync(Eventually.DefaultTimeout); late > 0; late--)
                await arrives.NextAsync();
            await arrives.ExpectAsync("new");
            await started.Clients.All.SayAsync("started");
            await stays.ExpectAsync("old", "new", "started");
            await Task.WhenAll(started.WhenSeesAsync(2), staying.WhenSeesAsync(2));
            return started;
        }
    }

    [Fact]
    [Trait("Tier", "Integration")]
    public async Task Partition_that_outlasts_the_retained_backlog_is_logged_and_reported_to_the_other_server()
    {
        await using var pair = await ServerPair.StartAsync(
            new() { PeerTimeout = "2s", Settings = { ["PeerGrace"] = "0s", ["CatchUpWindow"] = "0s" } });
        var (a, b) = pair;
        var reported = new TaskCompletionSource();
        await a.ChatTopic.SubscribeAsync(context =>
        {
            if (context.Value.Kind == BackplaneOperation.MessagesLost) reported.TrySetResult();
            return Task.CompletedTask;
        });

        await pair.CutAsync();
        for (var i = 0; i < 500; i++) await a.Clients.All.SayAsync($"{i}");
        await pair.HealAsync();

        await reported.Task.WaitAsync(Eventually.DefaultTimeout);
        Assert.True(b.HasWarned("clients may have missed messages"));
    }

    [Fact]
    [Trait("Tier", "Integration")]
    public async Task Server_that_returns_with_its_store_replays_no_old_broadcast_to_a_new_server()
    {
        using var folder = new TempFolder();
        await using (var old = await ChatServer.StartAsync(WithStore("old")))
        {
            for (var i = 0; i < 300; i++) await old.Clients.All.SayAsync($"old {i}");
        }

        // A message's age omits its transit time, so repeat until the broadcasts are older than any transit.
        await Eventually.HoldsAsync(async () =>
        {
            await using var started = await ChatServer.StartAsync(WithStore($"{Guid.NewGuid()}"));
            var client = await started.ConnectAsync();
            await using var returned = await ChatServer.StartAsync(WithStore("old"), started);
            await returned.Clients.All.SayAsync("new");
            return await client.NextAsync() == "new";
        }, "a new server's client receives no old broadcast");

        ChatServerOptions WithStore(string name) =>
            new() { Settings = { ["Store:Path"] = folder.PathOf($"{name}.db") } };
    }

    /// <summary>
    /// Counts the broadcasts that the server dates after its own start, until one contains the text <c>until</c>.
    /// </summary>
    private static async Task<TaskCompletionSource<int>> CountLiveBroadcastsAsync(ChatServer server, string until)
    {
        var (result, count) = (new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously), 0);
        await server.ChatTopic.SubscribeAsync(context =>
        {
            if (context.Value.Kind != BackplaneOperation.SendAll || context.Message.PublishedBeforeStart)
                return Task.CompletedTask;
            var json = context.Value.Payloads.Single(payload => payload.ProtocolName == "json").Serialized;
            if (Encoding.UTF8.GetString(json.Span).Contains(until, StringComparison.Ordinal))
                result.TrySetResult(count);
            count++;
            return Task.CompletedTask;
        });
        return result;
    }
}
