using Microsoft.Extensions.Hosting;

namespace FloodActors.Deployments;

/// <summary>Publishes 40 orders a second until the host stops the service.</summary>
internal sealed class TrafficService(Flood flood, NodeIdentity identity) : BackgroundService
{
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        var publisher = new OrderPublisher(identity, "service");
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        while (await timer.WaitForNextTickAsync(stoppingToken))
        {
            for (var count = 0; count < 4; count++) await publisher.PublishAsync(flood);
        }
    }
}
