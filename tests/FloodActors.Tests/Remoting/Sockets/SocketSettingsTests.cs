using System.Net.Sockets;
using Akka.Actor;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using Akka.Remote;
using Akka.Remote.Transport;
using FloodActors.Remoting.Sockets;
using FloodActors.Tests.Actors;

namespace FloodActors.Tests.Sockets;

/// <summary>The socket transport honours the settings of Akka's DotNetty transport.</summary>
public sealed class SocketSettingsTests
{
    [Theory]
    [InlineData("hostname = \"127.0.0.1\"", "127.0.0.1")]
    [InlineData("hostname = \"\"", "0.0.0.0")]
    [InlineData("hostname = \"localhost\"", "localhost")]
    [InlineData("hostname = \"::1\"", "[::1]")]
    [InlineData("hostname = \"[::1]\"", "[::1]")]
    [InlineData("hostname = \"\", public-hostname = \"127.0.0.1\"", "127.0.0.1")]
    [InlineData("hostname = \"::\", public-hostname = \"::1\"", "[::1]")]
    [InlineData("hostname = \"::\", public-hostname = \"127.0.0.1\"", "127.0.0.1")]
    [InlineData("hostname = \"127.0.0.1\", enforce-ip-family = on", "127.0.0.1")]
    [InlineData("hostname = \"::1\", enforce-ip-family = on, dns-use-ipv6 = on", "[::1]")]
    public async Task Both_transports_announce_the_same_address_and_are_reached_there(string tcp, string host)
    {
        foreach (var kind in Enum.GetValues<TransportUnderTest>())
        {
            await using var there = await StandaloneTestTransport.Start(kind, tcp);
            Assert.Equal(("tcp", "wire", host), (there.Address.Protocol, there.Address.System, there.Address.Host));
            await using var here = await StandaloneTestTransport.Start(tcp: tcp);
            var outbound = await here.Dial(there.Address);
            await outbound.Send([1]);
            await (await there.Next()).Receives(1);
            Assert.Equal(there.Address, outbound.Handle.RemoteAddress);
        }
    }

    /// <summary>
    /// Where the OS offers no TCP_INFO, a few seconds of silence must not mark a connection as stalled.
    /// </summary>
    [Theory]
    [InlineData("", 30), InlineData("acceptable-heartbeat-pause = 60s", 15)]
    [InlineData("acceptable-heartbeat-pause = 10s, heartbeat-interval = 4s", 6)]
    public void Stalled_connection_timeout_is_derived_from_the_Akka_failure_detector_settings(
        string detector, int seconds)
    {
        var remote = ConfigurationFactory.ParseString($"transport-failure-detector {{ {detector} }}");
        var settings = SocketSettings.Read(ConfigurationFactory.ParseString("port = 0"), remote);
        Assert.Equal(TimeSpan.FromSeconds(seconds), settings.MaxSilence);
    }

    [Fact]
    public async Task Public_port_is_announced_while_the_configured_port_is_bound()
    {
        var port = FreePort.Next();
        await using var there = await StandaloneTestTransport.Start(tcp: $"port = {port}, public-port = 4711");
        Assert.Equal(4711, there.Port);
        using var peer = await RawSocketPeer.Dial(port);
        await peer.Send(RawSocketPeer.Frame([1]));
        await (await there.Next()).Receives(1);
    }

    [Fact]
    public async Task Enforced_IP_family_rejects_addresses_of_the_other_family()
    {
        await using var node = await StandaloneTestTransport.Start(tcp: "enforce-ip-family = on");
        var error = await Assert.ThrowsAsync<InvalidAssociationException>(
            () => node.Transport.Associate(new Address("tcp", "wire", "[::1]", node.Port)));
        Assert.Contains("enforce-ip-family", error.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<RemoteTransportException>(
            () => StandaloneTestTransport.Start(tcp: "hostname = \"::1\", enforce-ip-family = on"));
    }

    [Theory]
    [InlineData("maximum-frame-size = 31999b", "maximum-frame-size")]
    [InlineData("byte-order = middle-endian", "byte-order")]
    [InlineData("transport-protocol = udp", "transport-protocol")]
    [InlineData("transport-protocol = sctp", "transport-protocol")]
    public async Task Invalid_value_fails_startup_and_names_the_key(string tcp, string key)
    {
        var error = await Assert.ThrowsAsync<ConfigurationException>(() => StandaloneTestTransport.Start(tcp: tcp));
        Assert.Contains($"akka.remote.dot-netty.tcp.{key}", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Buffer_sizes_and_TCP_options_apply_to_inbound_and_outbound_connections()
    {
        const string set = "receive-buffer-size = 30000b, send-buffer-size = 40000b, tcp-nodelay = off, "
            + "tcp-keepalive = off";
        await using var there = await StandaloneTestTransport.Start(tcp: set);
        await using var here = await StandaloneTestTransport.Start(tcp: set);
        await using var plain = await StandaloneTestTransport.Start();
        AssertOptions(await here.Dial(there.Address), isSet: true);
        AssertOptions(await there.Next(), isSet: true);
        AssertOptions(await plain.Dial(there.Address), isSet: false);

        static void AssertOptions(FrameRecordingConnection connection, bool isSet)
        {
            var socket = ((SocketAssociation)connection.Handle).Socket;
            Assert.Equal(!isSet, socket.NoDelay);
            Assert.Equal(
                !isSet, (int)socket.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive)! != 0);
            // Linux reports twice the configured size.
            Assert.Equal(isSet, socket.ReceiveBufferSize is >= 30_000 and <= 60_000);
            Assert.Equal(isSet, socket.SendBufferSize is >= 40_000 and <= 80_000);
        }
    }

    /// <summary>
    /// Akka's reference.conf has default socket buffer sizes, which must not count as set by the user.
    /// </summary>
    [Fact]
    public async Task Buffer_sizes_use_the_OS_default_unless_set_explicitly()
    {
        Assert.Equal((null, null), Read(""));
        Assert.Equal((256_000, null), Read("receive-buffer-size = 256000b"));
        Assert.Equal((300_000, null), Read("receive-buffer-size = 300000b"));
        Assert.Equal((null, 1_000_000), Read("send-buffer-size = 1000000b"));
        // A real actor system has a longer chain of fallback configurations.
        await using var usual = TestNode.Start("usual", $"{FloodRemoting.Config()}");
        await using var same = TestNode.Start("same", $"{SocketSettings.Section}.send-buffer-size = 256000b");
        Assert.Equal((null, null), SizesIn(usual.System.Settings.Config));
        Assert.Equal((null, 256_000), SizesIn(same.System.Settings.Config));

        static (int?, int?) Read(string tcp) => SizesIn(
            ConfigurationFactory.ParseString($"{SocketSettings.Section} {{ {tcp} }}").WithFallback(
                ConfigurationFactory.FromResource(
                    "Akka.Remote.Configuration.Remote.conf", typeof(RemoteActorRefProvider).Assembly)));

        static (int?, int?) SizesIn(Config config)
        {
            var settings = SocketSettings.Read(config.GetConfig(SocketSettings.Section), Config.Empty, config);
            return (settings.ReceiveBuffer, settings.SendBuffer);
        }
    }

    [LinuxFact] // Only Linux exposes the backlog.
    public async Task Backlog_setting_applies_to_the_listening_socket()
    {
        const int tcp = 6;
        const int info = 11;
        await using var node = await StandaloneTestTransport.Start(tcp: "backlog = 7");
        var answer = new byte[104];
        ((SocketTransport)node.Transport).Server!.GetRawSocketOption(tcp, info, answer);
        Assert.Equal(7, BitConverter.ToInt32(answer, 28));
    }

    [Theory, InlineData("off", AddressFamily.InterNetwork), InlineData("on", AddressFamily.InterNetworkV6)]
    public async Task Host_name_resolves_to_the_configured_address_family(string isIPv6, AddressFamily family)
    {
        var settings = SocketSettings.Read(
            ConfigurationFactory.ParseString($"dns-use-ipv6 = {isIPv6}"), Config.Empty);
        try
        {
            Assert.Equal(family, (await EndpointResolver.Find("localhost", 1, settings)).AddressFamily);
        }
        catch (SocketException e) when (family == AddressFamily.InterNetworkV6)
        {
            // The machine may have no IPv6 address. The lookup must not fall back to IPv4.
            Assert.True(e.SocketErrorCode is SocketError.HostNotFound or SocketError.NoData, e.Message);
        }
    }

    [Fact]
    public async Task Frames_are_logged_only_when_log_transport_is_on()
    {
        const string debug = "akka.loglevel = DEBUG";
        await using var there = await StandaloneTestTransport.Start(tcp: "log-transport = on", hocon: debug);
        await using var here = await StandaloneTestTransport.Start(hocon: debug);
        await (await here.Dial(there.Address)).Send([1, 2, 3]);
        await (await there.Next()).Send([1, 2]);
        await Eventually.Holds(
            () => there.DebugLines.Any(line => line.Contains("of 3 bytes from", StringComparison.Ordinal))
                && there.DebugLines.Any(line => line.Contains("of 2 bytes to", StringComparison.Ordinal)),
            "both frames are logged");
        Assert.DoesNotContain(here.DebugLines, line => line.Contains("bytes", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Unsupported_DotNetty_settings_cause_one_warning_only_when_changed_from_their_defaults()
    {
        await using var plain = await StandaloneTestTransport.Start(
            tcp: "batching { enabled = on, max-pending-writes = 30 }");
        await using var set = await StandaloneTestTransport.Start(
            tcp: "batching.enabled = off, client-socket-worker-pool.pool-size-max = 8, "
                + "write-buffer-high-water-mark = 1 MiB");
        await Eventually.Holds(() => set.Warnings.Any(), "the ignored keys are logged");
        Assert.EndsWith(
            ": batching.enabled, client-socket-worker-pool.pool-size-max, write-buffer-high-water-mark",
            Assert.Single(set.Warnings), StringComparison.Ordinal);
        Assert.Empty(plain.Warnings);
    }

    [Fact]
    public void Every_DotNetty_key_is_honoured_or_reported_as_ignored()
    {
        string[] honoured =
        [
            "transport-class", "applied-adapters", "transport-protocol", "byte-order", "port", "public-port",
            "hostname", "public-hostname", "dns-use-ipv6", "enforce-ip-family", "enable-ssl", "connection-timeout",
            "send-buffer-size", "receive-buffer-size", "maximum-frame-size", "backlog", "tcp-nodelay", "tcp-keepalive",
            "tcp-reuse-addr", "log-transport",
        ];
        var akkas = ConfigurationFactory.FromResource(
            "Akka.Remote.Configuration.Remote.conf", typeof(Transport).Assembly).GetConfig(SocketSettings.Section);
        var others = Keys("", akkas.Root.GetObject()).Except(honoured)
            .Where(key => !key.StartsWith("ssl.", StringComparison.Ordinal)).ToList();
        Assert.Contains("batching.enabled", others);
        foreach (var key in others)
        {
            var changed = ConfigurationFactory.ParseString($"{key} = 7").WithFallback(akkas);
            Assert.Equal([key], SocketSettings.Read(changed, Config.Empty).IgnoredKeys);
        }
    }

    private static IEnumerable<string> Keys(string path, HoconObject at) => at.Items.SelectMany(pair =>
        pair.Value.IsObject() ? Keys($"{path}{pair.Key}.", pair.Value.GetObject()) : [path + pair.Key]);
}
