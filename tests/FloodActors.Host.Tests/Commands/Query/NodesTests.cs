using System.Text.Json;

namespace FloodActors.Host.Tests.Queries;

/// <summary>Tests the node list in the CLI, the HTTP API and the metrics.</summary>
[Trait("Tier", "Integration")]
public sealed class NodesTests
{
    [Fact]
    public async Task All_nodes_are_listed_with_their_links_and_counted_in_the_metrics()
    {
        await using var far = await NodeProcess.Start("far");
        await using var middle = await NodeProcess.Start("middle", [.. TestTimeouts.Defaults, "--peer", far.Address]);
        await using var near = await NodeProcess.Start("near", "--http", "127.0.0.1:0", "--peer", middle.Address);
        await near.Until("the node serves HTTP", () => near.Count("serving") == 1);
        var page = near.Of("serving").Single().Json!.Value.GetProperty("url").GetString()!;
        using var http = new HttpClient { BaseAddress = new Uri(page) };
        await Until("all three nodes are listed", "far 1", "middle 2", "near 1");
        var (exitCode, output, error) = await CliProcessRunner.Run("nodes", "--node", page);
        Assert.True(exitCode == 0, error);
        Assert.Matches(@"(?m)^far +\S+  since .+, 1 link", output);
        Assert.Matches(@"(?m)^middle +\S+  since .+, 2 links", output);
        Assert.Matches(@"(?m)^far .+ link  app FloodActors.Host\r?$", output);
        Assert.Matches(@"(?m)^flood_nodes\{.*\} 3", await http.GetStringAsync("/metrics"));

        await far.Signal("KILL");
        await Until("the killed node is no longer listed", "middle 1", "near 1");

        Task Until(string what, params string[] nodes) => near.Until(
            what, async () => Links(await http.GetStringAsync("/api/nodes")).SequenceEqual(nodes));
    }

    private static IEnumerable<string> Links(string answer)
    {
        using var json = JsonDocument.Parse(answer);
        return [.. json.RootElement.GetProperty("nodes").EnumerateArray().Select(node =>
            $"{node.GetProperty("name")} "
            + $"{(node.TryGetProperty("links", out var links) ? links.GetArrayLength() : 0)}").Order()];
    }
}
