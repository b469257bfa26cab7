using System.ComponentModel.DataAnnotations.Schema;
using DotNetCore.CAP;
using FloodActors;
using FloodActors.EntityFrameworkCore;
using FloodActors.Hosting;
using Microsoft.EntityFrameworkCore;

namespace Outbox;

/// <summary>A business row, and also its event of about 100 bytes.</summary>
internal sealed record Order([property: DatabaseGenerated(DatabaseGeneratedOption.None)] int Id, string Text)
{
    public const string Topic = "orders";

    public static Order Of(int id) => new(id, new string('x', 80));
}

internal sealed class ShopDb(DbContextOptions<ShopDb> options) : DbContext(options)
{
    public DbSet<Order> Orders => Set<Order>();

    protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.AddFloodOutbox();
}

/// <summary>The consumer group's handler, in both systems.</summary>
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
