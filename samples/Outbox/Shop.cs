using FloodActors;
using FloodActors.EntityFrameworkCore;
using FloodActors.Hosting;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Outbox;

internal sealed record Order(Guid Id, string Item);

internal sealed record Bill(Guid Id, string Text);

/// <summary>The application's own database.</summary>
/// <param name="connection">A PostgreSQL connection string if it has a host; otherwise a SQLite one.</param>
internal sealed class ShopDatabase(string connection) : DbContext
{
    public DbSet<Order> Orders => Set<Order>();

    public DbSet<Bill> Bills => Set<Bill>();

    protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.AddFloodOutbox();

    protected override void OnConfiguring(DbContextOptionsBuilder options)
    {
        if (connection.Contains("Host=", StringComparison.OrdinalIgnoreCase)) options.UseNpgsql(connection);
        else options.UseSqlite(connection);
    }
}

/// <summary>Places orders through the outbox, and stops when each order has a bill.</summary>
internal static class Shop
{
    public static async Task RunAsync(string connection, string store, int orderCount)
    {
        var builder = Host.CreateApplicationBuilder(["--Flood:NodeName=shop", $"--Flood:Store:Path={store}"]);
        builder.Logging.SetMinimumLevel(LogLevel.Warning)
            .AddConsole(console => console.LogToStandardErrorThreshold = LogLevel.Warning);
        builder.Services.AddFloodNode(builder.Configuration.GetSection("Flood"));
        builder.Services.AddScoped(_ => new ShopDatabase(connection));
        builder.Services.AddFloodOutbox<ShopDatabase>();
        builder.Services.AddFloodSubscriber<Billing, Order>(
            "orders", new SubscriptionOptions { DurableName = "billing", Start = StartPosition.Oldest });
        using var host = builder.Build();
        await host.StartAsync();

        await using var scope = host.Services.CreateAsyncScope();
        var database = scope.ServiceProvider.GetRequiredService<ShopDatabase>();
        var outbox = scope.ServiceProvider.GetRequiredService<IFloodOutbox>();
        for (var i = await database.Orders.CountAsync(); i < orderCount; i++)
        {
            var order = new Order(Guid.NewGuid(), $"{i + 1} loaves of bread");
            database.Orders.Add(order);
            await outbox.PublishAsync("orders", order);
            await database.SaveChangesAsync(); // commits both, or neither
            Console.WriteLine("placed");
        }

        await host.Services.WhenFloodIdleAsync(TimeSpan.FromMinutes(2));
        await host.StopAsync();
    }
}

internal sealed class Billing(ShopDatabase database) : IFloodHandler<Order>
{
    public async Task HandleAsync(MessageContext<Order> context)
    {
        // An order can be redelivered after a crash, so the order's id is the bill's primary key.
        if (await database.Bills.FindAsync(context.Value.Id) is not null) return;
        database.Bills.Add(new Bill(context.Value.Id, $"A bill for {context.Value.Item}"));
        await database.SaveChangesAsync();
    }
}
