using System.Collections.Concurrent;
using System.Text;
using Akka.Actor;
using Akka.Event;
using FloodActors.Groups.Ledger;
using FloodActors.Groups.Records;
using FloodActors.Storage;

namespace FloodActors.Groups.Tests;

/// <summary>Tests that the members of one node share the log and the threads without affecting each other.</summary>
public sealed class SharedReadingTests : InFolder
{
    private readonly ConcurrentQueue<(string Group, int Number)> _handled = new();

    [Theory]
    [InlineData("""{"name":"a/\u00e9","member":1}""", "a/é")]
    [InlineData("""{"view":{"name":"inner"},"name":"a/b"}""", "a/b")]
    [InlineData("""{"name":1}""", null)]
    [InlineData("""{"name":"\ud800"}""", null)]
    [InlineData("""["name","a/b"]""", null)]
    [InlineData("", null)]
    public void Record_is_routed_by_its_top_level_name(string json, string? name) =>
        Assert.Equal(name, ConsumerGroupKeyFormat.GroupIdIn(Encoding.UTF8.GetBytes(json)));

    [Fact]
    public async Task Resuming_member_and_new_member_each_get_their_own_jobs_from_one_pass()
    {
        await using var node = new DurableNode("one", Folder).Start();
        await using (await JoinAsync(node, "old"))
        {
            await PublishAsync(node, 0, 50);
            await Eventually.Holds(() => _handled.Count == 50, "the first jobs are handled");
        }
        await PublishAsync(node, 50, 50);

        var members = await Task.WhenAll(JoinAsync(node, "old"), JoinAsync(node, "new"));
        await Eventually.Holds(() => _handled.Count >= 200, "both groups have handled all jobs");
        await Task.WhenAll(members.Select(member => member.StopAsync(CancellationToken.None)));

        Assert.All(
            _handled.GroupBy(one => one.Group, one => one.Number),
            numbers => Assert.Equal(Enumerable.Range(0, 100), numbers));
        // The messages of the other topic would leave a gap after each job.
        var others = await node.Flood.ReadAsync(new FloodRange()).Where(one => one.Topic == "other").ToListAsync();
        Assert.All(
            await NonMemberGroupSnapshot.LoadAsync(node.Flood, keyHash: null),
            group => Assert.Equal(100, others.Count(one => group.Finished.Contains(one.SequenceId()))));
    }

    [Fact]
    public async Task Pass_continues_without_a_blocked_member_and_logs_its_progress()
    {
        await using var node = new DurableNode("one", Folder).Start();
        using var log = Inbox.Create(node.System);
        using var mayContinue = new ManualResetEventSlim();
        node.System.EventStream.SetLogLevel(LogLevel.InfoLevel);
        node.System.EventStream.Subscribe(log.Receiver, typeof(Info));
        await PublishAsync(node, 0, 10);
        var (reader, jobs) = (new SharedLogReader(node.Flood) { ProgressInterval = TimeSpan.Zero }, 0);

        var blocked = ReadAsync("blocked", _ => mayContinue.Wait(Eventually.DefaultTimeout));
        // On a busy machine, the pass can drop this member too.
        while (!await ReadAsync("quick", page => jobs += page.Messages.Count)) jobs = 0;

        Assert.Equal((10, false), (jobs, blocked.IsCompleted));
        mayContinue.Set();
        await blocked;
        string text;
        do text = $"{((Info)await log.ReceiveAsync(Eventually.DefaultTimeout)).Message}";
        while (!text.Contains("have passed 20 of 20 messages", StringComparison.Ordinal));

        Task<bool> ReadAsync(string group, Action<LogTailBatch> receive) => reader.ReadAsync(
            new(new GroupDefinition("orders", group, "", []), 0, 20, receive, CancellationToken.None), isUrgent: false);
    }

    [Fact]
    public async Task Blocked_groups_delay_neither_the_calls_nor_the_timeouts_of_another_group()
    {
        using var mayContinue = new ManualResetEventSlim();
        var (blocked, timedOut) = (0, new TaskCompletionSource());
        await using var node = new DurableNode("one", Folder).Start();
        var other = node.Flood.Topic<int>("other");
        await Task.WhenAll(
            node.Orders.ConsumeAsync("handler", _ => Task.FromResult(Block())),
            node.Orders.ConsumeAsync("key", _ => Task.CompletedTask, new() { OrderingKey = _ => $"{Block()}" }),
            other.ConsumeAsync("free", WaitForTimeout, new() { HandlerTimeout = TimeSpan.FromMilliseconds(100) }));
        await node.Orders.PublishAsync(new Order(1, ""));
        await Eventually.Holds(() => blocked == 2, "a handler and an ordering key function block");

        await other.PublishAsync(1);

        await timedOut.Task.WaitAsync(Eventually.DefaultTimeout / 2);
        mayContinue.Set();

        bool Block() => Interlocked.Increment(ref blocked) > 2 || mayContinue.Wait(Eventually.DefaultTimeout);

        Task WaitForTimeout(MessageContext<int> job) =>
            Task.FromResult(job.Cancellation.WaitHandle.WaitOne() && timedOut.TrySetResult());
    }

    [Fact]
    public async Task Group_without_members_counts_a_backlog_of_several_batches()
    {
        await using var node = new DurableNode("one", Folder).Start();
        await (await JoinAsync(node, "idle")).DisposeAsync();

        for (var number = 0; number < 31_000; number++) await node.Orders.PublishAsync(new Order(number, ""));

        Assert.Equal(31_000, Assert.Single(await node.Flood.GetGroupsAsync()).Lag);
    }

    private static async Task PublishAsync(DurableNode node, int first, int count)
    {
        foreach (var number in Enumerable.Range(first, count))
        {
            await node.Orders.PublishAsync(new Order(number, ""));
            await node.Flood.Topic<int>("other").PublishAsync(number);
        }
    }

    private Task<GroupConsumer> JoinAsync(DurableNode node, string group) => node.Orders.ConsumeAsync(
        group, order => Task.Run(() => _handled.Enqueue((group, order.Value.Number))),
        new() { OrderingKey = order => order.Customer });
}
