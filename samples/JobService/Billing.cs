using FloodActors;
using FloodActors.EntityFrameworkCore;
using FloodActors.Hosting;
using Microsoft.EntityFrameworkCore;

namespace JobService;

/// <summary>Writes an order's invoice and schedules its due date. The inbox saves and commits both, once.</summary>
public sealed class PlacedHandler(ShopDb db, IFloodOutbox outbox, TimeProvider clock) : IFloodHandler<Placed>
{
    public async Task HandleAsync(MessageContext<Placed> context)
    {
        var (id, customer) = context.Value;
        if (customer == "") throw new DeadLetterException($"Order {id} has no customer.");
        db.Invoices.Add(new Invoice { Id = id });
        var dueAt = clock.GetUtcNow().AddDays(14);
        await outbox.ScheduleAsync("orders", new PaymentDue(id), dueAt, new() { Id = $"due-{id}" });
    }
}

public sealed class PaidHandler(ShopDb db, IFloodOutbox outbox) : IFloodHandler<Paid>
{
    public async Task HandleAsync(MessageContext<Paid> context)
    {
        var id = context.Value.Id;
        var invoice = await db.Invoices.FindAsync(id) ?? throw new DeadLetterException($"Order {id} has no invoice.");
        invoice.State = "paid";
        await outbox.CancelScheduledAsync("orders", $"due-{id}");
    }
}

/// <summary>Marks only an open invoice as overdue, because a cancellation can race with the due time.</summary>
public sealed class PaymentDueHandler(ShopDb db) : IFloodHandler<PaymentDue>
{
    public Task HandleAsync(MessageContext<PaymentDue> context) => db.Invoices
        .Where(invoice => invoice.Id == context.Value.Id && invoice.State == "open")
        .ExecuteUpdateAsync(update => update.SetProperty(invoice => invoice.State, "overdue"));
}
