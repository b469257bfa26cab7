using Akka.Actor;
using FloodActors.Remoting;

namespace FloodActors.Tests.Remoting;

/// <summary>Links that write directly to the connection: see <see cref="TransportFastPath"/>.</summary>
public class FastPathTests
{
    [Theory]
    [InlineData(true, true), InlineData(true, false), InlineData(false, true)]
    public async Task Nodes_with_and_without_the_fast_path_interoperate(bool dialler, bool dialled)
    {
        await using var a = Start("a", dialler);
        await using var b = Start("b", dialled);
        Assert.Equal(new Connected("b"), await a.Flood.ConnectAsync(b.Address));
        Assert.Equal((dialler, dialled), (HasConnection(a, b), HasConnection(b, a)));
        for (var i = 0; i < 100; i++)
        {
            Assert.IsType<Appended>(await a.Flood.AppendAsync($"from a {i}"));
            Assert.IsType<Appended>(await b.Flood.AppendAsync($"from b {i}"));
        }
        Assert.Equal(FlushOutcome.Taken, Assert.Single((await a.Flood.FlushAsync()).Peers).Outcome);
        await Eventually.Holds(() => a.Received.Count == 100 && b.Received.Count == 100, "all messages arrive");
        Assert.Equal(Enumerable.Range(0, 100).Select(i => $"from a {i}"), b.Received);
        Assert.Equal(Enumerable.Range(0, 100).Select(i => $"from b {i}"), a.Received);
    }

    [Theory, Trait("Tier", "Integration")]
    [InlineData(true, false), InlineData(false, true), InlineData(true, true)]
    public async Task Nodes_that_dial_each_other_stay_linked_with_the_fast_path_on_either_side(bool left, bool right)
    {
        var timeout = TimeSpan.FromSeconds(1);
        await using var a = Start("a", left, configure: WithShortTimeouts);
        await using var b = Start("b", right, configure: WithShortTimeouts);
        await Task.WhenAll(a.Flood.ConnectAsync(b.Address), b.Flood.ConnectAsync(a.Address));
        foreach (var node in new[] { a, b })
        {
            await Eventually.HoldsAsync(
                async () => (await node.Flood.PeersAsync()).Any(
                    peer => peer.Connected && DateTimeOffset.UtcNow - peer.Since > 4 * timeout),
                "the link has stayed up for several peer timeouts");
        }

        FloodSettings WithShortTimeouts(FloodSettings settings) =>
            settings with { PeerTimeout = timeout, PingInterval = timeout / 5 };
    }

    [Fact]
    public async Task Repeated_connection_loss_loses_no_messages()
    {
        await using var a = Start("a", hasFastPath: true);
        await using var b = Start("b", hasFastPath: true);
        Assert.Equal(new Connected("b"), await a.Flood.ConnectAsync(b.Address));
        const int count = 2000;
        for (var i = 0; i < count; i++)
        {
            Assert.IsType<Appended>(await a.Flood.AppendAsync($"{i}"));
            if (i % 400 != 200) continue;
            await Eventually.Holds(() => HasConnection(a, b), "the nodes are connected");
            TransportFastPath.Of(a.System).Connections.Find(AddressOf(b))!.Disassociate("it is a test", a.System.Log);
        }
        await Eventually.Holds(() => b.Received.Count >= count, "all messages arrive");
        Assert.Equal(Enumerable.Range(0, count).Select(i => $"{i}"), b.Received);
    }

    /// <summary>
    /// Full frames use pooled buffers, and reusing a buffer must not corrupt a frame that is being retransmitted.
    /// </summary>
    [Fact]
    public async Task Messages_batched_into_full_size_frames_arrive_intact_despite_reconnects()
    {
        await using var a = Start("a", hasFastPath: true);
        await using var b = Start("b", hasFastPath: true);
        Assert.Equal(new Connected("b"), await a.Flood.ConnectAsync(b.Address));
        const int count = 12_000;
        for (var i = 0; i < count; i++)
        {
            if (i % 500 > 0)
            {
                _ = a.Flood.AppendAsync(TextOf(i));
                continue;
            }
            Assert.IsType<Appended>(await a.Flood.AppendAsync(TextOf(i)));
            if (i % 2500 > 0 || !HasConnection(a, b)) continue;
            TransportFastPath.Of(a.System).Connections.Find(AddressOf(b))!.Disassociate("it is a test", a.System.Log);
        }
        await Eventually.Holds(() => b.Received.Count >= count, "all messages arrive");
        Assert.Equal(Enumerable.Range(0, count).Select(TextOf), b.Received);

        static string TextOf(int i) => $"{i} {new string((char)('a' + (i % 26)), i * 37 % 3000)}";
    }

    [Fact]
    public async Task Fast_path_is_disabled_when_transport_adapters_are_configured()
    {
        await using var a = Start("a", hasFastPath: true, "akka.remote.dot-netty.tcp.applied-adapters = [\"trttl\"]");
        Assert.False(TransportFastPath.Of(a.System).IsOn);
    }

    private static TestNode Start(
        string name, bool hasFastPath, string hocon = "", Func<FloodSettings, FloodSettings>? configure = null) =>
        TestNode.Start(name, hasFastPath ? $"{hocon}\n{FloodRemoting.Config()}" : hocon, configure);

    private static Address AddressOf(TestNode node) => node.System.OwnAddress();

    private static bool HasConnection(TestNode from, TestNode to) =>
        TransportFastPath.Of(from.System).Connections.Find(AddressOf(to)) is { IsOpen: true };
}
