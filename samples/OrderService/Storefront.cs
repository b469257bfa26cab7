using FloodActors;
using FloodActors.Hosting;

namespace OrderService;

/// <summary>Publishes orders and price changes.</summary>
public sealed class Storefront(Flood flood, ShopDatabase database, IFloodMap<bool> flags)
{
    /// <summary>The flag that permits orders of more than <see cref="BulkQuantity"/> items.</summary>
    public const string BulkOrders = "bulk-orders";

    public const int BulkQuantity = 10;

    /// <summary>An order is confirmed when it is on the disks of this instance and one other.</summary>
    private static readonly PublishOptions s_replicated = new() { Durability = DurabilityLevel.OnPeers(1) };

    private readonly FloodTopic<Order> _orders = flood.Topic<Order>(Topics.Orders);
    private readonly FloodTopic<PriceChanged> _priceChanges = flood.Topic<PriceChanged>(Topics.PriceChanges);

    /// <summary>Queues an order. Returns false if it is a bulk order and those are disabled.</summary>
    /// <exception cref="FloodDurabilityException">No other instance has stored the order.</exception>
    public async Task<bool> TryPlaceOrderAsync(Order order, CancellationToken cancellation = default)
    {
        if (order.Quantity > BulkQuantity && !await flags.GetValueOrDefaultAsync(BulkOrders, cancellation))
            return false;
        await _orders.PublishAsync(order, s_replicated, cancellation);
        return true;
    }

    /// <summary>Changes a price and invalidates it in the cache of every instance.</summary>
    public async Task SetPriceAsync(string product, long cents)
    {
        database.SetPrice(product, cents);
        await _priceChanges.PublishAsync(new PriceChanged(product));
    }
}
