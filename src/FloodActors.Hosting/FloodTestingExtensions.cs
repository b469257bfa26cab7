using System.Diagnostics;
using System.Runtime.CompilerServices;
using Akka.Actor;
using FloodActors.Hosting.Recurring;
using FloodActors.ScheduledMessages;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.Hosting;

/// <summary>Lets a test wait for the message handlers of a running host.</summary>
public static class FloodTestingExtensions
{
    /// <summary>
    /// A postponed message is awaited only if it is due within this share of the timeout. The rest of the timeout is
    /// left for its handler.
    /// </summary>
    private const double AwaitedShareOfTimeout = 0.95;

    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(5);

    /// <summary>
    /// Waits until this node's handlers and consumer groups have finished every published message, including those
    /// that the handlers publish in turn and those that are committed to an outbox. A failing message is finished when
    /// it has no retry left. The call does not wait for subscribed actors, enumerations, singleton tasks or paused
    /// groups, for a scheduled message that is not due, or for a message that is postponed beyond the timeout.
    /// </summary>
    /// <param name="services">The services of a host that has started.</param>
    /// <param name="timeout">The longest wait; null for 30 seconds.</param>
    /// <param name="flood">The name of the flood.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <exception cref="TimeoutException">Work remains. The message names its owner.</exception>
    [OverloadResolutionPriority(1)] // makes a call that passes `default` bind to this overload
    public static Task WhenFloodIdleAsync(
        this IServiceProvider services, TimeSpan? timeout = null, string flood = Flood.DefaultName,
        CancellationToken cancellation = default) =>
        services.WhenFloodIdleAsync(skipBackoff: false, timeout, flood, cancellation);

    /// <inheritdoc cref="WhenFloodIdleAsync(IServiceProvider, TimeSpan?, string, CancellationToken)"/>
    /// <param name="services">The services of a host that has started.</param>
    /// <param name="skipBackoff">
    /// Whether this node's failed messages are retried at once during the wait, so that a handler which keeps throwing
    /// reaches its dead letter. That also ends a pause after failures, but not a delay that a handler requests.
    /// </param>
    /// <param name="timeout">The longest wait; null for 30 seconds.</param>
    /// <param name="flood">The name of the flood.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    public static async Task WhenFloodIdleAsync(
        this IServiceProvider services, bool skipBackoff, TimeSpan? timeout = null, string flood = Flood.DefaultName,
        CancellationToken cancellation = default)
    {
        var hosted = HostedFloodRegistry.GetOrStart(services.GetRequiredService<ActorSystem>(), flood);
        var (started, limit) = (Stopwatch.GetTimestamp(), timeout ?? DefaultTimeout);
        var outboxes = services.GetServices<IOutboxStatus>().Where(outbox => outbox.FloodName == flood).ToList();
        long? idleAt = null;
        while (true)
        {
            var horizon = limit == Timeout.InfiniteTimeSpan
                ? TimeSpan.MaxValue : (limit * AwaitedShareOfTimeout) - Stopwatch.GetElapsedTime(started);
            if (horizon < TimeSpan.Zero) horizon = TimeSpan.Zero;
            var subscriptions = hosted.HandlerSubscriptions;
            if (skipBackoff)
            {
                foreach (var subscription in subscriptions.Keys) subscription.SkipBackoff();
                hosted.Services.Members.SkipBackoff();
            }
            var (end, busy) = await hosted.Invoke(node =>
                (node.State.Log.Next, subscriptions.Keys.FirstOrDefault(one => one.HasWorkWithin(horizon))))
                .WaitAsync(cancellation).ConfigureAwait(false);
            var work = busy is not null ? $"a subscription to '{busy.Topic}' has unfinished messages"
                : hosted.Services.Members.DescribeBusy(end, horizon);
            foreach (var outbox in outboxes)
                work ??= await outbox.FindUnfinishedWorkAsync(cancellation).ConfigureAwait(false);
            if (await MessageScheduler.WakeIfDueAsync(hosted).WaitAsync(cancellation).ConfigureAwait(false))
                work ??= "a scheduled message is due";
            foreach (var job in services.GetServices<OccurrencePublisher>().Where(job => job.FloodName == flood))
                if (await job.WakeIfDueAsync(hosted).WaitAsync(cancellation).ConfigureAwait(false))
                    work ??= $"the recurring job '{job.Name}' is due";
            // One idle check is not enough, because a handler may have published and finished during the check.
            if (work is null && idleAt == end) return;
            if ((work is not null || idleAt is not null) && limit != Timeout.InfiniteTimeSpan
                && Stopwatch.GetElapsedTime(started) >= limit)
                throw new TimeoutException(
                    $"The flood '{flood}' is not idle after {limit}: {Explain(work, outboxes)}. "
                    + "Check the log for a failing handler. To retry it at once, pass skipBackoff: true.");
            idleAt = work is null ? end : null;
            await Task.Delay(PollInterval, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Adds the outboxes' problems, which the first unfinished work that was found would hide.</summary>
    private static string Explain(string? work, List<IOutboxStatus> outboxes) => string.Join(
        "; ", outboxes.Select(outbox => outbox.Problem).OfType<string>().Prepend(work ?? "messages keep arriving")
            .Distinct());
}
