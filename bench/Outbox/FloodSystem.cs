using FloodActors;
using FloodActors.EntityFrameworkCore;
using FloodActors.Hosting;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Npgsql;

namespace Outbox;

/// <summary>The FloodActors outbox, with a store on each replica and default settings otherwise.</summary>
/// <param name="writesRow">Whether the handler writes a row.</param>
/// <param name="hasInbox">Whether the handler uses the inbox.</param>
/// <param name="keepsRows">The value of <see cref="FloodOutboxOptions.KeepUntilFinished"/>.</param>
/// <param name="reminders">The number of kept rows, due next month, that an earlier flood has left.</param>
internal sealed class FloodSystem(
    bool writesRow = false, bool hasInbox = false, bool keepsRows = false, int reminders = 0) : IOutboxSystem
{
    private const string Table = "\"FloodOutbox\"";

    /// <summary>The value of <see cref="FloodOutboxMessage.KeptBy"/> in a published row with unfinished work.</summary>
    private const long UntilFinished = -1;

    public string WaitingRows => keepsRows ? $"{Table} WHERE \"KeptBy\" >= 0" : Table;

    public bool HasReminders => reminders > 0;

    /// <summary>Returns whether a replica runs the relay, which is a singleton task with one partition.</summary>
    public static bool IsRelaying(IServiceProvider root) => root.GetRequiredService<Flood>()
        .GetGroupsAsync().GetAwaiter().GetResult()
        .Where(group => group.Name.StartsWith("outbox-", StringComparison.Ordinal))
        .Any(group => group.Members.Any(member => member is { IsSelf: true, Partitions: > 0 }));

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
        services.AddFloodOutbox<ShopDb>(new FloodOutboxOptions { KeepUntilFinished = keepsRows });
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
            .BeginBinaryImportAsync($"COPY {Table} ({names}) FROM STDIN (FORMAT BINARY)");
        var nextMonth = DateTimeOffset.UtcNow.AddMonths(1);
        // The reminders have negative order numbers.
        foreach (var batch in Enumerable.Range(-reminders, reminders).Chunk(1_000)
            .Concat(Enumerable.Range(0, rows).Chunk(1_000)))
        {
            foreach (var id in batch)
                if (id < 0) await outbox.ScheduleAsync(Order.Topic, Order.Of(id), nextMonth);
                else await outbox.PublishAsync(Order.Topic, Order.Of(id));
            if (batch[0] < 0)
                foreach (var row in db.Set<FloodOutboxMessage>().Local) row.KeptBy = UntilFinished;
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

    public async Task EnqueueAsync(IServiceProvider scope, Order order)
    {
        await scope.GetRequiredService<IFloodOutbox>().PublishAsync(Order.Topic, order);
        await scope.GetRequiredService<ShopDb>().SaveChangesAsync();
    }
}
