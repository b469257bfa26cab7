using System.Collections.Concurrent;
using Microsoft.Data.SqlClient;

namespace FloodActors.EntityFrameworkCore.Tests.SqlServer;

/// <summary>Creates a test class's databases on the server in <c>FLOOD_SQL_SERVER</c>, and drops them.</summary>
public sealed class SqlServerFixture : IDisposable
{
    private readonly ConcurrentDictionary<string, Lazy<string>> _databases = new();

    /// <summary>The connection string of a login that may create databases; null if the variable is not set.</summary>
    public static string? Server { get; } =
        Environment.GetEnvironmentVariable("FLOOD_SQL_SERVER") is { Length: > 0 } server ? server : null;

    /// <summary>Returns a database's connection string. The first call creates it as the outbox's guide asks.</summary>
    public string ConnectionTo(string database) => _databases.GetOrAdd(database, _ => new(() =>
    {
        Execute($"CREATE DATABASE [{database}]; ALTER DATABASE [{database}] SET READ_COMMITTED_SNAPSHOT ON");
        return $"{Server};Database={database};Command Timeout=120";
    })).Value;

    public void Dispose()
    {
        foreach (var database in _databases.Where(pair => pair.Value.IsValueCreated).Select(pair => pair.Key))
            Execute($"ALTER DATABASE [{database}] SET SINGLE_USER WITH ROLLBACK IMMEDIATE; DROP DATABASE [{database}]");
    }

    private static void Execute(string sql)
    {
        using var connection = new SqlConnection(Server);
        connection.Open();
        using var command = new SqlCommand(sql, connection) { CommandTimeout = 120 };
        command.ExecuteNonQuery();
    }
}
