using System.Collections.Concurrent;
using System.Data.Common;
using System.Text.Json.Serialization;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Storage;

namespace FloodActors.EntityFrameworkCore.Tests;

[JsonDerivedType(typeof(Paid), "paid"), JsonDerivedType(typeof(Shipped), "shipped")]
public abstract record OrderEvent;

public sealed record Paid(int Id) : OrderEvent;

public sealed record Shipped(int Id) : OrderEvent;

public sealed record Order(int Id);

public sealed class Booking
{
    public int Id { get; set; }

    public string Slot { get; set; } = "";
}

public sealed class ShopDb(DbContextOptions<ShopDb> options) : DbContext(options)
{
    public DbSet<Order> Orders => Set<Order>();

    public DbSet<Booking> Bookings => Set<Booking>();

    public DbSet<FloodOutboxMessage> Outbox => Set<FloodOutboxMessage>();

    protected override void OnModelCreating(ModelBuilder modelBuilder) =>
        modelBuilder.AddFloodOutbox().AddFloodOutboxState();
}

public sealed class Recorder<T> : IFloodHandler<T>
{
    public ConcurrentQueue<MessageContext<T>> Calls { get; } = [];

    public T[] Values => [.. Calls.Select(call => call.Value)];

    public Task HandleAsync(MessageContext<T> context)
    {
        Calls.Enqueue(context);
        return Task.CompletedTask;
    }
}

/// <summary>Fails the statements that contain a text. Like many interceptors, it casts the context.</summary>
public sealed class DatabaseFaults : DbCommandInterceptor
{
    private int _count;

    public string? FailingText { get; set; }

    public int Count => _count;

    /// <summary>Runs before each asynchronous statement, which it can count or delay.</summary>
    public Func<DbCommand, Task> Before { get; set; } = _ => Task.CompletedTask;

    /// <summary>Runs after each asynchronous update or deletion, with the number of rows that it has changed.</summary>
    public Action<DbCommand, int> AfterChange { get; set; } = (_, _) => { };

    public override async ValueTask<InterceptionResult<DbDataReader>> ReaderExecutingAsync(
        DbCommand command, CommandEventData eventData, InterceptionResult<DbDataReader> result,
        CancellationToken cancellationToken = default)
    {
        await Before(command);
        return result;
    }

    public override async ValueTask<InterceptionResult<int>> NonQueryExecutingAsync(
        DbCommand command, CommandEventData eventData, InterceptionResult<int> result,
        CancellationToken cancellationToken = default)
    {
        await Before(command);
        return result;
    }

    public override ValueTask<int> NonQueryExecutedAsync(
        DbCommand command, CommandExecutedEventData eventData, int result,
        CancellationToken cancellationToken = default)
    {
        AfterChange(command, result);
        return new(result);
    }

    public override DbCommand CommandInitialized(CommandEndEventData eventData, DbCommand result)
    {
        Assert.IsType<ShopDb>(eventData.Context);
        if (FailingText is not { } text || !result.CommandText.Contains(text, StringComparison.Ordinal)) return result;
        Interlocked.Increment(ref _count);
        throw new TimeoutException("The database does not answer.");
    }
}

public sealed class RetryingStrategy(ExecutionStrategyDependencies dependencies)
    : ExecutionStrategy(dependencies, 3, TimeSpan.FromMilliseconds(1))
{
    protected override bool ShouldRetryOn(Exception exception) => exception is TimeoutException or DbException;
}
