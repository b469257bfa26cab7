using Microsoft.Extensions.DependencyInjection;
using ZiggyCreatures.Caching.Fusion;

namespace FloodActors.Deployments;

/// <summary>Sends an order as the key of a removal, which every instance must apply to its memory level.</summary>
internal static class CacheGateway
{
    public static Task OpenAsync(GatewayClient client, Func<IFusionCacheBuilder, string, IFusionCacheBuilder> connect)
    {
        var services = client.AddNodeTo(new ServiceCollection());
        var builder = services.AddFusionCache().WithOptions(options =>
            (options.EnableSyncEventHandlersExecution, options.EnableBestPracticesAdvisor) = (true, false));
        connect(builder, Flood.DefaultName);
        var container = services.BuildServiceProvider();
        var cache = container.GetRequiredService<IFusionCache>();
        cache.Events.Memory.Remove += (_, removal) => client.Receiver.HandleJson(removal.Key);

        client.Send = one => cache.RemoveAsync(one.Json, options =>
            (options.AllowBackgroundBackplaneOperations, options.ReThrowBackplaneExceptions) = (false, true)).AsTask();
        client.AfterHostStops = () => container.DisposeAsync().AsTask();
        return Task.CompletedTask;
    }
}
