using System.Text;
using FloodActors.Nodes;

namespace FloodActors.Tests.Nodes;

/// <summary>Nodes that know only the seed, which is node 1.</summary>
public sealed class SeedOverlayTests
{
    private static readonly FloodSettings Seeded = new() { Seeds = ["127.0.0.1:1"] };

    private readonly InMemoryNodeNetwork _network = new(seed: 1);

    [Theory]
    [InlineData(false), InlineData(true)]
    public void Members_stay_linked_without_the_seed_and_find_it_when_it_returns(bool isKilled)
    {
        Start(3);
        if (isKilled) _network.Kill(1);
        else _network.Leave(1);
        Assert.Contains(3, _network.Running[2].Linked);
        OutlastTtl();
        Assert.Equal([3], _network.Running[2].Linked);

        var seed = _network.Start(1, Seeded);
        Assert.False(seed.Node.HasCaughtUp);
        _network.Advance(1);
        Assert.Equal([2, 3], seed.Linked);
        Assert.True(seed.Node.HasCaughtUp);
        Assert.Empty(_network.Running.Values.SelectMany(node => node.Events).OfType<PeerRefused>());
    }

    [Theory]
    [InlineData(1, true, "127.0.0.1:1"), InlineData(2, false, "127.0.0.1:1")]
    [InlineData(1, true, "127.0.0.1:1", "127.0.0.1:2"), InlineData(2, false, "127.0.0.1:1", "127.0.0.1:2")]
    public void Only_the_first_seed_starts_alone_and_it_first_waits_for_members(
        int port, bool startsAlone, params string[] seeds)
    {
        var node = _network.Start(port, Seeded with { Seeds = seeds }).Node;
        _network.Advance(6.5);
        Assert.False(node.HasCaughtUp);
        _network.Advance(1);
        Assert.Equal(startsAlone, node.HasCaughtUp);
    }

    [Theory]
    [InlineData(2), InlineData(30)]
    public void First_seed_waits_for_alone_after_if_that_is_set(int seconds)
    {
        var node = _network.Start(1, Seeded with { AloneAfter = TimeSpan.FromSeconds(seconds) }).Node;
        _network.Advance(seconds - 0.5);
        Assert.False(node.HasCaughtUp);
        _network.Advance(1);
        Assert.True(node.HasCaughtUp);
    }

    [Fact]
    public void Members_link_with_sequence_ids_and_a_validator_that_allows_no_topic()
    {
        var limits = new FloodLimits { OnlyTheseTopics = true };
        for (var port = 1; port <= 3; port++)
            _network.Start(port, Seeded with { MessageId = MessageIdMode.Sequence, Validator = limits });
        _network.Advance(5);
        AssertSettled();
    }

    [Theory]
    [InlineData(-1000), InlineData(1000)]
    public void Member_that_restarts_after_a_clock_jump_is_learned_again(int days)
    {
        Start(3);
        _network.Leave(3);
        _network.WallClockOffset = TimeSpan.FromDays(days);
        // This member dials only the seed, so its other links show who has learned its address.
        var member = _network.Start(3, Seeded with { MemberHosts = ["127.0.0.2"] });
        _network.Advance(5);
        Assert.Equal([1, 2], member.Linked);
        OutlastTtl();
        Start(4);
        Assert.Equal([1, 2, 4], member.Linked);
    }

    [Fact]
    public void Member_is_forgotten_at_once_after_a_leave_and_after_its_TTL_after_a_crash()
    {
        Start(4);
        _network.Leave(3);
        _network.Kill(4);
        _network.Advance(1);
        Assert.All(_network.Running.Values, node => Assert.Equal([4], node.Awaited));
        OutlastTtl();
        Assert.All(_network.Running.Values, node => Assert.Empty(node.Awaited));
    }

    [Theory]
    [InlineData(20), InlineData(23), InlineData(26)] // The check once a second can fall into only one of these cases.
    public void Busy_node_dials_a_new_member_at_its_next_tick(int ticksBefore)
    {
        Start(3);
        for (var tick = 0; tick < ticksBefore; tick++) PublishAndTick();
        Advertise(InMemoryNodeNetwork.AddressOf(4).Text);
        PublishAndTick();
        PublishAndTick();
        Assert.Contains(4, _network.Running[2].Dials);

        void PublishAndTick()
        {
            Publish(1, text: $"{_network.At.Now}");
            _network.Advance(0.1, tickMs: 100);
        }
    }

    [Fact]
    public void Last_member_to_leave_reports_no_loss_if_its_messages_were_acknowledged()
    {
        Start(2);
        Publish(2);
        _network.Advance(1);
        _network.Leave(1);
        var left = Leave(2, seconds: 1);
        Assert.Equal((0, 0), (left.Unacknowledged, left.Unshared));
    }

    [Fact]
    public void Seed_that_leaves_while_members_may_still_dial_it_reports_its_message()
    {
        _network.Start(1, Seeded);
        _network.Advance(1);
        Publish(1);
        Assert.Equal(1, Leave(1, Seeded.LeaveTimeout.TotalSeconds).Unshared);
    }

    [Fact]
    public void Seed_that_has_continued_alone_leaves_at_once_and_reports_no_loss()
    {
        _network.Start(1, Seeded);
        _network.Advance(10);
        Publish(1);
        var left = Leave(1, seconds: 0);
        Assert.Equal((0, 0), (left.Unacknowledged, left.Unshared));
    }

    [Theory]
    [InlineData(1), InlineData(2)]
    public void Node_that_is_cut_off_from_a_known_member_reports_its_message_when_it_leaves(int port)
    {
        Start(2);
        _network.CutOff.Add(port);
        _network.Advance(1);
        Publish(port);
        var left = Leave(port, Seeded.LeaveTimeout.TotalSeconds);
        Assert.Equal((1, 1), (left.Unacknowledged, left.Unshared));
    }

    [Fact, Trait("Tier", "Integration")]
    public void Hundred_nodes_have_bounded_links_and_traffic_and_survive_the_loss_of_half()
    {
        Start(100);
        AssertSettled();
        foreach (var node in _network.Running.Values)
        {
            node.RecordsSent = 0;
            node.Dials.Clear();
        }
        _network.Advance(MemberDirectory.RenewIntervalMs / 1000, tickMs: 2000);
        Assert.All(_network.Running.Values, node => Assert.Empty(node.Dials));
        // For each member's renewal, a link carries at most the value and a record that adjusts its route.
        Assert.All(_network.Running.Values, node => Assert.InRange(node.RecordsSent, 1, 2 * 100 * node.Linked.Length));

        for (var port = 1; port <= 50; port++) _network.Kill(port);
        _network.Advance(20, tickMs: 1000);
        Assert.Equal(50, _network.CountReachable(100));
    }

    [Theory, Trait("Tier", "Integration")]
    [InlineData(4), InlineData(30)]
    public void Partition_that_outlasts_the_TTL_merges_when_it_heals(int count)
    {
        Start(count);
        _network.CutOff.UnionWith(Enumerable.Range(1, count / 2));
        OutlastTtl();
        Assert.Equal((count / 2, count / 2), (_network.CountReachable(1), _network.CountReachable(count)));
        _network.CutOff.Clear();
        _network.Advance(10);
        AssertSettled();
    }

    [Theory, Trait("Tier", "Integration")]
    [InlineData(6, true), InlineData(6, false), InlineData(26, true)]
    public void Partition_that_outlasts_the_TTL_merges_without_the_seed(int count, bool isSeedKilledFirst)
    {
        Start(count);
        _network.CutOff.UnionWith(Enumerable.Range(1, count / 2));
        if (isSeedKilledFirst) _network.Kill(1);
        OutlastTtl();
        if (!isSeedKilledFirst) _network.Kill(1);
        OutlastTtl();
        _network.CutOff.Clear();
        _network.Advance(10);
        Assert.Equal(count - 1, _network.CountReachable(count));
    }

    [Fact]
    public void Eight_crashed_members_are_dialled_until_the_seed_returns()
    {
        Start(40);
        for (var port = 1; port <= 20; port++) _network.Kill(port);
        OutlastTtl();
        Assert.All(_network.Running.Values, node => Assert.InRange(node.Awaited.Count(port => port != 1), 0, 8));
        Assert.Contains(_network.Running.Values, node => node.Awaited.Any(port => port != 1));
        Start(1);
        AssertSettled();
    }

    [Fact, Trait("Tier", "Integration")]
    public void Flood_stays_connected_while_every_member_moves_to_a_new_address()
    {
        Start(20);
        for (var port = 2; port <= 20; port++)
        {
            if (port % 2 == 0) _network.Leave(port);
            else _network.Kill(port);
            _network.Start(100 + port, Seeded);
            for (var tick = 0; tick < 8; tick++)
            {
                _network.Advance(0.25);
                Assert.Equal(20, _network.CountReachable(1));
            }
        }
    }

    [Fact]
    public void Configured_peers_keep_their_links_and_a_node_without_seeds_gets_no_others()
    {
        Start(11);
        int[] peers = [.. _network.Running.Keys];
        // The members dial this node before it is given their addresses, so the links are theirs to release.
        var hub = _network.Start(200, Seeded with { MemberHosts = ["127.0.0.2"] });
        var leaf = _network.Start(201, new FloodSettings { Peers = ["127.0.0.1:2"] });
        _network.Advance(1);
        foreach (var port in peers) hub.Node.Connect($"127.0.0.1:{port}", null, null, _network.At);
        Start(30);
        Assert.Contains(hub.Events, e => e is PeerDisconnected { Reason: Dialer.ReleaseReason });
        Assert.Empty(peers.Except(hub.Linked));
        Assert.Equal([2], leaf.Linked);
    }

    [Fact]
    public void Learned_member_with_another_label_is_refused()
    {
        Start(1);
        var production = _network.Start(2, Seeded with { Label = "production" });
        _network.Start(3, Seeded with { Label = "staging" });
        _network.Advance(5);
        Assert.Equal([1], production.Linked);
        Assert.Contains(production.Events, e => e is PeerRefused { Cause: LinkEnd.OtherFlood });
    }

    [Fact]
    public void Member_outside_the_allowed_hosts_is_reported_once_and_never_dialled()
    {
        Start(1);
        foreach (var (port, host) in new[] { (3, "127.0.0.9"), (4, "127.0.1.9"), (5, "localhost") })
            Advertise(InMemoryNodeNetwork.AddressOf(port, host).Text);
        var node = _network.Start(2, Seeded with { MemberHosts = ["127.0.0.0/24"] });
        _network.Advance(5);
        Assert.Equal([1, 3], node.Dials);
        Assert.Contains("flood.member-hosts", OnlyRefusalOf(node), StringComparison.Ordinal);
    }

    [Fact]
    public void Seed_outside_the_allowed_hosts_is_not_reported()
    {
        Start(1);
        var node = _network.Start(2, Seeded with { MemberHosts = ["127.0.1.0/24"] });
        _network.Advance(5);
        Assert.Equal([1], node.Linked);
        Assert.Empty(node.Events.OfType<PeerRefused>());
    }

    [Theory]
    [InlineData("127.0.0.1"), InlineData("localhost"), InlineData("[::1]")]
    public void Node_with_a_public_address_does_not_dial_a_learned_loopback_address(string host)
    {
        var settings = new FloodSettings { Seeds = ["seed.invalid:1"] };
        _network.Start(1, settings, "seed.invalid");
        Advertise(InMemoryNodeNetwork.AddressOf(3, host).Text);
        var node = _network.Start(2, settings, "member.invalid");
        _network.Advance(5);
        Assert.Equal([1], node.Dials);
        Assert.Contains("loopback address", OnlyRefusalOf(node), StringComparison.Ordinal);
    }

    [Fact]
    public void Member_record_from_before_a_switch_of_TLS_is_ignored_without_a_warning()
    {
        Start(2);
        Advertise(InMemoryNodeNetwork.AddressOf(3).Text.Replace("akka.", "akka.ssl.", StringComparison.Ordinal));
        _network.Advance(5);
        Assert.Equal([1], _network.Running[2].Dials);
        Assert.Empty(_network.Running[2].Events.OfType<PeerRefused>());
    }

    [Theory]
    [InlineData("no address"), InlineData("127.0.0.1:3"), InlineData("akka.tcp://f@127.0.0.1:3/user/other")]
    public void Invalid_member_record_is_reported_and_not_dialled(string text)
    {
        Start(2);
        Advertise(text);
        _network.Advance(5);
        Assert.Equal([1], _network.Running[2].Dials);
        Assert.Contains("is invalid", OnlyRefusalOf(_network.Running[2]), StringComparison.Ordinal);
    }

    [Fact]
    public void Dead_addresses_are_limited_in_number_and_dial_rate_and_do_not_isolate_a_node()
    {
        _network.Start(1, new FloodSettings());
        for (var i = 0; i <= MemberDirectory.MaxMembers; i++) Advertise(InMemoryNodeNetwork.AddressOf(10 + i).Text);
        var node = _network.Start(2, Seeded);
        const int Windows = 20;
        _network.Advance(Windows * SeedOverlay.DialWindowMs / 1000, tickMs: 1000);
        Assert.InRange(node.Dials.Count, 2 * SeedOverlay.MaxDials, Windows * SeedOverlay.MaxDials);
        Assert.Equal(SeedOverlay.MaxDials, node.Awaited.Length);
        Assert.Contains("1000 are known", OnlyRefusalOf(node), StringComparison.Ordinal);
        Assert.Empty(node.Events.OfType<PeerDisconnected>());
    }

    [Theory]
    [InlineData("*.localhost", "a.b.localhost", true), InlineData("*.a.localhost", "ba.localhost", false)]
    [InlineData("LOCALHOST", "localhost", true), InlineData("::1/128", "::1", true)]
    [InlineData("127.0.0.0/8", "127.0.0.1.localhost", false), InlineData("127.0.0.0/8", "::1", false)]
    public void Host_pattern_matches_a_network_a_domain_or_a_host(string pattern, string host, bool isAllowed)
    {
        (Seeded with { MemberHosts = [pattern] }).Validate();
        Assert.Equal(isAllowed, HostPatterns.Allow([pattern], host));
    }

    [Theory]
    [InlineData("127.0.0.0/33"), InlineData("127.0.*"), InlineData("localhost:4053"), InlineData("")]
    public void Invalid_host_pattern_fails_validation(string pattern) => Assert.StartsWith(
        $"flood.member-hosts: '{pattern}'",
        Assert.Throws<FloodConfigurationException>((Seeded with { MemberHosts = [pattern] }).Validate).Message,
        StringComparison.Ordinal);

    private static string OnlyRefusalOf(InMemoryNodeNetwork.Instance node) =>
        Assert.Single(node.Events.OfType<PeerRefused>()).Reason;

    /// <summary>Starts the nodes up to a number that are not running yet, and lets them link.</summary>
    private void Start(int count)
    {
        for (var port = count; port >= 1; port--)
            if (!_network.Running.ContainsKey(port)) _network.Start(port, Seeded);
        _network.Advance(10, tickMs: 500);
    }

    private void Publish(int port, string text = "a")
    {
        var node = _network.Running[port].Node;
        var body = Encoding.UTF8.GetBytes(text);
        node.State.Append(PayloadKind.Text, body, NodeStateHarness.IdOf(text), _network.At, out _, null);
        node.ProcessAppends(_network.At);
    }

    /// <summary>Returns the result of a leave, which must complete within the given time.</summary>
    private FlushResult Leave(int port, double seconds)
    {
        var result = new CallResultRecorder<FlushResult>();
        _network.Running[port].Node.Leave(result, _network.At);
        _network.Advance(seconds);
        return Assert.IsType<FlushResult>(result.Outcome);
    }

    private void OutlastTtl() => _network.Advance(MemberDirectory.Ttl.TotalSeconds + 10, tickMs: 2000);

    private void AssertSettled()
    {
        Assert.Equal(_network.Running.Count, _network.CountReachable(1));
        Assert.All(_network.Running.Values, node => Assert.InRange(node.Linked.Length, 2, 6));
        Assert.All(_network.Running.Values, node => Assert.Empty(node.Awaited));
    }

    /// <summary>Writes a member record on the seed.</summary>
    private void Advertise(string address)
    {
        var subject = TopicCodecAndKey.Of(MemberDirectory.Topic, "text")
            .WithKey(MemberDirectory.KeyOf(address), MemberDirectory.Ttl);
        var request = new AppendRequest(PayloadKind.Text, Encoding.UTF8.GetBytes(address), default, null)
        {
            Header = MessageHeader.Create(default, subject),
        };
        var seed = _network.Running[1].Node;
        Assert.Null(seed.State.SetKey(request, _network.At, out _));
        seed.ProcessAppends(_network.At);
    }
}
