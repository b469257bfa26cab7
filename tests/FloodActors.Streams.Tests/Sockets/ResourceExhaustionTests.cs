using System.Text;
using FloodActors.Streams.Sockets;
using FloodActors.Streams.Tests.Streams;

namespace FloodActors.Streams.Tests.Sockets;

/// <summary>
/// Resource exhaustion by unauthenticated clients: many connections, silent connections and endless values.
/// </summary>
public sealed class ResourceExhaustionTests
{
    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(1);

    [Fact, Trait("Tier", "Integration")]
    public async Task Many_silent_connections_do_not_block_nodes_and_refusals_are_summarized()
    {
        const int attempts = 300;
        await using var node = RecordingNode.StartRemote("a", "flood.max-peers = 20");
        await using var other = RecordingNode.StartRemote("b");
        await using var listener = await node.Flood.ListenJsonAsync(
            "127.0.0.1:0", new JsonPeerOptions { RefusalReportInterval = 2 * ReportInterval });
        var begin = TimeProvider.System.GetTimestamp();
        var peers = new List<RawTcpClient>();
        try
        {
            for (var i = 0; i < attempts; i++)
                if (await RawTcpClient.TryConnectAsync(listener.LocalEndPoint) is { } peer) peers.Add(peer);
            await Eventually.Holds(
                () => node.Events.OfType<PeerConnected>().Count() == 10
                    && Refused(node).Sum(RefusalCount) == attempts - 10,
                "ten clients are connected and all others are reported as refused");
            AssertThrottled(Refused(node).Count(), begin, 2 * ReportInterval);
            Assert.Contains("flood-streams.json.max-peers", Refused(node).First().Reason);
            Assert.IsType<Connected>(await other.Flood.ConnectAsync(node.Address));

            // Connections are admitted concurrently, so the first one to connect may have been refused.
            var admitted = peers.First(peer => node.Events.OfType<PeerConnected>().Any(e => e.Peer == peer.Id));

            // A silent peer stays connected and still receives messages.
            await node.Flood.AppendAsync("hello");
            Assert.Contains(
                "hello", await admitted.ReadAsync(text => text.Contains("hello", StringComparison.Ordinal)));

            // After one peer disconnects, the listener is below its connection limit and accepts the next client.
            admitted.Dispose();
            await Eventually.Holds(
                () => HasFreeSlot(JsonConnectionUsage.Of(node.Flood), 10),
                "the listener is below its connection limit");
            peers.Add(await RawTcpClient.ConnectAsync(listener.LocalEndPoint));
            await Eventually.Holds(
                () => node.Events.OfType<PeerConnected>().Any(e => e.Peer == peers[^1].Id),
                "the next client is connected");
        }
        finally
        {
            peers.ForEach(peer => peer.Dispose());
        }
    }

    [Fact]
    public async Task Listeners_of_one_flood_share_the_connection_limit()
    {
        await using var node = RecordingNode.Start();
        var options = new JsonPeerOptions { MaxPeers = 2 };
        await using var one = await node.Flood.ListenJsonAsync("127.0.0.1:0", options);
        await using var two = await node.Flood.ListenJsonAsync("127.0.0.1:0", options);
        using var first = await RawTcpClient.ConnectAsync(one.LocalEndPoint);
        using var second = await RawTcpClient.ConnectAsync(two.LocalEndPoint);
        await node.Event<PeerConnected>(e => e.Peer == first.Id);
        await node.Event<PeerConnected>(e => e.Peer == second.Id);
        using var third = await RawTcpClient.TryConnectAsync(one.LocalEndPoint);
        if (third is not null) await third.ReadToEndAsync();
        Assert.Equal(LinkEnd.TooManyPeers, (await node.Event<PeerRefused>()).Cause);
    }

    [Fact]
    public async Task Repeated_connections_refused_for_a_duplicate_peer_id_are_reported_as_a_summary()
    {
        await using var node = RecordingNode.Start();
        await using var listener = await node.Flood.ListenJsonAsync(
            "127.0.0.1:0", new JsonPeerOptions { IdOf = _ => "the one", RefusalReportInterval = ReportInterval });
        var begin = TimeProvider.System.GetTimestamp();
        using var first = await RawTcpClient.ConnectAsync(listener.LocalEndPoint);
        await node.Event<PeerConnected>();
        for (var i = 0; i < 50; i++)
        {
            using var attempt = await RawTcpClient.TryConnectAsync(listener.LocalEndPoint);
            if (attempt is not null) await attempt.ReadToEndAsync();
        }
        await Eventually.Holds(
            () => node.Events.OfType<PeerRefused>().Where(e => e.Cause == LinkEnd.IdTaken).Sum(RefusalCount) == 50,
            "all 50 refused connections are reported");
        AssertThrottled(node.Events.OfType<PeerRefused>().Count(), begin, ReportInterval);
    }

    [Fact]
    public async Task Connection_is_refused_when_IdOf_throws_and_the_listener_keeps_running()
    {
        await using var node = RecordingNode.Start();
        var fails = true;
        await using var listener = await node.Flood.ListenJsonAsync(
            "127.0.0.1:0",
            new JsonPeerOptions
            {
                IdOf = _ => fails ? throw new InvalidOperationException("no such customer") : "known",
            });
        (await RawTcpClient.TryConnectAsync(listener.LocalEndPoint))?.Dispose();
        Assert.Contains("no such customer", (await node.Event<PeerRefused>()).Reason);
        fails = false;
        using var second = await RawTcpClient.ConnectAsync(listener.LocalEndPoint);
        await node.Event<PeerConnected>(e => e.Peer == "known");
    }

    [Theory]
    [InlineData("{\"a\":1}\n{\"b\":2}\n", LinkEnd.ProtocolError)]
    [InlineData("{\"a\":1}\n", LinkEnd.Timeout)]
    [InlineData("\"a\"", LinkEnd.Timeout)]
    public async Task Missing_blank_line_after_a_value_disconnects_and_names_the_fix(string sent, LinkEnd cause)
    {
        await using var node = RecordingNode.Start();
        await using var listener = await node.Flood.ListenJsonAsync(
            "127.0.0.1:0", new JsonPeerOptions { ValueTimeout = TimeSpan.FromMilliseconds(300) });
        using var peer = await RawTcpClient.ConnectAsync(listener.LocalEndPoint);
        await peer.SendAsync(sent);
        var ended = await node.Event<PeerDisconnected>();
        Assert.Equal(cause, ended.Cause);
        Assert.Contains("write two line feeds after each value", ended.Reason);
    }

    [Fact]
    public async Task Slowly_sent_JSON_value_times_out_but_idle_time_between_values_does_not()
    {
        await using var node = RecordingNode.Start();
        await using var listener = await node.Flood.ListenJsonAsync(
            "127.0.0.1:0", new JsonPeerOptions { ValueTimeout = TimeSpan.FromSeconds(1) });
        using var silent = await RawTcpClient.ConnectAsync(listener.LocalEndPoint);
        await silent.SendAsync("[1]\n\n");
        await node.Event<MessageReceived>();
        using var drip = await RawTcpClient.ConnectAsync(listener.LocalEndPoint);
        await drip.SendAsync("\"");
        await Eventually.HoldsAsync(
            async () =>
            {
                await drip.FloodAsync("x"u8.ToArray(), 1);
                return node.Events.OfType<PeerDisconnected>().Any();
            },
            "the slowly sending peer is disconnected");
        var ended = node.Events.OfType<PeerDisconnected>().Single();
        Assert.Equal((drip.Id, LinkEnd.Timeout), (ended.Peer, ended.Cause));
        Assert.Contains("flood-streams.json.value-timeout", ended.Reason);
        await silent.SendAsync("[2]\n\n");
        await Eventually.Holds(() => node.Received.Count() == 2, "the idle peer's second value has arrived");
    }

    [Fact, Trait("Tier", "Integration")]
    public async Task Memory_of_a_large_value_is_released_after_the_flood_accepts_it()
    {
        await using var node = RecordingNode.Start();
        await using var listener = await node.Flood.ListenJsonAsync("127.0.0.1:0");
        using var peer = await RawTcpClient.ConnectAsync(listener.LocalEndPoint);
        for (var i = 1; i <= 5; i++)
        {
            await peer.SendAsync($"[{i},\"{new string('x', 1_000_000)}");
            await Eventually.Holds(
                () => JsonConnectionUsage.Of(node.Flood).Values.Used >= 1_000_000, "the partial value is buffered");
            await peer.SendAsync("\"]\n\n");
            await Eventually.Holds(
                () => node.Received.Count() == i
                    && JsonConnectionUsage.Of(node.Flood).Values.Used == 0,
                "the value is received and its memory is released");
        }
    }

    /// <summary>
    /// This test checks only the accounting of the shared memory budget. The CLI's tests measure the memory of a whole
    /// process under the same attack.
    /// </summary>
    [Fact, Trait("Tier", "Integration")]
    public async Task Many_unterminated_JSON_values_stay_within_the_memory_budget_and_a_valid_one_is_accepted()
    {
        const int count = 200;
        const int sent = 1_800_000;
        const long unfinished = 16 << 20;
        await using var node = RecordingNode.Start(hocon: "flood { max-message-size = 1 MiB, max-peers = 1000 }");
        await using var listener = await node.Flood.ListenJsonAsync(
            "127.0.0.1:0",
            new JsonPeerOptions
            {
                MaxPeers = 250,
                UnfinishedBytes = unfinished,
                ValueTimeout = TimeSpan.FromHours(1), // only the budget ends a value here
            });
        var peers = new List<RawTcpClient>();
        try
        {
            for (var i = 0; i < count; i++) peers.Add(await RawTcpClient.ConnectAsync(listener.LocalEndPoint));
            await Eventually.Holds(
                () => node.Events.OfType<PeerConnected>().Count() == count, "all clients are connected");
            var peak = 0L;
            long Used() => peak = Math.Max(peak, JsonConnectionUsage.Of(node.Flood).Values.Used);
            var chunk = Encoding.ASCII.GetBytes(new string('x', sent / 10));
            foreach (var peer in peers) await peer.SendAsync("\"");
            for (var round = 0; round < 10; round++)
            {
                await Task.WhenAll(peers.Select(peer => peer.FloodAsync(chunk, chunk.Length)));
                Used();
            }
            // The node may still be reading. Afterwards, only the values that fit into the budget remain.
            await Eventually.Holds(
                () => Used() >= unfinished / 2
                    && node.Events.OfType<PeerDisconnected>().Count() >= count - (unfinished / sent),
                "the oldest partial values have been evicted");

            using var honest = await RawTcpClient.ConnectAsync(listener.LocalEndPoint);
            await honest.SendAsync($"[\"{new string('y', 900_000)}\"]\n\n");
            await node.Event<MessageReceived>();
            Used();
            Assert.InRange(peak, unfinished / 2, unfinished);
            Assert.All(node.Events.OfType<PeerDisconnected>(), ended =>
                Assert.Contains("flood-streams.json.unfinished-bytes", ended.Reason));
            Assert.InRange(JsonConnectionUsage.Of(node.Flood).Values.Used, 0, unfinished);
        }
        finally
        {
            peers.ForEach(peer => peer.Dispose());
        }
        await Eventually.Holds(
            () => JsonConnectionUsage.Of(node.Flood).Values.Used == 0, "all buffer memory is released");
    }

    /// <summary>Asserts one immediate report and at most one summary per elapsed interval.</summary>
    private static void AssertThrottled(int events, long begin, TimeSpan interval) =>
        Assert.InRange(events, 2, 2 + (int)(TimeProvider.System.GetElapsedTime(begin) / interval));

    /// <summary>Whether one more connection would be accepted.</summary>
    private static bool HasFreeSlot(JsonConnectionUsage usage, int limit)
    {
        if (!usage.TryEnter(limit)) return false;
        usage.Leave();
        return true;
    }

    private static IEnumerable<PeerRefused> Refused(RecordingNode node) =>
        node.Events.OfType<PeerRefused>().Where(e => e.Cause == LinkEnd.TooManyPeers);

    /// <summary>Returns the number of refusals that an event represents.</summary>
    private static int RefusalCount(PeerRefused refused) =>
        refused.Reason.IndexOf(" more in the last ", StringComparison.Ordinal) is var at and > 0
            ? int.Parse(refused.Reason.AsSpan(0, at), System.Globalization.CultureInfo.InvariantCulture)
            : 1;
}
