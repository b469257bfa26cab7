using System.Text.Json;
using System.Text.RegularExpressions;
using FloodActors.Host.Commands;
using FloodActors.Hosting.Admin;
using static FloodActors.Host.Tests.InProcessCli;

namespace FloodActors.Host.Tests.Queries;

[Collection(ExclusiveCollection.Name)]
public sealed class TopicsCommandTests : LocalApplicationTestBase
{
    [Fact]
    public async Task Topics_command_lists_subscribers_and_marks_a_topic_without_messages()
    {
        var orders = Shop.Flood.Topic<string>("orders");
        await orders.SubscribeAsync(_ => Task.CompletedTask, new() { DurableName = "audit" });
        await Shop.Flood.SubscribeAsync<string>("Refunds", _ => Task.CompletedTask);
        await orders.PublishAsync("first");

        await Eventually.HoldsAsync(
            async () => Regex.IsMatch(
                await Run("topics"), @"orders: 1 message, .+\n  durable  audit: 1 handled, 0 failed, 0 waiting"),
            "the message is counted");
        Assert.StartsWith("Refunds: 0 messages  [NO MESSAGES]", await Run("topics", "refund"));
        Assert.StartsWith("no topics", await Run("topics", "prices"));
        var json = JsonElement.Parse(await Run("topics", "orders", "--json"));
        Assert.Equal(1, Assert.Single(json.GetProperty("topics").EnumerateArray()).GetProperty("messages").GetInt32());
    }

    [Fact]
    public void Text_says_what_the_node_has_omitted() => Assert.Equal(
        [
            "(no topic): 0 messages", "  21 subscribers in all", "  pattern  >",
            "1,200 topics in all; 'flood topics TEXT' finds the others",
            "3 messages in further topics, which the node does not track",
        ],
        TopicsCommand.LinesOf(AdminJson.TryRead<TopicsJson>(
            """
            {"total":1200,"untracked":3,"topics":[{"topic":null,"messages":0,"rate":0,"last":null,"problem":null,
             "patterns":[">"],"subscriberCount":21,"subscribers":[]}]}
            """u8)!));
}
