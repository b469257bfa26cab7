using System.Diagnostics;
using System.Diagnostics.Metrics;
using Akka.Actor;
using Akka.Dispatch.SysMsg;
using Akka.Event;
using FloodActors.Actors;
using FloodActors.Diagnostics;
using FloodActors.Tests.Api;

namespace FloodActors.Tests.Actors;

/// <summary>Exceptions from application code that runs inside a node, and the behaviour of a node that fails.</summary>
[Collection("listeners of the whole process")]
public sealed class UserExceptionAndNodeFailureTests
{
    [Fact]
    public async Task Throwing_metric_and_activity_listeners_are_counted_logged_once_and_do_not_stop_delivery()
    {
        await using var a = TestNode.Start("throwing-a", configure: s => s with { Trace = true });
        await using var b = TestNode.Start("throwing-b", configure: s => s with { Trace = true });
        var errors = Inbox.Create(b.System);
        b.System.EventStream.Subscribe(errors.Receiver, typeof(Error));
        await a.Flood.ConnectAsync(b.Address);
        using (Throwing())
        {
            for (var i = 0; i < 20; i++)
            {
                Assert.IsType<Appended>(await a.Flood.AppendAsync($"awaited {i}"));
                _ = a.Flood.AppendAsync($"not awaited {i}");
            }
            await Eventually.Holds(() => b.Received.Count == 40, "all messages are delivered");
        }
        await a.Flood.AppendAsync("afterwards");
        await Eventually.Holds(() => b.Received.Contains("afterwards"), "the node still delivers messages");
        Assert.InRange((await a.Flood.StatsAsync()).ListenerFailures, 1, long.MaxValue);
        Assert.InRange((await b.Flood.StatsAsync()).ListenerFailures, 1, long.MaxValue);
        Assert.False(b.Flood.Completion.IsCompleted);
        Assert.DoesNotContain(b.Events, e => e is PeerDisconnected);

        var error = Assert.IsType<Error>(errors.Receive(Eventually.DefaultTimeout));
        Assert.Contains("metrics or activities", error.ToString(), StringComparison.Ordinal);
        errors.AssertEmpty();
    }

    [Fact]
    public async Task Failed_node_ends_and_fails_all_pending_and_later_calls()
    {
        await using var local = new LocalOnlyActorSystem("akka.loglevel = OFF");
        var flood = Flood.Get(local.System);
        var waiter = flood.WhenConnectedAsync(2);
        var connecting = flood.ConnectAsync("/system/nobody");
        var events = flood.EventsAsync().GetAsyncEnumerator();
        var next = events.MoveNextAsync().AsTask();
        await Eventually.HoldsAsync(
            () => flood.Inspect(n => n.State.Subscribers.Count == 1), "the subscription is active");

        Break(flood, "as the test wants it");
        var end = await flood.Completion.Soon();
        Assert.Equal(FloodEndCause.Failed, end.Cause);
        Assert.Contains("as the test wants it", end.Reason, StringComparison.Ordinal);
        Assert.False(await next.Soon());
        foreach (var wait in new Task[] { waiter, connecting, flood.StatsAsync(), flood.FlushAsync() })
            Assert.Contains(
                "as the test wants it", (await Assert.ThrowsAsync<ObjectDisposedException>(() => wait.Soon())).Message,
                StringComparison.Ordinal);
        Assert.Equal(
            RejectReason.Failed, Assert.IsType<Rejected>(await flood.AppendAsync("late").Soon()).Rejection.Reason);
        Assert.Empty((await flood.LeaveAsync().Soon()).Peers);

        // A new node can be started in the same actor system, and the old Flood object still rejects appends.
        var again = Flood.Start(local.System);
        Assert.IsType<Appended>(await again.AppendAsync("new").Soon());
        Assert.Equal(RejectReason.Failed, Assert.IsType<Rejected>(await flood.AppendAsync("late")).Rejection.Reason);
    }

    [Fact]
    public async Task Pending_appends_are_rejected_when_the_node_fails()
    {
        await using var stuck = await NodeWithBlockedAppends.Start(queue: 100);
        var waiting = stuck.Flood.AppendAsync("waits");
        Assert.False(waiting.IsCompleted);
        Break(stuck.Flood, "broken");
        Assert.Equal(RejectReason.Failed, Assert.IsType<Rejected>(await waiting.Soon()).Rejection.Reason);
    }

    [Fact]
    public async Task Node_fails_permanently_when_an_Akka_supervisor_restarts_its_actor()
    {
        await using var local = new LocalOnlyActorSystem("akka.loglevel = OFF");
        var actor = local.System.ActorOf(FloodActor.Props(new FloodSettings()), "placed");
        var flood = await Flood.OfAsync(actor);
        var waiter = flood.WhenConnectedAsync();
        await flood.StatsAsync();
        ((IInternalActorRef)actor).SendSystemMessage(new Suspend());
        ((IInternalActorRef)actor).SendSystemMessage(
            new Recreate(new InvalidOperationException("somebody's supervisor")));
        var end = await flood.Completion.Soon();
        Assert.Equal(FloodEndCause.Failed, end.Cause);
        Assert.Contains("somebody's supervisor", end.Reason, StringComparison.Ordinal);
        await Assert.ThrowsAsync<ObjectDisposedException>(() => waiter.Soon());
        await actor.WatchAsync().Soon();
        Assert.Equal(RejectReason.Failed, Assert.IsType<Rejected>(await flood.AppendAsync("late")).Rejection.Reason);
    }

    [Fact]
    public async Task Callback_exceptions_are_counted_and_delivery_continues()
    {
        await using var local = new LocalOnlyActorSystem("akka.loglevel = OFF");
        var calls = 0;
        var flood = Flood.Start(local.System, new FloodCallbacks
        {
            OnChange = _ =>
            {
                Interlocked.Increment(ref calls);
                throw new InvalidOperationException("a callback's");
            },
        });
        for (var i = 0; i < 10; i++) await flood.AppendAsync($"m{i}");
        await Eventually.Holds(() => Volatile.Read(ref calls) == 10, "the callback has run for each message");
        await Eventually.HoldsAsync(
            async () => (await flood.StatsAsync()).CallbackFailures == 10, "all failures are counted");
    }

    private static void Break(Flood flood, string how) => flood.Actor.Tell(
        new FloodCommand.Read<bool>(
            _ => throw new InvalidOperationException(how), new TaskCompletion<bool>(flood.Name)),
        ActorRefs.NoSender);

    /// <summary>Listeners that throw whenever they are called.</summary>
    private static ThrowingTelemetryListeners Throwing()
    {
        var samples = 0;
        var activities = new ActivityListener
        {
            ShouldListenTo = source => source.Name == FloodDiagnostics.ActivitySourceName,
            // Let every other activity pass sampling, so that the later callbacks throw too.
            Sample = (ref ActivityCreationOptions<ActivityContext> _) =>
                Interlocked.Increment(ref samples) % 2 == 0
                    ? ActivitySamplingResult.AllDataAndRecorded
                    : throw new InvalidOperationException("sampling"),
            ActivityStarted = _ => throw new InvalidOperationException("start"),
            ActivityStopped = _ => throw new InvalidOperationException("stop"),
        };
        ActivitySource.AddActivityListener(activities);
        var metrics = new MeterListener
        {
            InstrumentPublished = (instrument, listener) =>
            {
                if (instrument.Meter.Name == FloodDiagnostics.MeterName && !instrument.IsObservable)
                    listener.EnableMeasurementEvents(instrument);
            },
        };
        metrics.SetMeasurementEventCallback<int>((_, _, _, _) => throw new InvalidOperationException("measurement"));
        metrics.SetMeasurementEventCallback<double>((_, _, _, _) => throw new InvalidOperationException("measurement"));
        metrics.Start();
        return new ThrowingTelemetryListeners(activities, metrics);
    }

    private sealed record ThrowingTelemetryListeners(ActivityListener Activities, MeterListener Metrics) : IDisposable
    {
        public void Dispose()
        {
            Activities.Dispose();
            Metrics.Dispose();
        }
    }
}
