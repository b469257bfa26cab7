using System.Collections.Concurrent;
using Akka.Configuration;
using Akka.Dispatch;
using FloodActors.Actors;

namespace FloodActors.Tests.Actors;

/// <summary>These tests run alone, because every node in the process uses the executor's starvation monitor.</summary>
[CollectionDefinition(nameof(StarvationMonitorTestCollection), DisableParallelization = true)]
public sealed class StarvationMonitorTestCollection;

[Collection(nameof(StarvationMonitorTestCollection))]
public sealed class LifoSlotActorExecutorTests : IDisposable
{
    private readonly LifoSlotActorExecutor _node = new("node", mayBlock: false);
    private readonly LifoSlotActorExecutor _listeners = new("listeners", mayBlock: true);
    private readonly StarvationMonitorPause _monitorPause = new();

    public void Dispose() => _monitorPause.Dispose();

    [Fact]
    public async Task Most_recently_scheduled_work_runs_next_on_the_same_thread()
    {
        var first = 0;
        var second = 0;
        await Threads(done => _node.Execute(new DelegateRunnable(() =>
        {
            _monitorPause.Begin();
            first = Environment.CurrentManagedThreadId;
            _node.Execute(new DelegateRunnable(() =>
            {
                _monitorPause.End();
                second = Environment.CurrentManagedThreadId;
                done();
            }));
        })), 1);
        Assert.NotEqual(0, first);
        Assert.Equal(first, second);
    }

    [Fact]
    public async Task Work_items_that_overflow_to_the_thread_pool_all_run()
    {
        // Each item schedules two more. That pushes items to the thread pool, and exceeds the number of items that one
        // thread may run in a row.
        await Threads(done => _node.Execute(new DelegateRunnable(() => Spread(done, 6))), 64);

        void Spread(Action done, int depth)
        {
            if (depth == 0)
            {
                done();
                return;
            }
            for (var i = 0; i < 2; i++) _node.Execute(new DelegateRunnable(() => Spread(done, depth - 1)));
        }
    }

    [Fact]
    public async Task Two_work_items_scheduled_by_a_running_item_both_run_on_its_thread()
    {
        // In production, a received frame wakes two link actors, and both should run without a thread switch.
        var order = new List<(string Name, int Thread)>();
        var first = 0;
        await Threads(
            done => _node.Execute(new DelegateRunnable(() =>
            {
                _monitorPause.Begin();
                first = Environment.CurrentManagedThreadId;
                _node.Execute(new DelegateRunnable(() => Note("in", done)));
                _node.Execute(new DelegateRunnable(() => Note("out", done)));
            })),
            2);
        Assert.Equal([("out", first), ("in", first)], order);

        void Note(string name, Action done)
        {
            order.Add((name, Environment.CurrentManagedThreadId));
            if (order.Count == 2) _monitorPause.End();
            done();
        }
    }

    [Fact]
    public async Task Chain_of_work_items_completes_when_longer_than_one_thread_may_run_in_a_row()
    {
        await Threads(done => Step(done, 200), 1);

        void Step(Action done, int left)
        {
            if (left == 0) done();
            else _node.Execute(new DelegateRunnable(() => Step(done, left - 1)));
        }
    }

    [Fact]
    public async Task Work_items_scheduled_inside_WakeAsBatch_run_afterwards_on_one_thread()
    {
        var threads = new ConcurrentBag<int>();
        await Threads(
            done => LifoSlotActorExecutor.WakeAsBatch(() =>
            {
                for (var i = 0; i < 3; i++)
                {
                    _node.Execute(new DelegateRunnable(() =>
                    {
                        threads.Add(Environment.CurrentManagedThreadId);
                        done();
                    }));
                }
                Assert.Empty(threads);
            }),
            3);
        Assert.Single(threads.Distinct());
    }

    [Fact]
    public async Task Blocking_work_runs_last_and_does_not_delay_other_work()
    {
        using var release = new ManualResetEventSlim();
        var order = new List<string>();
        var listenerFinished = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await Threads(
            done => _node.Execute(new DelegateRunnable(() =>
            {
                _monitorPause.Begin();
                _listeners.Execute(new DelegateRunnable(() =>
                {
                    _monitorPause.End();
                    order.Add("listener");
                    // The node's work must run while this listener blocks.
                    _node.Execute(new DelegateRunnable(release.Set));
                    Assert.True(release.Wait(Eventually.DefaultTimeout));
                    listenerFinished.SetResult();
                    done();
                }));
                _node.Execute(new DelegateRunnable(() => order.Add("node")));
            })),
            1);
        await listenerFinished.Task;
        Assert.Equal(["node", "listener"], order);
    }

    [Fact]
    public async Task Queued_work_items_still_run_after_a_work_item_throws()
    {
        var thrown = new List<Exception>();
        await Threads(
            done =>
            {
                // Use a dedicated thread, because on a pool thread the exception would terminate the process.
                var turn = new Thread(() =>
                {
                    try
                    {
                        LifoSlotActorExecutor.RunHere(new DelegateRunnable(() =>
                        {
                            _node.Execute(new DelegateRunnable(done));
                            _listeners.Execute(new DelegateRunnable(done));
                            throw new InvalidOperationException("an actor system's last breath");
                        }));
                    }
                    catch (InvalidOperationException e)
                    {
                        thrown.Add(e);
                    }
                });
                turn.Start();
                turn.Join();
            },
            2);
        Assert.Single(thrown);
    }

    [Fact]
    public async Task Work_queued_behind_a_blocked_thread_is_moved_to_the_pool()
    {
        // Repeat, because the starvation timer stops when nothing is queued and must be restarted each time.
        for (var i = 0; i < 3; i++)
        {
            using var all = new CountdownEvent(3);
            await Threads(
                done => _node.Execute(new DelegateRunnable(() =>
                {
                    _node.Execute(new DelegateRunnable(() => all.Signal()));
                    _node.Execute(new DelegateRunnable(() => all.Signal()));
                    _listeners.Execute(new DelegateRunnable(() => all.Signal()));
                    if (all.Wait(Eventually.DefaultTimeout)) done();
                })),
                1);
        }
    }

    [Fact]
    public async Task Timer_that_checks_for_blocked_threads_stops_when_no_work_is_queued()
    {
        using var waiting = new ManualResetEventSlim();
        await Threads(
            done => _node.Execute(new DelegateRunnable(() =>
            {
                _node.Execute(new DelegateRunnable(waiting.Set));
                if (waiting.Wait(Eventually.DefaultTimeout)) done();
            })),
            1);
        Assert.True(SpinWait.SpinUntil(() => !LifoSlotActorExecutor.IsCheckScheduled, Eventually.DefaultTimeout));
    }

    [Fact]
    public void Configurator_creates_the_executor_from_HOCON()
    {
        var made = new HandOverExecutorConfigurator(ConfigurationFactory.ParseString("may-block = on"), null!)
            .Produce("x");
        Assert.Equal("x", Assert.IsType<LifoSlotActorExecutor>(made).Id);
    }

    /// <summary>
    /// Waits until <c>done</c> has been called the given number of times. Returns the ids of the calling threads.
    /// </summary>
    private static async Task<HashSet<int>> Threads(Action<Action> start, int times)
    {
        var all = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var threads = new HashSet<int>();
        var count = 0;
        start(() =>
        {
            lock (threads) threads.Add(Environment.CurrentManagedThreadId);
            if (Interlocked.Increment(ref count) == times) all.SetResult();
        });
        await all.Task.Soon();
        return threads;
    }

    private sealed class DelegateRunnable(Action action) : IRunnable
    {
        void IRunnable.Run() => action();

        public void Execute() => action();
    }
}
