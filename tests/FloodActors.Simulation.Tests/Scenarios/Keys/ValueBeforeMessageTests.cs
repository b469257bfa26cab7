using FloodActors.Wire;

namespace FloodActors.Simulation.Tests;

/// <summary>Node 0 sets a value before each message. No node may get a message before its value.</summary>
public sealed class ValueBeforeMessageTests
{
    private const int Count = 200;
    private const long StartUs = 2_000_000;
    private const long IntervalUs = 5_000;

    private static readonly SimulatedKeyWrite[] Writes =
    [
        .. Enumerable.Range(0, Count)
            .Select(i => new SimulatedKeyWrite(TimeSpan.FromMicroseconds(StartUs + (i * IntervalUs)), 0, i, 300)),
    ];

    [Theory, InlineData(1, 3), InlineData(1, 9), InlineData(2, 3), InlineData(3, 9)]
    public void Log_message_follows_its_value(int regions, int degree)
    {
        var world = new SimWorld(Options(regions, degree) with
        {
            Appends = [.. Writes.Select(write => new SimulatedAppend(write.At.Add(new(10)), 0, 20, write.Key))],
        });
        var early = 0;
        for (var at = StartUs; at < StartUs + (2 * Count * IntervalUs); at += 200)
        {
            world.Later(at, () => early += world.Alive.Count(
                node => node.Node.State.Log.Next is > 0 and var count && !HasValue(node, (int)count - 1)));
        }

        world.Run().Verify();

        Assert.All(world.Alive, node => Assert.Equal(Count, node.Node.State.Log.Next));
        Assert.Equal(0, early);
    }

    [Theory, InlineData(1, 3), InlineData(1, 9), InlineData(2, 3), InlineData(3, 9)]
    public void Addressed_message_follows_its_value_on_paths_of_up_to_four_links(int regions, int degree)
    {
        var world = new SimWorld(Options(regions, degree));
        var random = new SeededRandom(1);
        List<bool> found = [];
        foreach (var write in Writes)
        {
            world.Later((long)write.At.TotalMicroseconds + 1, () =>
            {
                List<int> path = [0];
                while (path.Count < 2 + (write.Key % 4)
                    && world.Options.Topology.NeighboursOf(path[^1]).ToArray().Except(path).ToList() is [_, ..] next)
                    path.Add(next[random.Next(next.Count)]);
                var (sender, recipient) = (world.Nodes[0]!, world.Nodes[path[^1]]!);
                recipient.Node.State.Addressed.Receivers[write.FullName] = _ =>
                {
                    found.Add(HasValue(recipient, write.Key));
                    return true;
                };
                ulong[] ids = [.. path.Select(node => AddressedRecord.NodeIdOf(world.Network.AddressOf(node).Text))];
                sender.Post(
                    () => sender.Node.SendAddressed([(new(0, ids, write.FullName, default), null)], sender.Time));
                sender.Process.Run();
            });
        }

        world.Run().Verify();

        Assert.Equal((Count, 0), (found.Count, found.Count(isFound => !isFound)));
    }

    private static SimulationOptions Options(int regions, int degree) => new()
    {
        Topology = degree == 9 ? Topology.Complete(10) : Topology.RandomRegular(10, degree, 1),
        Regions = regions, Keys = Writes,
        Network = new NetworkConditions
        {
            Jitter = TimeSpan.FromMilliseconds(2), BetweenRegions = TimeSpan.FromMilliseconds(40),
        },
    };

    private static bool HasValue(SimNode node, int index) =>
        node.Node.State.Keys.LatestOf(Writes[index].Topic, Writes[index].Name) is not null;
}
