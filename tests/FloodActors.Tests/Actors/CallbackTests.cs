using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using Akka.Event;
using FloodActors.Subscriptions;

namespace FloodActors.Tests.Actors;

/// <summary>
/// Callback threading, asynchronous callbacks, and the warnings about messages that are not delivered.
/// </summary>
public sealed class CallbackTests
{
    private static readonly AsyncLocal<string?> Tenant = new();

    /// <summary>
    /// One thread runs many callbacks in turn, so a culture, <c>AsyncLocal</c> or <c>Activity</c> set by one callback
    /// could leak into the next.
    /// </summary>
    [Fact]
    public async Task Ambient_state_set_by_a_callback_does_not_leak_into_the_next_call()
    {
        await using var local = new LocalOnlyActorSystem();
        using var all = new ManualResetEventSlim();
        var seen = new ConcurrentQueue<string>();
        var flood = Flood.Start(
            local.System,
            new FloodCallbacks
            {
                OnChange = _ =>
                {
                    all.Wait(); // so that the remaining messages arrive in one batch
                    RecordAndSetAmbientState(seen);
                },
            });
        for (var i = 0; i < 10; i++) await flood.AppendAsync($"m{i}");
        all.Set();
        await Eventually.Holds(() => seen.Count == 10, "the callback has run for each message");
        Assert.Equal([CleanState], seen.Distinct());
    }

    [Fact]
    public async Task Ambient_state_set_by_a_validator_does_not_leak_into_the_next_call()
    {
        await using var local = new LocalOnlyActorSystem();
        var careless = new AmbientStateSettingValidator();
        var flood = Flood.Start(local.System, configure: settings => settings with { Validator = careless });
        await Task.WhenAll(Enumerable.Range(0, 100).Select(i => flood.AppendAsync($"m{i}")));
        Assert.Equal([CleanState], careless.Seen.Distinct());
    }

    /// <summary>The pool injects threads slowly, so blocked pool threads would delay the whole process.</summary>
    [Fact]
    public async Task Blocking_callback_runs_on_a_dedicated_thread_after_its_first_call()
    {
        await using var local = new LocalOnlyActorSystem();
        var isOnPool = new ConcurrentQueue<bool>();
        var flood = Flood.Start(
            local.System,
            new FloodCallbacks
            {
                OnChange = _ =>
                {
                    // Being slow is the input under test. The runner reads this clock too, so load has no effect.
                    var slowFrom = CallbackScheduler.Now + CallbackScheduler.BlockingThresholdMs;
                    SpinWait.SpinUntil(() => CallbackScheduler.Now >= slowFrom);
                    isOnPool.Enqueue(Thread.CurrentThread.IsThreadPoolThread);
                },
            });
        for (var i = 1; i <= 3; i++)
        {
            await flood.AppendAsync($"m{i}");
            await Eventually.Holds(() => isOnPool.Count == i, "the callback has run");
        }
        Assert.Equal([true, false, false], isOnPool);
    }

    private const string CleanState = "\u00a4, tenant '', activity ''";

    private static void RecordAndSetAmbientState(ConcurrentQueue<string> seen)
    {
        var culture = (CultureInfo)CultureInfo.CurrentCulture.Clone();
        var symbol = culture.NumberFormat.CurrencySymbol;
        seen.Enqueue($"{symbol}, tenant '{Tenant.Value}', activity '{Activity.Current?.DisplayName}'");
        culture.NumberFormat.CurrencySymbol = "EUR";
        CultureInfo.CurrentCulture = culture;
        Tenant.Value = "somebody";
        new Activity("never stopped").Start();
    }

    private sealed class AmbientStateSettingValidator : IFloodValidator
    {
        public ConcurrentQueue<string> Seen { get; } = [];

        public FloodVerdict Check(in FloodCandidate candidate)
        {
            RecordAndSetAmbientState(Seen);
            return FloodVerdict.Accept;
        }
    }

    [Fact]
    public async Task Async_callbacks_are_awaited_one_after_the_other()
    {
        await using var local = new LocalOnlyActorSystem();
        var (steps, gates) = (new ConcurrentQueue<string>(), new ConcurrentDictionary<string, TaskCompletionSource>());
        var flood = Flood.Start(local.System, new FloodCallbacks
        {
            OnEventAsync = async floodEvent =>
            {
                if (floodEvent is not MessageAppended { Message: var message }) return;
                steps.Enqueue($"{message.AsText()} begins");
                await Gate(message.AsText()).Task;
                steps.Enqueue($"{message.AsText()} ends");
            },
        });
        await flood.AppendAsync("a");
        await flood.AppendAsync("b");
        await Eventually.Holds(() => steps.Contains("a begins"), "the first callback has started");
        // The callback for "b" is now free to finish, but it must not start before the callback for "a" ends.
        Gate("b").SetResult();
        await flood.StatsAsync();
        Assert.Equal(["a begins"], steps);
        Gate("a").SetResult();
        await Eventually.Holds(() => steps.Count == 4, "both callbacks have finished");
        Assert.Equal(["a begins", "a ends", "b begins", "b ends"], steps);

        TaskCompletionSource Gate(string text) => gates.GetOrAdd(text, _ => new TaskCompletionSource());
    }

    [Fact]
    public async Task Async_topic_handler_is_awaited_and_its_exceptions_are_counted()
    {
        await using var local = new LocalOnlyActorSystem("akka.loglevel = OFF");
        var flood = Flood.Start(local.System);
        var prices = flood.Topic("prices", FloodCodec.Text);
        var (steps, gate) = (new ConcurrentQueue<string>(), new TaskCompletionSource());
        await using var listening = await prices.SubscribeAsync(async message =>
        {
            steps.Enqueue($"{message.Value} begins");
            await gate.Task;
            steps.Enqueue($"{message.Value} ends");
            throw new InvalidOperationException("a callback's");
        });
        await prices.AppendAsync("a");
        await prices.AppendAsync("b");
        await Eventually.Holds(() => steps.Contains("a begins"), "the first callback has started");
        await flood.StatsAsync();
        Assert.Equal(["a begins"], steps);
        gate.SetResult();
        await Eventually.HoldsAsync(
            async () => (await flood.StatsAsync()).CallbackFailures == 2, "both failures are counted");
        Assert.Equal(["a begins", "a ends", "b begins", "b ends"], steps);
    }

    [Fact]
    public async Task Async_callback_exceptions_are_counted_and_delivery_continues()
    {
        await using var local = new LocalOnlyActorSystem("akka.loglevel = OFF");
        var calls = 0;
        var flood = Flood.Start(local.System, new FloodCallbacks
        {
            OnEventAsync = async _ =>
            {
                Interlocked.Increment(ref calls);
                await Task.Yield();
                throw new InvalidOperationException("a callback's");
            },
        });
        for (var i = 0; i < 10; i++) await flood.AppendAsync($"m{i}");
        await Eventually.Holds(() => Volatile.Read(ref calls) == 10, "the callback has run for each message");
        await Eventually.HoldsAsync(
            async () => (await flood.StatsAsync()).CallbackFailures == 10, "all failures are counted");
    }

    /// <summary>An unhandled exception from an <c>async void</c> function would terminate the process.</summary>
    [Fact]
    public async Task Exception_from_an_async_void_callback_does_not_terminate_the_process()
    {
        await using var local = new LocalOnlyActorSystem("akka.loglevel = OFF");
        var flood = Flood.Start(local.System, new FloodCallbacks
        {
            OnChange = async _ =>
            {
                await Task.Yield();
                await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
                throw new InvalidOperationException("nobody awaits it");
            },
        });
        await flood.AppendAsync("m");
        await Eventually.HoldsAsync(
            async () => (await flood.StatsAsync()).CallbackFailures == 1, "the failure is counted");
    }

    [Fact]
    public async Task DisposeAsync_waits_for_a_running_async_callback_unless_called_from_it()
    {
        await using var local = new LocalOnlyActorSystem();
        var topic = Flood.Get(local.System).Topic<string>("jobs");
        var subscribed = new TaskCompletionSource<IAsyncDisposable>();
        var within = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        subscribed.SetResult(await topic.SubscribeAsync(async _ =>
        {
            await Task.Yield();
            await (await subscribed.Task).DisposeAsync();
            within.TrySetResult();
        }));
        await topic.AppendAsync("dispose");
        await within.Task.Soon();

        var (begun, release) = (new TaskCompletionSource(), new TaskCompletionSource());
        var listening = await topic.SubscribeAsync(async _ =>
        {
            begun.TrySetResult();
            await release.Task;
        });
        await topic.AppendAsync("wait");
        await begun.Task.Soon();
        var disposing = listening.DisposeAsync().AsTask();
        await topic.Flood.StatsAsync();
        Assert.False(disposing.IsCompleted);
        release.SetResult();
        await disposing.Soon();
    }

    [Fact]
    public async Task Rejected_skipped_and_undecodable_messages_log_one_warning_per_reason()
    {
        await using var node = TestNode.Start("node", "akka.loglevel = INFO", s => s with
        {
            MaxMessageSize = 1024, MaxLag = 2048, Capacity = 1, ListenerBatch = 1, EventBuffer = 16,
        });
        var warnings = AkkaLogCollector.Of(node.System, typeof(Warning)).Lines;
        var notes = AkkaLogCollector.Of(node.System, typeof(Info)).Lines;
        int Count(string text) => warnings.Count(line => line.Contains(text, StringComparison.Ordinal));

        // The caller ignores these rejected appends, so the log warning is the only sign of them.
        for (var i = 0; i < 5; i++) _ = node.Flood.AppendAsync(new string('x', 5000));
        for (var i = 0; i < 5; i++) _ = node.Flood.AppendAsync(FloodPayload.Json("{"));
        await Eventually.Holds(() => Count("An append was rejected") == 2, "each rejection reason is logged");

        using var release = new ManualResetEventSlim();
        var slow = node.Flood.Topic<string>("slow");
        await slow.OnEachAsync(_ => release.Wait(), new() { OnMessagesLost = _ => { } });
        for (var i = 0; i < 200; i++) await slow.AppendAsync($"{i,900}");
        await Eventually.Holds(() => Count("is too slow") == 1, "the slow callback is logged");
        release.Set();

        var numbers = node.Flood.Topic("numbers", FloodCodec.Bytes);
        await node.Flood.Topic("numbers", FloodCodec.Text).OnEachAsync(_ => { });
        for (var i = 0; i < 5; i++) await numbers.AppendAsync([(byte)i]);
        await Eventually.HoldsAsync(
            async () => (await node.Flood.StatsAsync()).Undecodable == 5, "all failures are counted");
        await Eventually.Holds(() => Count("cannot decode") == 1, "the first decoding failure is logged");

        await node.Flood.LeaveAsync().Soon();
        for (var i = 0; i < 5; i++) _ = node.Flood.AppendAsync("too late");
        // Appends during shutdown are normal, so they are logged at Info level.
        await Eventually.Holds(
            () => notes.Count(line => line.Contains("An append was rejected", StringComparison.Ordinal)) == 1,
            "an append after leaving is logged");
        Assert.Equal((2, 1, 1), (Count("An append was rejected"), Count("is too slow"), Count("cannot decode")));
    }

    [Theory, InlineData(null), InlineData("key")]
    public async Task Record_of_the_library_that_is_rejected_after_a_leave_is_not_logged(string? key)
    {
        await using var node = TestNode.Start("node", "akka.loglevel = INFO");
        var notes = AkkaLogCollector.Of(node.System, typeof(Info)).Lines;
        await node.Flood.LeaveAsync().Soon();
        await node.Flood.Completion.Soon();

        var result = await node.Flood.Topic<string>("$flood.shared").AppendAsync("a", key);
        node.System.Log.Info("last entry");
        await Eventually.Holds(
            () => notes.Any(line => line.Contains("last entry", StringComparison.Ordinal)), "the log is complete");

        Assert.Equal(RejectReason.Leaving, Assert.IsType<Rejected>(result).Rejection.Reason);
        Assert.DoesNotContain(notes, line => line.Contains("An append was rejected", StringComparison.Ordinal));
    }
}
