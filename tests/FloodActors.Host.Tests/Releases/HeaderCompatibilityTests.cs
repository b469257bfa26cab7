using System.Collections.Concurrent;
using System.Diagnostics;
using Akka.Actor;
using Akka.Event;

namespace FloodActors.Host.Tests;

/// <summary>Tests large headers and baggage with the last release that has no room for them.</summary>
[Trait("Tier", "Integration")]
[Trait("Stage", "Compatibility")]
public sealed class HeaderCompatibilityTests : InFolder, IAsyncLifetime
{
    private static readonly Dictionary<string, string> Large = new() { ["token"] = new('h', 8000) };
    private static readonly Dictionary<string, string> Small = new() { ["token"] = "small" };

    private readonly List<ActorSystem> _systems = [];
    private readonly ConcurrentQueue<FloodEvent> _events = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await Task.WhenAll(_systems.Select(system => system.Terminate()));

    [ReleaseTheory]
    [InlineData("0.2.0-main.6")]
    public async Task Earlier_relay_gets_the_baggage_that_fits_and_large_headers_are_reported(string version)
    {
        var release = await Release.Built(version);
        await using var old = await NodeProcess.StartOf(release.Node, Folder, [], "--name", "old");
        var (publisher, receiver) = (Start("publisher"), Start("receiver"));
        using var log = Inbox.Create(_systems[0]);
        _systems[0].EventStream.Subscribe(log.Receiver, typeof(Warning));
        Assert.IsType<Connected>(await publisher.ConnectAsync(old.Address));
        Assert.IsType<Connected>(await receiver.ConnectAsync(old.Address));

        var ids = await PublishAsync(publisher);

        await old.Until("two messages have been relayed", () => Received().Count == 2);
        Assert.Equal([ids[0], ids[2]], Received().Select(message => message.Id));
        Assert.All(Received(), message => Assert.Equal(Small, message.Headers));
        Assert.All(Received(), message => Assert.Equal("tenant=acme", MessageHeader.BaggageOf(message.Header)));
        Assert.Equal(2, publisher.NodeDiagnostics!.BaggageDropped().Single().Value);
        await old.Until("both ends know of the loss", () =>
            _events.OfType<MessageNotSent>().Any(e => e.Message == ids[1]) && _events.OfType<MessagesMissed>().Any());
        while (await log.ReceiveAsync(TimeSpan.FromSeconds(TestTimeouts.Seconds)) is var line)
            if ($"{line}".Contains("A message was not sent to old", StringComparison.Ordinal)) break;
        Assert.Empty(_events.OfType<PeerDisconnected>());
    }

    [ReleaseTheory]
    [InlineData("0.2.0-main.6")]
    public async Task Rolled_back_node_serves_its_store_and_the_next_upgrade_finds_the_headers(string version)
    {
        var (release, store) = (await Release.Built(version), Path.Combine(Folder, "node.db"));
        var before = Start("node", store);
        var ids = await PublishAsync(before);
        await before.LeaveAsync();

        await using (var old = await NodeProcess.StartOf(release.Node, Folder, [], "--name", "node", "--store", store))
        {
            Assert.IsType<Connected>(await Start("receiver").ConnectAsync(old.Address));
            await old.Until("the stored messages have arrived", () => Received().Count == 3);
            Assert.Equal(ids, Received().Select(message => message.Id));
            await old.Signal("TERM");
            Assert.Equal(0, await old.WaitForExit());
        }

        var stored = await Start("node", store).ReadAsync().ToListAsync();
        Assert.Equal([Small, Large, Small], stored.Select(message => message.Headers.ToDictionary()));
        Assert.All(stored, message => Assert.Contains("long=", MessageHeader.BaggageOf(message.Header)));
    }

    private static async Task<List<MessageId>> PublishAsync(Flood flood)
    {
        using var request = new Activity("request").AddBaggage("tenant", "acme")
            .AddBaggage("long", new string('b', 8000)).Start();
        List<MessageId> ids = [];
        foreach (var headers in new[] { Small, Large, Small })
            ids.Add(await flood.Topic<string>("t").PublishAsync("value", new() { Headers = headers }));
        return ids;
    }

    private List<FloodMessage> Received() => [.. _events.OfType<MessageReceived>().Select(e => e.Message)];

    private Flood Start(string name, string store = "")
    {
        _systems.Add(ActorSystem.Create("flood", $$"""
            akka {
              loglevel = WARNING, stdout-loglevel = OFF, actor.provider = remote
              remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
            }
            {{TestTimeouts.Hocon}}
            """));
        return Flood.Start(
            _systems[^1], new FloodCallbacks { OnEvent = _events.Enqueue },
            settings => settings with { NodeName = name, StorePath = store, Trace = true });
    }
}
