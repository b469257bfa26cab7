namespace FloodActors.Deployments;

/// <summary>
/// Opens a node's gateways, and sends through them from the node's readiness until its stop, as the clients behind a
/// load balancer would.
/// </summary>
internal sealed class GatewayTraffic : IDisposable
{
    private const int SendsPerTick = 2;

    private readonly List<(Flow Flow, GatewayClient Client, OrderPublisher Publisher)> _gateways = [];
    private readonly CancellationTokenSource _stopping = new();
    private Task _sending = Task.CompletedTask;

    public GatewayTraffic(Workload workload, List<Receiver> receivers, NodeIdentity identity, IServiceProvider services)
    {
        foreach (var receiver in receivers.Where(one => one.Subscriber.Form is Gateway))
        {
            var flow = workload.Gateways.First(one => one.Name == receiver.Name);
            var client = new GatewayClient(receiver, services);
            _gateways.Add((flow, client, new OrderPublisher(identity.RunName, "client", flow) { Client = client }));
        }
    }

    public async Task OpenAsync(StartTime start)
    {
        foreach (var (flow, client, _) in _gateways.Where(one => one.Flow.Start == start))
        {
            await ((Gateway)flow.Form).Open(client);
            Report.Subscribed(flow.Name);
        }
    }

    public async Task StartSendingAsync()
    {
        foreach (var (_, client, _) in _gateways) await client.BeforeSending();
        if (_gateways.Count > 0) _sending = SendAsync();
    }

    /// <summary>Sends a backlog through each gateway, and ends the traffic.</summary>
    public async Task StopSendingAsync(int backlog)
    {
        await _stopping.CancelAsync();
        await _sending;
        await Task.WhenAll(_gateways.Select(one => one.Publisher.PublishAsync(one.Client.Flood, backlog)));
    }

    public Task CloseAsync() => Task.WhenAll(_gateways.Select(one => one.Client.CloseAsync()));

    public Task DrainAsync() => Task.WhenAll(_gateways.Select(one => one.Client.DrainAsync()));

    public void Dispose() => _stopping.Dispose();

    private async Task SendAsync()
    {
        var clock = new TrafficClock();
        for (var turn = 0; !_stopping.IsCancellationRequested; turn++)
        {
            var (_, client, publisher) = _gateways[turn % _gateways.Count];
            await publisher.PublishAsync(client.Flood);
            if (turn % SendsPerTick == 0)
                await clock.TickAsync(_stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
