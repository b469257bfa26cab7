using Akka.Actor;
using Akka.Event;
using FloodActors.Actors;
using Akka.Remote;
using FloodActors.Remoting;
using FloodActors.Wire;

namespace FloodActors.Tests.Remoting;

/// <summary>The dial results and hints that <see cref="DialResultRegistry"/> records.</summary>
public class OutboundConnectionDiagnosticsTests
{
    private static readonly Address Somewhere = new("akka.tcp", "flood", "somewhere", 4053);

    [Fact]
    public async Task Canonical_address_is_recorded_when_a_peer_is_dialled_under_an_alias()
    {
        await using var node = TestNode.Start("node", FloodRemoting.Config().ToString());
        await using var other = TestNode.Start("other");
        var own = other.System.OwnAddress();
        var misspelt = own.WithHost("localhost");
        var dials = DialResultRegistry.Of(node.System);
        dials.Add(misspelt);
        dials.Add(own);
        _ = node.Flood.ConnectAsync($"{misspelt.Host}:{misspelt.Port}");
        await Eventually.Holds(
            () => dials.Find(misspelt) is { Announced: not null, Problem: null }, "the peer has announced its address");
        Assert.Equal(own, dials.Find(misspelt)!.Announced);
        Assert.True(dials.Find(misspelt)!.IsNonCanonical(misspelt));

        Assert.Equal(new Connected("other"), await node.Flood.ConnectAsync(other.Address));
        Assert.False(dials.Find(own)!.IsNonCanonical(own));
    }

    [Fact]
    public async Task Reason_for_a_failed_dial_is_recorded()
    {
        await using var node = TestNode.Start("node", FloodRemoting.Config().ToString());
        var address = new Address("akka.tcp", "flood", "127.0.0.1", FreePort.Next());
        var dials = DialResultRegistry.Of(node.System);
        dials.Add(address);
        _ = node.Flood.ConnectAsync($"{address.Host}:{address.Port}");
        await Eventually.Holds(() => dials.Find(address)!.Problem is not null, "the attempt has failed");
        Assert.Contains("refused", dials.Find(address)!.Problem, StringComparison.OrdinalIgnoreCase);
        Assert.Null(dials.Find(address)!.Announced);
    }

    [Theory]
    [InlineData("localhost", "flood", "announces itself as 127.0.0.1:")]
    [InlineData("127.0.0.1", "other", "write akka.tcp://flood@127.0.0.1:")]
    public async Task Dialling_a_non_canonical_address_reports_the_address_to_use(
        string host, string system, string expected)
    {
        await using var node = TestNode.Start("node", FloodRemoting.Config().ToString());
        await using var other = TestNode.Start("other");
        var port = other.System.OwnAddress().Port;
        _ = node.Flood.ConnectAsync($"akka.tcp://{system}@{host}:{port}");
        await Eventually.Holds(() => node.Events.OfType<PeerUnreachable>().Any(), "the peer is reported unreachable");
        var unreachable = node.Events.OfType<PeerUnreachable>().Single();
        Assert.Contains($"{expected}{port}", unreachable.Hint, StringComparison.Ordinal);
        Assert.False(unreachable.MayBeStarting);
        Assert.Equal($"akka.tcp://{system}@{host}:{port}{Flood.DefaultPath}", unreachable.Address);
    }

    [Fact]
    public async Task Node_dialled_under_an_alias_logs_one_warning_and_no_error()
    {
        await using var node = TestNode.Start("node", FloodRemoting.Config().ToString());
        await using var other = TestNode.Start("other", FloodRemoting.Config().ToString());
        using var log = Inbox.Create(other.System);
        other.System.EventStream.Subscribe(log.Receiver, typeof(Warning));
        other.System.EventStream.Subscribe(log.Receiver, typeof(Error));
        var port = other.Address.Split(':')[1];
        _ = node.Flood.ConnectAsync($"localhost:{port}");
        await Eventually.Holds(() => node.Events.OfType<PeerUnreachable>().Any(), "the dial failure is reported");
        var line = Assert.IsType<Warning>(await log.ReceiveAsync(Eventually.DefaultTimeout));
        Assert.Contains($"must dial akka.tcp://flood@127.0.0.1:{port}", $"{line}", StringComparison.Ordinal);
        Assert.Equal(new Connected("other"), await node.Flood.ConnectAsync(other.Address));
        log.Receiver.Tell("the end");
        Assert.Equal("the end", await log.ReceiveAsync(Eventually.DefaultTimeout));
    }

    [Fact]
    public async Task Refused_connection_is_reported_and_DisconnectAsync_removes_it_from_the_dial_registry()
    {
        await using var node = TestNode.Start("node", FloodRemoting.Config().ToString());
        var address = new Address("akka.tcp", "flood", "127.0.0.1", FreePort.Next());
        _ = node.Flood.ConnectAsync($"{address.Host}:{address.Port}");
        await Eventually.Holds(() => node.Events.OfType<PeerUnreachable>().Any(), "the peer is reported unreachable");
        Assert.Contains(
            "refused", node.Events.OfType<PeerUnreachable>().Single().Hint, StringComparison.OrdinalIgnoreCase);
        Assert.NotNull(DialResultRegistry.Of(node.System).Find(address));
        Assert.True(await node.Flood.DisconnectAsync($"{address.Host}:{address.Port}"));
        await Eventually.Holds(
            () => DialResultRegistry.Of(node.System).Find(address) is null, "the address is unregistered");
    }

    [Fact]
    public async Task Dialling_a_node_that_has_not_started_logs_at_info_level()
    {
        await using var node = TestNode.Start("node", $"akka.loglevel = INFO\n{FloodRemoting.Config()}");
        using var log = Inbox.Create(node.System);
        node.System.EventStream.Subscribe(log.Receiver, typeof(LogEvent));
        _ = node.Flood.ConnectAsync($"127.0.0.1:{FreePort.Next()}");
        LogEvent line;
        do line = (LogEvent)await log.ReceiveAsync(Eventually.DefaultTimeout);
        while (line.LogClass != typeof(FloodActor));
        Assert.Equal(LogLevel.InfoLevel, line.LogLevel());
        Assert.StartsWith("Waiting for ", $"{line.Message}", StringComparison.Ordinal);
    }

    [Fact]
    public async Task Hardened_node_accepts_inbound_peers_but_dials_only_addresses_given_to_ConnectAsync()
    {
        await using var node = TestNode.Start("node", FloodHardening.Config().ToString());
        await using var other = TestNode.Start("other");
        await using var caller = TestNode.Start("caller");
        var failed = Inbox.Create(node.System);
        node.System.EventStream.Subscribe(failed.Receiver, typeof(AssociationErrorEvent));
        node.System.ActorSelection($"akka.tcp://flood@{other.Address}{Flood.DefaultPath}")
            .Tell(new LinkLetter(new Ping(1, default)));
        var error = Assert.IsType<AssociationErrorEvent>(failed.Receive(Eventually.DefaultTimeout));
        Assert.Contains("flood.only-dialled", error.Cause.ToString(), StringComparison.Ordinal);

        Assert.Equal(new Connected("node"), await caller.Flood.ConnectAsync(node.Address).Soon());
        Assert.Equal(new Connected("other"), await node.Flood.ConnectAsync(other.Address).Soon());
    }

    [Fact]
    public void TLS_mismatch_is_diagnosed_only_after_two_consecutive_handshake_failures()
    {
        var dials = new DialResultRegistry();
        dials.Add(Somewhere);
        dials.Failed(Somewhere, BrokenOff());
        Assert.False(dials.Find(Somewhere)!.IsTlsMismatch);
        dials.Failed(Somewhere, "Connection refused");
        var once = BrokenOff();
        dials.Failed(Somewhere, once);
        // Several callers may report the same failed connection attempt, which must count only once.
        Assert.False(dials.Failed(Somewhere, once));
        Assert.False(dials.Find(Somewhere)!.IsTlsMismatch);

        Assert.True(dials.Failed(Somewhere, BrokenOff()));
        Assert.True(dials.Find(Somewhere)!.IsTlsMismatch);
        Assert.False(dials.Failed(Somewhere, BrokenOff()));

        static string BrokenOff() => $"TLS handshake failed for ssl.tcp://{Somewhere.Host}: unexpected EOF";
    }

    [Theory]
    [InlineData("TLS handshake failed for a:1", true)]
    [InlineData("a:1 accepted the connection" + DialResult.ClosedProbeHint, true)]
    [InlineData("a:1 accepted the connection and sent nothing for 15 s", false)]
    [InlineData("a:1 does not answer within 15 s", false)]
    public void DialResult_tells_a_rejected_handshake_from_silence(string problem, bool isRejected) =>
        Assert.Equal(isRejected, DialResult.None.ThenFailed(problem).IsHandshakeRejected);

    [Fact]
    public void DialRegistry_keeps_connection_results_only_while_the_address_is_registered()
    {
        var dials = new DialResultRegistry();
        Assert.False(dials.Failed(Somewhere, "refused"));
        Assert.Null(dials.Find(Somewhere));

        dials.Add(Somewhere);
        dials.Add(Somewhere);
        Assert.Equal(DialResult.None, dials.Find(Somewhere));
        Assert.True(dials.Failed(Somewhere, "refused"));
        Assert.False(dials.Failed(Somewhere, "refused"));
        dials.Remove(Somewhere);
        Assert.Equal("refused", dials.Find(Somewhere)!.Problem);
        dials.Connected(Somewhere, Somewhere);
        Assert.Equal(new DialResult(null, Somewhere), dials.Find(Somewhere));
        dials.Remove(Somewhere);
        dials.Remove(Somewhere);
        Assert.Null(dials.Find(Somewhere));
    }
}
