using System.Collections.Concurrent;
using Akka.Actor;

namespace FloodActors.Host.Tests;

/// <summary>Tests consumer group members that are connected only through a node of an earlier release.</summary>
[Trait("Tier", "Integration")]
[Trait("Stage", "Compatibility")]
public sealed class ConsumerGroupCompatibilityTests : InFolder
{
    /// <summary>The last release that applies the key quota and the validator to reserved topics.</summary>
    private const string SharedKeyQuotaRelease = "0.2.0-main.3";

    private readonly ConcurrentQueue<(string Node, string Order)> _handled = new();

    public static TheoryData<string> Versions => [.. Release.Selected.Select(release => release.Version)];

    [ReleaseTheory]
    [MemberData(nameof(Versions))]
    public async Task Consumer_group_and_scatter_gather_work_through_a_node_of_an_earlier_release(string version)
    {
        var release = await Release.Built(version);
        await using var old = await NodeProcess.StartOf(
            release.Node, Folder, [], "--name", "old", "--message-id", "sequence");
        await ShareThroughAsync(old.Address, advertises: HasPresence(release));
    }

    /// <summary>
    /// The relaying node accepts only the application's topic and the internal topics that
    /// docs/guides/consumer-groups.md lists as required.
    /// </summary>
    [ReleaseFact]
    public async Task Consumer_group_works_through_a_relay_that_allows_only_the_topics_listed_in_the_guide()
    {
        var release = await Release.Built(SharedKeyQuotaRelease);
        await using var old = await TopicRestrictedOldReleaseNode.StartAsync(
            release, Path.Combine(Folder, "limited"),
            "orders", "$flood.nodes", "$flood.shared", "$flood.votes", "$flood.letters");
        await ShareThroughAsync(old.Address, advertises: false);
    }

    [ReleaseFact]
    public async Task Consumer_group_works_through_a_relay_that_has_reached_its_maximum_key_count()
    {
        var release = await Release.Built(SharedKeyQuotaRelease);
        var full = Path.Combine(Folder, "full.conf");
        await File.WriteAllTextAsync(full, "flood.keys.max-count = 1");
        await using var old = await NodeProcess.StartOf(
            release.Node, Folder, [], "--name", "old", "--message-id", "sequence", "--config", full);
        await using var one = new ConsumerServiceInstance("one", Folder, old.Address);
        await using var other = new ConsumerServiceInstance("other", Folder, old.Address);
        await one.Flood.Topic("keys", FloodCodec.Text).AppendAsync("takes all the room", "key").OrThrow();
        await old.Until(
            "the old node has the key", async () => (await old.Ask("/data", "data")).TryGetProperty("latest", out _));
        foreach (var instance in new[] { one, other })
        {
            await instance.Orders.ShareAsync("billing", order =>
            {
                _handled.Enqueue((instance.Name, order.Value));
                return Task.CompletedTask;
            });
        }
        // The relay has no room for the keys by which nodes announce themselves, so the consumers must discover each
        // other through the consumer group's own messages.
        var count = 0;
        await old.Until("both members handle messages", async () =>
        {
            await one.Orders.AppendAsync($"{count++}").OrThrow();
            return _handled.Select(done => done.Node).Distinct().Count() == 2;
        });
        var before = _handled.Count;
        for (var end = count + 200; count < end; count++) await other.Orders.AppendAsync($"{count}").OrThrow();
        await old.Until(
            "all messages are handled", () => _handled.Select(done => done.Order).Distinct().Count() == count);
        Assert.InRange(_handled.Count, count, count + before);
        Assert.Equal(200, _handled.Count(done => int.Parse(done.Order, null) >= count - 200));
    }

    private static bool HasPresence(Release release) =>
        File.Exists(Path.Combine(release.Packages, $"FloodActors.Together.{release.Version}.nupkg"));

    /// <summary>
    /// Verifies a consumer group and scatter-gather between two instances that are linked through the given node.
    /// </summary>
    private async Task ShareThroughAsync(string old, bool advertises)
    {
        await using var one = new ConsumerServiceInstance("one", Folder, old);
        await using var other = new ConsumerServiceInstance("other", Folder, old);
        foreach (var instance in new[] { one, other })
        {
            await instance.Flood.AnswerAsync("name", (string _) => Task.FromResult(instance.Name));
            await instance.Orders.ShareAsync("billing", order =>
            {
                _handled.Enqueue((instance.Name, order.Value));
                return Task.CompletedTask;
            });
        }
        await Eventually.HoldsAsync(
            async () => (await one.Flood.NodesAsync()).Count(node => node.Answers.Count > 0) == 2,
            "both instances see each other");
        // A relaying node whose release does not announce itself is listed only because its peers report their links to
        // it, so it has no start time.
        await Eventually.HoldsAsync(
            async () => await one.Flood.NodesAsync() is { Count: 3 } nodes
                && nodes.Count(node => node.Since is null) == (advertises ? 0 : 1),
            "the relay is listed");

        var count = 0;
        await Eventually.HoldsAsync(
            async () =>
            {
                await one.Orders.AppendAsync($"{count++}").OrThrow();
                return _handled.Select(done => done.Node).Distinct().Count() == 2;
            },
            "both members handle messages");
        for (var end = count + 200; count < end; count++) await one.Orders.AppendAsync($"{count}").OrThrow();
        await Eventually.Holds(() => _handled.Count >= count, "all messages are handled");
        Assert.Equal(count, _handled.Select(done => done.Order).Distinct().Count());
        var names = await one.Flood.AskAllAsync<string, string>("name", "", TimeSpan.FromMinutes(1));
        Assert.Equal(["one", "other"], names.Answers.Values.Order());
    }

    private sealed class ConsumerServiceInstance : IAsyncDisposable
    {
        private readonly ActorSystem _system;

        public ConsumerServiceInstance(string name, string folder, string peer)
        {
            Name = name;
            _system = ActorSystem.Create("flood", $$"""
                akka {
                  loglevel = ERROR, stdout-loglevel = OFF, actor.provider = remote
                  remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
                }
                {{TestTimeouts.Hocon}}
                """);
            Flood = Flood.Start(_system, configure: settings => settings with
            {
                NodeName = name, MessageId = MessageIdMode.Sequence, StorePath = Path.Combine(folder, $"{name}.db"),
                Peers = [peer],
            });
        }

        public string Name { get; }

        public Flood Flood { get; }

        public FloodTopic<string> Orders => Flood.Topic("orders", FloodCodec.Text);

        public async ValueTask DisposeAsync()
        {
            await Flood.LeaveAsync();
            await _system.Terminate();
        }
    }
}
