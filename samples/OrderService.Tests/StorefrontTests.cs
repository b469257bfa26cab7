using Akka.Actor;
using Xunit;

namespace OrderService.Tests;

public sealed class StorefrontTests : ShopTestKit
{
    [Fact]
    public async Task Each_price_change_invalidates_the_cache_of_another_node()
    {
        var storefront = await StartStorefrontAsync(Network[0]);
        var cache = Sys.ActorOf(Props.Create(() => new PriceCacheActor(Network[1].Flood, Database)));

        foreach (var cents in (long[])[300, 350, 400])
        {
            await storefront.SetPriceAsync("tea", cents);
            await EventuallyAsync(async () =>
                (await cache.Ask<PriceCacheActor.Price>(new PriceCacheActor.GetPrice("tea"))).Cents == cents);
        }
    }

    [Fact]
    public async Task Restarted_node_applies_a_flag_that_was_set_while_it_was_down()
    {
        var bulkOrder = new Order(1, "Ann", "tea", 50);
        var first = await StartStorefrontAsync(Network[0]);
        Assert.False(await first.TryPlaceOrderAsync(bulkOrder));
        await Network.KillAsync(2);
        await using var flags = await Network[0].Flood.MapAsync<bool>(Topics.Flags);
        await flags.SetAsync(Storefront.BulkOrders, true);

        var restarted = await StartStorefrontAsync(await Network.RestartAsync(2));

        Assert.True(await restarted.TryPlaceOrderAsync(bulkOrder));
    }
}
