using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;

namespace FloodActors.EntityFrameworkCore;

/// <summary>The relay's access to the database, in a scope of its own.</summary>
/// <remarks>
/// The statements run on a second context, which has the model, options and connection of the application's, but
/// neither logs nor retries. EF Core would otherwise log every poll, and an error for every attempt in an outage.
/// </remarks>
internal sealed class OutboxTable(AsyncServiceScope scope, DbContext context) : IAsyncDisposable
{
    public IQueryable<FloodOutboxMessage> Rows => context.Set<FloodOutboxMessage>().AsNoTracking();

    public string DatabaseName => context.Database.GetDbConnection().Database;

    /// <summary>Resolves the application's context. The call does not connect to the database.</summary>
    public static async ValueTask<OutboxTable> OpenAsync<TContext>(IServiceProvider root)
        where TContext : DbContext
    {
        var scope = root.CreateAsyncScope();
        try
        {
            return new OutboxTable(scope, CreateQuietContext(scope.ServiceProvider.GetRequiredService<TContext>()));
        }
        catch
        {
            await scope.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    public static void ThrowIfMissing(DbContext context)
    {
        if (!context.Database.IsRelational())
            throw new FloodConfigurationException(
                $"The outbox of {context.GetType().Name} needs a relational database. In tests, use an SQLite file.");
        if (context.Model.FindEntityType(typeof(FloodOutboxIdentity)) is null)
            throw new FloodConfigurationException(
                $"The model of {context.GetType().Name} has no outbox. Call modelBuilder.AddFloodOutbox() in "
                + "OnModelCreating, and add a migration.");
    }

    /// <summary>Returns <see cref="FloodOutboxIdentity.Value"/>, and inserts the row if it is missing.</summary>
    public async Task<long> GetIdentityAsync(CancellationToken cancellation)
    {
        var stored = context.Set<FloodOutboxIdentity>().Select(row => (long?)row.Value);
        if (await stored.SingleOrDefaultAsync(cancellation).ConfigureAwait(false) is { } value) return value;
        var identity = context.Add(new FloodOutboxIdentity { Id = 1, Value = Random.Shared.NextInt64() }).Entity;
        try
        {
            await context.SaveChangesAsync(cancellation).ConfigureAwait(false);
            return identity.Value;
        }
        catch (DbUpdateException)
        {
            // Another instance may have inserted the row first.
            if (await stored.SingleOrDefaultAsync(cancellation).ConfigureAwait(false) is { } other) return other;
            throw;
        }
    }

    public async Task<OutboxBacklog> MeasureAsync(CancellationToken cancellation)
    {
        var counts = await Rows.GroupBy(_ => 1).Select(all => new
        {
            Total = all.LongCount(),
            Rejected = all.LongCount(row => row.Error != null),
            Unreplicated = all.LongCount(row => row.Error == null && row.KeptBy != FloodOutboxMessage.NoRelay),
            Oldest = all.Min(row => row.Error == null ? row.CreatedAt : (DateTime?)null),
        }).SingleOrDefaultAsync(cancellation).ConfigureAwait(false);
        if (counts is null) return new OutboxBacklog(0, 0, 0, TimeSpan.Zero);
        var oldest = counts.Oldest is { Kind: DateTimeKind.Local } local ? local.ToUniversalTime() : counts.Oldest;
        var age = DateTime.UtcNow - oldest;
        return new OutboxBacklog(
            counts.Total - counts.Rejected, counts.Unreplicated, counts.Rejected,
            age > TimeSpan.Zero ? age.Value : TimeSpan.Zero);
    }

    public Task DeleteAsync(long[] ids, CancellationToken cancellation) =>
        Rows.Where(row => ids.Contains(row.Id)).ExecuteDeleteAsync(cancellation);

    public Task KeepAsync(long[] ids, long relay, string? error, CancellationToken cancellation)
    {
        error = error?[..Math.Min(error.Length, FloodOutboxMessage.MaxErrorLength)];
        return Rows.Where(row => ids.Contains(row.Id)).ExecuteUpdateAsync(
            set => set.SetProperty(row => row.KeptBy, relay).SetProperty(row => row.Error, error), cancellation);
    }

    public async ValueTask DisposeAsync()
    {
        await using (scope.ConfigureAwait(false)) await context.DisposeAsync().ConfigureAwait(false);
    }

    private static DbContext CreateQuietContext(DbContext application)
    {
        ThrowIfMissing(application);
        var source = application.GetService<IDbContextOptions>();
        var relational = RelationalOptionsExtension.Extract(source);
        var core = source.FindExtension<CoreOptionsExtension>()!.WithModel(application.Model).WithDbContextLogger(null);
        // EF Core allows no other logger factory if the application supplies the internal services.
        if (core.InternalServiceProvider is null) core = core.WithLoggerFactory(NullLoggerFactory.Instance);
        var extensions = source.Extensions.ToDictionary(extension => extension.GetType());
        extensions[core.GetType()] = core;
        extensions[relational.GetType()] =
            relational.WithExecutionStrategyFactory(dependencies => new NonRetryingExecutionStrategy(dependencies));
        var context = new DbContext(new DbContextOptions<DbContext>(extensions));
        context.Database.SetDbConnection(application.Database.GetDbConnection());
        return context;
    }
}

/// <summary>The rows of an outbox at one moment.</summary>
/// <param name="Waiting">The rows that are not rejected.</param>
/// <param name="Unreplicated">The waiting rows whose messages are published, but not confirmed as durable.</param>
/// <param name="Rejected">The rows whose messages the node has rejected.</param>
/// <param name="Age">The age of the oldest waiting row, or zero.</param>
internal sealed record OutboxBacklog(long Waiting, long Unreplicated, long Rejected, TimeSpan Age);
