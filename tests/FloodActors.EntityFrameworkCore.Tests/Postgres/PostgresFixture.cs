namespace FloodActors.EntityFrameworkCore.Tests.Postgres;

/// <summary>Starts a test class's server on first use, so that skipped tests need no PostgreSQL.</summary>
public sealed class PostgresFixture : IDisposable
{
    private TemporaryPostgresServer? _server;

    /// <summary>Returns the connection string of a database that does not exist yet.</summary>
    public async Task<string> NewConnectionStringAsync()
    {
        _server ??= await TemporaryPostgresServer.Start();
        return $"{_server.Connection};Database=test{Guid.NewGuid():N}";
    }

    public void Dispose() => _server?.Dispose();
}
