using FloodActors.Jobs;
using FloodActors.Presence;

namespace FloodActors.Groups.Tests;

/// <summary>Tests what the list of retrying jobs shows if it cannot simply ask every member.</summary>
[Trait("Tier", "Integration")]
public sealed class RetryingJobTests : InFolder
{
    private static readonly RetryingQuestion All = new(Limit: 200, Find: "");

    [Fact]
    public async Task List_names_a_backlog_without_members()
    {
        await using var node = new DurableNode("north", Folder).Start();
        await (await node.Flood.Topic<int>("refunds").ConsumeAsync("idle", _ => Task.CompletedTask)).DisposeAsync();
        await using var consumer = await FailOrdersAsync(node, count: 1);
        await WaitForAsync(node, list => list is { Total: 1, Omissions: [] });

        await consumer.DisposeAsync();
        await WaitForAsync(node, list => Omits(list, "it has no reachable member"));

        static bool Omits(RetryingJobs list, string why) =>
            list.Omissions.SequenceEqual([$"Jobs of the group billing in orders may be missing: {why}."]);
    }

    [Fact]
    public async Task Member_behind_a_relay_without_addressed_messages_answers_with_a_shorter_page()
    {
        await using var relay = new DurableNode("relay", Folder).Start();
        await using var member = new DurableNode("member", Folder, relay).Start();
        await using var observer = new DurableNode("observer", Folder, relay).Start();
        await using var consumer = await FailOrdersAsync(member, count: 60);

        await WaitForAsync(member, list => list is { Jobs.Count: 60, EndKey: null, Omissions: [] });
        await WaitForAsync(observer, list => list is { Total: 60, Jobs.Count: > 0, EndKey: not null, Omissions: [] });
    }

    [Fact]
    public async Task Only_the_list_of_all_jobs_shows_and_finds_the_inner_error()
    {
        await using var node = new DurableNode("north", Folder).Start();
        await using var consumer = await node.Orders.ConsumeAsync(
            "billing",
            _ => throw new RetryAfterException(TimeSpan.FromHours(1), "Saving failed", new IOException("23505")));
        await node.Orders.PublishAsync(new Order(1, "Ann"));
        await WaitForAsync(node, list => list.Jobs is [{ Error: "Saving failed" }]);

        var found = await RetryingJobCollector.CollectAsync(
            node.Flood, All with { Find = "23505", IncludesRunning = true }, default);

        Assert.Equal("Saving failed ---> 23505", Assert.Single(found.Jobs).Error);
    }

    private static async Task<GroupConsumer> FailOrdersAsync(DurableNode node, int count)
    {
        var hour = TimeSpan.FromHours(1);
        var consumer = await node.Orders.ConsumeAsync(
            "billing", _ => throw new TimeoutException("The gateway is down."),
            new ConsumerOptions<Order> { Backoff = new() { Initial = hour, Max = hour }, PauseAfterFailures = null });
        for (var i = 0; i < count; i++) await node.Orders.PublishAsync(new Order(i, "Ann"));
        return consumer;
    }

    private static Task WaitForAsync(DurableNode node, Func<RetryingJobs, bool> isExpected) => Eventually.HoldsAsync(
        async () => isExpected(await RetryingJobCollector.CollectAsync(node.Flood, All, default)),
        "the list is as expected");
}
