using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.Json.Serialization;
using Akka.Actor;
using Akka.Event;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace FloodActors.Hosting.Tests;

/// <summary>Provides hosted nodes and event types for the tests of topics with several types.</summary>
public abstract class EventTypeTest : InFolder, IAsyncLifetime
{
    private readonly List<IHost> _hosts = [];

    private protected LogCollector Log { get; } = new();

    protected ConcurrentQueue<object> Received { get; } = [];

    protected IServiceProvider Services => _hosts[0].Services;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await Task.WhenAll(_hosts.Select(host => host.StopAsync()));
        _hosts.ForEach(host => host.Dispose());
    }

    protected static Task PublishJsonAsync(Flood flood, string json) =>
        flood.Topic<JsonElement>("events").PublishAsync(JsonElement.Parse(json));

    /// <summary>Starts a node with a store. Each further node links to the first.</summary>
    protected async Task<Flood> StartAsync(Action<IServiceCollection>? register = null, string ids = "content")
    {
        var builder = TestHostBuilder.Create(Log);
        builder.Services.AddSingleton(Received).AddFloodNode(TestHostHelpers.Configuration(
        [
            ("MessageId", ids), ("Store:Path", Path.Combine(Folder, $"{_hosts.Count}.db")),
            ("NodeName", $"node-{_hosts.Count}"), ("Port", "0"), ("PeerTimeout", "2m"),
            .. _hosts.Take(1).Select(first => ("Peers:0", TestHostHelpers.AddressOf(first))),
        ]));
        register?.Invoke(builder.Services);
        _hosts.Add(builder.Build());
        await _hosts[^1].StartAsync();
        return _hosts[^1].Services.GetRequiredService<Flood>();
    }

    protected Task RecordAsync<T>(MessageContext<T> context) => new Recorder<T>(Received).HandleAsync(context);

    protected async Task ExpectAsync(params object[] values)
    {
        await Eventually.Holds(() => Received.Count >= values.Length, "the values arrive");
        Assert.Equal(values, Received);
    }

    /// <summary>Returns the warnings with a text, after the first node's pending log entries are written.</summary>
    protected async Task<List<string>> WarningsAsync(string text)
    {
        var marker = Guid.NewGuid().ToString();
        Services.GetRequiredService<ActorSystem>().Log.Warning(marker);
        await Log.ExpectAsync(marker);
        return [.. Log.Warnings.Where(line => line.Contains(text, StringComparison.Ordinal))];
    }

    [JsonDerivedType(typeof(Paid), "paid"), JsonDerivedType(typeof(PaidByCard), "card")]
    [JsonDerivedType(typeof(Refunded), "refunded"), JsonDerivedType(typeof(Closed), "closed")]
    public abstract record OrderEvent;

    public record Paid(int Id) : OrderEvent;

    public sealed record PaidByCard(int Id, string CardNumber) : Paid(Id);

    public sealed record Refunded(int Id) : OrderEvent;

    public sealed record Closed : OrderEvent;

    public sealed record UserCreated(int Id, string FullName);

    public sealed record UserDeleted(int Id);

    internal sealed class Recorder<T>(ConcurrentQueue<object> received) : IFloodHandler<T>
    {
        public Task HandleAsync(MessageContext<T> context)
        {
            received.Enqueue(context.Value!);
            return Task.CompletedTask;
        }
    }
}
