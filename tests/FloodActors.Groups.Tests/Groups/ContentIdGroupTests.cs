using System.Collections.Concurrent;
using FloodActors.Storage;

namespace FloodActors.Groups.Tests;

/// <summary>Consumer groups and singleton tasks on real nodes with the default id mode.</summary>
public sealed class ContentIdGroupTests : InFolder
{
    private static readonly AppendOptions FromOutbox = new() { Idempotent = true, Until = DurabilityLevel.OnDisk };

    private readonly ConcurrentQueue<int> _handled = new();

    [Fact]
    public async Task Node_adds_a_group_and_a_singleton_to_its_existing_store_and_resumes_after_a_restart()
    {
        await using (var before = Start("one"))
        {
            await before.Orders.PublishAsync(new Order(0, ""));
            await before.Orders.PublishAsync(new Order(0, ""), new() { Durability = DurabilityLevel.OnDisk });
        }
        foreach (var release in (int[])[1, 2])
        {
            await using var node = Start("one");
            var ran = new TaskCompletionSource();
            await using var task = await node.Flood.RunSingletonAsync("poll", _ => Task.FromResult(ran.TrySetResult()));
            await using var consumer = await node.Orders.ConsumeAsync("billing", HandleAsync);
            await node.Orders.PublishAsync(new Order(release, ""));
            await Eventually.Holds(
                () => ran.Task.IsCompleted && _handled.Contains(release) && consumer.Status.Lag == 0, "both have run");
        }

        Assert.Equal([0, 0, 1, 2], _handled.Order());
    }

    [Fact]
    public async Task Outbox_row_that_two_nodes_append_is_one_job_and_holds_back_no_retention()
    {
        await using var first = Start("first");
        await using var second = Start("second");
        foreach (var relay in (DurableNode[])[first, second, first])
            await relay.Orders.AppendAsync(new Order(1, ""), FromOutbox).OrThrow();
        await using (await first.Orders.ConsumeAsync("billing", HandleAsync))
            await Eventually.Holds(() => !_handled.IsEmpty, "the job is handled");

        // No checkpoint has the number under which the second node knows the job.
        await second.Flood.ConnectAsync(first.Address);
        await Eventually.HoldsAsync(
            async () =>
            {
                await second.Flood.Services.Retention.UpdateOffsetsAsync();
                return await second.Flood.Store.ListSubscriptionsAsync() is [{ Name: "$group:billing", Behind: 0 }];
            },
            "the second node's offset has passed the job");
        Assert.Equal(0, Assert.Single(await second.Flood.GetGroupsAsync()).Lag);

        await using var successor = await second.Orders.ConsumeAsync("billing", HandleAsync);
        await second.Orders.AppendAsync(new Order(2, ""), FromOutbox).OrThrow();
        await Eventually.Holds(() => _handled.Contains(2) && successor.Status.Lag == 0, "the next job is handled");
        Assert.Equal([1, 2], _handled);
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task Dead_letters_keep_their_public_ids_and_are_retried_in_publish_order(bool throughMember)
    {
        await using var node = Start("one");
        var options = new ConsumerOptions<Order> { OrderingKey = order => order.Customer };
        var deadLetters = node.Flood.GroupDeadLetters("orders", "billing");
        var ids = new List<MessageId>();
        await using (await node.Orders.ConsumeAsync("billing", _ => throw new DeadLetterException("Invalid."), options))
        {
            for (var number = 0; number < 8; number++) ids.Add(await node.Orders.PublishAsync(new Order(number, "")));
            await Eventually.HoldsAsync(async () => await deadLetters.CountAsync() == 8, "all are dead-lettered");
        }
        Assert.Equal(1, await deadLetters.DiscardAsync(ids[0]));

        if (!throughMember) Assert.Equal(7, await deadLetters.RetryAsync());
        await using var consumer = await node.Orders.ConsumeAsync("billing", HandleAsync, options);
        if (throughMember) Assert.Equal(7, await deadLetters.RetryAsync());

        await Eventually.Holds(() => _handled.Count >= 7 && consumer.Status.DeadLetters == 0, "all are retried");
        Assert.Equal(Enumerable.Range(1, 7), _handled);
    }

    private DurableNode Start(string name) =>
        new DurableNode(name, Folder) { IdMode = new FloodSettings().MessageId }.Start();

    private Task HandleAsync(MessageContext<Order> order)
    {
        _handled.Enqueue(order.Value.Number);
        return Task.CompletedTask;
    }
}
