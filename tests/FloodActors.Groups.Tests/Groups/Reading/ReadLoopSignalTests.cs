using Akka.Actor;

namespace FloodActors.Groups.Tests;

public sealed class ReadLoopSignalTests : IAsyncLifetime
{
    private const int Never = int.MaxValue;

    private readonly ActorSystem _system = ActorSystem.Create("signal");

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _system.Terminate();

    [Fact]
    public async Task No_signal_is_lost_however_it_races_with_the_wait()
    {
        using var signal = new ReadLoopSignal(_system.Dispatchers.DefaultGlobalDispatcher);
        for (var i = 0; i < 2_000; i++)
        {
            if (i % 3 == 0) signal.Set();
            else ThreadPool.QueueUserWorkItem(_ => signal.Set());
            await signal.WaitAsync(Never).AsTask().WaitAsync(Eventually.DefaultTimeout);
        }

        var last = signal.WaitAsync(Never).AsTask();
        Assert.False(last.IsCompleted);
    }

    [Fact]
    public async Task Interval_ends_a_wait()
    {
        using var signal = new ReadLoopSignal(_system.Dispatchers.DefaultGlobalDispatcher);

        var wait = signal.WaitAsync(intervalMs: 1).AsTask();

        await Eventually.Holds(() => wait.IsCompletedSuccessfully, "the interval has ended the wait");
    }

    [Fact]
    public async Task Disposal_ends_a_wait()
    {
        var signal = new ReadLoopSignal(_system.Dispatchers.DefaultGlobalDispatcher);
        var wait = signal.WaitAsync(Never).AsTask();

        signal.Dispose();

        await Eventually.Holds(() => wait.IsCompletedSuccessfully, "the disposal has ended the wait");
    }
}
