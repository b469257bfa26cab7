using System.Collections.Concurrent;

namespace FloodActors.Groups.Tests;

/// <summary>Tests postponed jobs beyond the quota for mirrors, with the shortest <c>keep-for</c>.</summary>
[Trait("Tier", "Integration")]
public sealed class PostponedJobRelocationTests : InFolder
{
    private const int Jobs = 60;

    private static readonly TimeSpan KeepFor = TimeSpan.FromMinutes(1);
    private static readonly PublishOptions OnDisk = new() { Durability = DurabilityLevel.OnDisk };

    [Fact]
    public async Task Jobs_beyond_the_quota_for_replicas_release_the_log_and_run_in_order_on_an_empty_store()
    {
        // The quota of 2 MiB holds fewer than a tenth of both groups' jobs.
        var padding = new string('x', 100_000);
        var (keyedRuns, unkeyedRuns) = (new ConcurrentQueue<int>(), new ConcurrentQueue<int>());
        var keyed = new ConsumerOptions<Order> { OrderingKey = order => $"{order.Number % 3}" };
        await using var producer = Start("producer");
        await using (var node = Start("one", producer.Address))
        {
            await using var first = await node.Orders.ConsumeAsync("keyed", Postpone, keyed);
            await using var second = await node.Orders.ConsumeAsync("unkeyed", Postpone);
            for (var number = 0; number < Jobs; number++)
                await producer.Orders.PublishAsync(new Order(number, padding), OnDisk);

            await producer.WhenRetentionHasDeletedOrdersAsync();
            await node.WhenRetentionHasDeletedOrdersAsync();
        }
        await producer.Orders.PublishAsync(new Order(Jobs, ""), OnDisk);
        await Eventually.HoldsAsync(
            async () => await producer.Flood.GetGroupsAsync() is [{ Lag: Jobs + 1 }, { Lag: Jobs + 1 }] groups
                && groups.All(group => group.State == GroupState.NoMembers),
            "the producer counts the replicated and the relocated jobs");

        await using var replacement = Start("two", producer.Address);
        await using var third = await replacement.Orders.ConsumeAsync("keyed", AddTo(keyedRuns), keyed);
        await using var fourth = await replacement.Orders.ConsumeAsync("unkeyed", AddTo(unkeyedRuns));

        await Eventually.Holds(() => keyedRuns.Count > Jobs && unkeyedRuns.Count > Jobs, "every job has run");
        Assert.Equal(Enumerable.Range(0, Jobs + 1), keyedRuns.Order());
        Assert.Equal(Enumerable.Range(0, Jobs + 1), unkeyedRuns.Order());
        Assert.All(keyedRuns.GroupBy(number => number % 3), key => Assert.Equal(key.Order(), key));
    }

    private static Task Postpone(MessageContext<Order> job) =>
        throw new RetryAfterException(KeepFor + TimeSpan.FromSeconds(30)) { CountsAsAttempt = false };

    private static Func<MessageContext<Order>, Task> AddTo(ConcurrentQueue<int> handled) => job =>
    {
        handled.Enqueue(job.Value.Number);
        return Task.CompletedTask;
    };

    private DurableNode Start(string name, params string[] peers) => new DurableNode(name, Folder, peers)
    {
        KeepFor = KeepFor, KeepUnhandled = TimeSpan.FromDays(30), IdMode = MessageIdMode.Content,
        Configure = settings => settings with { Capacity = 1, CatchUpWindow = TimeSpan.Zero },
    }.Start();
}
