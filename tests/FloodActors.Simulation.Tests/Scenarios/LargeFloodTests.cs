using System.Globalization;
using FloodActors.Simulation;
using Xunit.Abstractions;

namespace FloodActors.Simulation.Tests;

public sealed class LargeFloodTests(ITestOutputHelper output)
{
    private static SimulationOptions One(Topology topology, int node) => new()
    {
        Topology = topology,
        Network = new NetworkConditions { Latency = TimeSpan.FromMilliseconds(10) },
        Appends = [new SimulatedAppend(TimeSpan.FromSeconds(2), node, 100, 1)],
    };

    [Fact, Trait("Tier", "Integration")]
    public void Plain_flooding_sends_a_message_twice_per_link_minus_once_per_receiver_on_1000_random_graphs()
    {
        for (ulong seed = 1; seed <= 1000; seed++)
        {
            var random = new SeededRandom(seed);
            var nodes = random.Next(40) + 2;
            var topology = Topology.RandomConnected(nodes, random.Next(nodes * 2), seed);
            var options = One(topology, random.Next(nodes)) with { Seed = seed,
                Network = new NetworkConditions { Jitter = TimeSpan.FromMilliseconds(random.Next(3)) } };
            Assert.Equal((seed, topology.TransmissionsPerMessage),
                (seed, Simulator.RunDirect(options).Verify().Transmissions));
            // For every tenth graph, repeat the check with the real link protocol. The default settings, which route
            // along broadcast trees, need fewer transmissions.
            if (seed % 10 > 0) continue;
            Assert.Equal((seed, topology.TransmissionsPerMessage),
                (seed, Simulator.Run(options.AsPlainFlood()).Verify().Transmissions));
            Assert.InRange(Simulator.Run(options).Verify().Transmissions, nodes - 1, topology.TransmissionsPerMessage);
        }
    }

    [Fact]
    public void Congested_links_send_fewer_copies_because_a_duplicate_from_the_peer_cancels_the_queued_send()
    {
        var topology = Topology.RandomRegular(20, 6, 1);
        var options = new SimulationOptions
        {
            Topology = topology,
            Network = new NetworkConditions { Latency = TimeSpan.FromMilliseconds(20), BytesPerSecond = 200_000 },
            Settings = new FloodSettings { Capacity = 5000, Window = 4096, MaxFrame = 2048 },
        }.WithAppends(1000, 200, TimeSpan.FromSeconds(2), TimeSpan.FromMilliseconds(1));
        var report = Simulator.Run(options).Verify();
        output.WriteLine($"{report.Transmissions} of at most {1000 * topology.TransmissionsPerMessage}");
        Assert.InRange(report.Transmissions, 1000 * 19, (1000 * topology.TransmissionsPerMessage) - 1);
        Assert.Equal(20, report.NodesWithAll);
    }

    [Fact]
    public void Flood_of_10000_nodes_has_the_hop_count_and_duplicate_rate_that_graph_theory_predicts()
    {
        var topology = Topology.RandomRegular(10_000, 5, seed: 1);
        var report = Simulator.RunDirect(One(topology, 17)).Verify();
        output.WriteLine(report.ToString());
        Assert.Equal(10_000, report.NodesWithAll);
        Assert.Equal(topology.Eccentricity(17), report.Hops);
        Assert.InRange(report.Hops, 7, 9);
        Assert.Equal(10 * report.Hops, report.TimeToLast.TotalMilliseconds);
        Assert.InRange(report.DuplicatesPerDelivery, 3 * 0.999, 3 * 1.001);
    }

    [Fact]
    [Trait("Tier", "Integration")]
    public void Message_reaches_every_node_of_a_100000_node_network()
    {
        var report = Simulator.RunDirect(One(Topology.RandomRegular(100_000, 5, seed: 1), 0)).Verify();
        output.WriteLine(report.ToString());
        Assert.Equal(100_000, report.NodesWithAll);
    }

    [Fact]
    [Trait("Tier", "Integration")]
    public void Message_reaches_the_share_of_survivors_that_graph_theory_predicts_after_a_mass_failure()
    {
        int[] degrees = [4, 5, 6, 8];
        var graphs = degrees.Select(degree => Topology.RandomRegular(10_000, degree, seed: 1)).ToArray();
        output.WriteLine("| failed | " + string.Join(" | ", degrees.Select(k => $"k={k} reached | theory")) + " |");
        for (var percent = 10; percent <= 90; percent += 10)
        {
            var row = graphs.Select(graph => MassFailure.Run(graph, percent / 100.0, seed: (ulong)percent)).ToArray();
            output.WriteLine($"| {percent}% | "
                + string.Join(" | ", row
                    .Select(r => string.Create(CultureInfo.InvariantCulture, $"{r.Reached:0.000} | {r.Theory:0.000}")))
                        + " |");
            foreach (var (result, degree) in row.Zip(degrees))
            {
                // Near the percolation threshold, a finite graph deviates from the theory.
                var threshold = 1 - (1.0 / (degree - 1));
                if (Math.Abs(result.Failed - threshold) > 0.07)
                    Assert.InRange(result.Reached, result.Theory - 0.02, result.Theory + 0.02);
            }
        }
    }
}
