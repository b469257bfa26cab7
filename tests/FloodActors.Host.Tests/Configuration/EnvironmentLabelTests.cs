namespace FloodActors.Host.Tests;

/// <summary>Tests a staging node that reuses an address that production nodes still dial.</summary>
[Trait("Tier", "Integration")]
public sealed class EnvironmentLabelTests
{
    [Fact]
    public async Task Nodes_with_different_environment_labels_refuse_to_connect_and_both_report_why()
    {
        using var production = new TempConfigFile($"{TestTimeouts.Hocon}\nflood.label = production");
        using var staging = new TempConfigFile($"{TestTimeouts.Hocon}\nflood.label = staging");
        await using var reused = await NodeProcess.Start("reused", "--config", staging.Path);
        await using var node = await NodeProcess.Start(
            "node", "--config", production.Path, "--peer", reused.Address);
        foreach (var side in new[] { node, reused })
        {
            await side.Until("the node reports the refused connection", () => side.Count("refused") > 0);
            var reason = side.Of("refused").First().Json!.Value.GetProperty("reason").GetString()!;
            Assert.Contains("'production'", reason, StringComparison.Ordinal);
            Assert.Contains("'staging'", reason, StringComparison.Ordinal);
        }

        await using var peer = await NodeProcess.Start("peer", "--config", production.Path, "--peer", node.Address);
        await peer.Connected("node");
        await peer.Type("for production");
        await node.Until("the message has arrived", () => node.Received.Contains("for production"));
        Assert.Equal((0, 0), (reused.Count("connected"), reused.Count("message")));
    }
}
