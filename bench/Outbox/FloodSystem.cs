using FloodActors.EntityFrameworkCore;
using FloodActors.Hosting;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Npgsql;

namespace Outbox;

/// <summary>The FloodActors outbox, with a store on each replica and default settings otherwise.</summary>
internal sealed class FloodSystem(bool writesRow = false, bool hasInbox = false) : IOutboxSystem
{
    public string WaitingRows => "\"FloodOutbox\"";

    public void Register(IServiceCollection services, ReplicaSettings settings)
    {
        var node = new Dictionary<string, string?>
        {
            ["NodeName"] = settings.Name, ["Port"] = $"{settings.Ports[settings.Index]}",
            ["Store:Path"] = Path.Combine(settings.Folder, $"{settings.Name}.db"),
        };
        foreach (var (i, port) in settings.Ports.Where((_, i) => i != settings.Index).Index())
            node[$"Peers:{i}"] = $"127.0.0.1:{port}";
        services.AddFloodNode(new ConfigurationBuilder().AddInMemoryCollection(node).Build());
        services.AddFloodOutbox<ShopDb>();
        if (hasInbox) services.AddFloodInbox();
        if (writesRow) services.AddFloodConsumer<Invoicing, Order>(Order.Topic, Billing.Group);
        else services.AddFloodConsumer<Billing, Order>(Order.Topic, Billing.Group);
    }

    public async Task FillAsync(IServiceProvider scope, ShopDb db, int rows)
    {
        var outbox = scope.GetRequiredService<IFloodOutbox>();
        // The outbox creates the rows, and COPY inserts them, because SaveChangesAsync needs a minute for 500,000.
        var columns = db.Set<FloodOutboxMessage>().EntityType.GetProperties().Where(p => !p.IsPrimaryKey()).ToList();
        var names = string.Join(", ", columns.Select(column => $"\"{column.GetColumnName()}\""));
        await db.Database.OpenConnectionAsync();
        await using var copy = await ((NpgsqlConnection)db.Database.GetDbConnection())
            .BeginBinaryImportAsync($"COPY {WaitingRows} ({names}) FROM STDIN (FORMAT BINARY)");
        foreach (var batch in Enumerable.Range(0, rows).Chunk(1_000))
        {
            foreach (var id in batch) await outbox.PublishAsync(Order.Topic, Order.Of(id));
            foreach (var row in db.ChangeTracker.Entries())
                copy.WriteRow([.. columns.Select(column => column.GetTypeMapping().Converter is { } converter
                    ? converter.ConvertToProvider(row.CurrentValues[column])
                    : row.CurrentValues[column])]);
            db.ChangeTracker.Clear();
        }
        await copy.CompleteAsync();
        await copy.CloseAsync();
        // Nothing is left to save, but the outbox warns about a scope that never saves.
        await db.SaveChangesAsync();
    }

    public async Task CommitAsync(IServiceProvider scope, ShopDb db, Order order, Action committing)
    {
        await using var transaction = await db.Database.BeginTransactionAsync();
        await scope.GetRequiredService<IFloodOutbox>().PublishAsync(Order.Topic, order);
        await db.SaveChangesAsync();
        committing();
        await transaction.CommitAsync();
    }
}
