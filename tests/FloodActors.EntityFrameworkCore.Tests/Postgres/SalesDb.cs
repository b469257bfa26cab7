namespace FloodActors.EntityFrameworkCore.Tests.Postgres;

/// <summary>A row and its event. Each writer numbers its sales in ascending order.</summary>
[PrimaryKey(nameof(Writer), nameof(Number))]
internal sealed record Sale(string Writer, int Number);

internal sealed class SalesDb(DbContextOptions<SalesDb> options) : DbContext(options)
{
    public DbSet<Sale> Sales => Set<Sale>();

    public DbSet<FloodOutboxMessage> Outbox => Set<FloodOutboxMessage>();

    protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.AddFloodOutbox();
}
