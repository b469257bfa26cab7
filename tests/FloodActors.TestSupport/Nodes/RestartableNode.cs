using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Microsoft.Data.Sqlite;

namespace FloodActors.Tests;

/// <summary>A node with a store in its own actor system, which can be restarted with the same file.</summary>
public sealed class RestartableNode(string name, string folder, Func<FloodSettings, FloodSettings>? configure = null)
    : IAsyncDisposable
{
    private ActorSystem? _system;

    public Flood Flood { get; private set; } = null!;

    /// <summary>Every message delivered, across all restarts.</summary>
    public ConcurrentQueue<string> Delivered { get; } = new();

    public ConcurrentQueue<FloodEvent> Events { get; } = new();

    /// <summary>The warnings and errors that the node has logged.</summary>
    public ConcurrentQueue<string> Log { get; } = new();

    public string File => Path.Combine(folder, $"{name}.db");

    public string Address => ((ExtendedActorSystem)_system!).Provider.DefaultAddress.ToString();

    public void Start()
    {
        _system = ActorSystem.Create("store", ConfigurationFactory.ParseString(
            """
            akka {
              loglevel = WARNING, actor.provider = remote
              remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0 }
            }
            """).WithFallback(FloodRemoting.Config()));
        // Subscribe here, because the actor's constructor may run after the node has logged its first lines.
        var collector = _system.ActorOf(Props.Create(() => new WarningLogCollectorActor(Log)));
        _system.EventStream.Subscribe(collector, typeof(Warning));
        _system.EventStream.Subscribe(collector, typeof(Error));
        Flood = Flood.Start(
            _system,
            new FloodCallbacks { OnMessage = message => Delivered.Enqueue(message.AsText()), OnEvent = Events.Enqueue },
            settings =>
            {
                settings = settings with { NodeName = name, StorePath = File };
                return configure?.Invoke(settings) ?? settings;
            });
    }

    /// <summary>Shuts down gracefully, as on SIGTERM.</summary>
    public async Task Leave()
    {
        await Flood.LeaveAsync();
        await _system!.Terminate();
        _system = null;
    }

    /// <summary>Truncates the stored dead letter of the message at a log position.</summary>
    public void DamageDeadLetter(long position)
    {
        using var connection = new SqliteConnection($"Data Source={File};Pooling=False");
        connection.Open();
        using var damage = connection.CreateCommand();
        damage.CommandText = "UPDATE set_aside SET record = substr(record, 1, 12) WHERE position = $position";
        damage.Parameters.AddWithValue("$position", position);
        Assert.Equal(1, damage.ExecuteNonQuery());
    }

    /// <summary>Creates an actor in the node's system.</summary>
    public IActorRef Create(Props props) => _system!.ActorOf(props);

    public async Task Append(string text) => Assert.IsType<Appended>(await Flood.AppendAsync(text));

    /// <summary>The texts of the messages in the node's in-memory log.</summary>
    public async Task<IEnumerable<string>> Data() =>
        (await Flood.DataAsync()).Messages.Select(message => message.AsText());

    public async ValueTask DisposeAsync()
    {
        if (_system is not null) await _system.Terminate();
    }

    private sealed class WarningLogCollectorActor : ReceiveActor
    {
        public WarningLogCollectorActor(ConcurrentQueue<string> log)
        {
            Receive<LogEvent>(line =>
            {
                if (line.LogSource.Contains("/system/flood", StringComparison.Ordinal)
                    || line.LogClass == typeof(Flood)) log.Enqueue($"{line.Message}");
            });
        }
    }
}
