using System.Collections.Concurrent;
using System.Data;
using System.Data.Common;
using Microsoft.EntityFrameworkCore.Diagnostics;

namespace FloodActors.EntityFrameworkCore.Tests.Inbox;

/// <summary>A handler's write. Its key is generated, so a repeated write adds a second row.</summary>
public sealed class Effect
{
    public int Id { get; set; }

    public string Text { get; set; } = "";
}

public sealed class Stock
{
    public int Id { get; set; }

    public int Count { get; set; }
}

public class WorkDb(DbContextOptions options) : DbContext(options)
{
    public DbSet<Effect> Effects => Set<Effect>();

    public DbSet<Stock> Stocks => Set<Stock>();

    public DbSet<FloodInboxReceipt> Receipts => Set<FloodInboxReceipt>();

    protected override void OnModelCreating(ModelBuilder modelBuilder)
    {
        modelBuilder.Entity<Stock>().Property(stock => stock.Count).IsConcurrencyToken();
        modelBuilder.Entity<Stock>().HasData(new Stock { Id = 1 }, new Stock { Id = 2 });
        modelBuilder.AddFloodOutbox().AddFloodInbox();
    }
}

/// <summary>One call of a <see cref="Worker"/>.</summary>
public sealed record Call(MessageContext<string> Context, WorkDb Db, IServiceProvider Scope)
{
    public string Value => Context.Value;

    public IFloodOutbox Outbox => Scope.GetRequiredService<IFloodOutbox>();

    public IFloodInbox Inbox => Scope.GetRequiredService<IFloodInbox>();

    public Task<bool> OnceAsync(Func<Task> work) => Inbox.RunOnceAsync(Db, work);

    /// <summary>Saves an effect with the step's name, in that step.</summary>
    public Task<bool> StepAsync(string step) => Inbox.RunOnceAsync(Db, step, () => SaveAsync(step));

    /// <summary>Adds an effect without saving it.</summary>
    public Task Add(string? text = null)
    {
        Db.Add(new Effect { Text = text ?? Value });
        return Task.CompletedTask;
    }

    public async Task SaveAsync(string? text = null)
    {
        await Add(text);
        await Db.SaveChangesAsync();
    }
}

/// <summary>Runs a test's function as its handler.</summary>
public class Worker(WorkDb db, IServiceProvider scope, Func<Call, Task> work) : IFloodHandler<string>
{
    public Task HandleAsync(MessageContext<string> context) => work(new Call(context, db, scope));
}

/// <summary>Records the exceptions that leave the inbox.</summary>
public sealed class FailureRecorder : IFloodHandlerFilter
{
    public ConcurrentQueue<(string Value, Exception Error)> Failures { get; } = [];

    public Exception Of(string value) => Failures.First(failure => failure.Value == value).Error;

    public async Task InvokeAsync<T>(MessageContext<T> context, Func<Task> handler)
    {
        try
        {
            await handler();
        }
        catch (Exception e)
        {
            Failures.Enqueue(($"{context.Value}", e));
            throw;
        }
    }
}

/// <summary>Counts the transactions, sets their isolation level, and loses the result of a commit.</summary>
public sealed class TransactionFaults : DbTransactionInterceptor
{
    private int _begun;

    public int Begun => _begun;

    public IsolationLevel? Level { get; set; }

    public bool LosesNextCommit { get; set; }

    public override async ValueTask<InterceptionResult<DbTransaction>> TransactionStartingAsync(
        DbConnection connection, TransactionStartingEventData eventData, InterceptionResult<DbTransaction> result,
        CancellationToken cancellationToken = default)
    {
        Interlocked.Increment(ref _begun);
        return Level is not { } level ? result : InterceptionResult<DbTransaction>.SuppressWithResult(
            await connection.BeginTransactionAsync(level, cancellationToken));
    }

    public override Task TransactionCommittedAsync(
        DbTransaction transaction, TransactionEndEventData eventData, CancellationToken cancellationToken = default)
    {
        if (!LosesNextCommit) return Task.CompletedTask;
        LosesNextCommit = false;
        throw new TimeoutException("The commit's result is lost.");
    }
}
