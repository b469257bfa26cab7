using FloodActors.Host.Commands;
using static FloodActors.Host.Tests.InProcessCli;

namespace FloodActors.Host.Tests.Persistence;

/// <summary>Tests the commands for dead letters without <c>--topic</c>.</summary>
[Collection(ExclusiveCollection.Name)]
public sealed class DeadLetterTopicTests : LocalApplicationTestBase
{
    [Fact]
    public async Task Only_topic_with_dead_letters_is_listed_and_retried_but_not_discarded()
    {
        await using var group = await FailOneMessage(Shop, "orders");

        foreach (var source in new string[][] { [], ["--node", "shop"], ["--store", Shop.File], ["--json"] })
            Assert.Contains("bad orders", await Run(["dead-letters", "billing", .. source]));
        Assert.Contains("--topic orders", await ErrorOf("retry", "billing", "--node", "shop", "--discard"));
        Assert.Equal("no dead letters for other.", await ErrorOf("retry", "other", "--node", "shop"));
        Assert.StartsWith("1 message will be retried", await Run("retry", "billing", "--node", "shop"));
    }

    [Fact]
    public async Task Name_with_dead_letters_in_two_topics_fails_with_both_options()
    {
        await using var orders = await FailOneMessage(Shop, "orders");
        await using var refunds = await FailOneMessage(Shop, "refunds");

        foreach (var command in new string[][] { ["dead-letters"], ["dead-letters", "--json"], ["retry"] })
            Assert.Contains(
                "--topic orders or --topic refunds", await ErrorOf([.. command, "billing", "--node", "shop"]));
    }

    [Fact]
    public async Task Subscription_to_all_topics_takes_precedence_over_a_group_with_its_name()
    {
        await using var group = await FailOneMessage(Shop, "orders");
        await Shop.Flood.SubscribeAsync<string>(
            ">", text => text.Value == "text" ? throw new IOException("bad text") : Task.CompletedTask,
            new() { DurableName = "billing", MaxAttempts = 1 });
        await Shop.Flood.Topic<string>("texts").PublishAsync("text");

        await Eventually.HoldsAsync(
            async () => (await Run("dead-letters", "billing", "--json")).Contains("bad text", StringComparison.Ordinal),
            "the subscription's dead letter is listed");
    }

    [Fact]
    public async Task Subscription_to_all_topics_is_selected_even_without_dead_letters()
    {
        await Shop.Flood.SubscribeAsync<string>(">", _ => Task.CompletedTask, new() { DurableName = "billing" });
        await using var orders = await FailOneMessage(Shop, "orders");
        Assert.StartsWith("no dead letters for billing", await ErrorOf("retry", "billing", "--node", "shop"));

        await using var refunds = await FailOneMessage(Shop, "refunds");
        foreach (var source in new string[][] { [], ["--node", "shop"], ["--store", Shop.File] })
            Assert.Empty(await Run(["dead-letters", "billing", "--json", .. source]));
    }

    [Fact]
    public async Task Node_without_a_member_finds_the_topic_and_a_remote_address_asks_for_it()
    {
        await using var worker = new RestartableNode("worker", Cli.Folder, s => s with { Peers = [Shop.Address] });
        worker.Start();
        await using var group = await FailOneMessage(worker, "orders");
        await Eventually.HoldsAsync(
            async () => await Shop.Flood.GetGroupsAsync() is [{ DeadLetters: 1 }], "the dead letter is replicated");

        Assert.Contains("bad orders", await Run("dead-letters", "billing"));
        Assert.Contains("--topic", await ErrorOf("dead-letters", "billing", "--node", worker.Address));
    }

    [Fact]
    public async Task Two_sources_are_refused_before_either_is_read() => Assert.Equal(
        "specify either --store or --node.",
        await ErrorOf("retry", "billing", "--store", "missing.db", "--node", "shop"));

    [Fact]
    public void Delete_group_names_the_missing_option() =>
        Assert.Contains("--topic", UsageErrorFormatter.Describe(CommandLine.Parse(["delete-group", "billing"])));

    private static async Task<GroupConsumer> FailOneMessage(RestartableNode node, string name)
    {
        var topic = node.Flood.Topic<string>(name);
        var group = await topic.ConsumeAsync("billing", _ => throw new DeadLetterException($"bad {name}"));
        await topic.PublishAsync("message");
        await Eventually.HoldsAsync(
            async () => (await Run("dead-letters", "--store", node.File)).Contains(name, StringComparison.Ordinal),
            "the dead letter is stored");
        return group;
    }
}
