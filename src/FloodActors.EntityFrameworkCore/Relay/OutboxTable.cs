using System.Data.Common;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;

namespace FloodActors.EntityFrameworkCore;

/// <summary>The relay's access to the database, in a scope of its own.</summary>
/// <remarks>
/// If possible, the statements run on a second instance of the application's context, which shares the first one's
/// connection but neither logs nor retries. EF Core would otherwise log every poll, and every attempt in an outage.
/// </remarks>
internal sealed class OutboxTable(AsyncServiceScope scope, DbContext application, DbContext? quiet) : IAsyncDisposable
{
    private readonly DbContext _context = quiet ?? application;

    public IQueryable<FloodOutboxMessage> Rows =>
        _context.Set<FloodOutboxMessage>().IgnoreQueryFilters().AsNoTracking();

    public DatabaseAddress Address => new(application);

    /// <summary>Resolves the application's context. The call does not connect to the database.</summary>
    public static async ValueTask<OutboxTable> OpenAsync<TContext>(IServiceProvider root)
        where TContext : DbContext
    {
        var scope = root.CreateAsyncScope();
        try
        {
            var application = scope.ServiceProvider.GetRequiredService<TContext>();
            ThrowIfMissing(application);
            return new OutboxTable(scope, application, CreateQuietContext(scope.ServiceProvider, application));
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
        var stored = _context.Set<FloodOutboxIdentity>().IgnoreQueryFilters().Select(row => (long?)row.Value);
        if (await stored.SingleOrDefaultAsync(cancellation).ConfigureAwait(false) is { } value) return value;
        var identity = Random.Shared.NextInt64();
        try
        {
            await _context.Database.ExecuteSqlRawAsync(InsertIdentitySql(identity), cancellation).ConfigureAwait(false);
            return identity;
        }
        catch (DbException)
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
            Oldest = all.Min(row => row.Error == null ? row.CreatedAtUnixMs : (long?)null),
        }).SingleOrDefaultAsync(cancellation).ConfigureAwait(false);
        if (counts is null) return new OutboxBacklog(0, 0, 0, TimeSpan.Zero);
        var ageMs = Math.Max(0, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - counts.Oldest ?? 0);
        return new OutboxBacklog(
            counts.Total - counts.Rejected, counts.Unreplicated, counts.Rejected, TimeSpan.FromMilliseconds(ageMs));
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
        await using (scope.ConfigureAwait(false))
            if (quiet is not null) await quiet.DisposeAsync().ConfigureAwait(false);
    }

    /// <summary>Returns null if the context cannot be created from its registered options.</summary>
    private static DbContext? CreateQuietContext(IServiceProvider scope, DbContext application)
    {
        var type = application.GetType();
        // EF Core allows no other logger factory if the application supplies the internal services.
        if (scope.GetService(typeof(DbContextOptions<>).MakeGenericType(type)) is not DbContextOptions options
            || options.FindExtension<CoreOptionsExtension>() is not { InternalServiceProvider: null } core)
            return null;
        options = options.WithExtension(
            core.WithModel(application.Model).WithLoggerFactory(NullLoggerFactory.Instance).WithDbContextLogger(null));
        if (options.Extensions.OfType<RelationalOptionsExtension>().FirstOrDefault() is { } relational)
            options = options.WithExtension(
                relational.WithExecutionStrategyFactory(services => new NonRetryingExecutionStrategy(services)));
        DbContext? quiet = null;
        try
        {
            quiet = (DbContext)ActivatorUtilities.CreateInstance(scope, type, options);
            quiet.Database.SetDbConnection(application.Database.GetDbConnection());
            return quiet;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The context takes no options, or needs something that only the application's factory supplies. The
            // first instance works all the same.
            quiet?.Dispose();
            return null;
        }
    }

    /// <summary>Avoids <c>SaveChanges</c>, whose overrides and interceptors may need a current user.</summary>
    private string InsertIdentitySql(long value)
    {
        var sql = _context.GetService<ISqlGenerationHelper>();
        var entity = _context.Set<FloodOutboxIdentity>().EntityType;
        return $"INSERT INTO {sql.DelimitIdentifier(entity.GetTableName()!, entity.GetSchema())} "
            + $"({Column(nameof(FloodOutboxIdentity.Id))}, {Column(nameof(FloodOutboxIdentity.Value))}) "
            + $"VALUES (1, {value})";

        string Column(string property) => sql.DelimitIdentifier(entity.GetProperty(property).GetColumnName());
    }
}

/// <summary>The rows of an outbox at one moment.</summary>
/// <param name="Waiting">The rows that are not rejected.</param>
/// <param name="Unreplicated">The waiting rows whose messages are published, but not confirmed as durable.</param>
/// <param name="Rejected">The rows whose messages the node has rejected.</param>
/// <param name="Age">The age of the oldest waiting row, or zero.</param>
internal sealed record OutboxBacklog(long Waiting, long Unreplicated, long Rejected, TimeSpan Age);
