namespace FloodActors.Groups.Tests;

/// <summary>Tests that postponed jobs reach a member with an empty store.</summary>
[Trait("Tier", "Integration")]
public sealed class PostponedJobReplacementTests : PostponedJobTestBase
{
    [Fact]
    public async Task Quarterly_job_releases_the_log_and_reaches_a_member_with_an_empty_store()
    {
        await using var producer = Start("producer");
        await using (var node = Start("one", producer.Address))
        {
            await using var consumer = await node.Orders.ConsumeAsync("send", Postpone(Quarter));
            await producer.Orders.PublishAsync(new Order(1, ""), OnDisk);
            await Eventually.Holds(() => Postponed == 1, "the job is postponed");
            foreach (var one in new[] { node, producer })
            {
                await Eventually.HoldsAsync(
                    async () => await one.Flood.ReadAsync(new() { Topic = "orders" }).ToListAsync() is [var job]
                        && await one.Flood.Invoke(state =>
                            state.State.Subscribers.Durable.Offsets.Any(offset => offset.Position > job.Position)),
                    "the group's offset has passed the job");
            }
        }
        await FillStoreAsync(producer);

        await using var replacement = Start("two", producer.Address);
        await using var successor = await replacement.Orders.ConsumeAsync("send", AddTo(Handled));

        await Eventually.Holds(() => successor.Status is { Lag: 1, State: GroupState.Active }, "the job is waiting");
        Assert.Empty(Handled);
    }

    [Fact]
    public async Task Keyed_quarterly_jobs_release_the_log_and_block_their_key_on_a_member_with_an_empty_store()
    {
        var keyed = new ConsumerOptions<Order> { OrderingKey = order => order.Customer };
        await using var producer = Start("producer");
        await using (var node = Start("one", producer.Address))
        {
            for (var number = 0; number < 3; number++) await producer.Orders.PublishAsync(new(number, "a"), OnDisk);
            await using var consumer = await node.Orders.ConsumeAsync("send", Postpone(Quarter), keyed);
            await Eventually.Holds(() => Postponed == 1, "the first job is postponed");
            await WhenOffsetHasPassedAsync(node);
            await WhenOffsetHasPassedAsync(producer);
        }
        await FillStoreAsync(producer);
        await producer.Orders.PublishAsync(new Order(3, "a"), OnDisk);

        foreach (var otherJob in new[] { 10, 11 })
        {
            await using var replacement = Start("two", producer.Address);
            await using var successor = await replacement.Orders.ConsumeAsync("send", AddTo(Handled), keyed);
            await producer.Orders.PublishAsync(new Order(otherJob, "b"), OnDisk);
            await Eventually.Holds(() => Handled.Contains(otherJob) && successor.Status.Lag == 4, "four jobs wait");
        }
        Assert.Equal([10, 11], Handled);
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task Jobs_that_have_left_the_log_survive_the_replacement_of_the_only_member(bool isKeyed)
    {
        const int Jobs = 20;
        var options = new ConsumerOptions<Order> { OrderingKey = isKeyed ? order => order.Customer : null };
        await using var node = Start("one");
        for (var number = 0; number < Jobs; number++) await node.Orders.PublishAsync(new Order(number, $"{number}"));
        // A member that stops writes its copies at once.
        await using (await node.Orders.ConsumeAsync("send", Postpone(TimeSpan.FromMinutes(30)), options))
            await Eventually.Holds(() => Postponed == Jobs, "the jobs are postponed");
        await ExpireJobsAsync(node);
        var consumer = await node.Orders.ConsumeAsync("send", AddTo(Handled), options);
        await using var replacement = Start("two", node.Address);
        await using var successor = await replacement.Orders.ConsumeAsync("send", AddTo(Handled), options);
        await Eventually.HoldsAsync(async () => await CountAsync() > 0, "the successor has its share");

        await consumer.DisposeAsync();
        await node.Flood.LeaveAsync();

        await Eventually.HoldsAsync(async () => await CountAsync() == Jobs, "the successor has every job");

        async Task<long> CountAsync() => await successor.DeadLetters.CountAsync() + successor.Status.Lag;
    }
}
