using System.Collections.Concurrent;
using Akka;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using FloodActors.Subscriptions;

namespace FloodActors.Hosting.Tests;

/// <summary>The base of tests that run nodes in actor systems without a host.</summary>
public abstract class PlainSystemTest : InFolder, IAsyncLifetime
{
    private readonly List<ActorSystem> _systems = [];

    protected ConcurrentQueue<object> Received { get; } = [];

    protected ConcurrentQueue<string> Warnings { get; } = [];

    protected TaskCompletionSource Gate { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    protected int[] Handled => [.. Received.OfType<TopicMessage<int>>().Select(message => message.Value)];

    protected string Store => $"flood.store.path = \"{Path.Combine(Folder, "app.db").Replace('\\', '/')}\"\n";

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (var system in Enumerable.Reverse(_systems)) await system.Terminate();
    }

    protected static FloodTopic<int> Numbers(ActorSystem system) => Flood.Get(system).Topic<int>("numbers");

    protected static async Task PublishAsync(ActorSystem system, int count)
    {
        for (var i = 0; i < count; i++) await Numbers(system).PublishAsync(i);
    }

    protected static void AddShutdownTask(ActorSystem system, string phase, Func<Task> task) =>
        CoordinatedShutdown.Get(system).AddTask(phase, "test", async () =>
        {
            await task();
            return Done.Instance;
        });

    protected ActorSystem CreateSystem(string hocon = "", bool hasFloodDefaults = false)
    {
        var config = ConfigurationFactory.ParseString(
            $$"""
            {{TestHostHelpers.Remote}}
            akka { loglevel = WARNING, loggers = [], coordinated-shutdown.default-phase-timeout = 1m }
            flood { node-name = app, peer-timeout = 2m, leave-timeout = 30s }
            {{hocon}}
            """);
        var system = ActorSystem.Create(
            "plain", hasFloodDefaults ? config.WithFallback(FloodExtension.DefaultConfig()) : config);
        system.EventStream.Subscribe(
            new InlineActorRef(system.DeadLetters, warning => Warnings.Enqueue($"{warning}")), typeof(Warning));
        _systems.Add(system);
        return system;
    }

    /// <summary>Describes an actor that waits for the <see cref="Gate"/> at the selected numbers.</summary>
    protected Props Worker(Func<int, bool>? blocksAt = null) =>
        Props.Create(() => new WorkerActor(Received, Gate.Task, blocksAt));

    private sealed class WorkerActor : ReceiveActor
    {
        public WorkerActor(ConcurrentQueue<object> received, Task gate, Func<int, bool>? blocksAt) =>
            ReceiveAnyAsync(async message =>
            {
                if (message is TopicMessage<int> number && blocksAt?.Invoke(number.Value) == true) await gate;
                received.Enqueue(message);
            });
    }
}
