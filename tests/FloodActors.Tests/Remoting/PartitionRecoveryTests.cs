using Akka.Actor;
using Akka.Event;
using Akka.Remote;
using FloodActors.Remoting;
using FloodActors.Remoting.Sockets;

namespace FloodActors.Tests.Remoting;

/// <summary>
/// Nodes reconnect after a network failure in every combination of hardening, fast path, TLS and dial direction. Akka's
/// timeouts are shortened, so that its connections end too.
/// </summary>
[Trait("Tier", "Integration")]
public class PartitionRecoveryTests
{
    private const string NoFastPath = "akka.remote.dot-netty.tcp.flood.shortcuts = off";

    private const string ShortTimeouts =
        """
        akka.remote {
          transport-failure-detector { heartbeat-interval = 200ms, acceptable-heartbeat-pause = 2s }
          dot-netty.tcp.connection-timeout = 2s
        }
        """;

    /// <summary>
    /// The hardened configuration with a short <c>quarantine-after-silence</c>. A keep-alive is sent after a quarter of
    /// that time, and it stops Akka's writer to a lost peer that this node may not dial.
    /// </summary>
    private static readonly string Hardened =
        $"{FloodHardening.Config().ToString(includeFallback: true)}\nakka.remote.quarantine-after-silence = 4s";

    [Theory]
    [InlineData(false, false), InlineData(false, true), InlineData(true, false), InlineData(true, true)]
    public async Task Every_transport_combination_reconnects_after_a_partition(bool tls, bool bothDial)
    {
        using var certificate = new TestCertificate();
        using var network = new ProxiedNetwork();
        // Plain Akka terminates the actor system when a TLS handshake fails, so TLS uses this library's transport.
        var akka = tls ? $"{FloodRemoting.Config()}\n{NoFastPath}" : "";
        (string Name, string Hocon)[] kinds =
        [
            ("akka", akka), ("shortcuts", $"{FloodRemoting.Config()}"), ("hardened", $"{Hardened}\n{NoFastPath}"),
            ("both", Hardened),
        ];
        var common = tls ? $"{ShortTimeouts}\n{certificate.Hocon}" : ShortTimeouts;
        List<TestNode> left = [], right = [];
        try
        {
            foreach (var (name, hocon) in kinds)
            {
                left.Add(Start($"left-{name}", hocon));
                right.Add(Start($"right-{name}", hocon));
            }
            foreach (var one in left)
            {
                foreach (var other in right)
                {
                    _ = one.Flood.ConnectAsync(other.Address);
                    if (bothDial) _ = other.Flood.ConnectAsync(one.Address);
                }
            }
            await AssertAllDeliver("at first");

            var gone = left.Concat(right).Select(WaitForDisconnects).ToList();
            gone.AddRange(left.Select(node => WaitForFailedDials(node, right)));
            if (bothDial) gone.AddRange(right.Select(node => WaitForFailedDials(node, left)));
            network.Cut();
            await Task.WhenAll(gone);
            network.Heal();
            await AssertAllDeliver("after a partition");
            foreach (var node in left) await AssertRefusedBy(right, node, "stranger");
            await network.ReplayAbandonedDials();
            // Skip the first node of each side, which uses Akka's own transport. That transport does not recover when
            // it dials a peer while a delayed connection from that peer arrives.
            var from = bothDial && !tls ? 1 : 0;
            foreach (var node in left[from..]) await AssertRefusedBy(right[from..], node, "late-stranger");
            network.Reset();
            await AssertAllDeliver("after the next break");
        }
        finally
        {
            await Task.WhenAll(left.Concat(right).Select(node => node.DisposeAsync().AsTask()));
        }

        TestNode Start(string name, string hocon) =>
            TestNode.Start(name, $"{hocon}\n{common}\n{network.Connect()}", settings => settings with
            {
                PeerTimeout = TimeSpan.FromSeconds(1),
                PingInterval = TimeSpan.FromMilliseconds(200),
            });

        async Task AssertAllDeliver(string when)
        {
            await Task.WhenAll(left.Select(node => AssertDelivers(node, right, when)));
            await Task.WhenAll(right.Select(node => AssertDelivers(node, left, when)));
        }
    }

    /// <summary>
    /// Akka does not wait for its shutdown PDU to be sent, and the remote side treats a silent close as a failure.
    /// </summary>
    [Fact]
    public async Task Transport_that_shuts_down_notifies_the_remote_side_of_each_connection()
    {
        var config = FloodRemoting.Config();
        await using var here = TestNode.Start("here", $"{config}");
        await using var there = TestNode.Start("there", $"{config}");
        Assert.Equal(new Connected("there"), await here.Flood.ConnectAsync(there.Address).Soon());
        var own = here.System.OwnAddress();
        var connection = TransportFastPath.Of(there.System).Connections.Find(own);
        Assert.False(connection!.HasRemoteShutDown);
        // Use a second transport of the same system, so that Akka's own shutdown PDU plays no part.
        var transport = new FloodTransport(here.System, here.System.Settings.Config.GetConfig(SocketSettings.Section));
        Assert.True(await transport.Shutdown());
        await Eventually.Holds(() => connection.HasRemoteShutDown, "the peer has seen the shutdown");
    }

    /// <summary>
    /// Akka stops its connection actors immediately, sometimes before they have sent their shutdown PDU.
    /// </summary>
    [Fact]
    public async Task Terminating_systems_cause_no_warnings_on_their_peers()
    {
        var config = FloodRemoting.Config();
        await using var there = TestNode.Start("there", $"{config}");
        var warnings = Inbox.Create(there.System);
        there.System.EventStream.Subscribe(warnings.Receiver, typeof(Warning));
        there.System.EventStream.Subscribe(warnings.Receiver, typeof(Error));
        for (var i = 0; i < 20; i++)
        {
            await using var here = TestNode.Start($"here{i}", $"{config}");
            Assert.Equal(new Connected("there"), await here.Flood.ConnectAsync(there.Address).Soon());
            await there.Flood.WhenConnectedAsync();
        }
        warnings.AssertEmpty();
    }

    /// <summary>Asserts that each of the other nodes is linked and acknowledges a new message.</summary>
    private static async Task AssertDelivers(TestNode node, List<TestNode> others, string when)
    {
        foreach (var other in others.Select(other => other.Flood.Settings.NodeName))
        {
            await Eventually.HoldsAsync(
                async () =>
                {
                    Assert.IsType<Appended>(await node.Flood.AppendAsync($"{Guid.NewGuid()}"));
                    return (await node.Flood.FlushAsync()).Peers
                        .Any(peer => peer.Peer == other && peer.Outcome == FlushOutcome.Taken);
                },
                $"{node.Flood.Settings.NodeName} talks to {other} {when}");
        }
    }

    /// <summary>Starts a second, incompatible flood on the node and asserts that every other node refuses it.</summary>
    private static async Task AssertRefusedBy(List<TestNode> others, TestNode node, string name)
    {
        var flood = Flood.Start(
            node.System, configure: settings => settings with { MessageId = MessageIdMode.Sequence }, name: name);
        var results = await Task.WhenAll(others.Select(other => flood.ConnectAsync(other.Flood.Actor))).Soon();
        Assert.All(results, result => Assert.IsType<ConnectRefused>(result));
        await flood.LeaveAsync();
    }

    /// <summary>Waits until a dial or a preconnect to each of the other nodes has failed.</summary>
    private static async Task WaitForFailedDials(TestNode node, List<TestNode> others)
    {
        using var failures = Inbox.Create(node.System);
        node.System.EventStream.Subscribe(failures.Receiver, typeof(AssociationErrorEvent));
        var dials = DialResultRegistry.Of(node.System);
        var missing = others.Select(other => other.System.OwnAddress()).ToHashSet();
        var failure = failures.ReceiveAsync(Eventually.DefaultTimeout);
        await Eventually.Holds(
            () =>
            {
                for (; failure.IsCompletedSuccessfully; failure = failures.ReceiveAsync(Eventually.DefaultTimeout))
                    missing.Remove(Assert.IsType<AssociationErrorEvent>(failure.Result).RemoteAddress);
                missing.RemoveWhere(address => dials.Find(address)?.Problem is not null);
                return missing.Count == 0;
            },
            "all dials have failed");
    }

    /// <summary>Waits until Akka has reported a disconnect and all links have ended.</summary>
    private static async Task WaitForDisconnects(TestNode node)
    {
        using var ended = Inbox.Create(node.System);
        node.System.EventStream.Subscribe(ended.Receiver, typeof(DisassociatedEvent));
        Assert.IsType<DisassociatedEvent>(await ended.ReceiveAsync(Eventually.DefaultTimeout));
        await Eventually.HoldsAsync(
            async () => (await node.Flood.PeersAsync()).All(peer => !peer.Connected), "all links have ended");
    }
}
