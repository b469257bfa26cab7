using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Creates a second instance of the application's context, which shares the first one's connection but neither logs nor
/// retries. EF Core would otherwise log every poll, and every attempt in an outage.
/// </summary>
internal static class QuietContext
{
    /// <summary>Returns null if the context cannot be created from its registered options.</summary>
    public static DbContext? TryCreate(IServiceProvider scope, DbContext application)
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
}
