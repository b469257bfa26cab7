using System.Text.Json;

namespace FloodActors.Groups.Tests;

/// <summary>
/// Any node can append to the topic on which nodes advertise themselves, so readers must tolerate malformed records.
/// </summary>
public sealed class MalformedAdvertisementTests : InFolder
{
    [Fact]
    public async Task Malformed_advertisements_are_skipped()
    {
        await using var node = new DurableNode("one", Folder).Start();
        const string Whole = """
            "name":"n","since":"2026-01-01T00:00:00Z","lost":[],
            "shares":[{"name":"a/b","id":7,"rule":"","isAtWork":true}]
            """;
        await AppendAsync(node, "$flood.nodes", """{"name":"n"}""", "nothing");
        await AppendAsync(node, "$flood.nodes", $$"""{"address":null,"links":[],{{Whole}}}""", "null");
        await AppendAsync(node, "$flood.nodes", $$"""{"address":"a","links":[null],{{Whole}}}""", "null in a list");
        Assert.Equal("one", Assert.Single(await node.Flood.NodesAsync()).Name);

        await AppendAsync(node, "$flood.nodes", """{"name":"later"}""", "later");
        await node.Flood.DescribeAsync("still here", OrderJson.Default.String);
        await Eventually.HoldsAsync(
            async () => (await node.Flood.NodesAsync())[0].About is not null, "later advertisements are read");
    }

    private static async Task AppendAsync(DurableNode node, string topic, string json, string? key) =>
        Assert.IsType<Appended>(await node.Flood.Topic<JsonElement>(topic).AppendAsync(
            JsonDocument.Parse(json).RootElement, key));
}
