using System.Collections.Concurrent;
using System.Diagnostics;
using FloodActors.Streams.Tests.Streams;

namespace FloodActors.Streams.Tests.JavaScript;

/// <summary>
/// Checks that the JavaScript in docs/guides/javascript-peers.md matches the files in <c>tests/javascript</c> and runs
/// unchanged.
/// </summary>
public sealed class GuideTests
{
    [ToolTheory("node")]
    [InlineData("peer-net.js")]
    [InlineData("peer-pull-net.js")]
    [Trait("Tier", "Integration")]
    public async Task Guide_peer_runs_unchanged_and_exchanges_messages_in_both_directions(string file)
    {
        await using var node = RecordingNode.Start();
        await using var listener = await node.Flood.ListenJsonAsync("127.0.0.1:0");
        await node.Flood.AppendAsync("from C# \u00e9 \U0001F600");
        using var process = new Process
        {
            StartInfo = new ProcessStartInfo("node", [file, $"{listener.LocalEndPoint.Port}"])
            {
                WorkingDirectory = await NodeJsTestSetup.FolderAsync(),
                RedirectStandardOutput = true,
                RedirectStandardError = true,
            },
        };
        var (said, errors) = (new ConcurrentQueue<string>(), new ConcurrentQueue<string>());
        process.OutputDataReceived += (_, line) => said.Enqueue(line.Data ?? "");
        process.ErrorDataReceived += (_, line) => errors.Enqueue(line.Data ?? "");
        process.Start();
        try
        {
            process.BeginOutputReadLine();
            process.BeginErrorReadLine();
            Assert.Equal("{\"hello\":\"from JavaScript\"}", (await node.Event<MessageReceived>()).Message.AsText());
            await Eventually.Holds(
                () => said.Contains("received \"from C# \u00e9 \U0001F600\""),
                $"the peer has the node's message: {string.Join(' ', said)} {string.Join(' ', errors)}");
            await Eventually.Holds(
                () => said.Any(line => line.StartsWith("listening ", StringComparison.Ordinal)),
                "the JavaScript peer has printed its port");

            // Now the other direction: a node dials the JavaScript peer.
            await using var other = RecordingNode.Start("other");
            var listening = said.First(line => line.StartsWith("listening ", StringComparison.Ordinal));
            await using var connector = other.Flood.ConnectJson($"127.0.0.1:{listening["listening ".Length..]}");
            await Eventually.Holds(() => other.Received.Count() == 2, "the second node has both messages");
            Assert.All(errors, line => Assert.Empty(line));
        }
        finally
        {
            process.Kill();
            await process.WaitForExitAsync();
        }
    }

    [Fact]
    public void Guide_shows_the_tested_peer_verbatim_and_links_to_the_other_tested_files()
    {
        var guide = File.ReadAllText(Repository.PathOf("docs/guides/javascript-peers.md"))
            .ReplaceLineEndings("\n");
        var text = File.ReadAllText(Path.Combine(Repository.Root, "tests", "javascript", "peer-net.js"));
        Assert.Contains($"```js\n{text.ReplaceLineEndings("\n")}```\n", guide);
        Assert.All(
            ["flood.js", "text.js", "peer-pull-net.js", "pull-net-on-node-20.js"],
            file => Assert.Contains($"](../../tests/javascript/{file})", guide));
    }
}
