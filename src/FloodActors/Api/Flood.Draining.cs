using System.Collections.Concurrent;
using Akka.Event;

namespace FloodActors;

/// <content>Ties the subscriptions to a host's startup and shutdown.</content>
public sealed partial class Flood
{
    /// <summary>Time for cancelling handlers, and for the node to stop after its <c>leave-timeout</c>.</summary>
    private static readonly TimeSpan DrainMargin = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan BusyPollInterval = TimeSpan.FromMilliseconds(10);

    private CancellationToken? _drainDeadline;

    /// <summary>The latest subscription for each durable name, until it is stopped.</summary>
    internal ConcurrentDictionary<(string Name, string Topic), FloodSubscription> DurableSubscriptions { get; } = new();

    /// <summary>
    /// Ends a host's wait for the responders. It leaves time for the leave and the host's remaining steps, because a
    /// responder may await a service that has already stopped.
    /// </summary>
    internal CancellationToken? ResponderDeadline { get; set; }

    /// <summary>
    /// Retains messages until shortly after <paramref name="startup"/> completes, so that the subscriptions created
    /// during the startup can receive them.
    /// </summary>
    internal async Task TrackStartupAsync(Task startup)
    {
        Tell((node, _) => node.BeginStartup());
        await startup.ConfigureAwait(false);
        await Task.Delay(Subscriptions.RestartPositions.StartupGraceMs).ConfigureAwait(false);
        Tell((node, _) => node.EndStartup());
    }

    /// <inheritdoc cref="Subscriptions.Subscribers.BeginShutdown"/>
    internal void BeginShutdown(bool hasStartFailed) => Tell((node, _) => node.BeginShutdown(hasStartFailed));

    /// <summary>Stops the durable subscriptions ahead of a host's services, while other handlers still run.</summary>
    internal Task StopDurableSubscriptionsAsync(CancellationToken deadline) =>
        AwaitBrieflyAsync(DurableSubscriptions.Values.Select(each => each.StopAsync(deadline)), deadline);

    /// <summary>Stops every handler and group member. The end of the node cancels the calls that remain.</summary>
    internal Task StopHandlersAsync()
    {
        var durable = EndDurableDeliveryAsync();
        var stops = HandlerSubscriptions.Keys.Where(subscription => subscription.DurableName is null)
            .Select(subscription => subscription.StopAsync(CancellationToken.None))
            .Append(Services.Members.StopAllAsync(CancellationToken.None));
        return Task.WhenAll(durable, AwaitBrieflyAsync(stops, CancellationToken.None));
    }

    /// <summary>
    /// Waits only briefly for handlers to stop, because a call may await the token of a service that stops later.
    /// Failures are logged instead of thrown, because a stop can fail after the wait has ended.
    /// </summary>
    private Task AwaitBrieflyAsync(IEnumerable<Task> stops, CancellationToken deadline)
    {
        return Task.WhenAny(Task.WhenAll(stops.Select(LogFailureAsync)), Task.Delay(StopGrace, deadline));

        async Task LogFailureAsync(Task stop)
        {
            await stop.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (stop.Exception is { } e) Log.Error(e, "A handler of the flood '{Flood}' failed to stop", Name);
        }
    }

    /// <summary>Ends all durable delivery, and waits up to <c>leave-timeout</c> for the running calls.</summary>
    private async Task EndDurableDeliveryAsync()
    {
        if (Settings.StorePath.Length == 0) return;
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(_drainDeadline ?? CancellationToken.None);
        deadline.CancelAfter(Settings.LeaveTimeout);
        Tell((node, _) => node.EndDurableDelivery());
        try
        {
            while (await Invoke(node => node.State.Subscribers.Durable.AreBusy).WaitAsync(deadline.Token)
                .ConfigureAwait(false))
                await Task.Delay(BusyPollInterval, deadline.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException)
        {
            // The time is up or the node has ended. The next run redelivers the unfinished messages.
        }
    }

    /// <summary>
    /// Makes the coming <c>CoordinatedShutdown</c> drain the running subscriptions before this flood leaves. They
    /// keep running until then, because earlier shutdown phases may need them. FloodActors.Hosting calls this method.
    /// </summary>
    /// <param name="deadline">When this token fires, the rest of the backlog is abandoned with a warning.</param>
    internal void DrainBeforeLeave(CancellationToken deadline) => _drainDeadline = deadline;

    /// <summary>Performs a requested drain of the subscriptions.</summary>
    internal Task DrainIfRequestedAsync(TimeSpan phaseTimeout) => _drainDeadline is null
        ? Task.CompletedTask : DrainWithinAsync(phaseTimeout, _drainDeadline, DrainSubscriptionsAsync);

    /// <summary>Lets the query responders finish their calls.</summary>
    internal Task DrainRespondersAsync(TimeSpan phaseTimeout) => Services.Responders is not { } responders
        ? Task.CompletedTask : DrainWithinAsync(phaseTimeout, ResponderDeadline, responders.DrainAsync);

    /// <summary>
    /// Runs a drain until the host's deadline, or for <c>leave-timeout</c> without a host. The drain leaves enough of
    /// the shutdown phase for the graceful leave.
    /// </summary>
    private async Task DrainWithinAsync(
        TimeSpan phaseTimeout, CancellationToken? hostDeadline, Func<CancellationToken, Task> drain)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(hostDeadline ?? CancellationToken.None);
        var available = phaseTimeout - Settings.LeaveTimeout - DrainMargin;
        var limitMs = hostDeadline is null ? Settings.LeaveTimeoutMs : int.MaxValue;
        deadline.CancelAfter(TimeSpan.FromMilliseconds(Math.Clamp(available.TotalMilliseconds, 0, limitMs)));
        await drain(deadline.Token).ConfigureAwait(false);
    }
}
