using Microsoft.Extensions.Hosting;

namespace FloodActors.Deployments;

/// <summary>Publishes two main orders and two of the flows at each tick, until the host stops the service.</summary>
internal sealed class TrafficService(Flood flood, NodeIdentity identity, Workload workload, IServiceProvider services)
    : BackgroundService
{
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        var main = new OrderPublisher(identity.RunName, "service");
        var flows =
            workload.Flows.Select(one => new OrderPublisher(identity.RunName, "service", one, services)).ToList();
        var clock = new TrafficClock();
        for (var turn = 0; ; turn += 2)
        {
            await clock.TickAsync(stoppingToken);
            await main.PublishAsync(flood, count: 2);
            await flows[turn % flows.Count].PublishAsync(flood);
            await flows[(turn + 1) % flows.Count].PublishAsync(flood);
        }
    }
}
