using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using FloodActors.Streams.Tests.JavaScript;
using FloodActors.Streams.Tests.Streams;

namespace FloodActors.Streams.Tests.Sockets;

public sealed class JsonPeersTests
{
    private const int Many = 100_000;

    [ToolFact("node")]
    [Trait("Tier", "Integration")]
    public async Task Hundred_thousand_values_arrive_in_order_in_both_directions()
    {
        await using var node = RecordingNode.Start(
            hocon: "flood { capacity = 300000, append-queue = 200000, max-lag = 256 MiB }");
        await using var listener = await node.Flood.ListenJsonAsync("127.0.0.1:0");
        await using var js = await JsPeerProcess.StartAsync("net");
        js.Connect(listener.LocalEndPoint.Port);
        await node.Flood.WhenConnectedAsync().WaitAsync(Eventually.DefaultTimeout);
        js.Append(Many, "js");
        for (var i = 0; i < Many; i++) _ = node.Flood.AppendAsync($"c {i}");
        await Eventually.Holds(
            () => js.ReceivedCount >= Many && node.Events.Count >= 2 * Many, "both sides have all messages");
        Assert.Equal(Enumerable.Range(0, Many).Select(i => $"\"c {i}\""), js.Received);
        Assert.Equal(Enumerable.Range(0, Many).Select(i => $"js {i}"), node.Received);
        Assert.Equal(0, (await node.Flood.StatsAsync()).Duplicates);
    }

    [Fact]
    public async Task Values_near_the_size_limit_arrive_in_both_directions_despite_escaping()
    {
        const int Limit = 1 << 20;
        await using var a = RecordingNode.Start("a", $"flood.max-message-size = {Limit}");
        await using var b = RecordingNode.Start("b", $"flood.max-message-size = {Limit}");
        await using var listener = await b.Flood.ListenJsonAsync("127.0.0.1:0");
        await using var connector = a.Flood.ConnectJson($"127.0.0.1:{listener.LocalEndPoint.Port}");
        await connector.Connected.WaitAsync(Eventually.DefaultTimeout);
        var text = new string('\u00e9', Limit / 2);
        Assert.IsType<Appended>(await a.Flood.AppendAsync(text));
        await b.Event<MessageReceived>();
        Assert.Equal(text, b.Received.Single());
        var deep = $"[{string.Join(',', Enumerable.Repeat("[[[0]]]", 130_000))}]";
        Assert.IsType<Appended>(await b.Flood.AppendAsync(FloodPayload.Json(deep)));
        await a.Event<MessageReceived>();
        Assert.Equal(deep.Length, a.Events.OfType<MessageReceived>().Single().Message.Body.Length);
    }

    [Fact]
    public async Task Stopped_flood_closes_its_listeners_without_a_warning()
    {
        await using var node = RecordingNode.Start();
        await using var listener = await node.Flood.ListenJsonAsync("127.0.0.1:0");
        var port = listener.LocalEndPoint.Port;
        using var log = Inbox.Create(node.System);
        node.System.EventStream.Subscribe(log.Receiver, typeof(Akka.Event.Warning));
        await node.Flood.LeaveAsync();
        await listener.StopAsync();
        // Akka logs any warning about the socket before closing it.
        await Eventually.Holds(() => !Accepts(port), "the socket is closed");
        node.System.EventStream.Publish(new Akka.Event.Warning("test", GetType(), "the last one"));
        Assert.Equal(
            "the last one", ((Akka.Event.Warning)await log.ReceiveAsync(Eventually.DefaultTimeout)).Message.ToString());

        static bool Accepts(int port)
        {
            try
            {
                using var client = new TcpClient("127.0.0.1", port);
                return true;
            }
            catch (SocketException) { return false; }
        }
    }

    [Fact]
    public async Task Peer_that_closes_every_connection_is_redialled_with_exponential_backoff()
    {
        await using var node = RecordingNode.Start(hocon: "flood.redial { min = 10 ms, max = 10 s }");
        using var server = new TcpListener(IPAddress.Loopback, 0);
        server.Start();
        var begin = TimeProvider.System.GetTimestamp();
        await using var connector = node.Flood.ConnectJson($"{server.LocalEndpoint}");
        for (var i = 0; i < 7; i++)
        {
            using var connection = await server.AcceptTcpClientAsync().WaitAsync(Eventually.DefaultTimeout);
            await connector.Connected.WaitAsync(Eventually.DefaultTimeout);
        }
        // Six delays that double from 10 ms. A slow machine only increases the total.
        var waits = TimeSpan.FromMilliseconds(10 + 20 + 40 + 80 + 160 + 320);
        Assert.True(TimeProvider.System.GetElapsedTime(begin) >= waits);
    }

    [Fact]
    public async Task Inbound_peer_id_is_its_address_unless_IdOf_is_set()
    {
        await using var node = RecordingNode.Start();
        await using var plain = await node.Flood.ListenJsonAsync("localhost:0");
        using var first = await RawTcpClient.ConnectAsync(plain.LocalEndPoint);
        Assert.Equal(first.Id, (await node.Event<PeerConnected>()).Peer);
        Assert.Equal($"tcp://{first.Id}", (await node.Flood.PeersAsync()).Single().Address);

        await using var named = await node.Flood.ListenJsonAsync(
            "127.0.0.1:0", new JsonPeerOptions { IdOf = _ => "the one" });
        using var second = await RawTcpClient.ConnectAsync(named.LocalEndPoint);
        await node.Event<PeerConnected>(e => e.Peer == "the one");
        using var third = await RawTcpClient.TryConnectAsync(named.LocalEndPoint);
        await node.Event<PeerRefused>(e => e.Peer == "the one" && e.Cause == LinkEnd.IdTaken);
        if (third is not null) await third.ReadToEndAsync();

        await named.StopAsync();
        Assert.Equal(LinkEnd.Disconnected, (await node.Event<PeerDisconnected>(e => e.Peer == "the one")).Cause);
        await second.ReadToEndAsync();
        await Assert.ThrowsAsync<SocketException>(() => RawTcpClient.ConnectAsync(named.LocalEndPoint));
    }

    [Fact]
    public async Task Unreachable_peer_is_redialled_and_receives_missed_messages()
    {
        await using var node = RecordingNode.Start(hocon: "flood.capacity = 5");
        var port = FreePort.Next();
        await using var connector = node.Flood.ConnectJson($"127.0.0.1:{port}");
        await node.Flood.AppendAsync("before");
        using var listener = new TcpListener(IPAddress.Loopback, port);
        listener.Start();
        using (var first = await listener.AcceptTcpClientAsync())
        {
            await connector.Connected.WaitAsync(Eventually.DefaultTimeout);
            Assert.True((await node.Event<PeerConnected>(e => e.Peer == $"127.0.0.1:{port}")).Dialled);
            Assert.Single(node.Events.OfType<PeerConnected>());
            await node.Flood.FlushAsync();
            first.LingerState = new LingerOption(true, 0);
        }
        await node.Event<PeerDisconnected>();
        for (var i = 0; i < 20; i++) await node.Flood.AppendAsync($"while away {i}");
        using var second = await listener.AcceptTcpClientAsync();
        using var reader = new StreamReader(second.GetStream());
        for (var i = 0; i < 20;)
            if (await reader.ReadLineAsync() == $"\"while away {i}\"") i++;

        Assert.True(await node.Flood.DisconnectAsync(connector.Id));
        while (await reader.ReadLineAsync() is not null)
        {
            // Read until the connection closes.
        }
        listener.Stop();
        await Eventually.Holds(
            () => node.Events.OfType<PeerConnected>().Count() >= 2, "the second connection is reported");
        Assert.Equal(2, node.Events.OfType<PeerConnected>().Count());
    }

    [Fact]
    public async Task Connector_stops_dialling_after_the_flood_leaves()
    {
        await using var node = RecordingNode.Start();
        var connector = node.Flood.ConnectJson($"127.0.0.1:{FreePort.Next()}");
        await node.Flood.LeaveAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() =>
            connector.Connected.WaitAsync(Eventually.DefaultTimeout));
    }

    [ToolFact("node")]
    [Trait("Tier", "Integration")]
    public async Task Killed_JavaScript_peer_is_disconnected_and_its_replacement_catches_up()
    {
        await using var node = RecordingNode.Start();
        await using var listener = await node.Flood.ListenJsonAsync("127.0.0.1:0");
        await using (var first = await JsPeerProcess.StartAsync("net"))
        {
            first.Connect(listener.LocalEndPoint.Port);
            await node.Event<PeerConnected>();
            first.Append("\"from the first\"");
            await node.Event<MessageReceived>();
            first.Kill();
        }
        await node.Event<PeerDisconnected>();
        await using var second = await JsPeerProcess.StartAsync("pull-net");
        second.Connect(listener.LocalEndPoint.Port);
        await Eventually.Holds(
            () => second.Received.Contains("\"from the first\""), "the second peer has the first peer's message");
    }

    [Fact]
    public async Task Keep_alive_sends_blank_lines_and_silence_timeout_disconnects_silent_peers()
    {
        await using var node = RecordingNode.Start();
        var options = new JsonPeerOptions { KeepAlive = TimeSpan.FromMilliseconds(50) };
        await using var listener = await node.Flood.ListenJsonAsync("127.0.0.1:0", options);
        using var peer = await RawTcpClient.ConnectAsync(listener.LocalEndPoint);
        Assert.Matches("^\n{4,}$", await peer.ReadAsync(text => text.Length >= 4));

        await using var strict = await node.Flood.ListenJsonAsync(
            "127.0.0.1:0", options with { SilenceTimeout = TimeSpan.FromSeconds(1) });
        using var silent = await RawTcpClient.ConnectAsync(strict.LocalEndPoint);
        Assert.Equal(LinkEnd.Timeout, (await node.Event<PeerDisconnected>(e => e.Peer == silent.Id)).Cause);
        Assert.Single(node.Events.OfType<PeerDisconnected>());
    }

    [Fact]
    public async Task Port_in_use_and_invalid_addresses_are_reported()
    {
        await using var node = RecordingNode.Start();
        await using var listener = await node.Flood.ListenJsonAsync("127.0.0.1:0");
        var problem = await Assert.ThrowsAsync<FloodStreamException>(() =>
            node.Flood.ListenJsonAsync(listener.LocalEndPoint.ToString()));
        Assert.Equal(
            $"cannot listen for JSON peers on 127.0.0.1:{listener.LocalEndPoint.Port}: the port is in use; "
            + "choose another, or 0 for a free one.",
            problem.Message);
        foreach (var wrong in new[] { "", "9000", "host:", "host:x", "host:70000", "::1:9000" })
            await Assert.ThrowsAsync<FloodConfigurationException>(() => node.Flood.ListenJsonAsync(wrong));
        Assert.Throws<FloodConfigurationException>(() => node.Flood.ConnectJson("host:0"));
    }

    [Fact]
    public async Task Settings_are_read_from_HOCON_and_named_floods_have_their_own_addresses()
    {
        await using var a = RecordingNode.Start(
            "a",
            "flood-streams { json { listen = [\"127.0.0.1:0\"], keep-alive = 0, "
            + "catch-up = off }\n instances { prices { json { listen = [\"127.0.0.1:0\", \"127.0.0.1:0\"] } } } }");
        await using var endpoints = await a.Flood.StartJsonAsync();
        await using var prices = await Flood.Get(a.System, "prices").StartJsonAsync();
        Assert.Equal((1, 0, 2), (endpoints.Listeners.Count, endpoints.Connectors.Count, prices.Listeners.Count));
        Assert.Empty(FloodStreamsSettings.Read(a.System.Settings.Config, "others").Listen);
        Assert.False(FloodStreamsSettings.Read(a.System.Settings.Config, "prices").Options.CatchUp);

        await using var b = RecordingNode.Start(
            "b", $"flood-streams.json.connect = [\"127.0.0.1:{endpoints.Listeners[0].LocalEndPoint.Port}\"]");
        await using var connecting = await b.Flood.StartJsonAsync();
        await connecting.Connectors.Single().Connected.WaitAsync(Eventually.DefaultTimeout);
        await b.Flood.AppendAsync("hello");
        await a.Event<MessageReceived>();
    }

    [Fact]
    public async Task Defaults_match_reference_conf_and_unfinished_bytes_below_one_message_is_rejected()
    {
        var options = FloodStreamsSettings.Read(Akka.Configuration.ConfigurationFactory.Empty).Options;
        Assert.Equal(new JsonPeerOptions(), options);
        await using var node = RecordingNode.Start(hocon: "flood.max-message-size = 1 MiB");
        var problem = await Assert.ThrowsAsync<FloodConfigurationException>(() =>
            node.Flood.ListenJsonAsync("127.0.0.1:0", new JsonPeerOptions { UnfinishedBytes = 1 << 20 }));
        Assert.Contains("flood-streams.json.unfinished-bytes = 1048576", problem.Message);
        Assert.Contains("flood.max-message-size", problem.Message);
        Assert.Equal(3 << 20, FloodStreamsSettings.Read(
            Akka.Configuration.ConfigurationFactory.ParseString(
                "flood-streams.json.unfinished-bytes = 3 MiB")).Options.UnfinishedBytes);
    }

    [Fact]
    public async Task Default_unfinished_bytes_grows_with_max_message_size()
    {
        await using var node = RecordingNode.Start(hocon: """
            flood {
              max-message-size = 100 MiB, capacity-bytes = 200 MiB, max-lag = 200 MiB, append-queue-bytes = 200 MiB
            }
            flood-streams.json.listen = ["127.0.0.1:0"]
            """);
        await using var endpoints = await node.Flood.StartJsonAsync();
        Assert.Single(endpoints.Listeners);
    }

    [Theory]
    [InlineData("0.0.0.0:0")]
    [InlineData("[::]:0")]
    public async Task Listener_accepts_connections_on_wildcard_addresses(string address)
    {
        await using var node = RecordingNode.Start(hocon: $"flood-streams.json.listen = [\"{address}\"]");
        await using var endpoints = await node.Flood.StartJsonAsync();
        using var peer = await RawTcpClient.ConnectAsync(
            new IPEndPoint(IPAddress.Loopback, endpoints.Listeners.Single().LocalEndPoint.Port));
        await node.Event<PeerConnected>(e => e.Peer == peer.Id);
        await peer.SendAsync("[1]\n\n");
        await node.Event<MessageReceived>();
        if (address == "[::]:0" && Socket.OSSupportsIPv6)
        {
            using var six = new Socket(AddressFamily.InterNetworkV6, SocketType.Stream, ProtocolType.Tcp);
            await six.ConnectAsync(
                new IPEndPoint(IPAddress.IPv6Loopback, endpoints.Listeners.Single().LocalEndPoint.Port));
            await node.Event<PeerConnected>(e => e.Peer.StartsWith("[::1]:", StringComparison.Ordinal));
        }
    }

    [Theory]
    [InlineData("flood-streams.json.lisen = []", "flood-streams.json.lisen")]
    [InlineData("flood-streams.jsn.listen = []", "flood-streams.jsn")]
    [InlineData("flood-streams.json.catch-up = maybe", "on or off")]
    [InlineData("flood-streams.json.keep-alive = soon", "duration")]
    [InlineData("flood-streams.json.listen = { port = 9000 }", "list of HOST:PORT")]
    [InlineData("flood-streams.json.max-peers = many", "whole number")]
    [InlineData("flood-streams.json.max-peers = 0", "it must be 1 to 65535")]
    [InlineData("flood-streams.json.value-timeout = soon", "duration")]
    [InlineData("flood-streams.json.value-timeout = 10ms", "it must be 100ms to 1d")]
    [InlineData("flood-streams.json.unfinished-bytes = large", "size")]
    public void Invalid_setting_is_named_in_the_error(string hocon, string expected)
    {
        var config = Akka.Configuration.ConfigurationFactory.ParseString(hocon);
        Assert.Contains(
            expected, Assert.Throws<FloodConfigurationException>(() => FloodStreamsSettings.Read(config)).Message);
    }
}
