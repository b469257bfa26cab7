using FloodActors;
using FloodActors.EntityFrameworkCore;
using FloodActors.Hosting;
using Microsoft.EntityFrameworkCore;

namespace JobService;

/// <summary>Writes an order's invoice and schedules its due date. The inbox commits both, once.</summary>
public sealed class PlacedHandler(ShopDb db, IFloodInbox inbox, IFloodOutbox outbox, TimeProvider clock)
    : IFloodHandler<Placed>
{
    public async Task HandleAsync(MessageContext<Placed> context)
    {
        var (id, customer) = context.Value;
        if (customer == "") throw new DeadLetterException($"Order {id} has no customer.");
        await inbox.RunOnceAsync(db, async () =>
        {
            db.Invoices.Add(new Invoice { Id = id });
            var dueAt = clock.GetUtcNow().AddDays(14);
            await outbox.ScheduleAsync("orders", new PaymentDue(id), dueAt, new() { Id = $"due-{id}" });
            await db.SaveChangesAsync();
        });
    }
}

public sealed class PaidHandler(ShopDb db, IFloodInbox inbox, IFloodOutbox outbox) : IFloodHandler<Paid>
{
    public Task HandleAsync(MessageContext<Paid> context) => inbox.RunOnceAsync(db, async () =>
    {
        var id = context.Value.Id;
        var invoice = await db.Invoices.FindAsync(id) ?? throw new DeadLetterException($"Order {id} has no invoice.");
        invoice.State = "paid";
        await outbox.CancelScheduledAsync("orders", $"due-{id}");
        await db.SaveChangesAsync();
    });
}

/// <summary>
/// Marks only an open invoice as overdue, because a cancellation can race with the due time. A repeat of that update is
/// harmless, so the handler needs no inbox.
/// </summary>
public sealed class PaymentDueHandler(ShopDb db) : IFloodHandler<PaymentDue>
{
    public Task HandleAsync(MessageContext<PaymentDue> context) => db.Invoices
        .Where(invoice => invoice.Id == context.Value.Id && invoice.State == "open")
        .ExecuteUpdateAsync(update => update.SetProperty(invoice => invoice.State, "overdue"));
}
