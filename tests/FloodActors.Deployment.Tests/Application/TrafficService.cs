using Microsoft.Extensions.Hosting;

namespace FloodActors.Deployments;

/// <summary>Publishes ten orders a second until the host stops the service.</summary>
internal sealed class TrafficService(Flood flood, NodeIdentity identity) : BackgroundService
{
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        var publisher = new OrderPublisher(identity, "service");
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(200));
        while (await timer.WaitForNextTickAsync(stoppingToken)) await publisher.PublishAsync(flood, count: 2);
    }
}
