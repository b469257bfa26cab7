using System.Collections.Concurrent;
using FloodActors.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;

namespace FloodActors.SignalR.Tests;

public sealed class ChatHub : Hub
{
    public string GetId() => Context.ConnectionId;
}

public sealed class OtherHub : Hub
{
    public string GetId() => Context.ConnectionId;
}

internal sealed record ChatServerOptions(string MessageId = "content")
{
    /// <summary>
    /// How long a network cut takes to be detected. The long default avoids false detections under load.
    /// </summary>
    public string PeerTimeout { get; init; } = "60s";

    public bool HasMessagePack { get; init; } = true;

    public bool HasGenericHubs { get; init; }

    /// <summary>If set, the server uses this Redis server as its backplane, and has no flood node.</summary>
    public RedisServer? Redis { get; init; }

    public Dictionary<string, string?> Settings { get; init; } = [];

    public Action<FloodSignalROptions>? Configure { get; init; }
}

/// <summary>A web application with two hubs and a flood node, which other nodes reach through a proxy.</summary>
internal sealed class ChatServer : IAsyncDisposable
{
    private readonly WebApplication _app;
    private readonly LogCollector _log = new();
    private readonly ConcurrentQueue<ChatClient> _clients = new();
    private Task? _stopped;

    private ChatServer(ChatServerOptions options, ChatServer? peer)
    {
        var port = FreePort.Next();
        Proxy = new(port);
        var settings = new Dictionary<string, string?>(options.Settings)
        {
            ["Port"] = $"{port}",
            ["PublicPort"] = $"{Proxy.Port}",
            ["MessageId"] = options.MessageId,
            ["PeerTimeout"] = options.PeerTimeout,
        };
        if (peer is not null) settings["Peers:0"] = $"127.0.0.1:{peer.Proxy.Port}";

        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        builder.Logging.AddProvider(_log);
        builder.Services.AddRouting().AddSingleton<IUserIdProvider>(new QueryUserIdProvider());
        var signalR = builder.Services.AddSignalR(hubs => hubs.MaximumReceiveMessageSize = null);
        if (options.Redis is { } redis) signalR.AddStackExchangeRedis(redis.ConnectionString);
        else signalR.AddFloodBackplane(options.Configure).Services
            .AddFloodNode(new ConfigurationBuilder().AddInMemoryCollection(settings).Build());
        if (options.HasMessagePack) signalR.AddMessagePackProtocol();
        _app = builder.Build();
        _app.MapHub<ChatHub>("/chat", hub =>
        {
            hub.AllowStatefulReconnects = true;
            hub.TransportSendTimeout = Eventually.DefaultTimeout;
        });
        _app.MapHub<OtherHub>("/other");
        if (!options.HasGenericHubs) return;
        _app.MapHub<GenericHub<Dictionary<string, List<int>>>>("/first");
        _app.MapHub<GenericHub<Dictionary<string, List<long>>>>("/second");
    }

    public TcpProxy Proxy { get; }

    public string Url => _app.Urls.Single();

    public Flood Flood => Get<Flood>();

    /// <summary>The flood topic that carries the chat hub's traffic between servers.</summary>
    public FloodTopic<BackplaneEnvelope> ChatTopic =>
        Flood.Topic($"signalr.{typeof(ChatHub)}", new BackplaneEnvelopeCodec());

    public IHubClients Clients => Get<IHubContext<ChatHub>>().Clients;

    public IGroupManager Groups => Get<IHubContext<ChatHub>>().Groups;

    public HubBackplane Backplane => ((FloodHubLifetimeManager<ChatHub>)Get<HubLifetimeManager<ChatHub>>()).Backplane;

    /// <summary>Starts a server without waiting for it to connect to its peer.</summary>
    public static async Task<ChatServer> StartAsync(ChatServerOptions options, ChatServer? peer = null)
    {
        var server = new ChatServer(options, peer);
        await server._app.StartAsync();
        if (options.Redis is null) await server.Backplane.Ready;
        return server;
    }

    public T Get<T>()
        where T : notnull => _app.Services.GetRequiredService<T>();

    /// <summary>
    /// Waits until this server knows of a number of live servers with the chat hub, including itself.
    /// </summary>
    public Task WhenSeesAsync(int count) => Eventually.HoldsAsync(
        async () => (await Flood.NodesAsync()).Count(node => node.Answers.Contains($"signalr.{typeof(ChatHub)}"))
            == count,
        $"the server sees {count} servers");

    public bool HasWarned(string text) => _log.Contains(text);

    public async Task<ChatClient> ConnectAsync(string protocol = "json", string user = "", string hub = "chat")
    {
        var client = await ChatClient.ConnectAsync($"{Url}/{hub}?user={user}", protocol);
        _clients.Enqueue(client);
        return client;
    }

    /// <summary>Stops the application gracefully while its clients are connected.</summary>
    public Task StopAsync() => _stopped ??= _app.StopAsync();

    public async ValueTask DisposeAsync()
    {
        foreach (var client in _clients) await client.Connection.DisposeAsync();
        await StopAsync();
        await _app.DisposeAsync();
        Proxy.Dispose();
    }

    private sealed class QueryUserIdProvider : IUserIdProvider
    {
        public string? GetUserId(HubConnectionContext connection) =>
            connection.GetHttpContext()!.Request.Query["user"] is [{ Length: > 0 } user] ? user : null;
    }
}
