namespace FloodActors.Groups.Tests;

internal static class RetentionExtensions
{
    public static async Task WhenRetentionHasDeletedOrdersAsync(this DurableNode node)
    {
        // An idle store applies retention only once a minute, so another topic keeps it busy.
        using var traffic = new PeriodicTimer(TimeSpan.FromSeconds(1));
        var onDisk = new PublishOptions { Durability = DurabilityLevel.OnDisk };
        await Eventually.HoldsAsync(
            async () =>
            {
                await traffic.WaitForNextTickAsync();
                await node.Flood.Topic<string>("other").PublishAsync("", onDisk);
                return !await node.Flood.ReadAsync(new() { Topic = "orders" }).AnyAsync();
            },
            "retention has deleted the orders");
    }
}
