using FloodActors.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore;

namespace JobService;

public sealed record Order(int Id, string Customer);

public sealed record Payment(int Id);

public sealed class Invoice
{
    /// <summary>The order's id.</summary>
    public int Id { get; init; }

    public string State { get; set; } = "open";
}

/// <summary>The database that all instances share.</summary>
public sealed class ShopDb(DbContextOptions<ShopDb> options) : DbContext(options)
{
    public DbSet<Order> Orders => Set<Order>();

    public DbSet<Payment> Payments => Set<Payment>();

    public DbSet<Invoice> Invoices => Set<Invoice>();

    protected override void OnModelCreating(ModelBuilder modelBuilder) =>
        modelBuilder.AddFloodOutbox().AddFloodOutboxState().AddFloodInbox();
}
