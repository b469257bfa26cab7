using Microsoft.Extensions.Hosting;

namespace FloodActors.Deployments;

/// <summary>Reports the start of the node, at which declared subscribers take their position.</summary>
internal sealed class NodeStartReporter(List<Receiver> receivers) : IHostedService
{
    public Task StartAsync(CancellationToken cancellationToken)
    {
        foreach (var one in receivers.Where(one => one.Subscriber.Form is not (Called or Gateway)))
            Report.Subscribed(one.Name);
        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
