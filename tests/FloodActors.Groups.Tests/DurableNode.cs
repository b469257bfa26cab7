using Akka.Actor;
using Akka.Configuration;

namespace FloodActors.Groups.Tests;

/// <summary>
/// A node with a store, in an actor system of its own. It can be started again with the same file. This file is also
/// compiled against the baseline, so it cannot use the support project.
/// </summary>
internal sealed class DurableNode(string name, string folder, params string[] peers) : IAsyncDisposable
{
    public DurableNode(string name, string folder, DurableNode peer)
        : this(name, folder, peer.Address)
    {
    }

    private ActorSystem? _system;

    public IFloodValidator? Validator { get; init; }

    public long KeepBytes { get; init; } = 1L << 30;

    public TimeSpan KeepFor { get; init; } = TimeSpan.FromDays(7);

    public TimeSpan? KeepUnhandled { get; init; }

    public int? MaxMessageSize { get; init; }

    public string[] Topics { get; init; } = [];

    public MessageIdMode IdMode { get; init; } = MessageIdMode.Sequence;

    public string LogLevel { get; init; } = "OFF";

    public bool IsTraced { get; init; }

    /// <summary>Changes the settings after the other properties have been applied.</summary>
    public Func<FloodSettings, FloodSettings> Configure { get; init; } = settings => settings;

    public string Host { get; init; } = "127.0.0.1";

    /// <summary>The TCP port to listen on; 0 selects a free port.</summary>
    public int Port { get; init; }

    public ActorSystem System => _system!;

    public Flood Flood { get; private set; } = null!;

    public string Address => ((ExtendedActorSystem)_system!).Provider.DefaultAddress.ToString();

    public FloodTopic<Order> Orders => Flood.Topic("orders", OrderJson.Default.Order);

    public DurableNode Start()
    {
        _system = ActorSystem.Create("groups", ConfigurationFactory.ParseString(
            $$"""
            akka {
              loglevel = {{LogLevel}}, stdout-loglevel = OFF, actor.provider = remote
              remote.dot-netty.tcp { hostname = {{Host}}, port = {{Port}} }
            }
            """).WithFallback(FloodRemoting.Config()));
        Flood = Flood.Start(_system, configure: settings => Configure(settings with
        {
            NodeName = name, StorePath = Path.Combine(folder, $"{name}.db"), MessageId = IdMode,
            Peers = peers, Validator = Validator, MaxMessageSize = MaxMessageSize ?? settings.MaxMessageSize,
            StoreKeepBytes = KeepBytes, StoreKeepFor = KeepFor, Trace = IsTraced, Topics = Topics,
            StoreKeepUnhandled = KeepUnhandled ?? settings.StoreKeepUnhandled,
        }));
        return this;
    }

    /// <summary>Stops the node without a graceful leave, as if its machine had failed.</summary>
    public async Task Abort()
    {
        await _system!.Terminate();
        _system = null;
    }

    public async ValueTask DisposeAsync()
    {
        if (_system is not null) await _system.Terminate();
    }
}

internal sealed record Order(int Number, string Customer);

[System.Text.Json.Serialization.JsonSerializable(typeof(Order))]
[System.Text.Json.Serialization.JsonSerializable(typeof(string))]
internal sealed partial class OrderJson : System.Text.Json.Serialization.JsonSerializerContext;
