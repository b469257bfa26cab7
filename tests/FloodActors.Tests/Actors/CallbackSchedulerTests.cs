using Akka.Dispatch;
using FloodActors.Actors;
using FloodActors.Subscriptions;

namespace FloodActors.Tests.Actors;

public sealed class CallbackSchedulerTests
{
    private readonly CallbackScheduler _scheduler = new(dispatcher: null!);

    [Fact]
    public void One_slow_run_moves_only_the_next_run()
    {
        _scheduler.OnRun(0, 200);
        Assert.True(_scheduler.IsIsolatedAt(1000));
        _scheduler.OnRun(1000, 1000);
        Assert.False(_scheduler.IsIsolatedAt(1001));
    }

    [Fact]
    public void Handler_that_blocks_now_and_then_stays_on_a_dedicated_thread_until_it_has_stopped_blocking()
    {
        for (var start = 0; start <= 1000; start += 1000)
        {
            _scheduler.OnRun(start, start + 200);
            _scheduler.OnRun(start + 500, start + 500);
        }
        Assert.True(_scheduler.IsIsolatedAt(30_000));
        Assert.False(_scheduler.IsIsolatedAt(60_000));
    }

    [Fact]
    public async Task Work_on_dedicated_threads_never_waits_for_other_work()
    {
        // Each round needs the idle threads of the previous round, and one more.
        for (var count = 1; count <= 8; count++)
        {
            using var barrier = new Barrier(count);
            var runs = Enumerable.Range(0, count)
                .Select(_ => new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously))
                .ToList();
            Assert.All(runs, run => Assert.True(DedicatedThreads.TryRun(
                new ActionRunnable(() => run.SetResult(barrier.SignalAndWait(Eventually.DefaultTimeout))))));
            Assert.DoesNotContain(false, await Task.WhenAll(runs.Select(run => run.Task)).Soon());
        }
    }
}
