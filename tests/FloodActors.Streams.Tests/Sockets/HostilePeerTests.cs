using System.Text;
using FloodActors.Streams.Tests.JavaScript;
using FloodActors.Streams.Tests.Streams;

namespace FloodActors.Streams.Tests.Sockets;

/// <summary>
/// Misbehaving JSON peers. After each attack, the node and its link to a well-behaved peer must still work.
/// </summary>
public sealed class HostilePeerTests
{
    // Cases are looked up by name, because test runners copy theory data.
    private static readonly Dictionary<string, (byte[] Bytes, string Reason)> InvalidInputs = new()
    {
        ["invalid JSON"] = ("{\"a\":nul}\n\n"u8.ToArray(), "not JSON"),
        ["another protocol"] = ("GET / HTTP/1.1\r\nHost: example.org\r\n\r\n"u8.ToArray(), "not JSON"),
        ["a character in half"] = ([(byte)'"', 0xC3, (byte)'"', (byte)'\n', (byte)'\n'], "UTF-8"),
        ["bytes that are no characters"] = ([(byte)'"', 0xFF, 0xFE, (byte)'"', (byte)'\n', (byte)'\n'], "UTF-8"),
        ["zeros"] = (new byte[1000], "not JSON"),
        ["a value nested a million deep"] = (Encoding.ASCII.GetBytes(new string('[', 1_000_000)), "deeper than 64"),
        ["a deep object"] =
            (Encoding.ASCII.GetBytes(string.Concat(Enumerable.Repeat("{\"a\":", 1_000_000))), "deeper than 64"),
        ["a blank line within a value"] = ("[1,\n\n2]\n\n"u8.ToArray(), "within a value"),
    };

    public static TheoryData<string> InvalidInputNames => [.. InvalidInputs.Keys];

    [ToolTheory("node")]
    [MemberData(nameof(InvalidInputNames))]
    [Trait("Tier", "Integration")]
    public async Task Invalid_JSON_closes_the_connection_with_a_reason_and_spares_other_peers(string what)
    {
        var (bytes, reason) = InvalidInputs[what];
        await using var scenario = await JsonListenerFixture.StartAsync();
        using var hostile = await scenario.ConnectAsync();
        await hostile.SendAsync("\"before it: " + what + "\"\n\n");
        await scenario.Node.Event<MessageReceived>();
        await hostile.FloodAsync(bytes, bytes.Length);
        var ended = await scenario.Node.Event<PeerDisconnected>(e => e.Peer == hostile.Id);
        Assert.Equal(LinkEnd.ProtocolError, ended.Cause);
        Assert.Contains(reason, ended.Reason);
        await hostile.ReadToEndAsync();
        await scenario.AssertStillWorksAsync(expectedBefore: 1);
    }

    [ToolTheory("node")]
    [InlineData("{\"a\":[1,2,{\"b\":\"hal", true)]
    [InlineData("{\"a\":[1,2,{\"b\":\"hal", false)]
    [InlineData("123", false)]
    [InlineData("\"\u00e9", false)]
    [Trait("Tier", "Integration")]
    public async Task Peer_that_disconnects_mid_value_is_removed_and_the_value_is_discarded(string part, bool reset)
    {
        await using var scenario = await JsonListenerFixture.StartAsync();
        var hostile = await scenario.ConnectAsync();
        await hostile.SendAsync("[\"whole\"]\n\n" + part);
        await scenario.Node.Event<MessageReceived>();
        var id = hostile.Id;
        if (reset) hostile.Reset();
        else hostile.Dispose();
        var ended = await scenario.Node.Event<PeerDisconnected>(e => e.Peer == id);
        Assert.NotEmpty(ended.Reason);
        if (!reset) Assert.Contains("in the middle of a value", ended.Reason);
        await scenario.AssertStillWorksAsync(expectedBefore: 1);
    }

    [ToolTheory("node")]
    [InlineData("\"", "x")]
    [InlineData("", "1")]
    [InlineData("[", "[],")]
    [InlineData("[1", " ")]
    [Trait("Tier", "Integration")]
    public async Task Endless_value_is_cut_off_and_endless_white_space_uses_no_memory(string start, string filling)
    {
        await using var scenario = await JsonListenerFixture.StartAsync();
        using var hostile = await scenario.ConnectAsync();
        await hostile.SendAsync(start);
        var chunk = Encoding.ASCII.GetBytes(string.Concat(Enumerable.Repeat(filling, (1 << 20) / filling.Length)));
        var before = GC.GetTotalMemory(forceFullCollection: true);
        var sent = await hostile.FloodAsync(chunk, filling == " " ? 20L << 20 : 1L << 30);
        if (filling == " ")
        {
            // White space is not buffered, so no size limit applies.
            Assert.InRange(GC.GetTotalMemory(forceFullCollection: true) - before, long.MinValue, 20 << 20);
            await hostile.SendAsync("]\n\n");
            await scenario.Node.Event<MessageReceived>();
            hostile.Dispose();
            await scenario.AssertStillWorksAsync(expectedBefore: 1);
            return;
        }
        var ended = await scenario.Node.Event<PeerDisconnected>(e => e.Peer == hostile.Id);
        Assert.Equal(LinkEnd.MessageTooLarge, ended.Cause);
        Assert.Contains("flood.max-message-size", ended.Reason);
        Assert.InRange(sent, 1, 64L << 20);
        Assert.InRange(GC.GetTotalMemory(forceFullCollection: true) - before, long.MinValue, 30 << 20);
        await scenario.AssertStillWorksAsync(expectedBefore: 0);
    }

    [ToolFact("node")]
    [Trait("Tier", "Integration")]
    public async Task Stalled_reader_skips_messages_and_memory_stays_bounded()
    {
        await using var scenario = await JsonListenerFixture.StartAsync(
            "flood { max-message-size = 1 MiB, max-lag = 8 MiB, capacity-bytes = 8 MiB }");
        using var stuck = await scenario.ConnectAsync(receiveBuffer: 4096);
        await scenario.Node.Event<PeerConnected>(e => e.Peer == stuck.Id);
        var filling = new string('x', 100_000);
        for (var i = 0; i < 300; i++)
        {
            Assert.IsType<Appended>(await scenario.Node.Flood.AppendAsync($"{i} {filling}"));
            if (i % 10 == 9)
                await Eventually.Holds(() => scenario.Good.ReceivedCount == i + 1, "the good peer keeps up");
        }
        Assert.True((await scenario.Node.Event<PeerLagged>(e => e.Peer == stuck.Id)).Skipped > 0);
        var stats = await scenario.Node.Flood.StatsAsync();
        Assert.InRange(stats.RetainedBytes, 0, 8 << 20);
        Assert.InRange(stats.LogBytes, 0, 8 << 20);

        // The peer can be disconnected although it reads nothing.
        Assert.True(await scenario.Node.Flood.DisconnectAsync(stuck.Id));
        await scenario.Node.Event<PeerDisconnected>(e => e.Peer == stuck.Id);
        await scenario.AssertStillWorksAsync(expectedBefore: 0);
    }

    [Fact]
    public async Task Stalled_reader_is_disconnected_when_on_lag_is_disconnect()
    {
        await using var scenario = await JsonListenerFixture.StartAsync(
            "flood { max-message-size = 1 MiB, max-lag = 2 MiB, capacity-bytes = 2 MiB, on-lag = disconnect }",
            good: false);
        using var stuck = await scenario.ConnectAsync(receiveBuffer: 4096);
        await scenario.Node.Event<PeerConnected>(e => e.Peer == stuck.Id);
        var filling = new string('x', 100_000);
        for (var i = 0; i < 300; i++) Assert.IsType<Appended>(await scenario.Node.Flood.AppendAsync($"{i} {filling}"));
        Assert.Equal(LinkEnd.Lagged, (await scenario.Node.Event<PeerDisconnected>(e => e.Peer == stuck.Id)).Cause);
        await stuck.ReadToEndAsync();
    }

    /// <summary>A listening node and, optionally, a well-behaved JavaScript peer.</summary>
    private sealed class JsonListenerFixture : IAsyncDisposable
    {
        private readonly JsonListener _listener;
        private readonly JsPeerProcess? _good;

        private JsonListenerFixture(RecordingNode node, JsonListener listener, JsPeerProcess? good) =>
            (Node, _listener, _good) = (node, listener, good);

        public RecordingNode Node { get; }

        public JsPeerProcess Good => _good!;

        public static async Task<JsonListenerFixture> StartAsync(string hocon = "", bool good = true)
        {
            var node = RecordingNode.Start(hocon: hocon);
            var listener = await node.Flood.ListenJsonAsync("127.0.0.1:0");
            if (!good) return new JsonListenerFixture(node, listener, null);
            var peer = await JsPeerProcess.StartAsync("net");
            peer.Connect(listener.LocalEndPoint.Port);
            await node.Flood.WhenConnectedAsync().WaitAsync(Eventually.DefaultTimeout);
            return new JsonListenerFixture(node, listener, peer);
        }

        public Task<RawTcpClient> ConnectAsync(int? receiveBuffer = null) =>
            RawTcpClient.ConnectAsync(_listener.LocalEndPoint, receiveBuffer);

        public async Task AssertStillWorksAsync(int expectedBefore)
        {
            Good.Append("\"from the good peer\"");
            await Node.Event<MessageReceived>(e => e.Message.AsText() == "from the good peer");
            Assert.Equal(expectedBefore + 1, Node.Received.Count());
            await Node.Flood.AppendAsync("to the good peer");
            await Eventually.Holds(
                () => Good.Received.Contains("\"to the good peer\""), "the good peer is still served");
            await Eventually.Holds(
                () => Node.Flood.PeersAsync().Result.Count == 1, "the hostile peer is removed from the peer list");
            Assert.Equal(1, Good.Connected);
        }

        public async ValueTask DisposeAsync()
        {
            if (_good is not null) await _good.DisposeAsync();
            await Node.DisposeAsync();
        }
    }
}
