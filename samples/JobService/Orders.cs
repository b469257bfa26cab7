using FloodActors;
using FloodActors.EntityFrameworkCore;
using FloodActors.Hosting;
using Microsoft.EntityFrameworkCore;

namespace JobService;

/// <summary>Publishes the events of orders through the outbox, and handles them in a group with an inbox.</summary>
public static class Orders
{
    public static void AddOrders(this IServiceCollection services, string database) => services
        .AddSingleton(TimeProvider.System)
        .AddDbContext<ShopDb>(options => options.UseShopDatabase(database))
        // The database keeps unfinished work, so the replicas need no lasting disk.
        .AddFloodOutbox<ShopDb>(new FloodOutboxOptions { KeepUntilFinished = true })
        .AddFloodInbox()
        .AddFloodConsumer<PlacedHandler, Placed>("orders", "billing", ByOrder<Placed>())
        .AddFloodConsumer<PaidHandler, Paid>("orders", "billing", ByOrder<Paid>())
        .AddFloodConsumer<PaymentDueHandler, PaymentDue>("orders", "billing", ByOrder<PaymentDue>());

    public static void MapOrders(this WebApplication app)
    {
        using (var scope = app.Services.CreateScope())
            scope.ServiceProvider.GetRequiredService<ShopDb>().CreateTables();

        app.MapPost("/orders", async (Order order, ShopDb db, IFloodOutbox outbox) =>
        {
            db.Orders.Add(order);
            await outbox.PublishAsync("orders", new Placed(order.Id, order.Customer));
            await db.SaveChangesAsync(); // commits both, or neither
        });
        app.MapPost("/payments", async (Payment payment, ShopDb db, IFloodOutbox outbox) =>
        {
            db.Payments.Add(payment);
            await outbox.PublishAsync("orders", new Paid(payment.Id));
            await db.SaveChangesAsync();
        });
        app.MapPost("/jobs", async (Job job, ShopDb db, IFloodOutbox outbox) =>
        {
            await outbox.PublishAsync("jobs", job);
            await db.SaveChangesAsync();
        });
        app.MapGet("/invoices", (ShopDb db) => db.Invoices.ToListAsync());
    }

    /// <summary>Makes the group handle the events of one order in sequence, whatever their types.</summary>
    private static ConsumerOptions<T> ByOrder<T>() where T : OrderEvent =>
        Retries.ForAnHour<T>() with { OrderingKey = order => $"{order.Id}" };
}
