using FloodActors;
using FloodActors.Hosting;

namespace OrderService;

public static class Payments
{
    /// <summary>
    /// Adds a handler for each type of <see cref="PaymentEvent"/>, and the report. The handlers share a group and
    /// an ordering key, so a refund is not booked before the payment that the same instance published earlier.
    /// </summary>
    public static IServiceCollection AddPayments(this IServiceCollection services) => services
        .AddFloodConsumer<PaidHandler, Paid>(
            Topics.Payments, group: "ledger", new() { OrderingKey = paid => $"{paid.OrderId}" })
        .AddFloodConsumer<RefundedHandler, Refunded>(
            Topics.Payments, group: "ledger", new() { OrderingKey = refunded => $"{refunded.OrderId}" })
        .AddFloodMap<long>(Topics.Reports)
        .AddFloodSingleton<RevenueReport>("revenue-report");
}

public sealed class PaidHandler(ShopDatabase database) : IFloodHandler<Paid>
{
    public Task HandleAsync(MessageContext<Paid> context)
    {
        database.AddLedgerEntry(context.Value.OrderId, "payment", context.Value.Cents);
        return Task.CompletedTask;
    }
}

public sealed class RefundedHandler(ShopDatabase database) : IFloodHandler<Refunded>
{
    public Task HandleAsync(MessageContext<Refunded> context)
    {
        database.AddLedgerEntry(context.Value.OrderId, "refund", -context.Value.Cents);
        return Task.CompletedTask;
    }
}

/// <summary>Sums the ledger on one instance, so that all instances can serve the revenue from memory.</summary>
public sealed class RevenueReport(ShopDatabase database, IFloodMap<long> reports) : IFloodSingleton
{
    public const string Key = "revenue";

    public async Task RunAsync(SingletonContext context)
    {
        var cents = database.SumLedger();
        if (cents != await reports.GetValueOrDefaultAsync(Key, context.Cancellation))
            await reports.SetAsync(Key, cents, cancellation: context.Cancellation);
        await Task.Delay(TimeSpan.FromSeconds(1), context.Cancellation);
    }
}
