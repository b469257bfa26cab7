using System.Collections.Concurrent;
using System.Net;
using System.Text.RegularExpressions;
using Akka.Actor;
using FloodActors.Streams.Tests.JavaScript;
using FloodActors.Streams.Tests.Streams;

namespace FloodActors.Streams.Tests.Samples;

public sealed class ReadmeSamplesTests
{
    private const string Quiet = "akka { loglevel = WARNING, stdout-loglevel = OFF, loggers = [] }";

    [ToolFact("node")]
    [Trait("Tier", "Integration")]
    public async Task Server_and_client_samples_link_floods_and_JavaScript_peers()
    {
        var serverLog = new ConcurrentQueue<string>();
        var clientLog = new ConcurrentQueue<string>();
        using var serverSystem = ActorSystem.Create("server", Quiet);
        using var clientSystem = ActorSystem.Create("client", Quiet);
        var server = ReadmeSamples.CreateFlood(serverSystem, serverLog.Enqueue);
        var client = ReadmeSamples.CreateFlood(clientSystem, clientLog.Enqueue);
        var port = ((IPEndPoint)(await ReadmeSamples.Server(serverSystem, server, 0)).LocalAddress).Port;
        ReadmeSamples.Client(clientSystem, client, "127.0.0.1", port);
        // "plain" makes the JavaScript peer use the pull-stream pipeline of the project's original README, unchanged.
        await using var js = await JsPeerProcess.StartAsync("net", "plain");
        js.Connect(port);
        await server.WhenConnectedAsync(2).WaitAsync(Eventually.DefaultTimeout);

        js.Append("{\"from\":\"JavaScript\"}");
        await client.AppendAsync("from the client \u00e9 \U0001F600");
        await Eventually.Holds(() => js.Received.Count == 1, "JavaScript has the client's message");
        await Eventually.Holds(
            () => serverLog.Count(l => l.StartsWith("received", StringComparison.Ordinal)) == 2,
            "the server has both messages");
        await Eventually.Holds(
            () => clientLog.Contains("received {\"from\":\"JavaScript\"}"),
            "the client has the JavaScript peer's message");
        Assert.Contains($"connected: 127.0.0.1:{port}", clientLog);

        for (var i = 0; i < 110; i++) await server.AppendAsync($"{i}");
        await Eventually.Holds(
            () => serverLog.Any(l => l.StartsWith("dropped", StringComparison.Ordinal)),
            "the server has evicted a message");
        js.Kill();
        await Eventually.Holds(
            () => serverLog.Any(l => l.StartsWith("disconnected", StringComparison.Ordinal)),
            "the server has logged the disconnect");
        await Task.WhenAll(serverSystem.Terminate(), clientSystem.Terminate());
    }

    [ToolFact("node")]
    [Trait("Tier", "Integration")]
    public async Task ListenJson_and_ConnectJson_sample_reaches_JavaScript_peers()
    {
        await using var node = RecordingNode.Start();
        await using var server = await JsPeerProcess.StartAsync("pull-net");
        var port = await ReadmeSamples.Peers(node.Flood, "127.0.0.1", await server.ListenAsync());
        await using var client = await JsPeerProcess.StartAsync("pull-net");
        client.Connect(port);
        foreach (var js in new[] { server, client })
            await Eventually.Holds(
                () => js.Received.Contains("{\"hello\":\"from C#\"}"), "the JavaScript peer has the message");
        Assert.NotNull(ReadmeSamples.Mapping().Mapping);
    }

    [Fact]
    public void Guide_contains_the_tested_samples_verbatim()
    {
        var repository = Repository.Root;
        var guide = File.ReadAllText(Path.Combine(repository, "docs/guides/javascript-peers.md"))
            .ReplaceLineEndings("\n");
        var source = File.ReadAllText(Path.Combine(
            repository, "tests", "FloodActors.Streams.Tests", "Samples", "ReadmeSamples.cs")).ReplaceLineEndings("\n");
        var samples = Regex.Matches(
            source, "^        // sample: (\\w+)\n(.*?)^        // end$",
            RegexOptions.Singleline | RegexOptions.Multiline);
        Assert.Equal(5, samples.Count);
        foreach (Match sample in samples)
            Assert.Contains(Regex.Replace(sample.Groups[2].Value, "^        ", "", RegexOptions.Multiline), guide);
    }
}
