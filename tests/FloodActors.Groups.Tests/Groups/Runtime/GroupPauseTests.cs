using System.Collections.Concurrent;
using FloodActors.Groups.Records;

namespace FloodActors.Groups.Tests;

/// <summary>Pauses a group from a node without a member. The group has handled order 0.</summary>
[Trait("Tier", "Integration")]
public sealed class GroupPauseTests : InFolder, IAsyncLifetime
{
    private readonly ConcurrentQueue<int> _calls = new();
    private DurableNode _producer = null!;
    private DurableNode _worker = null!;
    private GroupConsumer _consumer = null!;

    public async Task InitializeAsync()
    {
        _producer = new DurableNode("producer", Folder).Start();
        await StartWorkerAsync("worker");
        await PublishAsync(0);
        await WhenStatusAsync(status => status is { Handled: 1, Lag: 0, OldestWaitingSince: null });
    }

    public async Task DisposeAsync()
    {
        await _worker.DisposeAsync();
        await _producer.DisposeAsync();
    }

    [Fact]
    public async Task Pause_survives_the_restart_of_all_nodes_and_reaches_a_member_with_an_empty_store()
    {
        var result = await _producer.Flood.PauseGroupAsync("billing");
        var paused = Assert.Single(result.Groups);
        Assert.True(paused is { State: GroupState.PausedByOperator, Pause.Until: null });
        Assert.Equal(paused.Pause, _consumer.Status.Pause);
        Assert.Empty(result.UnconfirmedMembers);
        await _consumer.DisposeAsync();
        await _worker.Abort();
        await _producer.Abort();
        _producer.Start();
        await PublishAsync(1);
        await WhenStatusAsync(status => status is
            { State: GroupState.NoMembers, Pause: not null, Lag: 1, OldestWaitingSince: not null });

        await StartWorkerAsync("replacement");

        Assert.Equal(paused.Pause, _consumer.Status.Pause);
        await WhenStatusAsync(status => status is
            { Members: [{ Partitions: 256 }], Lag: 1, OldestWaitingSince: not null, IsHealthy: true });
        Assert.Equal([0], _calls);
        Assert.Null(Assert.Single((await _worker.Flood.ResumeGroupAsync("billing")).Groups).Pause);
        await PublishAsync(-1);
        await WhenStatusAsync(status => status is { State: GroupState.Active, Handled: 1, Failed: 1 });
    }

    [Fact]
    public async Task Pausing_again_replaces_the_end_and_the_pause_then_expires()
    {
        await using var tool = new DurableNode("tool", Folder, _producer)
        {
            Configure = settings => settings with { StorePath = "" },
        }.Start();
        var first = (await tool.Flood.PauseGroupAsync("billing")).Groups[0].Pause!;
        Assert.Equal(first, _consumer.Status.Pause);
        await PublishAsync(1);

        var second = (await tool.Flood.PauseGroupAsync("billing", TimeSpan.FromDays(1))).Groups[0].Pause!;
        Assert.Equal(first.Since, second.Since);
        Assert.InRange(second.Until!.Value.AddDays(-1), first.Since, DateTimeOffset.UtcNow);
        await _producer.Flood.PauseGroupAsync("billing", TimeSpan.FromMilliseconds(1));

        await WhenStatusAsync(status => status is { Pause: null, Handled: 2 });
    }

    [Fact]
    public async Task Singleton_task_is_cancelled_and_can_be_resumed_without_members()
    {
        var rounds = new ConcurrentQueue<CancellationToken>();
        var task = await _worker.Flood.RunSingletonAsync("billing", RunAsync);
        await Eventually.Holds(() => rounds.Count == 1, "the task runs");

        await _worker.Flood.PauseGroupAsync("billing", topic: "");

        await Eventually.Holds(() => task.Status.InFlight == 0, "the round has ended");
        Assert.True(Assert.Single(rounds).IsCancellationRequested);
        Assert.Null(_consumer.Status.Pause);
        await task.DisposeAsync();
        Assert.Equal(2, (await _worker.Flood.ResumeGroupAsync("billing")).Groups.Count);
        await using var again = await _worker.Flood.RunSingletonAsync("billing", RunAsync);
        await Eventually.Holds(() => rounds.Count == 2, "the task runs again");

        Task RunAsync(SingletonContext run)
        {
            rounds.Enqueue(run.Cancellation);
            return Task.Delay(Timeout.Infinite, run.Cancellation);
        }
    }

    [Fact]
    public async Task Round_is_cancelled_before_its_member_confirms_the_pause()
    {
        var rounds = new ConcurrentQueue<CancellationToken>();
        await using var task = await _worker.Flood.RunSingletonAsync("report", run =>
        {
            // This callback needs the member's lock, so the member must not wait for it.
            run.Cancellation.Register(() => FindRunner().Enter(null));
            rounds.Enqueue(run.Cancellation);
            return Task.Delay(Timeout.Infinite, run.Cancellation);
        });
        var runner = FindRunner();

        // The token fires on another thread, which can win the race by chance.
        for (var count = 1; count <= 5; count++)
        {
            await Eventually.Holds(() => rounds.Count == count, "a round runs");
            var token = rounds.Last();
            runner.Enter(member => member.OnPause(GroupPause.Of(new PauseDto(DateTimeOffset.UtcNow, null))));
            Assert.True(token.IsCancellationRequested);
            runner.Enter(member => member.OnPause(null));
        }

        GroupRunner FindRunner() => _worker.Flood.Services.Members.Find(GroupDefinition.IdOf(null, "report"))!;
    }

    [Fact]
    public async Task Result_names_unreachable_members()
    {
        var checkpoint = new CheckpointDto(
            8, "crashed", new MessageIdRangeSet().Encode(), (int)GroupState.Active, 0, 0, 0, 0, [], []);
        await GroupValueDto.TopicOf(_producer.Flood).AppendAsync(
            new GroupValueDto("billing") { Topic = "orders", Checkpoint = checkpoint },
            ConsumerGroupKeyFormat.Checkpoint(ConsumerGroupKeyFormat.Hash("orders", "billing"), 8)).OrThrow();

        var result = await _producer.Flood.PauseGroupAsync("billing");

        Assert.Equal(["crashed"], result.UnconfirmedMembers);
    }

    [Fact]
    public async Task Bad_arguments_are_refused_and_deleting_the_group_ends_its_pause()
    {
        var flood = _worker.Flood;
        var error = await Assert.ThrowsAsync<KeyNotFoundException>(() => flood.PauseGroupAsync("biling"));
        Assert.Contains("'billing' (orders)", error.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<KeyNotFoundException>(() => flood.PauseGroupAsync("billing", topic: "refunds"));
        foreach (var duration in new[] { TimeSpan.Zero, TimeSpan.MaxValue })
            await Assert.ThrowsAsync<ArgumentOutOfRangeException>(() => flood.PauseGroupAsync("billing", duration));
        await flood.PauseGroupAsync("billing");
        await _consumer.DisposeAsync();

        Assert.True(await flood.DeleteGroupAsync("orders", "billing"));

        await Assert.ThrowsAsync<KeyNotFoundException>(() => flood.ResumeGroupAsync("billing"));
    }

    private async Task StartWorkerAsync(string name)
    {
        _worker = new DurableNode(name, Folder, _producer).Start();
        _consumer = await _worker.Orders.ConsumeAsync("billing", order =>
        {
            _calls.Enqueue(order.Value.Number);
            return order.Value.Number < 0 ? throw new DeadLetterException("The order is invalid.") : Task.CompletedTask;
        });
    }

    private async Task PublishAsync(int number) => await _producer.Orders.PublishAsync(new Order(number, "Ann"));

    private Task WhenStatusAsync(Func<GroupStatus, bool> holds) => Eventually.HoldsAsync(
        async () => await _producer.Flood.GetGroupsAsync() is [var status] && holds(status),
        "the producer shows the expected status");
}
