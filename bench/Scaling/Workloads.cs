using FloodActors;

namespace Scaling;

/// <summary>Measures what each operation costs one node, in a fleet of a given size.</summary>
internal static class Workloads
{
    private const int PerSecond = 20;
    private const int Count = 100;
    private const int Writers = 5;
    private const int Queries = 50;

    private static readonly string Payload = new('x', 200);
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(3);

    /// <summary>Measures the operations that need no store.</summary>
    public static async Task MeasureMessagingAsync(int size, Action<string, Usage> report)
    {
        var fleet = new Fleet(storeFolder: null);
        await fleet.AddAsync(size);
        var nodes = fleet.Nodes;
        await Task.WhenAll(nodes.Select(node => node.AnswerAsync("echo", (int number) => Task.FromResult(number))));
        await UntilAsync(async () => (await nodes[0].NodesAsync()).Count(node => node.Answers.Count > 0) == size);

        var received = 0L;
        var topics = nodes.ConvertAll(node => node.Topic<string>("events"));
        foreach (var topic in topics)
            await topic.SubscribeAsync(_ => Task.FromResult(Interlocked.Increment(ref received)));
        var messages = await PacedAsync(
            i => topics[i % Writers].PublishAsync(Payload), sent => Interlocked.Read(ref received) == sent * size);

        var maps = await Task.WhenAll(nodes.Select(node => node.MapAsync<string>("flags")));
        var writes = await PacedAsync(
            i => maps[i % Writers].SetAsync($"key {i}", Payload), sent => maps.All(map => map.Count == sent));

        await AskAsync();
        var queries = await Usage.OfAsync(AskAsync);

        // Measure the idle cost last, when the probes that follow the start of a link have become rare.
        var idle = await IdleAsync();
        report("idle second", idle.Per(idle.Seconds * size));
        report("topic message", messages.Without(idle).Per(Count * size));
        report("map write", writes.Without(idle).Per(Count * size));
        report("query", queries.Without(idle).Per(Queries * size));

        var join = await Usage.OfAsync(async () =>
        {
            await fleet.AddAsync(1);
            await nodes[^1].WhenCaughtUpAsync().WaitAsync(Limit);
        });
        report("join", join.Without(idle).Per(size));

        async Task AskAsync()
        {
            for (var i = 0; i < Queries; i++)
            {
                if ((await nodes[0].AskAllAsync<int, int>("echo", i, Limit)).Answers.Count != size)
                    throw new InvalidOperationException("A node did not answer a query.");
            }
        }
    }

    /// <summary>Measures a job of a consumer group in which every node is a member.</summary>
    public static async Task MeasureJobsAsync(int size, string folder, Action<string, Usage> report)
    {
        var fleet = new Fleet(folder);
        await fleet.AddAsync(size);
        var handled = 0L;
        var topics = fleet.Nodes.ConvertAll(node => node.Topic<string>("jobs"));
        await Task.WhenAll(topics.Select(
            topic => topic.ConsumeAsync("workers", _ => Task.FromResult(Interlocked.Increment(ref handled)))));
        var generation = 0L;
        await UntilAsync(IsSettledAsync);
        var jobs = await PacedAsync(
            _ => topics[0].PublishAsync(Payload), sent => Interlocked.Read(ref handled) >= sent);
        if (CommonGeneration() != generation) throw new InvalidOperationException("The group has rebalanced.");
        var idle = await IdleAsync();
        report("job", jobs.Without(idle).Per(Count * size));

        // The members of a large group publish their new state for several seconds after the last rebalance.
        async Task<bool> IsSettledAsync()
        {
            if ((generation = CommonGeneration()) == 0) return false;
            await Task.Delay(TimeSpan.FromSeconds(5 + (size / 5)));
            return CommonGeneration() == generation;
        }

        long CommonGeneration() =>
            fleet.Nodes.Select(node => node.GetGroupsAsync().GetAwaiter().GetResult().Single().Generation)
                .Distinct().ToList() is [var only] ? only : 0;
    }

    /// <summary>Returns the quietest of several intervals, because earlier work may still cause traffic.</summary>
    private static async Task<Usage> IdleAsync()
    {
        List<Usage> intervals = [];
        for (var i = 0; i < 4; i++) intervals.Add(await Usage.OfAsync(() => Task.Delay(TimeSpan.FromSeconds(3))));
        return intervals.OrderBy(usage => usage.Bytes / usage.Seconds).First();
    }

    /// <summary>Warms up with half as many operations, and then measures <see cref="Count"/> at a fixed rate.</summary>
    /// <param name="send">Performs the operation with the given number.</param>
    /// <param name="haveArrived">True once the given number of operations has taken effect everywhere.</param>
    private static async Task<Usage> PacedAsync(Func<int, Task> send, Func<long, bool> haveArrived)
    {
        var sent = 0;
        await SendAsync(Count / 2);
        return await Usage.OfAsync(() => SendAsync(Count));

        async Task SendAsync(int count)
        {
            using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1.0 / PerSecond));
            for (var end = sent + count; sent < end && await timer.WaitForNextTickAsync(); sent++) await send(sent);
            await UntilAsync(() => Task.FromResult(haveArrived(sent)));
            await Task.Delay(TimeSpan.FromSeconds(1)); // for delayed announcements and acknowledgements
        }
    }

    private static async Task UntilAsync(Func<Task<bool>> condition)
    {
        using var limit = new CancellationTokenSource(Limit);
        while (!await condition()) await Task.Delay(TimeSpan.FromMilliseconds(100), limit.Token);
    }
}
