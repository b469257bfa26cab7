namespace FloodActors.Tests;

/// <summary>
/// Marks a test that is skipped if PostgreSQL is not installed. With <c>CI=true</c>, the test runs and fails instead.
/// </summary>
public sealed class PostgresFactAttribute : FactAttribute
{
    public PostgresFactAttribute()
    {
        if (TemporaryPostgresServer.BinDirectory is null && !ExternalProgramLocator.IsRequired)
            Skip = "This test runs PostgreSQL, which is not installed: install it (Debian: postgresql).";
    }
}
