using System.Data;
using System.Data.Common;
using System.Globalization;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Storage;

namespace FloodActors.EntityFrameworkCore;

/// <summary>Builds parts of statements for one of this package's tables, as the application's model maps it.</summary>
internal sealed class TableSql(DbContext context, IEntityType entity)
{
    /// <summary>MariaDB turns a list of 1,000 values into a subquery, for which it scans the table again.</summary>
    public const int MaxListLength = 500;

    private readonly ISqlGenerationHelper _sql = context.GetService<ISqlGenerationHelper>();

    public SqlDialect Dialect { get; } = SqlDialect.Of(context);

    public string ConnectionString => Database.GetDbConnection().ConnectionString;

    public DbTransaction? Transaction => context.Database.CurrentTransaction?.GetDbTransaction();

    /// <summary>True if a <c>DELETE</c> or <c>UPDATE</c> needs the <see cref="SqlDialect.KeyHint"/>.</summary>
    public bool NeedsIndexHint => Dialect.KeyHint is not null;

    /// <summary>The properties that the application has added to the table, and that need a value.</summary>
    public IEnumerable<IProperty> AddedProperties => entity.GetProperties().Where(property =>
        property is { IsNullable: false, ValueGenerated: ValueGenerated.Never }
        && property.PropertyInfo?.DeclaringType != entity.ClrType);

    public string HintedDelete => string.Format(CultureInfo.InvariantCulture, Dialect.KeyHint!.Delete, Name, Alias);

    public string Name => _sql.DelimitIdentifier(entity.GetTableName()!, entity.GetSchema());

    private string Alias => _sql.DelimitIdentifier("f");

    private DatabaseFacade Database => context.Database;

    public static bool HasTransaction(DbContext context) =>
        context.Database.CurrentTransaction is not null || System.Transactions.Transaction.Current is not null;

    /// <summary>
    /// Runs a query that sees only committed rows, without change tracking and without the application's global query
    /// filters. Inside a transaction, that transaction's isolation level applies instead.
    /// </summary>
    public async Task<T> ReadAsync<TRow, T>(
        IQueryable<TRow> rows, Func<IQueryable<TRow>, Task<T>> query, CancellationToken cancellation)
        where TRow : class
    {
        rows = rows.IgnoreQueryFilters().AsNoTracking();
        if (!Dialect.KeepsIsolationLevel || HasTransaction(context)) return await query(rows).ConfigureAwait(false);
        await Database.OpenConnectionAsync(cancellation).ConfigureAwait(false);
        try
        {
            var command = CreateCommand();
            await using (command.ConfigureAwait(false))
                if (command.Connection!.State == ConnectionState.Open) // an interceptor can suppress the opening
                    await Dialect.PreventDirtyReadAsync(command, cancellation).ConfigureAwait(false);
            return await query(rows).ConfigureAwait(false);
        }
        finally
        {
            await Database.CloseConnectionAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Creates a command that bypasses EF Core, on the context's connection and in its transaction.</summary>
    public DbCommand CreateCommand()
    {
        var command = Database.GetDbConnection().CreateCommand();
        command.Transaction = Transaction;
        if (Database.GetCommandTimeout() is { } seconds) command.CommandTimeout = seconds;
        return command;
    }

    public string HintedUpdate(string set) => Dialect.KeyHint is { } hint
        ? string.Format(CultureInfo.InvariantCulture, hint.Update, Name, Alias, set) : $"UPDATE {Name} {set}";

    public string Column(string property) => _sql.DelimitIdentifier(entity.GetProperty(property).GetColumnName());

    public string HintedColumn(string property) => NeedsIndexHint ? $"{Alias}.{Column(property)}" : Column(property);

    /// <summary>Returns an <c>INSERT</c> from its <c>INTO</c> on. The added properties get default values.</summary>
    public string IntoValues(params (string Property, string Sql)[] values)
    {
        values = [.. values, .. AddedProperties.Select(property => (property.Name, DefaultLiteralOf(property)))];
        return $"INTO {Name} ({string.Join(", ", values.Select(value => Column(value.Property)))}) "
            + $"VALUES ({string.Join(", ", values.Select(value => value.Sql))})";
    }

    /// <summary>Adds a property's value to a command. Returns the property with the parameter's placeholder.</summary>
    public (string Property, string Sql) AddParameter(DbCommand command, string property, object value)
    {
        var name = $"p{command.Parameters.Count}";
        command.Parameters.Add(entity.GetProperty(property).GetRelationalTypeMapping()
            .CreateParameter(command, _sql.GenerateParameterName(name), value, nullable: false));
        return (property, _sql.GenerateParameterNamePlaceholder(name));
    }

    /// <summary>
    /// Inserts one of the outbox's own rows with plain SQL. It avoids <c>SaveChanges</c>, because an application may
    /// override that method to require a signed-in user, and the outbox inserts these rows in the background.
    /// </summary>
    public async Task InsertAsync((string Property, object Value)[] values, CancellationToken cancellation)
    {
        await Database.OpenConnectionAsync(cancellation).ConfigureAwait(false);
        try
        {
            var command = CreateCommand();
            await using var disposing = command.ConfigureAwait(false);
            command.CommandText =
                $"INSERT {IntoValues([.. values.Select(one => AddParameter(command, one.Property, one.Value))])}";
            await command.ExecuteNonQueryAsync(cancellation).ConfigureAwait(false);
        }
        finally
        {
            await Database.CloseConnectionAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Applies the value converter that the application may have given a property.</summary>
    public object Stored(string property, object value) =>
        entity.GetProperty(property).GetTypeMapping().Converter?.ConvertToProvider(value) ?? value;

    private static string DefaultLiteralOf(IProperty property) => property.GetRelationalTypeMapping()
        .GenerateSqlLiteral(property.ClrType == typeof(string) ? ""
            : property.ClrType == typeof(byte[]) ? Array.Empty<byte>() : property.Sentinel);
}
