using System.Collections.Concurrent;
using Akka.Actor;

namespace FloodActors.Host.Tests;

/// <summary>Tests newer topic features with a node of an earlier release between two current nodes.</summary>
[Trait("Tier", "Integration")]
[Trait("Stage", "Compatibility")]
public sealed class TopicCompatibilityTests : InFolder
{
    public static TheoryData<string> Versions => [.. Release.Selected.Select(release => release.Version)];

    [ReleaseTheory]
    [MemberData(nameof(Versions))]
    public async Task Identical_messages_and_key_expiry_are_relayed_by_a_node_of_an_earlier_release(string version)
    {
        var release = await Release.Built(version);
        await using var old = await NodeProcess.StartOf(release.Node, Folder, [], "--name", "old");
        await using var one = new CurrentReleaseNode("one");
        await using var other = new CurrentReleaseNode("other");
        var orders = new ConcurrentQueue<string>();
        await other.Flood.Topic("orders", FloodCodec.Text).ListenAsync(order => orders.Enqueue(order.Value));
        await using var flags = await other.Flood.Topic("flags", FloodCodec.Text).LatestMapAsync();
        var changes = new ConcurrentQueue<bool>();
        flags.Changed += change => changes.Enqueue(change.IsRemoval);
        Assert.IsType<Connected>(await one.Flood.ConnectAsync(old.Address));
        Assert.IsType<Connected>(await other.Flood.ConnectAsync(old.Address));

        var written = one.Flood.Topic("orders", FloodCodec.Text).MayRepeat();
        for (var i = 0; i < 2; i++) await written.AppendAsync("two lots").OrThrow();
        await one.Flood.Topic("flags", FloodCodec.Text).AppendAsync(
            "on", new AppendOptions { Key = "beta", Lifetime = TimeSpan.FromSeconds(1) }).OrThrow();

        await old.Until("the old node has relayed everything", () => orders.Count == 2 && changes.Count == 2);
        Assert.Equal(["two lots", "two lots"], orders);
        Assert.Equal([false, true], changes);
        await old.Until(
            "the key has expired on the old node too",
            async () => !(await old.Ask("/data", "data")).TryGetProperty("latest", out _));
    }

    [ReleaseTheory]
    [MemberData(nameof(Versions))]
    public async Task Node_of_an_earlier_release_relays_published_binary_values_and_headers(string version)
    {
        var release = await Release.Built(version);
        await using var old = await NodeProcess.StartOf(release.Node, Folder, [], "--name", "old");
        await using var one = new CurrentReleaseNode("one");
        await using var other = new CurrentReleaseNode("other");
        var received = new ConcurrentQueue<string>();
        await other.Flood.Topic<byte[]>("bytes").ListenAsync(
            m => received.Enqueue($"{Convert.ToHexString(m.Value)} {m.Message.Headers["tenant"]}"));
        await other.Flood.Topic("objects", FloodCodec.Objects<int>()).ListenAsync(m => received.Enqueue($"{m.Value}"));
        Assert.IsType<Connected>(await one.Flood.ConnectAsync(old.Address));
        Assert.IsType<Connected>(await other.Flood.ConnectAsync(old.Address));

        for (var i = 0; i < 2; i++)
        {
            var headers = new Dictionary<string, string> { ["id"] = "x", ["tenant"] = $"t{i}" };
            await one.Flood.Topic<byte[]>("bytes").PublishAsync([1, 2], new() { Headers = headers });
            await one.Flood.Topic("objects", FloodCodec.Objects<int>()).PublishAsync(7);
        }

        await old.Until("the old node has relayed all four messages", () => received.Count == 4);
        Assert.Equal(["0102 t0", "0102 t1", "7", "7"], received.Order(StringComparer.Ordinal));
    }

    private sealed class CurrentReleaseNode : IAsyncDisposable
    {
        private readonly ActorSystem _system;

        public CurrentReleaseNode(string name)
        {
            _system = ActorSystem.Create("flood", $$"""
                akka {
                  loglevel = ERROR, stdout-loglevel = OFF, actor.provider = remote
                  remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
                }
                {{TestTimeouts.Hocon}}
                """);
            Flood = Flood.Start(_system, configure: settings => settings with { NodeName = name });
        }

        public Flood Flood { get; }

        public async ValueTask DisposeAsync()
        {
            await Flood.LeaveAsync();
            await _system.Terminate();
        }
    }
}
