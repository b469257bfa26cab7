using Akka.Actor;
using Akka.Dispatch;
using Akka.Event;
using FloodActors.Actors;

namespace FloodActors.Tests.Actors;

public sealed class DeadlineSchedulerTests
{
    private readonly TimerHeap _timers;
    private readonly List<int> _runs = [];
    private int _nowMs;

    public DeadlineSchedulerTests() => _timers = new TimerHeap(() => Ms(_nowMs), Ms(10), NoLogger.Instance);

    [Fact]
    public void Timers_run_in_the_order_of_their_deadlines_then_of_adding_and_never_early()
    {
        foreach (var i in Enumerable.Range(1, 20)) _timers.Add(Ms(25), null, () => _runs.Add(i), null);
        _timers.Add(Ms(15), null, () => _runs.Add(0), null);
        _timers.Add(TimeSpan.MaxValue, null, () => _runs.Add(-1), null);
        RunAt(24);
        Assert.Equal([0], _runs);
        RunAt(30, int.MaxValue);
        Assert.Equal(Enumerable.Range(0, 21), _runs);
    }

    [Fact]
    public void Repeated_timer_keeps_its_rate_after_a_late_run_and_skips_the_runs_of_a_long_pause()
    {
        _timers.Add(Ms(50), Ms(50), () => _runs.Add(_nowMs), null);
        RunAt(40, 70, 90, 100, 1000, 1010, 1050);
        Assert.Equal([70, 100, 1000, 1050], _runs);
    }

    [Fact]
    public void Cancelled_timers_neither_run_nor_accumulate()
    {
        _timers.Add(Ms(50), null, () => _runs.Add(1), null);
        for (var i = 0; i < 10_000; i++) _timers.Add(Ms(50), null, () => _runs.Add(0), Cancelable.CreateCanceled());
        Assert.InRange(_timers.Count, 1, 1024);
        RunAt(50);
        Assert.Equal([1], _runs);
    }

    [Fact]
    public async Task Actor_that_blocks_a_housekeeping_thread_stops_neither_the_timers_nor_other_actors()
    {
        var timers = new TimerHeap(() => Ms(Environment.TickCount64), Ms(10), NoLogger.Instance);
        var executor = new LifoSlotActorExecutor("test", mayBlock: false);
        var (release, runs) = (new TaskCompletionSource(), 0);
        timers.Add(Ms(0), null, () =>
        {
            Wake(() =>
            {
                // The repeated timer starts only if the starvation check frees the actor that is woken here.
                Wake(() => timers.Add(Ms(0), Ms(10), () => Wake(() => Interlocked.Increment(ref runs)), null));
                release.Task.Wait();
            });
        }, null);
        new HousekeepingThreads(timers).Start();
        try
        {
            await Eventually.Holds(() => Volatile.Read(ref runs) > 3, "the other actors run");
        }
        finally
        {
            release.SetResult();
            timers.Close();
        }

        void Wake(Action actor) => executor.Execute(new ActionRunnable(actor));
    }

    private static TimeSpan Ms(long milliseconds) => TimeSpan.FromMilliseconds(milliseconds);

    private void RunAt(params int[] timesMs)
    {
        foreach (var time in timesMs)
        {
            _nowMs = time;
            _timers.RunDue();
        }
    }
}
