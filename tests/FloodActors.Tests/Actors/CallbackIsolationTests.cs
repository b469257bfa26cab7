using System.Diagnostics;

namespace FloodActors.Tests.Actors;

/// <summary>A handler call is independent of earlier calls, and of the code that subscribed or appended.</summary>
public sealed class CallbackIsolationTests : IAsyncLifetime
{
    private static readonly AsyncLocal<string?> Tenant = new();

    private readonly LocalOnlyActorSystem _local = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _local.DisposeAsync().AsTask();

    [Fact]
    public async Task DisposeAsync_from_a_task_started_by_an_earlier_callback_waits_for_the_running_callback()
    {
        var topic = Flood.Get(_local.System).Topic<string>("jobs");
        var (secondRuns, secondMayEnd) = (NewSignal(), NewSignal());
        var disposal = new TaskCompletionSource<Task>(TaskCreationOptions.RunContinuationsAsynchronously);
        IAsyncDisposable subscription = null!;
        subscription = await topic.SubscribeAsync(message =>
        {
            if (message.Value == "first")
            {
                _ = secondRuns.Task.ContinueWith(
                    _ => disposal.SetResult(subscription.DisposeAsync().AsTask()), TaskScheduler.Default);
                return Task.CompletedTask;
            }
            secondRuns.SetResult();
            return secondMayEnd.Task;
        });
        await topic.AppendAsync("first");
        await topic.AppendAsync("second");

        var disposed = await disposal.Task.Soon();
        var returnedEarly = disposed.IsCompleted;
        secondMayEnd.SetResult();
        Assert.False(returnedEarly);
        await disposed.Soon();
    }

    [Theory, InlineData("flood.listener-dispatcher"), InlineData("pinned"), InlineData("tasks")]
    public async Task Handler_does_not_inherit_the_subscribing_callers_AsyncLocal_or_Activity(string dispatcher)
    {
        await using var local = new LocalOnlyActorSystem(
            """
            pinned { type = PinnedDispatcher, executor = thread-pool-executor }
            tasks { type = TaskDispatcher, executor = task-executor }
            """);
        Tenant.Value = "the request that subscribed";
        using var request = new Activity("request").Start();
        var topic = Flood.Start(local.System, configure: s => s with { ListenerDispatcher = dispatcher })
            .Topic<string>("jobs");
        var seen = new TaskCompletionSource<(string?, Activity?)>(TaskCreationOptions.RunContinuationsAsynchronously);
        await topic.OnEachAsync(_ => seen.SetResult((Tenant.Value, Activity.Current)));
        await topic.AppendAsync("job");
        Assert.Equal((null, null), await seen.Task.Soon());
    }

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}
