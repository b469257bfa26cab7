using Akka.Actor;
using Akka.Hosting;
using FloodActors;
using FloodActors.Hosting;

namespace OrderService;

internal static class Endpoints
{
    public static void MapShop(this WebApplication app)
    {
        var storefront = app.Services.GetRequiredService<Storefront>();
        var deadLetters = app.Services.GetRequiredService<Flood>()
            .GroupDeadLetters(Topics.Orders, InvoicingService.Group);

        app.MapPut("/prices/{product}", (string product, long cents) => storefront.SetPriceAsync(product, cents));
        app.MapGet("/prices/{product}", (string product, IRequiredActor<PriceCacheActor> cache, CancellationToken ct) =>
            cache.ActorRef.Ask<PriceCacheActor.Price>(new PriceCacheActor.GetPrice(product), ct));

        app.MapPut("/flags/{name}", (string name, bool enabled, IFloodMap<bool> flags, CancellationToken ct) =>
            flags.SetAsync(name, enabled, cancellation: ct));
        app.MapGet("/flags", (IFloodMap<bool> flags, CancellationToken ct) => flags.GetAllAsync(ct));

        app.MapPost("/orders", async (Order order, CancellationToken cancellation) =>
        {
            if (order is not { Customer.Length: > 0, Product.Length: > 0, Quantity: > 0 })
                return Results.BadRequest("An order needs a customer, a product and a positive quantity.");
            try
            {
                return await storefront.TryPlaceOrderAsync(order, cancellation)
                    ? Results.Accepted() : Results.BadRequest("Bulk orders are disabled.");
            }
            catch (Exception e) when (e is FloodRejectedException or FloodDurabilityException)
            {
                // The client may retry on any instance, because the order's id makes invoicing idempotent.
                return Results.Problem(e.Message, statusCode: StatusCodes.Status503ServiceUnavailable);
            }
        });
        app.MapGet("/invoices/count", (ShopDatabase database) => database.CountInvoices());

        var replicated = new PublishOptions { Durability = DurabilityLevel.OnPeers(1) };
        app.MapPost("/orders/{id}/payment", Task (int id, long cents, IFloodPublisher flood, CancellationToken ct) =>
            flood.PublishAsync(Topics.Payments, new Paid(id, cents), replicated, ct));
        app.MapPost("/orders/{id}/refund", Task (int id, long cents, IFloodPublisher flood, CancellationToken ct) =>
            flood.PublishAsync(Topics.Payments, new Refunded(id, cents), replicated, ct));
        app.MapGet("/revenue", (IFloodMap<long> reports, CancellationToken ct) =>
            reports.GetValueOrDefaultAsync(RevenueReport.Key, ct));

        app.MapGet("/dead-letters", async () => (await deadLetters.ListAsync()).Select(letter => letter.Reason));
        app.MapPost("/dead-letters/retry", () => deadLetters.RetryAsync());
    }
}
