using FloodActors.Peers;
using FloodActors.Wire;

namespace FloodActors.Simulation.Tests;

/// <summary>Sends addressed messages along random paths during simulations, and checks their guarantees.</summary>
public sealed class AddressedMessageTests
{
    [Theory]
    [InlineData(Weather.Rough), InlineData(Weather.Passing), InlineData(Weather.Good)]
    public void Addressed_messages_break_no_guarantee_in_random_schedules(Weather weather)
    {
        var first = ulong.Parse(Environment.GetEnvironmentVariable("FLOOD_FIRST_SEED") ?? "1");
        var count = ulong.Parse(Environment.GetEnvironmentVariable("FLOOD_SCHEDULES") ?? "25");
        var delivered = 0;
        for (var seed = first; seed < first + count; seed++)
        {
            var traffic = new AddressedTraffic(new SimWorld(RandomSchedule.Create(seed, weather)), seed);
            traffic.Schedule(count: 20, fromMs: 0, toMs: 3000, maxBytes: 200);
            var broken = traffic.World.Run().Broken;
            Assert.True(broken is null, $"seed {seed}: {broken}");
            delivered += traffic.Delivered.Count;
        }
        Assert.True(delivered > 0);
    }

    [Fact]
    public void Every_message_arrives_without_faults_and_after_the_log_entries_that_its_sender_had()
    {
        var traffic = UnderLoad(null);
        Assert.Equal(300, traffic.Delivered.Count);
        Assert.Equal(0, traffic.Overtaking);
        Assert.Equal(0, traffic.World.Alive.Sum(node => node.Node.State.Counters.AddressedDropped));
    }

    [Fact]
    public void Order_check_detects_a_message_that_does_not_wait_for_announcements() =>
        Assert.NotEqual(0, UnderLoad(new SendsAddressedMessagesFirst()).Overtaking);

    [Fact]
    public void Stalled_link_queues_at_most_one_window_and_counts_every_other_message()
    {
        var world = new SimWorld(new SimulationOptions
        {
            Topology = Topology.Complete(2), Settings = new FloodSettings { Window = 256 << 10 },
            Faults = [new FreezeFault(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(2), 1)],
        });
        var traffic = new AddressedTraffic(world, 1);
        for (var i = 0; i < 100; i++) traffic.Send(atMs: 1100 + i, [0, 1], AddressedRecord.MaxBodyBytes);
        long queued = 0;
        world.Later(2_000_000, () => queued = world.Nodes[0]!.Node.State.Peers[0].Outbox.Addressed!.Bytes);

        world.Run().Verify();

        Assert.InRange(queued, 1, (256 << 10) + (33 << 10));
        var dropped = world.Nodes[0]!.Node.State.Counters.AddressedDropped;
        Assert.Equal((true, 100), (dropped > 0, dropped + traffic.Delivered.Count));
    }

    [Fact]
    public void Relay_counts_a_message_whose_next_hop_is_unlinked()
    {
        var options = new SimulationOptions { Topology = Topology.Line(4) };
        var world = new SimWorld(options.WithAppends(1, 10, TimeSpan.FromSeconds(2), TimeSpan.Zero));
        var traffic = new AddressedTraffic(world, 1);
        traffic.Send(atMs: 1000, [0, 1, 3], 10);

        world.Run().Verify();

        Assert.Empty(traffic.Delivered);
        Assert.Equal(1, world.Nodes[1]!.Node.State.Counters.AddressedDropped);
    }

    private static AddressedTraffic UnderLoad(Mutation? mutation)
    {
        var options = new SimulationOptions
        {
            Topology = Topology.RandomRegular(10, 3, 1),
            Network = new NetworkConditions { Jitter = TimeSpan.FromMilliseconds(2) },
        }.WithAppends(1000, 100, TimeSpan.FromSeconds(1), TimeSpan.FromMilliseconds(1));
        var traffic = new AddressedTraffic(new SimWorld(options, mutation), 1);
        traffic.Schedule(count: 300, fromMs: 1000, toMs: 2000, maxBytes: 2000);
        traffic.World.Run().Verify();
        return traffic;
    }

    /// <summary>Moves addressed messages ahead of the log entries and announcements of their batch.</summary>
    private sealed class SendsAddressedMessagesFirst : Mutation
    {
        public override void Sending(Peer cursor, List<LinkRecord> records)
        {
            var addressed = records.FindAll(record => record.Type == RecordType.Addressed);
            records.RemoveAll(record => record.Type == RecordType.Addressed);
            records.InsertRange(0, addressed);
        }
    }

    /// <summary>Sends numbered messages. Fails the run if one arrives twice, changed or at the wrong node.</summary>
    private sealed class AddressedTraffic(SimWorld world, ulong seed)
    {
        private readonly SeededRandom _random = new(seed);
        private readonly List<(int To, int Size, MessageIndexBitSet? Past)> _sent = [];

        public SimWorld World => world;

        public HashSet<int> Delivered { get; } = [];

        /// <summary>The number of messages that arrived before a log entry that their sender had.</summary>
        public int Overtaking { get; private set; }

        /// <summary>Schedules messages along random walks of up to four links.</summary>
        public void Schedule(int count, int fromMs, int toMs, int maxBytes)
        {
            var topology = world.Options.Topology;
            for (var i = 0; i < count; i++)
            {
                List<int> path = [(int)_random.Between(0, topology.Nodes - 1)];
                for (var hops = _random.Between(1, 4); hops > 0; hops--)
                {
                    var next = topology.NeighboursOf(path[^1]).ToArray().Except(path).ToList();
                    if (next.Count > 0) path.Add(next[(int)_random.Between(0, next.Count - 1)]);
                }
                if (path.Count > 1) Send(_random.Between(fromMs, toMs), path, (int)_random.Between(4, maxBytes));
            }
        }

        public void Send(long atMs, List<int> path, int size) => world.Later(atMs * 1000, () =>
        {
            foreach (var node in world.Alive)
                node.Node.State.Addressed.Receivers["test"] = message => Receive(node, message);
            if (world.Nodes[path[0]] is not { } sender) return;
            var body = new byte[size];
            BitConverter.TryWriteBytes(body, _sent.Count);
            _sent.Add((path[^1], size, sender.Record.Delivered.Copy()));
            ulong[] ids = [.. path.Select(node => AddressedRecord.NodeIdOf(world.Network.AddressOf(node).Text))];
            sender.Post(() => sender.Node.SendAddressed([(new(0, ids, "test", body), null)], sender.Time));
            sender.Process.Run();
        });

        private bool Receive(SimNode node, AddressedRecord message)
        {
            var number = BitConverter.ToInt32(message.Body.Span);
            var (to, size, past) = _sent[number];
            if (!Delivered.Add(number) || to != node.Index || size != message.Body.Length)
                world.Oracle.Break(Guarantee.Once, $"{node.Name} wrongly received the addressed message {number}");
            // The checkers see the log entries of the same batch only when the node has finished this step.
            world.Later(0, () => Overtaking += past!.IsWithin(node.Record.Delivered, node.Record.Delivered) ? 0 : 1);
            return true;
        }
    }
}
