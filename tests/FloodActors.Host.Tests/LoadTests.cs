using System.Text;

namespace FloodActors.Host.Tests;

[Collection(ExclusiveCollection.Name)]
[Trait("Tier", "Integration")]
public sealed class LoadTests
{
    private const int Lines = 10_000;

    [Theory]
    [InlineData(100)]
    [InlineData(20_000)]
    public async Task Ten_thousand_piped_messages_cross_a_chain_of_four_nodes_complete_and_in_order(int capacity)
    {
        await using var line = await NodeProcessChain.Start(4, "--capacity", $"{capacity}");
        var text = new StringBuilder();
        for (var i = 0; i < Lines; i++) text.Append(i).Append('\n');
        await line.First.Type(Encoding.UTF8.GetBytes(text.ToString()));
        line.First.EndInput();

        await line.Last.Until("all lines have arrived", () => line.Last.Count("message") >= Lines);
        Assert.Equal(Enumerable.Range(0, Lines).Select(i => $"{i}"), line.Last.Received);
        await line.First.Until("every append is confirmed", () => line.First.Count("appended") >= Lines);
        Assert.Equal(Enumerable.Range(0, Lines).Select(i => $"{i}"), line.First.Of("appended").Select(e => e.Text));
        Assert.All(line.Last.Of("message"), e => Assert.Equal(3, e.Json!.Value.GetProperty("hops").GetInt32()));
        Assert.Equal(Math.Max(0, Lines - capacity), line.First.Count("dropped"));
    }

    [Fact]
    public async Task Message_of_4_MiB_crosses_four_nodes_and_a_larger_one_is_rejected_naming_the_setting()
    {
        const int Largest = 4 << 20;
        await using var line = await NodeProcessChain.Start(4);
        await line.First.Type(new string('x', Largest + 1));
        await line.First.Type(new string('y', 3 * Largest));
        await line.First.Type(new string('x', Largest));
        // A relay that is killed while it still prints the message would leave half a line of JSON.
        foreach (var node in line.Downstream)
            await node.Until("the message has arrived", () => node.Count("message") > 0);
        var message = Assert.Single(line.Last.Of("message"));
        Assert.Equal((Largest, 'x'), (message.Length, message.Text![^1]));
        var rejected = line.First.Of("rejected").ToList();
        Assert.Equal(2, rejected.Count);
        Assert.All(rejected, e =>
            Assert.Contains("flood.max-message-size is 4194304", e.Reason, StringComparison.Ordinal));
        Assert.Contains("4194305 bytes", rejected[0].Reason, StringComparison.Ordinal);
    }
}
