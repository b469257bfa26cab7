using FloodActors.Queries;

namespace FloodActors.Groups.Tests;

public sealed class ResponderCallQueueTests
{
    private readonly Queue<IThreadPoolWorkItem> _pool = [];

    [Fact]
    public void Short_calls_share_their_waits_for_the_thread_pool()
    {
        var (queue, calls, waits) = (new ResponderCallQueue(_pool.Enqueue), 0, 0);
        for (var i = 0; i < 1000; i++) queue.OnCompleted(() => calls++);

        for (; _pool.TryDequeue(out var item); waits++) item.Execute();

        Assert.Equal(1000, calls);
        Assert.InRange(waits, 1, 100);
    }

    [Fact]
    public void Long_call_leaves_one_work_item_for_other_threads_and_then_returns_its_thread()
    {
        var queue = new ResponderCallQueue(_pool.Enqueue);
        List<int> queuedDuringCalls = [];
        for (var i = 0; i < 10; i++)
            queue.OnCompleted(() =>
            {
                queuedDuringCalls.Add(_pool.Count);
                Thread.Sleep(2 * ResponderCallQueue.TimeSlice);
            });

        _pool.Dequeue().Execute();

        Assert.Equal([1], queuedDuringCalls);
    }
}
