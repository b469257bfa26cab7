using Akka.Actor;
using Microsoft.Extensions.Hosting;

namespace FloodActors.Deployments;

/// <summary>Starts the subscriptions that begin with the host or after it.</summary>
internal sealed class SubscriptionService(
    Flood flood, ActorSystem system, List<Receiver> receivers, Workload workload, IHostApplicationLifetime lifetime)
    : BackgroundService
{
    private readonly ILookup<StartTime, Receiver> _receivers =
        receivers.Where(one => one.Subscriber.Form is Called).ToLookup(one => one.Subscriber.Start);

    public override async Task StartAsync(CancellationToken cancellationToken)
    {
        await SubscribeAsync(_receivers[StartTime.InService].Where(one => !IsGroupMember(one)));
        await base.StartAsync(cancellationToken);
    }

    public override async Task StopAsync(CancellationToken cancellationToken)
    {
        await base.StopAsync(cancellationToken);
        await Task.WhenAll(_receivers[StartTime.InService].Select(one => one.StopAsync()));
    }

    protected override Task ExecuteAsync(CancellationToken stoppingToken) => Task.WhenAll(
    [
        // Joining a group waits for peers, which must not delay the start.
        SubscribeAsync(_receivers[StartTime.InService].Where(IsGroupMember)),
        SubscribeAfterAsync(StartTime.AfterSync, async () =>
        {
            await flood.WhenLinkedWithNodeAsync(stoppingToken);
            await flood.WhenCaughtUpAsync(stoppingToken);
        }),
        SubscribeAfterAsync(StartTime.Late, () => Task.Delay(TimeSpan.FromSeconds(4), stoppingToken)),
        .. workload.Flows.Where(flow => flow.Neighbour == Neighbour.Feed).Select(ServeFeedAsync),
    ]);

    private static bool IsGroupMember(Receiver receiver) => receiver.Subscriber.Form.Consumption == Consumption.Group;

    private Task SubscribeAsync(IEnumerable<Receiver> due) =>
        Task.WhenAll(due.Select(one => one.SubscribeAsync(flood, system)));

    private async Task SubscribeAfterAsync(StartTime start, Func<Task> wait)
    {
        if (!_receivers.Contains(start)) return;
        await wait();
        await SubscribeAsync(_receivers[start]);
    }

    private async Task ServeFeedAsync(Flow flow)
    {
        await using var feed = await flood.SubscribeAsync<OrderBody>(flow.Topic, _ => Task.CompletedTask);
        await Task.Delay(Timeout.Infinite, lifetime.ApplicationStopping)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
