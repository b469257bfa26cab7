using System.Collections.Concurrent;
using Microsoft.Extensions.Configuration;
using Npgsql;

namespace FloodActors.EntityFrameworkCore.Tests.Postgres;

/// <summary>Reads a handler's statements from the server's log, because interceptors do not see all of them.</summary>
[Trait("Tier", "Integration")]
public sealed class InboxCostTests(PostgresFixture postgres) : InFolder, IClassFixture<PostgresFixture>
{
    [PostgresFact]
    public async Task Inbox_adds_one_insert_to_a_transaction_and_a_savepoint_to_its_commit()
    {
        var without = await RecordStatementsAsync(hasInbox: false);
        var with = await RecordStatementsAsync(hasInbox: true);

        Assert.Equal(["BEGIN", "SAVEPOINT", "INSERT Orders", "RELEASE", "COMMIT"], without);
        // Npgsql sends the last savepoint in the commit's round trip. It fails if the transaction has been aborted.
        Assert.Equal([without[0], "INSERT FloodInbox", .. without[1..^1], "SAVEPOINT", without[^1]], with);
    }

    private async Task<string[]> RecordStatementsAsync(bool hasInbox)
    {
        var connection = await postgres.NewConnectionStringAsync()
            + ";No Reset On Close=true;Options=-c log_statement=all -c client_min_messages=log";
        var statements = new ConcurrentQueue<string>();
        var builder = TestHostBuilder.Create();
        var node = new ConfigurationBuilder().AddCommandLine([$"Store:Path={Folder}/{hasInbox}.db"]).Build();
        builder.Services.AddFloodNode(node)
            .AddDbContext<OrdersDb>(options => options.UseNpgsql(connection))
            .AddSingleton(statements).AddScoped<IFloodHandlerFilter, StatementRecorder>()
            .AddFloodConsumer<OrderWriter, Order>("orders", "billing");
        if (hasInbox) builder.Services.AddFloodInbox();
        using var host = builder.Build();
        await using (var scope = host.Services.CreateAsyncScope())
            await scope.ServiceProvider.GetRequiredService<OrdersDb>().Database.EnsureCreatedAsync();
        await host.StartAsync();
        // Record only the second message, because the first step of each minute also looks for expired receipts.
        foreach (var id in new[] { 1, 2 })
        {
            statements.Clear();
            await host.Services.GetRequiredService<IFloodPublisher>().PublishAsync("orders", new Order(id));
            await host.Services.WhenFloodIdleAsync(Eventually.DefaultTimeout);
        }
        await host.StopAsync();
        return [.. statements];
    }

    private sealed class OrdersDb(DbContextOptions<OrdersDb> options) : DbContext(options)
    {
        public DbSet<Order> Orders => Set<Order>();

        protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.AddFloodInbox();
    }

    private sealed class OrderWriter(OrdersDb db, IFloodInbox? inbox = null) : IFloodHandler<Order>
    {
        public async Task HandleAsync(MessageContext<Order> context)
        {
            if (inbox is not null)
            {
                await inbox.RunOnceAsync(db, () => SaveAsync(context.Value));
                return;
            }
            await using var own = await db.Database.BeginTransactionAsync();
            await SaveAsync(context.Value);
            await own.CommitAsync();
        }

        private Task<int> SaveAsync(Order order)
        {
            db.Orders.Add(order);
            return db.SaveChangesAsync();
        }
    }

    /// <summary>Records each statement's first word, and the table of an insert.</summary>
    private sealed class StatementRecorder(OrdersDb db, ConcurrentQueue<string> statements) : IFloodHandlerFilter
    {
        public Task InvokeAsync<T>(MessageContext<T> context, Func<Task> handler)
        {
            ((NpgsqlConnection)db.Database.GetDbConnection()).Notice += (_, log) =>
            {
                var words = log.Notice.MessageText.Split(": ", 2)[1].Split(' ');
                statements.Enqueue(words is ["INSERT", _, var table, ..] ? $"INSERT {table.Trim('"')}" : words[0]);
            };
            return handler();
        }
    }
}
