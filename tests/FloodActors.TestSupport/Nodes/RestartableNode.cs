using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Microsoft.Data.Sqlite;

namespace FloodActors.Tests;

/// <summary>A node with a store in its own actor system, which can be restarted with the same file.</summary>
public sealed class RestartableNode(string name, string folder, Func<FloodSettings, FloodSettings>? configure = null)
    : NodeFixture
{
    private readonly AkkaLogCollector _log = new();

    /// <summary>Every message delivered, across all restarts.</summary>
    public ConcurrentQueue<string> Delivered { get; } = new();

    /// <summary>The warnings and errors that the node has logged.</summary>
    public IEnumerable<string> Log => _log.Events
        .Where(line => line.LogSource.Contains("/system/flood") || line.LogClass == typeof(Flood))
        .Select(line => $"{line.Message}");

    public string File => Path.Combine(folder, $"{name}.db");

    public string Address => System.OwnAddress().ToString();

    public FloodTopic<string> Orders => Flood.Topic<string>("orders");

    public void Start()
    {
        System = ActorSystem.Create("store", ConfigurationFactory.ParseString(
            """
            akka {
              loglevel = WARNING, actor.provider = remote
              remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0 }
            }
            """).WithFallback(FloodRemoting.Config()));
        _log.Subscribe(System, typeof(Warning), typeof(Error));
        Flood = Flood.Start(
            System,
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
        await System.Terminate();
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
    public IActorRef Create(Props props) => System.ActorOf(props);

    public async Task Append(string text) => Assert.IsType<Appended>(await Flood.AppendAsync(text));

    /// <summary>Publishes a text to <see cref="Orders"/>.</summary>
    public Task Publish(string text) => Orders.PublishAsync(text);

    /// <summary>The texts of the messages in the node's in-memory log.</summary>
    public async Task<IEnumerable<string>> Data() =>
        (await Flood.DataAsync()).Messages.Select(message => message.AsText());
}
