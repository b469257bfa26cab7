using FloodActors.Actors;

namespace FloodActors.Tests.Actors;

/// <summary>Tests when durable appends wake the node. A queue takes the place of the thread pool.</summary>
public sealed class DurableAppendBatcherTests
{
    private static readonly Appended Result = new(default, IsNew: true);

    private readonly Queue<IThreadPoolWorkItem> _pool = [];
    private readonly DurableAppendBatcher _batcher;
    private int _wakes;

    public DurableAppendBatcherTests() => _batcher = new DurableAppendBatcher("test", () => _wakes++, _pool.Enqueue);

    [Fact]
    public void Lone_append_wakes_the_node_at_once()
    {
        _batcher.RequestWake();

        Assert.Equal(1, _wakes);
    }

    [Theory]
    [InlineData(10, 10)]
    [InlineData(DurableAppendBatcher.MaxBatch + 10, 10)]
    [InlineData(3 * DurableAppendBatcher.MaxBatch, DurableAppendBatcher.MaxBatch)]
    public void Wake_up_waits_for_at_most_one_batch_of_callers_to_resume(int completed, int resumedBeforeWake)
    {
        for (var i = 0; i < completed; i++) _batcher.CreateCompletion().Complete(Result);

        _batcher.RequestWake();
        while (_wakes == 0) _pool.Dequeue().Execute();

        Assert.Equal(resumedBeforeWake, completed - _pool.Count);
    }

    [Fact]
    public async Task Wake_up_does_not_wait_for_the_continuation_of_a_caller()
    {
        var completion = _batcher.CreateCompletion();
        var wakesSeenByCaller = completion.Task.ContinueWith(
            _ => _wakes, CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        completion.Complete(Result);

        _batcher.RequestWake();
        _pool.Dequeue().Execute();

        Assert.Equal(1, await wakesSeenByCaller);
    }

    [Fact]
    public async Task Aborted_append_throws_and_does_not_hold_back_the_wake_up()
    {
        var completion = _batcher.CreateCompletion();
        completion.Abort("The node has failed.");

        _batcher.RequestWake();
        _pool.Dequeue().Execute();

        var error = await Assert.ThrowsAsync<ObjectDisposedException>(() => completion.Task);
        Assert.StartsWith("The node has failed.", error.Message, StringComparison.Ordinal);
        Assert.Equal(1, _wakes);
    }
}
