namespace FloodActors.SignalR.Tests;

public sealed class GenericHub<T> : Hub
{
    public string GetId() => Context.ConnectionId;
}

/// <summary>Runs the same scenarios against the flood backplane and Redis's, with the default limits.</summary>
[Trait("Tier", "Integration")]
public sealed class BackplaneComparisonTests : IAsyncLifetime
{
    private readonly List<ChatServer> _servers = [];
    private RedisServer? _redis;

    public static TheoryData<string> Backplanes => ["flood", "redis"];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await Task.WhenAll(_servers.Select(server => server.DisposeAsync().AsTask()));
        if (_redis is not null) await _redis.DisposeAsync();
    }

    [ToolTheory("redis-server")]
    [MemberData(nameof(Backplanes))]
    public async Task Worker_that_sends_at_its_start_and_exits_delivers_everything(string backplane)
    {
        var running = await StartAsync(backplane);
        var client = await running.ConnectAsync();

        foreach (var texts in new[] { Numbered(1), Numbered(1000) })
        {
            // The worker begins to stop before its first link is up.
            running.Proxy.Pause();
            var worker = await StartAsync(backplane);
            foreach (var text in texts) await worker.Clients.All.SayAsync(text);
            var stopped = worker.StopAsync();
            running.Proxy.Resume();
            await stopped;
            await client.ExpectAsync(texts);
        }
    }

    [ToolTheory("redis-server")]
    [MemberData(nameof(Backplanes))]
    public async Task Client_of_a_new_server_misses_no_broadcast_while_the_first_link_is_late(string backplane)
    {
        var running = await StartAsync(backplane);
        running.Proxy.Pause();
        var client = await (await StartAsync(backplane)).ConnectAsync();

        foreach (var text in Numbered(600)) await running.Clients.All.SayAsync(text);
        running.Proxy.Resume();

        await client.ExpectAsync(Numbered(600));
    }

    [ToolTheory("redis-server")]
    [MemberData(nameof(Backplanes))]
    public async Task Burst_of_30_MB_reaches_a_user_on_a_slow_line(string backplane)
    {
        var (a, b) = await StartPairAsync(backplane);
        using var line = new TcpProxy(new Uri(b.Url).Port) { BytesPerSecond = 12_500_000 };
        var client = await ChatClient.ConnectAsync($"http://127.0.0.1:{line.Port}/chat?user=ann", "json");
        await using var connection = client.Connection;
        var texts = Numbered(300, length: 100_000);

        foreach (var text in texts) await a.Clients.User("ann").SayAsync(text);

        await client.ExpectAsync(texts);
    }

    [ToolTheory("redis-server")]
    [MemberData(nameof(Backplanes))]
    public async Task Burst_larger_than_the_backlog_arrives_whole_when_the_servers_link_stalls(string backplane)
    {
        var (a, b) = await StartPairAsync(backplane);
        var client = await b.ConnectAsync();
        var texts = Numbered(300, length: 100_000); // 60 MB in the two protocols
        TcpProxy[] link = [a.Proxy, b.Proxy];
        Array.ForEach(link, proxy => proxy.Pause());

        // The link stalls until the sender has to wait, or has finished.
        foreach (var text in texts)
        {
            var sent = a.Clients.All.SayAsync(text);
            await sent.WaitAsync(TimeSpan.FromSeconds(3)).ContinueWith(_ => { }, TaskScheduler.Default);
            if (!sent.IsCompleted) Array.ForEach(link, proxy => proxy.Resume());
            await sent;
        }
        Array.ForEach(link, proxy => proxy.Resume());

        await client.ExpectAsync(texts);
    }

    [ToolTheory("redis-server")]
    [MemberData(nameof(Backplanes))]
    public async Task Null_in_a_list_of_ids_matches_nobody(string backplane)
    {
        var (a, b) = await StartPairAsync(backplane);
        var client = await b.ConnectAsync(user: "ann");
        await b.Groups.AddToGroupAsync(client.Id, "group");

        foreach (var clients in new[]
        {
            a.Clients.AllExcept([null!]), a.Clients.GroupExcept("group", [null!]), a.Clients.Users([null!, "ann"]),
            a.Clients.Clients([null!, client.Id]), a.Clients.Groups([null!, "group"]),
        })
        {
            await clients.SayAsync("text");
            await client.ExpectAsync("text");
        }
    }

    [ToolTheory("redis-server")]
    [MemberData(nameof(Backplanes))]
    public async Task Generic_hubs_with_long_names_work_and_stay_separate(string backplane)
    {
        var (a, b) = await StartPairAsync(backplane, hasGenericHubs: true);
        var (first, second) = (await b.ConnectAsync(hub: "first"), await b.ConnectAsync(hub: "second"));

        await a.Get<IHubContext<GenericHub<Dictionary<string, List<int>>>>>().Clients.All.SayAsync("first");
        await first.ExpectAsync("first");
        await a.Get<IHubContext<GenericHub<Dictionary<string, List<long>>>>>().Clients.All.SayAsync("second");
        await second.ExpectAsync("second");
    }

    private static string[] Numbered(int count, int length = 0) =>
        [.. Enumerable.Range(0, count).Select(number => $"{number}".PadRight(length, 'x'))];

    /// <summary>Starts a server without waiting for a link. Each later server dials the first.</summary>
    private async Task<ChatServer> StartAsync(string backplane, bool hasGenericHubs = false)
    {
        if (backplane == "redis") _redis ??= await RedisServer.StartAsync();
        _servers.Add(await ChatServer.StartAsync(
            new() { Redis = _redis, HasGenericHubs = hasGenericHubs }, _servers.FirstOrDefault()));
        return _servers[^1];
    }

    private async Task<(ChatServer A, ChatServer B)> StartPairAsync(string backplane, bool hasGenericHubs = false)
    {
        var (a, b) = (await StartAsync(backplane, hasGenericHubs), await StartAsync(backplane, hasGenericHubs));
        if (_redis is null) await Task.WhenAll(a.WhenSeesAsync(2), b.WhenSeesAsync(2));
        return (a, b);
    }
}
