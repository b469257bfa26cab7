using System.IO.Hashing;
using System.Text;

namespace FloodActors.Tests.Nodes;

/// <summary>Replicas that share one configuration, and get a new IP address whenever they are replaced.</summary>
public sealed class ReplicaTests
{
    private static readonly FloodSettings Shop = new() { Seeds = ["shop.invalid:4053"], Label = "production" };
    private static readonly FloodSettings Unlabelled = Shop with { Label = "" };

    private readonly InMemoryNodeNetwork _network = new(seed: 1);

    public ReplicaTests() => _network.Dns = (_, _) => [.. _network.Running.Keys];

    [Theory]
    [InlineData(3, true), InlineData(3, false), InlineData(30, true)]
    public void Replicas_that_start_together_form_one_flood(int count, bool hasWildcardHost)
    {
        for (var id = 1; id <= count; id++)
            _network.StartReplica(id, Unlabelled, hasWildcardHost ? null : $"192.0.2.{id}");
        _network.Advance(10);
        Assert.Equal(count, _network.CountReachable(1));
        Assert.All(_network.Running.Values, node => Assert.True(node.Node.HasCaughtUp));
        Assert.All(_network.Running.Values, node => Assert.InRange(node.Linked.Length, 2, 6));
        Assert.Empty(_network.Running.Values.SelectMany(Refusals));
    }

    [Theory]
    [InlineData(1, 1), InlineData(1, 2), InlineData(1, 3), InlineData(2, 4), InlineData(2, 5), InlineData(5, 6)]
    public void Rollouts_behind_DNS_caches_keep_every_ready_replica_ready_and_in_one_flood(int count, int seed)
    {
        var random = new Random(seed);
        var caches = new (long Until, int[] Answer)[2];
        _network.Dns = (_, _) =>
        {
            ref var cache = ref caches[random.Next(caches.Length)];
            if (_network.At.Now >= cache.Until) cache = (_network.At.Now + 30_000, [.. _network.Running.Keys]);
            return cache.Answer;
        };
        Start(count);
        var ready = _network.Running.Keys.ToList();
        for (var round = 0; round < 20; round++)
        {
            // The pool is small, so that addresses are reused while the caches still have them.
            var id = Enumerable.Range(1, count + 4).Except(ready).ElementAt(random.Next(4));
            var replica = _network.StartReplica(id, Shop);
            for (var ticks = 0; !replica.Node.HasCaughtUp; ticks++)
            {
                Assert.True(ticks < 4 * 35, "the replica becomes ready when the cache expires");
                Step();
            }
            ready.Add(id);
            Step();
            _network.Leave(ready[0]);
            ready.RemoveAt(0);
            for (var ticks = random.Next(40); ticks >= 0; ticks--) Step();
        }

        void Step()
        {
            _network.Advance(0.25);
            Assert.All(ready, id => Assert.True(_network.Running[id].Node.HasCaughtUp));
            Assert.All(ready, id => Assert.True(_network.CountReachable(id) >= ready.Count));
            Assert.Empty(_network.Running.Values.SelectMany(Refusals));
        }
    }

    [Theory]
    [InlineData(true, 1), InlineData(false), InlineData(false, 2), InlineData(false, 1, 2)]
    public void Replica_starts_alone_only_if_the_name_lists_it_and_no_other(bool startsAlone, params int[] answer)
    {
        List(answer);
        var node = _network.StartReplica(1, Shop).Node;
        _network.Advance(6.5);
        Assert.False(node.HasCaughtUp);
        _network.Advance(60);
        Assert.Equal(startsAlone, node.HasCaughtUp);
    }

    [Fact]
    public void Replica_that_has_met_only_a_client_still_waits_for_the_flood()
    {
        var replica = _network.StartReplica(1, Shop);
        List(3);
        _network.StartReplica(2, new FloodSettings { Peers = ["192.0.2.1:4053"] });
        _network.Advance(5);
        Assert.Equal([2], replica.Linked);
        _network.Leave(2);
        Assert.False(replica.Node.HasCaughtUp);
    }

    [Fact]
    public void Replica_that_finds_only_its_reused_address_in_an_old_answer_is_found_by_the_others()
    {
        Start(2);
        _network.Leave(1);
        _network.Advance(20);
        _network.Dns = (node, _) => [node.Id];
        var replica = _network.StartReplica(1, Shop);
        _network.Advance(5);
        Assert.Equal([2], replica.Linked);
    }

    [Fact]
    public void Freed_address_is_dialled_until_the_caches_expire_by_a_replica_that_never_met_its_owner()
    {
        Start(1);
        for (var id = 2; id <= 3; id++)
        {
            _network.StartReplica(id, Shop);
            _network.Advance(3);
            _network.Leave(id - 1);
        }
        _network.Dns = (node, _) => [node.Id];
        var replica = _network.StartReplica(1, Shop);
        _network.Advance(5);
        Assert.Equal([3], replica.Linked);

        _network.Advance(60);
        Assert.All(_network.Running.Values, node => Assert.Empty(node.Awaited));
    }

    [Theory]
    [InlineData(2, true), InlineData(3, false)]
    public void Isolated_replica_is_ready_unless_it_is_a_minority_and_merges_after_a_long_partition(
        int count, bool isReady)
    {
        Start(count);
        _network.CutOff.Add(1);
        _network.Advance(400, tickMs: 2000);
        Assert.Equal(isReady, _network.Running[1].Node.HasCaughtUp);
        _network.CutOff.Clear();
        _network.Advance(5);
        Assert.Equal(count, _network.CountReachable(1));
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void Member_expects_a_seed_that_was_killed_but_not_one_that_left(bool hasLeft)
    {
        Start(2, Unlabelled with { Seeds = ["192.0.2.1:4053"] });
        if (hasLeft) _network.Leave(1);
        else _network.Kill(1);
        _network.Advance(10);
        Assert.Equal(hasLeft, _network.Running[2].Node.HasCaughtUp);
    }

    [Theory]
    [InlineData("192.0.2.1:4053", "192.0.2.3:4053"), InlineData("shop.invalid:4053", "shop.invalid:4053")]
    [InlineData("192.0.2.1:4053", "192.0.2.3:4053", "copied")]
    [InlineData("shop.invalid:4053", "shop.invalid:4053", "copied")]
    public void Stranger_at_the_address_of_a_killed_member_is_not_linked(
        string seed, string strangerSeed, string label = "")
    {
        Start(3, new FloodSettings { Seeds = [seed], Label = label });
        _network.Kill(3);
        _network.Dns = (node, _) => node.Id == 3 ? [3] : [1, 2];
        var stranger = _network.StartReplica(3, new FloodSettings { Seeds = [strangerSeed], Label = label });
        _network.Advance(30);
        Assert.Empty(stranger.Events.OfType<PeerConnected>());
        Assert.Contains("is not the member", Assert.Single(Refusals(_network.Running[1])), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("shop:4053", "staging.invalid", false), InlineData("shop:4053", "production.invalid", true)]
    [InlineData("shop.production.invalid:4053", "staging.invalid", true)]
    public void Replica_with_a_copied_label_at_a_freed_address_is_linked_only_if_its_seed_is_the_same_service(
        string seed, string domain, bool isLinked)
    {
        var settings = Shop with { Seeds = [seed] };
        _network.SearchDomain = "production.invalid";
        Start(2, settings);
        _network.Leave(1);
        _network.Advance(5);
        (_network.Dns, _network.SearchDomain) = ((node, _) => [node.Id], domain);
        var replica = _network.StartReplica(1, settings);
        _network.Advance(30);
        Assert.Equal(isLinked, replica.Events.OfType<PeerConnected>().Any());
    }

    /// <summary>Some earlier nodes hash the seeds as a node without a search domain does, and others as one with it.
    /// </summary>
    [Theory]
    [InlineData("", "production.invalid", "shop:4053"), InlineData("production.invalid", "", "shop:4053")]
    [InlineData("production.invalid", "production.invalid", "shop:4053 production.invalid")]
    public void Replica_at_a_freed_address_is_linked_with_either_form_of_the_seeds_hash(
        string diallerDomain, string domain, string hashed)
    {
        var settings = Shop with { Seeds = ["shop:4053"] };
        _network.SearchDomain = diallerDomain;
        Start(2, settings);
        _network.Leave(1);
        _network.Advance(5);
        (_network.Dns, _network.SearchDomain) = ((node, _) => [node.Id], domain);
        var replica = _network.StartReplica(1, settings);
        _network.Advance(5);
        Assert.Equal([2], replica.Linked);
        Assert.Equal(XxHash64.HashToUInt64(Encoding.UTF8.GetBytes(hashed)), replica.AnsweredSeedsHash);
    }

    [Theory]
    [InlineData(1, 2, 3), InlineData(1, 2)]
    public void New_replicas_do_not_make_each_other_ready_while_the_data_may_be_on_another(params int[] answer)
    {
        Start(1);
        _network.CutOff.Add(1);
        List(answer);
        InMemoryNodeNetwork.Instance[] added = [_network.StartReplica(2, Shop), _network.StartReplica(3, Shop)];
        _network.Advance(60);
        Assert.Equal([3], added[0].Linked);
        Assert.All(added, replica => Assert.False(replica.Node.HasCaughtUp));
        _network.CutOff.Clear();
        _network.Advance(5);
        Assert.All(added, replica => Assert.True(replica.Node.HasCaughtUp));
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void Restarted_replica_waits_for_an_unreachable_one_unless_its_store_has_completed_a_sync(bool hasSynced)
    {
        var settings = Shop with { MessageId = MessageIdMode.Sequence };
        Start(1, settings);
        if (!hasSynced) _network.CutOff.Add(1);
        for (var id = 2; id <= 3; id++)
        {
            _network.AddStore(id);
            _network.StartReplica(id, settings);
        }
        _network.Advance(5);
        // Only a log with a message gets a checkpoint.
        var writer = _network.Running[2].Node;
        writer.State.Append(PayloadKind.Text, "a"u8.ToArray(), default, _network.At, out _);
        writer.ProcessAppends(_network.At);
        _network.Advance(30);
        Assert.Equal((1, hasSynced), (_network.Running[3].Node.State.Log.Next, _network.Running[3].Node.HasCaughtUp));
        _network.CutOff.Add(1);
        for (var id = 2; id <= 3; id++) _network.Leave(id);
        var restarted = Enumerable.Range(2, 2).Select(id => _network.StartReplica(id, settings)).ToList();
        _network.Advance(30);
        Assert.Equal([3], restarted[0].Linked);
        Assert.All(restarted, replica => Assert.Equal(hasSynced, replica.Node.HasCaughtUp));
    }

    [Theory]
    [InlineData(1, "lists replicas that do not answer: akka.tcp://f@192.0.2.9:4053/flood", 1, 9)]
    [InlineData(2, "lists replicas that do not answer: akka.tcp://f@192.0.2.9:4053/flood", 1, 2, 9)]
    [InlineData(1, "does not list this replica, akka.tcp://f@192.0.2.1:4053/flood")]
    public void Waiting_replica_names_the_address_that_it_waits_for(int count, string reason, params int[] answer)
    {
        List(answer);
        Start(count);
        Assert.Equal($"'shop.invalid' {reason}", _network.Running[1].Node.Stats().WaitReason);
        List([.. _network.Running.Keys]);
        _network.Advance(10);
        Assert.True(_network.Running[1].Node.Stats() is { IsCaughtUp: true, WaitReason: null });
    }

    [Theory]
    [InlineData(0, 1, 2), InlineData(0, 1), InlineData(60, 1, 2, 3)]
    public void New_replicas_form_a_flood_when_one_has_met_all_that_are_listed_or_with_alone_after(
        int aloneAfterSeconds, params int[] answer)
    {
        List(answer);
        for (var id = 1; id <= 2; id++)
            _network.StartReplica(id, Shop with { AloneAfter = TimeSpan.FromSeconds(aloneAfterSeconds) });
        _network.Advance(3);
        Assert.All(_network.Running.Values, replica => Assert.True(replica.Node.HasCaughtUp));
    }

    [Fact]
    public void Label_keeps_out_a_stranger_that_the_name_still_lists()
    {
        Start(3);
        _network.Leave(3);
        var stranger = _network.StartReplica(3, Shop with { Label = "staging" });
        _network.Advance(30);
        Assert.Empty(stranger.Events.OfType<PeerConnected>());
        Assert.Equal([2], _network.Running[1].Linked);
    }

    [Fact]
    public void Member_that_restarts_at_its_address_is_found_while_the_seed_is_down()
    {
        var settings = Unlabelled with { Seeds = ["192.0.2.1:4053"] };
        Start(3, settings);
        _network.Kill(1);
        _network.Kill(3);
        var member = _network.StartReplica(3, settings);
        _network.Advance(5);
        Assert.Equal([2], member.Linked);
    }

    [Fact]
    public void Unlabelled_replica_that_restarts_at_a_listed_address_is_found_without_a_warning()
    {
        Start(2, Unlabelled);
        _network.Kill(2);
        _network.Dns = (node, _) => node.Id == 1 ? [1, 2] : [];
        var replica = _network.StartReplica(2, Unlabelled);
        _network.Advance(5);
        Assert.Equal([1], replica.Linked);
        Assert.Empty(_network.Running.Values.SelectMany(Refusals));
    }

    [Theory]
    [InlineData("shop.invalid", null), InlineData("shop.invalid", "192.0.2.2"), InlineData(null, "192.0.2.2")]
    public void Seed_is_found_whether_it_advertises_its_name_or_its_address(string? seedHost, string? memberHost)
    {
        List(1);
        _network.StartReplica(1, Shop, seedHost);
        var member = _network.StartReplica(2, Shop, memberHost);
        _network.Advance(5);
        Assert.Equal([1], member.Linked);
        Assert.Single(member.Node.Links);
        Assert.Empty(Refusals(member));
    }

    [Fact]
    public void Replicas_that_share_a_public_host_name_report_the_fix_and_are_not_ready()
    {
        for (var id = 1; id <= 3; id++) _network.StartReplica(id, Shop, "shop.invalid");
        _network.Advance(60);
        foreach (var replica in _network.Running.Values)
        {
            Assert.False(replica.Node.HasCaughtUp);
            Assert.True(replica.HasLoggedError);
            Assert.Contains("Remove PublicHostname", Assert.Single(Refusals(replica)), StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData("shop.invalid", 1), InlineData("shop.invalid", 100), InlineData("192.0.2.100", 100)]
    public void Shared_public_host_name_is_reported_behind_an_old_answer_or_a_load_balancer(string host, int answer)
    {
        var settings = Shop with { Seeds = [$"{host}:4053"] };
        List(answer);
        _network.Balancers[100] = 1;
        var first = _network.StartReplica(1, settings, host);
        _network.Advance(10);
        var second = _network.StartReplica(2, settings, host);
        _network.Advance(60);
        Assert.True(first.Node.HasCaughtUp && !first.HasLoggedError);
        Assert.True(second.HasLoggedError);
        Assert.Contains("Remove PublicHostname", Assert.Single(Refusals(second)), StringComparison.Ordinal);
        // The rolling update of a single seed stops the first process only when the second is ready.
        Assert.True(second.Node.HasCaughtUp);
    }

    [Theory]
    [InlineData(false, 100, 3), InlineData(true, 100, 1), InlineData(false, 1, 1)]
    public void Seed_probes_its_address_15_seconds_after_the_last_probe_until_it_finds_another_node(
        bool dropsProbes, int answer, int probes)
    {
        List(answer);
        _network.StartReplica(1, Shop, "shop.invalid");
        _network.DropsProbes = dropsProbes;
        var seed = _network.StartReplica(2, Shop, "shop.invalid");
        _network.Advance(44);
        Assert.Equal(probes, seed.Probes);
    }

    [Fact]
    public void Shared_public_host_name_is_remembered_when_a_cache_lists_only_this_replica()
    {
        List(1, 2);
        _network.StartReplica(2, Shop, "shop.invalid");
        var replica = _network.StartReplica(1, Shop, "shop.invalid");
        _network.Advance(2);
        List(1);
        _network.Advance(30);
        Assert.False(replica.Node.HasCaughtUp);
    }

    [Theory]
    [InlineData(1, false), InlineData(100, false), InlineData(100, true)]
    public void Single_seed_that_advertises_its_name_starts_alone_even_behind_NAT(int answer, bool reachesItself)
    {
        List(answer);
        if (reachesItself) _network.Balancers[100] = 1;
        var seed = _network.StartReplica(1, Shop, "shop.invalid");
        _network.Advance(8);
        Assert.True(seed.Node.HasCaughtUp);
        _network.Advance(60);
        Assert.Empty(Refusals(seed));
    }

    [Theory]
    [InlineData(true, 2), InlineData(false, 50)]
    public void Load_balanced_seed_is_reported_with_the_fix(bool forwardsToUnready, int seconds)
    {
        List(100);
        if (forwardsToUnready) _network.Balancers[100] = 1;
        var replica = _network.StartReplica(1, Shop);
        _network.Advance(seconds);
        Assert.False(replica.Node.HasCaughtUp);
        Assert.True(replica.HasLoggedError);
        Assert.Contains("clusterIP: None", Assert.Single(Refusals(replica)), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("192.0.2.1-192.0.2.9"), InlineData("192.0.2.1-9"), InlineData("192.0.2.300")]
    public void IP_range_in_the_member_hosts_is_reported_with_the_fix(string pattern)
    {
        var settings = Shop with { MemberHosts = ["192.0.2.1", "192.0.2.0/24", "node-1.invalid", pattern] };
        settings.Validate();
        var refused = Assert.Single(_network.StartReplica(1, settings).Events.OfType<PeerRefused>());
        Assert.Equal(pattern, refused.Peer);
        Assert.Contains("10.0.0.0/24", refused.Reason, StringComparison.Ordinal);
    }

    private static IEnumerable<string> Refusals(InMemoryNodeNetwork.Instance node) =>
        node.Events.OfType<PeerRefused>().Select(refused => refused.Reason);

    private void List(params int[] answer) => _network.Dns = (_, _) => answer;

    private void Start(int count, FloodSettings? settings = null)
    {
        for (var id = 1; id <= count; id++) _network.StartReplica(id, settings ?? Shop);
        _network.Advance(10);
    }
}
