namespace FloodActors.Groups.Tests;

/// <summary>Tests postponed jobs that exceed the space for their copies.</summary>
[Trait("Tier", "Integration")]
public sealed class PostponedJobLimitTests : PostponedJobTestBase
{
    [Fact]
    public async Task Job_beyond_the_quota_for_replicas_releases_the_log_once_there_is_room()
    {
        // The quota of 2 MiB holds only one of the large jobs, as a dead letter or as a mirror.
        var large = new string('x', 900_000);
        await using var node = new DurableNode("one", Folder) { KeepUnhandled = Month }.Start();
        await using var consumer = await node.Orders.ConsumeAsync(
            "send", job => job.Value.Number == 0 ? throw new DeadLetterException("bad") : Postpone(Quarter)(job));
        foreach (var job in new Order[] { new(0, large), new(1, large), new(2, "") })
        {
            await node.Orders.PublishAsync(job, OnDisk);
            await Eventually.HoldsAsync(
                async () => Postponed == job.Number && await CountValuesAsync() == 1 + (job.Number / 2),
                "only the dead letter and the small job are replicated");
        }

        await consumer.DeadLetters.DiscardAsync();

        await WhenOffsetHasPassedAsync(node);

        Task<int> CountValuesAsync() => node.Flood.Invoke(state => state.State.Keys.Latest(ConsumerGroupKeyFormat.Topic)
            .Count(value => ConsumerGroupKeyFormat.IsDeadLetter(value.Key!)
                || ConsumerGroupKeyFormat.PostponedIn(value.Key!) is not null));
    }

    [Fact]
    public async Task Subscription_gets_dead_letters_for_the_jobs_beyond_the_space_for_copies()
    {
        const int Jobs = 80;
        var durable = new SubscriptionOptions { DurableName = "audit", OnMessagesLost = Losses.Enqueue };
        await using var node = Start("one");
        await using (await node.Orders.SubscribeAsync(Postpone(TimeSpan.FromSeconds(5)), durable))
        {
            await node.Orders.PublishAsync(new Order(0, ""), OnDisk);
            await Eventually.Holds(() => Postponed > 0, "the first job is postponed");
        }
        for (var number = 1; number < Jobs; number++)
            await node.Orders.PublishAsync(new Order(number, new string('x', 500_000)), OnDisk);
        await FillStoreAsync(node);

        await using var subscription = await node.Orders.SubscribeAsync(AddTo(Handled), durable);
        await Eventually.Holds(() => !Losses.IsEmpty, "the subscription has handled the copies");
        await subscription.DeadLetters.RetryAsync();

        await Eventually.Holds(() => Handled.Count == Jobs, "every job has run");
        Assert.Equal(Enumerable.Range(0, Jobs), Handled);
    }

    [Fact]
    public async Task Dead_letters_from_retention_take_no_more_space_than_the_copies()
    {
        const int JobBytes = 2 << 20, JobsThatFit = 16;
        var durable = new SubscriptionOptions { DurableName = "audit", OnMessagesLost = Losses.Enqueue };
        await using var node = Start("one");
        await using (await node.Orders.SubscribeAsync(Postpone(TimeSpan.FromSeconds(5)), durable))
        {
            await node.Orders.PublishAsync(new Order(0, ""), OnDisk);
            await Eventually.Holds(() => Postponed > 0, "the first job is postponed");
        }
        for (var number = 1; number < 3 * JobsThatFit; number++)
            await node.Orders.PublishAsync(new Order(number, new string('x', JobBytes)), OnDisk);
        await FillStoreAsync(node);

        await using var subscription = await node.Orders.SubscribeAsync(AddTo(Handled), durable);
        await Eventually.Holds(() => !Losses.IsEmpty, "the subscription has handled the copies");

        Assert.InRange(await subscription.DeadLetters.DiscardAsync(), 1, JobsThatFit + 1);
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task Quarterly_jobs_beyond_the_space_for_copies_become_dead_letters_that_can_be_retried(bool isKeyed)
    {
        // The space for copies is 32 MiB, which these jobs exceed by two.
        const int Jobs = 70;
        var options = new ConsumerOptions<Order> { OrderingKey = isKeyed ? order => $"{order.Number % 2}" : null };
        await using var node = new DurableNode("one", Folder) { KeepBytes = 128 << 20, KeepUnhandled = Month }.Start();
        for (var number = 0; number < Jobs; number++)
            await node.Orders.PublishAsync(new Order(number, new string('x', 500_000)), OnDisk);
        await using (var first = await node.Orders.ConsumeAsync("send", Postpone(Quarter), options))
        {
            await Eventually.HoldsAsync(async () => await first.DeadLetters.CountAsync() == 2, "two jobs have no copy");
            Assert.All(await first.DeadLetters.ListAsync(), letter => Assert.Contains("keep-bytes", letter.Reason));
        }

        await using var consumer = await node.Orders.ConsumeAsync("send", AddTo(Handled), options);
        await consumer.DeadLetters.RetryAsync();

        await Eventually.Holds(() => Handled.Count == 2 && consumer.Status.Lag == Jobs - 2, "only those two have run");
    }
}
