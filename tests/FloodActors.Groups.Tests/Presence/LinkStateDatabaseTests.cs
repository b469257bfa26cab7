using System.Text.Json;
using FloodActors.Groups.Records;
using FloodActors.Presence;

namespace FloodActors.Groups.Tests;

/// <summary>
/// Runs many <see cref="LinkStateDatabase"/>s in virtual time. An advertisement reaches every node with a path to its
/// author.
/// </summary>
public sealed class LinkStateDatabaseTests
{
    [Fact]
    [Trait("Tier", "Integration")]
    public void A_thousand_nodes_that_start_together_converge_with_few_advertisements()
    {
        var flood = new SimulatedLinkStateNetwork(1_000, seed: 1);
        flood.Run(5_000);
        Assert.All(flood.Sample, database => Assert.Equal(1_000, database.Present.Count()));
        Assert.InRange(flood.Published, 1_000, 3_000);
        flood.Run(60_000);
        Assert.InRange(flood.Published, 1_000, 3_000);

        var before = flood.Published;
        flood.Join();
        flood.Run(3_000);
        Assert.All(flood.Sample, database => Assert.Equal(1_001, database.Present.Count()));
        // Only the joining node publishes an advertisement.
        Assert.Equal(1, flood.Published - before);
        // Every node receives that advertisement, and the joining node receives all others.
        Assert.InRange(flood.BytesOf(1_000), 200, 500);
        Assert.InRange(Enumerable.Range(0, 1_000).Sum(flood.BytesOf), 200_000, 500_000);
    }

    [Theory]
    [InlineData("jobs", "hub", "hub"), InlineData("jobs", "hub fellow", null)]
    [InlineData("jobs", "hub relay", null), InlineData("other", "hub", null)]
    public void Peer_is_a_single_point_of_failure_only_on_the_sole_path_to_a_member_of_the_same_group(
        string group, string peers, string? expected)
    {
        var database = new LinkStateDatabase(Member("self", "jobs"));
        database.OnAdvertisement("fellow", Member("fellow", group) with { Links = ["hub", "relay"] }, now: 0);
        database.OnLinks(peers.Split(' ').Select(peer => new LocalNodeLink(peer, IsDialled: true)), now: 0);
        Assert.Equal(expected, database.FindSinglePointOfFailure()?.Node);

        static NodeAdvertisement Member(string address, string group) =>
            new(address, address, default, [], []) { Shares = [new GroupMembershipDto(group, 1, "", true)] };
    }

    [Fact]
    public void Dead_node_becomes_unreachable_on_all_nodes()
    {
        var flood = new SimulatedLinkStateNetwork(30, seed: 2);
        flood.Run(1_000);
        flood.Kill(7);
        flood.Run(1_000);
        Assert.All(flood.Sample, database =>
        {
            Assert.Equal(29, database.Present.Count());
            Assert.DoesNotContain(database.Present, node => node.Address == SimulatedLinkStateNetwork.AddressOf(7));
        });
    }

    [Fact]
    public void Nodes_list_only_their_own_side_of_a_network_partition_until_it_heals()
    {
        var flood = new SimulatedLinkStateNetwork(40, seed: 3);
        flood.Run(1_000);
        flood.Partition(node => node < 15);
        flood.Run(1_000);
        Assert.Equal(15, flood[0].Present.Count());
        Assert.Equal(25, flood[39].Present.Count());
        flood.Partition(_ => true);
        flood.Run(1_000);
        Assert.All(flood.Sample, database => Assert.Equal(40, database.Present.Count()));
    }

    [Fact]
    public void Nodes_that_do_not_advertise_themselves_are_discovered_from_the_links_of_other_nodes()
    {
        var database = new LinkStateDatabase(RecordOf("a"));
        database.OnLinks([new LocalNodeLink("old-1", IsDialled: false)], 0);
        database.OnAdvertisement("b", RecordOf("b") with { Links = ["old-2"] }, 0);
        Assert.Equal(["a", "b"], database.Present.Select(node => node.Address));
        Assert.Equal(["old-1", "old-2"], database.Passive.Order());
        Assert.Equal(["old-1"], database.NextAdvertisement(1_000)!.Links);
    }

    [Fact]
    public void Advertisement_with_a_TTL_is_renewed_only_while_some_peer_does_not_advertise_itself()
    {
        var database = new LinkStateDatabase(RecordOf("a"));
        database.OnLinks([new LocalNodeLink("b", IsDialled: false)], 0);
        Assert.NotNull(database.NextAdvertisement(1_000));
        Assert.True(database.NeedsTtl);
        Assert.NotNull(database.NextAdvertisement(1_000 + LinkStateDatabase.RenewIntervalMs));
        Assert.True(database.NeedsTtl);
        // The peer starts to advertise, and nothing else changes.
        database.OnAdvertisement("b", RecordOf("b") with { Links = ["a"] }, 200_000);
        Assert.Null(database.NextAdvertisement(201_000));
        Assert.NotNull(database.NextAdvertisement(1_000 + (2 * LinkStateDatabase.RenewIntervalMs)));
        Assert.False(database.NeedsTtl);
        Assert.Null(database.DueAt);
        database.OnAdvertisement("b", null, 400_000);
        Assert.NotNull(database.NextAdvertisement(401_000));
        Assert.True(database.NeedsTtl);
    }

    [Fact]
    public void One_node_removes_an_advertisement_an_hour_after_its_author_became_unreachable()
    {
        var (first, second) = (new LinkStateDatabase(RecordOf("a")), new LinkStateDatabase(RecordOf("b")));
        first.OnLinks([new LocalNodeLink("b", IsDialled: true)], 0);
        second.OnLinks([new LocalNodeLink("a", IsDialled: false)], 0);
        foreach (var database in new[] { first, second })
            foreach (var other in new[] { "a", "b", "gone" }) database.OnAdvertisement(other, RecordOf(other), 0);
        Assert.Empty(first.FindExpired(0));
        Assert.Empty(first.FindExpired(LinkStateDatabase.RetentionMs - 1));
        Assert.Equal(["gone"], first.FindExpired(LinkStateDatabase.RetentionMs));
        second.FindExpired(0);
        Assert.Empty(second.FindExpired(LinkStateDatabase.RetentionMs));
    }

    [Fact]
    public void Any_node_removes_an_advertisement_that_short_lived_lower_nodes_have_left_for_two_hours()
    {
        var database = new LinkStateDatabase(RecordOf("b"));
        database.OnLinks([new LocalNodeLink("a", IsDialled: false)], 0);
        foreach (var other in new[] { "a", "gone" }) database.OnAdvertisement(other, RecordOf(other), 0);
        database.FindExpired(0);

        Assert.Empty(database.FindExpired((2 * LinkStateDatabase.RetentionMs) - 1));
        Assert.Equal(["gone"], database.FindExpired(2 * LinkStateDatabase.RetentionMs));
    }

    private static NodeAdvertisement RecordOf(string address) => new(address, address, default, [], []);

    private sealed class SimulatedLinkStateNetwork
    {
        private readonly Random _random;
        private readonly List<LinkStateDatabase> _databases = [];
        private readonly HashSet<(int Dialler, int Other)> _links = [];
        private readonly HashSet<int> _dead = [];
        private readonly Dictionary<int, (NodeAdvertisement Record, int Version)> _latest = [];
        private readonly List<int[]> _versions = []; // by node and author: the version that it has
        private readonly HashSet<int> _inFlight = []; // authors whose advertisement is in flight
        private readonly PriorityQueue<Action, long> _events = new();
        private Func<int, bool> _side = _ => true;
        private long _now;

        public SimulatedLinkStateNetwork(int count, int seed)
        {
            _random = new Random(seed);
            for (var i = 0; i < count; i++) Add();
            for (var i = 0; i < count; i++) Dial(i, (i + 1) % count, i, (i + _random.Next(2, count - 2)) % count);
        }

        /// <summary>The number of published advertisements.</summary>
        public int Published { get; private set; }

        public LinkStateDatabase this[int node] => _databases[node];

        /// <summary>A sample of the live nodes.</summary>
        public IEnumerable<LinkStateDatabase> Sample => _databases.Where(
            (_, i) => !_dead.Contains(i) && i % (1 + (_databases.Count / 20)) == 0);

        public static string AddressOf(int node) =>
            $"akka.tcp://flood@10.0.{node / 256}.{node % 256}:4053/system/flood";

        /// <summary>The size of a node's advertisement.</summary>
        public int BytesOf(int node) =>
            JsonSerializer.SerializeToUtf8Bytes(
                _latest[node].Record, AdvertisementJsonContext.Default.NodeAdvertisement).Length;

        public void Join()
        {
            Add();
            Dial(_databases.Count - 1, 3, _databases.Count - 1, 5);
        }

        public void Kill(int node)
        {
            _dead.Add(node);
            NotifyLinks();
        }

        public void Partition(Func<int, bool> side)
        {
            _side = side;
            NotifyLinks();
        }

        public void Run(long milliseconds)
        {
            for (var end = _now + milliseconds; _now < end; _now += 50)
            {
                while (_events.TryPeek(out _, out var at) && at <= _now) _events.Dequeue()();
                if (_inFlight.Count > 0) Replicate();
                _inFlight.Clear();
                for (var i = 0; i < _databases.Count; i++)
                    if (!_dead.Contains(i) && _databases[i].NextAdvertisement(_now) is { } record) Publish(i, record);
            }
        }

        private void Add()
        {
            var i = _databases.Count;
            _databases.Add(new LinkStateDatabase(RecordOf(AddressOf(i))));
            _versions.Add(new int[1_100]);
            Publish(i, _databases[i].Present.First());
            Published--;
        }

        /// <summary>Links come up within the first half second.</summary>
        private void Dial(params int[] ends)
        {
            for (var i = 0; i < ends.Length; i += 2)
            {
                var link = (ends[i], ends[i + 1]);
                if (_links.Contains((link.Item2, link.Item1))) continue;
                _events.Enqueue(
                    () => { _links.Add(link); NotifyLinks(link.Item1, link.Item2); }, _now + _random.Next(1, 500));
            }
        }

        private void NotifyLinks(params int[] nodes)
        {
            foreach (var node in nodes.Length > 0 ? nodes : Enumerable.Range(0, _databases.Count))
            {
                if (_dead.Contains(node)) continue;
                _databases[node].OnLinks(
                    _links.Where(link => (link.Dialler == node || link.Other == node) && IsUp(link)).Select(link =>
                        new LocalNodeLink(
                            AddressOf(link.Dialler == node ? link.Other : link.Dialler), link.Dialler == node)),
                    _now);
            }
            _inFlight.UnionWith(_latest.Keys);
        }

        private void Publish(int node, NodeAdvertisement record)
        {
            Published++;
            _latest[node] = (record, _latest.GetValueOrDefault(node).Version + 1);
            _versions[node][node] = _latest[node].Version;
            _inFlight.Add(node);
        }

        private bool IsUp((int Dialler, int Other) link) =>
            !_dead.Contains(link.Dialler) && !_dead.Contains(link.Other) && _side(link.Dialler) == _side(link.Other);

        /// <summary>Replicates the new advertisements within each connected component.</summary>
        private void Replicate()
        {
            var neighbours = _links.Where(IsUp).SelectMany(link => new[] { link, (link.Other, link.Dialler) })
                .ToLookup(link => link.Item1, link => link.Item2);
            var left = Enumerable.Range(0, _databases.Count).Where(node => !_dead.Contains(node)).ToHashSet();
            while (left.Count > 0)
            {
                var part = new List<int> { left.First() };
                left.Remove(part[0]);
                for (var i = 0; i < part.Count; i++) part.AddRange(neighbours[part[i]].Where(left.Remove));
                foreach (var author in _inFlight)
                {
                    var (record, version) = _latest[author];
                    if (!part.Exists(node => _versions[node][author] == version)) continue;
                    foreach (var node in part.Where(node => _versions[node][author] < version))
                    {
                        _versions[node][author] = version;
                        _databases[node].OnAdvertisement(AddressOf(author), record, _now);
                    }
                }
            }
        }
    }
}
