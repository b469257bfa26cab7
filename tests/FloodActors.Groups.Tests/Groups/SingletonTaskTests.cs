using FloodActors.Groups.Records;

namespace FloodActors.Groups.Tests;

/// <summary>Singleton tasks on real nodes.</summary>
[Trait("Tier", "Integration")]
public sealed class SingletonTaskTests : InFolder
{
    private readonly Lock _gate = new();
    private readonly List<(string Node, long Number)> _runs = [];
    private int _running;
    private int _most;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task One_node_runs_the_task_until_it_leaves_or_dies_and_a_joining_node_does_not_take_it(bool hasQuorum)
    {
        string[] quorum = hasQuorum ? ["first", "second", "third"] : [];
        await using var first = new DurableNode("first", Folder).Start();
        await using var second = new DurableNode("second", Folder, first).Start();
        await using var third = new DurableNode("third", Folder, [first.Address, second.Address]).Start();
        var nodes = new[] { first, second, third }.ToDictionary(node => node.Flood.Settings.NodeName);
        var shares = new Dictionary<string, IAsyncDisposable>();
        foreach (var name in new[] { "first", "second" }) await JoinAsync(name);
        await Eventually.Holds(() => Last() is not null, "the task runs");
        var holder = Last()!;
        await JoinAsync("third");
        await Eventually.HoldsAsync(
            async () =>
                (await first.Flood.NodesAsync()).All(node => node.Shares.Count == 1), "the third node is known");

        Assert.Equal(holder, Last());
        await shares[holder].DisposeAsync();
        await Eventually.Holds(() => Last() != holder, "another node runs the task");
        var next = Last()!;
        await nodes[next].Abort();
        await JoinAsync(holder);
        await Eventually.Holds(() => Last() != next, "a third node runs the task");
        Assert.Equal(1, _most);
        // Each takeover has a higher fencing token.
        var numbers = _runs.Select(run => run.Number).ToList();
        Assert.Equal(numbers.Distinct().Order(), numbers);

        async Task JoinAsync(string name) => shares[name] = await nodes[name].Flood.RunSingletonAsync(
            "nightly", run => RunAsync(name, run), new() { Quorum = quorum ?? [] });
    }

    [Fact]
    public async Task A_task_that_keeps_failing_moves_to_another_node()
    {
        await using var broken = new DurableNode("broken", Folder).Start();
        await using var failing = await broken.Flood.RunSingletonAsync(
            "nightly", _ => throw new IOException("No database."));
        await Eventually.Holds(() => failing.Status.State == GroupState.Active, "the broken node owns the task");
        await using var healthy = new DurableNode("healthy", Folder, broken).Start();
        await using var task = await healthy.Flood.RunSingletonAsync(
            "nightly", run => RunAsync("healthy", run));

        await Eventually.Holds(() => Last() == "healthy" && !failing.Status.IsHealthy, "the task has moved");
        Assert.Equal(GroupState.Standby, failing.Status.State);
    }

    [Fact]
    public async Task A_task_that_always_throws_is_reported_by_the_other_node_until_a_round_succeeds_on_either()
    {
        await using var north = new DurableNode("north", Folder).Start();
        await using var south = new DurableNode("south", Folder, north).Start();
        var repair = new TaskCompletionSource();
        await using SingletonTask first = await JoinAsync(north), second = await JoinAsync(south);
        await Eventually.Holds(
            () => Reports(first, "south") && Reports(second, "north"), "each node reports the other's failure");

        repair.SetResult();

        await Eventually.Holds(
            () => new[] { first, second }.All(task => task.Status is { Problems: [], OtherMembersProblems: [] }),
            "the success on one node ends the problems of both");

        // The task moves sooner than by default. A problem would end by itself only after an hour, so the member that
        // does not run the task must learn of the success from the other's checkpoint.
        async Task<SingletonTask> JoinAsync(DurableNode node) => new(await GroupRunner.StartAsync(
            node.Flood, new GroupDefinition(null, "nightly", "", []), new DeliveryPolicy(),
            new SingletonHandler(_ => repair.Task.IsCompleted ? repair.Task : throw new IOException("No disk."), null),
            default, new GroupTimeouts { StandbyMs = 2_000, StallMs = 3_600_000 }));

        static bool Reports(SingletonTask task, string node) => task.Status.OtherMembersProblems.Any(
            problem => problem.StartsWith($"{node}: ", StringComparison.Ordinal)
                && problem.EndsWith("Last error: No disk.", StringComparison.Ordinal));
    }

    private string? Last()
    {
        lock (_gate) return _runs.Count > 0 ? _runs[^1].Node : null;
    }

    private async Task RunAsync(string node, SingletonContext run)
    {
        lock (_gate)
        {
            _runs.Add((node, run.FencingToken));
            _most = Math.Max(_most, ++_running);
        }
        await Task.WhenAny(Task.Delay(Timeout.Infinite, run.Cancellation));
        lock (_gate) _running--;
    }
}
