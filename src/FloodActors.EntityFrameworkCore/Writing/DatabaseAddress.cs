using System.Data.Common;
using Microsoft.EntityFrameworkCore;

namespace FloodActors.EntityFrameworkCore;

/// <summary>The database and the outbox table that a context uses.</summary>
internal sealed class DatabaseAddress
{
    private readonly string? _connectionString;
    private readonly string? _table;

    private DatabaseAddress(DbContext context, string? connectionString)
    {
        (_connectionString, Name) = (connectionString, context.Database.GetDbConnection().Database ?? "");
        _table = context.Set<FloodOutboxMessage>().EntityType.GetSchemaQualifiedTableName();
    }

    /// <summary>The database's name; empty if the server chooses it.</summary>
    public string Name { get; }

    /// <summary>Returns the address from the context's options.</summary>
    public static DatabaseAddress Configured(DbContext context) => new(context, context.Database.GetConnectionString());

    /// <summary>Returns the last statement's address, which an interceptor may have chosen.</summary>
    public static DatabaseAddress Connected(DbContext context) =>
        new(context, context.Database.GetDbConnection().ConnectionString);

    /// <summary>Ignores the password, which a driver removes from the string when the connection opens.</summary>
    public bool Matches(DatabaseAddress other) => _table == other._table
        && (_connectionString == other._connectionString || WithoutPassword().EquivalentTo(other.WithoutPassword()));

    private DbConnectionStringBuilder WithoutPassword() =>
        new() { ConnectionString = _connectionString, ["Password"] = null, ["Pwd"] = null };
}
