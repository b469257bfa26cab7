using System.Diagnostics;

namespace FloodActors.Deployments;

/// <summary>Publishes numbered orders. No publish may fail while its caller is running.</summary>
internal sealed class OrderPublisher(NodeIdentity identity, string role)
{
    private static int s_instances;

    private readonly string _name = $"{identity.RunName}-{role}{Interlocked.Increment(ref s_instances)}";
    private int _number;

    public async Task PublishAsync(Flood flood, int count)
    {
        for (var index = 0; index < count; index++) await PublishAsync(flood);
    }

    public async Task PublishAsync(Flood flood)
    {
        var (order, beganAt) = (new Order(_name, ++_number), Stopwatch.GetTimestamp());
        try
        {
            await flood.Topic<Order>(Order.Topic).PublishAsync(order).ConfigureAwait(false);
            Report.Published(order, beganAt);
        }
        catch (Exception e)
        {
            Report.Violation($"A publish of {_name} failed: {e.Message}");
        }
    }
}
