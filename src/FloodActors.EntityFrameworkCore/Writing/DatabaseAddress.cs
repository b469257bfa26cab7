using System.Data.Common;
using Microsoft.EntityFrameworkCore;

namespace FloodActors.EntityFrameworkCore;

/// <summary>The database that a context uses.</summary>
internal sealed class DatabaseAddress(DbContext context)
{
    private readonly string? _connectionString = context.Database.GetConnectionString();

    /// <summary>The database's name; empty if the server chooses it.</summary>
    public string Name { get; } = context.Database.GetDbConnection().Database ?? "";

    /// <summary>Ignores the password, which a driver removes from the string when the connection opens.</summary>
    public bool HasConnectionOf(DatabaseAddress other) =>
        _connectionString == other._connectionString || WithoutPassword().EquivalentTo(other.WithoutPassword());

    private DbConnectionStringBuilder WithoutPassword() =>
        new() { ConnectionString = _connectionString, ["Password"] = null, ["Pwd"] = null };
}
