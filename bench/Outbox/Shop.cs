using System.ComponentModel.DataAnnotations.Schema;
using DotNetCore.CAP;
using FloodActors;
using FloodActors.EntityFrameworkCore;
using FloodActors.Hosting;
using Microsoft.EntityFrameworkCore;

namespace Outbox;

/// <summary>A business row, and also its event of about 100 bytes.</summary>
public sealed record Order([property: DatabaseGenerated(DatabaseGeneratedOption.None)] int Id, string Text)
{
    public const string Topic = "orders";

    public static Order Of(int id) => new(id, new string('x', 80));
}

internal sealed record Invoice(int OrderId, int Id = 0);

internal sealed class ShopDb(DbContextOptions<ShopDb> options) : DbContext(options)
{
    public DbSet<Order> Orders => Set<Order>();

    public DbSet<Invoice> Invoices => Set<Invoice>();

    protected override void OnModelCreating(ModelBuilder modelBuilder) =>
        modelBuilder.AddFloodOutbox().AddFloodOutboxState().AddFloodInbox();
}

/// <summary>The consumer group's handler, in FloodActors and CAP.</summary>
internal sealed class Billing(SharedMemoryDeliveryTracker tracker) : IFloodHandler<Order>, ICapSubscribe
{
    public const string Group = "billing";

    // GroupConcurrent equals the default MaxConcurrency of a FloodActors consumer.
    [CapSubscribe(Order.Topic, Group = Group, GroupConcurrent = 8)]
    public void Handle(Order order) => tracker.OnHandled(order.Id);

    public Task HandleAsync(MessageContext<Order> context)
    {
        Handle(context.Value);
        return Task.CompletedTask;
    }
}

/// <summary>Writes one row, through the inbox if there is one. The event counts as handled after the commit.</summary>
internal sealed class Invoicing(ShopDb db, SharedMemoryDeliveryTracker tracker, IFloodInbox? inbox = null)
    : IFloodHandler<Order>
{
    public async Task HandleAsync(MessageContext<Order> context)
    {
        if (inbox is null) await SaveAsync();
        else if (!await inbox.RunOnceAsync(db, SaveAsync)) return;
        tracker.OnHandled(context.Value.Id);

        Task SaveAsync()
        {
            db.Invoices.Add(new Invoice(context.Value.Id));
            return db.SaveChangesAsync();
        }
    }
}
