using System.Collections.Concurrent;

namespace FloodActors.Groups.Tests;

/// <summary>Tests that postponed jobs outlive the log's retention on their own node.</summary>
[Trait("Tier", "Integration")]
public sealed class PostponedJobTests : PostponedJobTestBase
{
    [Fact]
    public async Task Postponed_jobs_and_those_behind_them_run_in_order_after_retention_and_a_restart()
    {
        const int Jobs = 600;
        var (byGroup, bySubscription) = (new ConcurrentQueue<int>(), new ConcurrentQueue<int>());
        var keyed = new ConsumerOptions<Order> { OrderingKey = order => order.Customer };
        var durable = new SubscriptionOptions { DurableName = "audit", OnMessagesLost = Losses.Enqueue };
        await using (var node = Start("one"))
        {
            await using var subscription = await node.Orders.SubscribeAsync(Postpone(TimeSpan.FromSeconds(5)), durable);
            for (var number = 0; number < Jobs; number++)
                await node.Orders.PublishAsync(new Order(number, $"{number % 10}"));
            await using (await node.Orders.ConsumeAsync("send", Postpone(TimeSpan.FromSeconds(5)), keyed))
                await Eventually.Holds(() => Postponed >= 11, "the first job of each key is postponed");
            await PassJobsAsync(node);
        }

        await using var restarted = Start("one");
        await using var resumed = await restarted.Orders.SubscribeAsync(AddTo(bySubscription), durable);
        await using var consumer = await restarted.Orders.ConsumeAsync("send", AddTo(byGroup), keyed);

        await Eventually.Holds(
            () => consumer.Status.Lag == 0 && (bySubscription.Count == Jobs || !Losses.IsEmpty), "no job is left");
        Assert.Equal((Jobs, Jobs, 0), (byGroup.Count, bySubscription.Count, Losses.Count));
        Assert.Equal(Enumerable.Range(0, Jobs), bySubscription);
        Assert.All(byGroup.GroupBy(number => number % 10), key => Assert.Equal(key.Order(), key));
    }

    [Theory, InlineData("orders"), InlineData("orders.*")]
    public async Task Running_subscription_gets_each_job_once_after_retention_has_deleted_it(string pattern)
    {
        await using var node = Start("one");
        var (topic, deleted) = (pattern.Replace('*', 'a'), new TaskCompletionSource());
        await using var subscription = await node.Flood.Topic(pattern, OrderJson.Default.Order).SubscribeAsync(
            job => Postponed == 0 ? Postpone(TimeSpan.FromSeconds(5))(job)
                : Task.WhenAll(AddTo(Handled)(job), deleted.Task),
            new SubscriptionOptions { DurableName = "audit", OnMessagesLost = Losses.Enqueue });
        var orders = node.Flood.Topic(topic, OrderJson.Default.Order);
        for (var number = 0; number < 600; number++) await orders.PublishAsync(new Order(number, ""));
        await Eventually.Holds(() => Postponed == 1, "the first job is postponed");
        await FillStoreAsync(node, topic);
        await orders.PublishAsync(new Order(600, ""));
        deleted.SetResult();

        await Eventually.Holds(() => Handled.Contains(600), "the last job is handled");
        Assert.Equal(Enumerable.Range(0, 601), Handled);
        Assert.Empty(Losses);
    }

    [Fact]
    public async Task Briefly_postponed_job_runs_after_retention_and_a_restart()
    {
        var durable = new SubscriptionOptions { DurableName = "audit" };
        await using (var node = Start("one"))
        {
            await using (await node.Orders.SubscribeAsync(Postpone(TimeSpan.FromSeconds(4)), durable))
            await using (await node.Orders.ConsumeAsync("send", Postpone(TimeSpan.FromSeconds(4))))
            {
                await node.Orders.PublishAsync(new Order(1, ""), OnDisk);
                await Eventually.Holds(() => Postponed >= 2, "both have postponed the job");
            }
            await PassJobsAsync(node);
        }

        await using var restarted = Start("one");
        await using var subscription = await restarted.Orders.SubscribeAsync(AddTo(Handled), durable);
        await using var consumer = await restarted.Orders.ConsumeAsync("send", AddTo(Handled));

        await Eventually.Holds(() => Handled.Count == 2, "both have run the job");
    }
}
