using System.Buffers.Binary;
using System.Globalization;
using System.Net.Sockets;
using System.Text;
using FloodActors.Wire;
using Xunit.Abstractions;

namespace FloodActors.Host.Tests;

/// <summary>
/// Checks a node's process memory under memory-exhaustion attacks against the formula in docs/internals/memory.md.
/// <see cref="HttpAttackTests"/> covers unfinished HTTP requests.
/// </summary>
[Collection(ExclusiveCollection.Name)]
[Trait("Tier", "Integration")]
public sealed class MemoryUnderAttackTests(ITestOutputHelper output)
{
    /// <summary>The allowance for uncollected garbage in MiB; see docs/internals/memory.md.</summary>
    private const int GarbageMiB = 80;

    [Fact]
    public async Task Incomplete_JSON_values_on_many_TCP_connections_use_bounded_memory()
    {
        const int Connections = 200;
        const int Unfinished = 16;
        var port = FreePort.Next();
        using var file = new TempConfigFile(
            $$"""
            flood { max-message-size = 1 MiB, max-peers = 1000 }
            flood-streams.json {
              listen = ["127.0.0.1:{{port}}"], max-peers = 250, unfinished-bytes = {{Unfinished}} MiB
            }
            """);
        await using var node = await NodeProcess.Start("a", "--config", file.Path);
        List<TcpClient> clients = [];
        try
        {
            await node.Until("the node listens for JSON peers", async () => await TryConnect(port, clients));
            while (clients.Count < Connections) Assert.True(await TryConnect(port, clients));
            await node.Until("all clients are connected", () => node.Count("connected") == Connections);
            var before = node.Memory("VmRSS");
            var chunk = Encoding.ASCII.GetBytes(new string('x', 180_000));
            foreach (var client in clients) await client.GetStream().WriteAsync("\""u8.ToArray());
            for (var round = 0; round < 10; round++)
            {
                await Task.WhenAll(clients.Select(client => TryWrite(client, chunk)));
            }
            Assert.True(await TryConnect(port, clients));
            await clients[^1].GetStream().WriteAsync(Encoding.ASCII.GetBytes($"[\"{new string('y', 900_000)}\"]\n\n"));
            await node.Until("a valid value is delivered", () => node.Count("message") == 1);
            AssertMemoryWithin(Unfinished + (Connections * 128 / 1024), node, before);
        }
        finally
        {
            clients.ForEach(client => client.Dispose());
        }
    }

    [Fact]
    public async Task Unfinished_messages_on_many_links_use_bounded_memory()
    {
        const int Links = 60;
        const int MessageSize = 4 << 20;
        await using var node = await NodeProcess.Start("a");
        await using var attacker = new MaliciousPeer();
        List<MaliciousPeerConnection> links = [];
        for (var i = 0; i < Links; i++)
        {
            links.Add(await attacker.Link(node, $"liar-{i}"));
            links.ForEach(link => link.SendPing());
        }
        var before = node.Memory("VmRSS");
        // On each link, send a 4 MiB message without its last part. The node's reassembly buffer holds sixteen such
        // messages, and the node refuses the others.
        var head = Record(PayloadKind.Bytes, 1, MessageSize);
        var part = new byte[50_000];
        for (var sent = 0; sent < MessageSize - part.Length; sent += part.Length)
        {
            Random.Shared.NextBytes(part);
            await Task.WhenAll(links.Where(link => !link.WasRefusedForSpace && !link.HasEnded).Select(
                link => sent == 0 ? link.Frame([.. head, .. part], MessageSize) : link.Frame(part)));
            links.ForEach(link => link.SendPing());
        }
        Assert.Equal(Links - 16, links.Count(link => link.WasRefusedForSpace));
        AssertMemoryWithin(64 + (Links * 0.5), node, before);
    }

    [Fact]
    public async Task Rejected_messages_use_bounded_memory_and_their_reports_are_throttled()
    {
        const int Frames = 200;
        const int Records = 5000;
        using var file = new TempConfigFile($"flood.message-id = sequence\n{TestTimeouts.Hocon}");
        await using var node = await NodeProcess.Start("a", "--config", file.Path);
        await using var attacker = new MaliciousPeer();
        var settings = new FloodSettings { MessageId = MessageIdMode.Sequence };
        var link = await attacker.Link(node, "liar", settings);
        await using var other = await NodeProcess.Start("b", "--config", file.Path, "--peer", node.Address);
        await node.Connected("b");
        // Send a message whose sequence number is implausibly far ahead for its publisher, so that the node rejects it.
        await link.Frame([.. Record(PayloadKind.Bytes, 2, 0, Varint.ZigZag(-1))]);
        byte[] again = [(byte)PayloadKind.Bytes, 1, 1, 0, 0];
        var frame = Enumerable.Repeat(again, Records).SelectMany(record => record).ToArray();
        var before = node.Memory("VmRSS");
        var begin = TimeProvider.System.GetTimestamp();
        for (var i = 0; i < Frames; i++) await link.Frame(frame);
        Assert.False(link.HasEnded);

        await node.Until("all rejections are reported", () => Refused(node).Sum() == (Frames * Records) + 1);
        // The first rejection is reported immediately, and later ones once a second.
        Assert.InRange(Refused(node).Count(), 2, 3 + (int)TimeProvider.System.GetElapsedTime(begin).TotalSeconds);
        await other.Type("still here");
        await node.Until("other peers still get through", () => node.Received.Contains("still here"));
        Assert.Equal(0, (await node.Ask("/stats", "stats")).GetProperty("eventsLost").GetInt64());
        AssertMemoryWithin((1024 * 4 / 1024.0) + (2 * 0.5), node, before);
    }

    /// <summary>
    /// Asserts that peak memory growth is at most <c>sum</c>, the documented bound in MiB, plus an allowance for
    /// uncollected garbage.
    /// </summary>
    private void AssertMemoryWithin(double sum, NodeProcess node, double before)
    {
        var peak = node.Memory("VmHWM") - before;
        output.WriteLine($"{before:n0} MiB before, {peak:n0} more at most; the sum is {sum:n0}");
        Assert.InRange(peak, 0, sum + GarbageMiB);
    }

    /// <summary>Returns the number of rejected messages that each error line reports.</summary>
    private static IEnumerable<long> Refused(NodeProcess node) =>
        from line in node.Of("error")
        let text = line.Json!.Value.GetProperty("message").GetString()!
        where text.Contains("number is higher", StringComparison.Ordinal)
        select text.StartsWith("message ", StringComparison.Ordinal)
            ? 1
            : long.Parse(text.AsSpan(0, text.IndexOf(' ', StringComparison.Ordinal)), CultureInfo.InvariantCulture);

    /// <summary>
    /// Builds the wire header of a message, without its body, from a publisher that is new to the node.
    /// </summary>
    private static byte[] Record(PayloadKind kind, ulong incarnation, int length, ulong? number = null)
    {
        var bytes = new byte[64];
        bytes[0] = (byte)kind;
        bytes[1] = 1;
        BinaryPrimitives.WriteUInt64BigEndian(bytes.AsSpan(3), incarnation);
        (bytes[11], bytes[12]) = (1, (byte)'x');
        var at = 14;
        if (number is { } difference) at += Varint.Write(bytes.AsSpan(at), difference);
        at += Varint.Write(bytes.AsSpan(at), (ulong)length);
        return bytes[..at];
    }

    private static async Task<bool> TryConnect(int port, List<TcpClient> clients)
    {
        var client = new TcpClient();
        try
        {
            await client.ConnectAsync("127.0.0.1", port);
            clients.Add(client);
            return true;
        }
        catch (SocketException)
        {
            client.Dispose();
            return false;
        }
    }

    private static async Task TryWrite(TcpClient client, byte[] bytes)
    {
        try
        {
            await client.GetStream().WriteAsync(bytes);
        }
        catch (Exception e) when (e is IOException or InvalidOperationException or ObjectDisposedException)
        {
            // The node closed the connection to free memory.
        }
    }
}
