using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Akka.Actor;
using Akka.TestKit;
using FloodActors;
using FloodActors.Simulation;
using FloodActors.TestKit;

// This namespace is outside the library's, so that the examples compile as they would in a user's project.
namespace Guides;

/// <summary>
/// The code samples of docs/guides/testing.md and docs/internals/simulator.md. The last test checks that each code
/// block of these pages appears here.
/// </summary>
public sealed partial class GuideTests : FloodActors.TestKit.Tests.LongTimeoutTestKit
{
    [Fact]
    public async Task Probe_exchanges_messages_with_an_actor()
    {
        var flood = Flood.Get(Sys);
        var board = Sys.ActorOf(Props.Create(() => new PriceBoard(flood)));
        var peer = FloodProbe.Create(this);
        await peer.ConnectAsync(flood);
        var prices = peer.Topic<Price>("prices");

        prices.Publish(new Price("tea", 3));
        await AwaitConditionAsync(async () => await board.Ask<int>("tea") == 3);

        board.Tell(new Price("tea", 4));
        await prices.ExpectAsync(price => price.Rate == 4);
    }

    [Fact]
    public async Task Actor_continues_with_its_backlog_after_a_message_that_throws()
    {
        var flood = Flood.Start(Sys, configure: settings => settings with { ListenerBatch = 2 });
        var prices = flood.Topic<Price>("prices");
        await prices.PublishAsync(new Price(null!, 0));
        for (var rate = 1; rate <= 20; rate++) await prices.PublishAsync(new Price($"tea {rate}", rate));

        await EventFilter.Exception<ArgumentNullException>().ExpectOneAsync(async () =>
        {
            var board = Sys.ActorOf(Props.Create(() => new PriceBoard(flood)));
            await AwaitConditionAsync(async () => await board.Ask<int>("tea 20") == 20);
            for (var rate = 1; rate <= 20; rate++) Assert.Equal(rate, await board.Ask<int>($"tea {rate}"));
        });
    }

    /// <summary>The example in the package's README. FloodActors.Docs.Tests checks that it appears here.</summary>
    [Fact]
    public async Task Probe_receives_a_published_message()
    {
        await Published_price_reaches_a_peer(this);

        static async Task Published_price_reaches_a_peer(TestKitBase kit)
        {
            var flood = Flood.Get(kit.Sys);
            var peer = FloodProbe.Create(kit);
            await peer.ConnectAsync(flood);

            await flood.Topic<string>("prices").PublishAsync("tea 4"); // usually the code under test does this
            await peer.Topic<string>("prices").ExpectAsync(price => price == "tea 4");
        }
    }

    [Fact]
    public async Task Probe_exchanges_keyed_values_with_a_map()
    {
        var flood = Flood.Get(Sys);
        var peer = FloodProbe.Create(this);
        await peer.ConnectAsync(flood);

        await using var limits = await flood.MapAsync<int>("limits");
        peer.Topic<int>("limits").Send(5, key: "tea");
        await AwaitConditionAsync(() => Task.FromResult(limits.ContainsKey("tea")));

        await limits.SetAsync("tea", 6);
        await peer.Topic<int>("limits").ExpectAsync(limit => limit == 6, key: "tea");
    }

    [Fact]
    public async Task Real_nodes_have_the_same_messages_after_a_network_partition_heals()
    {
        await using var network = await FloodNetwork.InOneSystemAsync(Sys, Topology.Ring(5));
        await network.PartitionAsync(0, 1);
        await network[0].Flood.Topic<string>("news").PublishAsync("from the small side");
        await network[3].Flood.Topic<string>("news").PublishAsync("from the large side");
        await network.HealAsync();
        await network.AwaitConvergenceAsync();
    }

    [Fact]
    public async Task Killed_node_catches_up_after_a_restart()
    {
        await using var network = await FloodNetwork.InOneSystemAsync(Sys, Topology.Ring(3), new FloodNetworkOptions
        {
            Stores = true,
        });
        await network.KillAsync(2);
        await network[0].Flood.Topic<string>("news").PublishAsync("while n2 is down");

        FloodTestNode restarted = await network.RestartAsync(2);
        await network.AwaitConvergenceAsync();
        Assert.Equal("while n2 is down", Assert.Single(restarted.Messages).AsText());
    }

    [Fact]
    public void Simulated_network_delivers_its_messages_despite_a_partition_and_a_crash()
    {
        var options = new SimulationOptions
        {
            Topology = Topology.TwoClusters(10, bridges: 2),
            Seed = 7,
            Settings = new FloodSettings { Capacity = 20 },
            Network = new NetworkConditions
            {
                Latency = TimeSpan.FromMilliseconds(20),
                Jitter = TimeSpan.FromMilliseconds(10),
                Loss = 0.02,
            },
            Faults =
            [
                new PartitionFault(At: TimeSpan.FromSeconds(5), For: TimeSpan.FromSeconds(30), 0, 1, 2, 3, 4),
                new CrashFault(At: TimeSpan.FromSeconds(12), For: TimeSpan.FromSeconds(3), Node: 8, Restarts: true),
            ],
        }.WithAppends(count: 200, size: 100, from: TimeSpan.FromSeconds(2), interval: TimeSpan.FromMilliseconds(150));
        var report = Simulator.Run(options).Verify();
        Assert.InRange(report.Messages, 190, 200); // nothing is appended on a node that is down
        Assert.True(report.VirtualTime > TimeSpan.FromSeconds(35));
    }

    [Fact]
    public void Simulations_with_twenty_random_fault_schedules_violate_no_invariant()
    {
        for (ulong seed = 1; seed <= 20; seed++)
        {
            var options = RandomSchedule.Create(seed);
            if (Simulator.Run(options).Broken is null) continue;
            var (smaller, report) = Shrinker.Shrink(options);
            Assert.Fail($"seed {seed}: {report.Broken}\n{RandomSchedule.Describe(smaller)}");
        }
    }

    [Fact]
    public void One_message_reaches_all_of_ten_thousand_simulated_nodes()
    {
        var report = Simulator.RunDirect(new SimulationOptions
        {
            Topology = Topology.RandomRegular(nodes: 10_000, degree: 5, seed: 1),
            Appends = [new SimulatedAppend(TimeSpan.Zero, Node: 17, Size: 100, Content: 1)],
        }).Verify();
        Assert.Equal(40_001, report.Transmissions); // 2E - N + 1
        Assert.Equal(10_000, report.NodesWithAll);
    }

    [Theory]
    [InlineData("guides/testing.md")]
    [InlineData("internals/simulator.md")]
    public void Every_code_block_of_the_documentation_page_appears_in_this_file_or_a_sample(string path)
    {
        var source = Squeezed(File.ReadAllText(Repository.ThisFile())
            + File.ReadAllText(Repository.PathOf("samples/JobService.Tests/JobTests.cs"))
            + File.ReadAllText(Repository.PathOf("samples/JobService.Tests/OrderTests.cs")));
        var page = File.ReadAllText(Repository.PathOf($"docs/{path}"));
        var blocks = CodeBlock().Matches(page).Select(match => match.Groups[1].Value).ToList();
        Assert.NotEmpty(blocks);
        Assert.All(blocks, block => Assert.Contains(Squeezed(block), source));
    }

    private static string Squeezed(string code) => Whitespace().Replace(code, " ").Trim();

    [GeneratedRegex(@"```csharp\r?\n(.*?)```", RegexOptions.Singleline)]
    private static partial Regex CodeBlock();

    [GeneratedRegex(@"\s+")]
    private static partial Regex Whitespace();

    private sealed record Price(string Name, int Rate);

    private sealed class PriceBoard : ReceiveActor
    {
        private readonly Dictionary<string, int> _rates = [];
        private readonly FloodTopic<Price> _prices;

        public PriceBoard(Flood flood)
        {
            _prices = flood.Topic<Price>("prices");
            Receive<TopicMessage<Price>>(message => _rates[message.Value.Name] = message.Value.Rate);
            ReceiveAsync<Price>(price => _prices.PublishAsync(price));
            Receive<string>(name => Sender.Tell(_rates.GetValueOrDefault(name)));
        }

        // Replaying the log covers a message that arrives before this actor has started.
        protected override void PreStart() =>
            _prices.SubscribeAsync(Self, new SubscriptionOptions { Start = StartPosition.Oldest });

        // The subscription survives a restart. Skip PreStart, which would replay the message that threw.
        protected override void PostRestart(Exception reason) { }
    }
}
