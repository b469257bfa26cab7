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

    public DatabaseFacade Database => context.Database;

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

    /// <summary>Runs a query on the committed rows, without tracking and without the application's filters.</summary>
    public Task<T> ReadAsync<TRow, T>(
        DbSet<TRow> rows, Func<IQueryable<TRow>, Task<T>> query, CancellationToken cancellation)
        where TRow : class =>
        Dialect.ReadCommittedAsync(this, rows, all => query(all.IgnoreQueryFilters().AsNoTracking()), cancellation);

    /// <summary>Creates a command that bypasses EF Core, on the context's connection and in its transaction.</summary>
    public DbCommand CreateCommand()
    {
        var command = Database.GetDbConnection().CreateCommand();
        command.Transaction = Transaction;
        if (Database.GetCommandTimeout() is { } seconds) command.CommandTimeout = seconds;
        return command;
    }

    /// <summary>Returns a query of the table. It lists the columns, because <c>*</c> would omit hidden ones.</summary>
    public string SelectAllWith(string hint) =>
        $"SELECT {string.Join(", ", entity.GetProperties().Select(one => Column(one.Name)))} FROM {Name} {hint}";

    public string HintedUpdate(string set) =>
        string.Format(CultureInfo.InvariantCulture, Dialect.KeyHint!.Update, Name, Alias, set);

    public string HintedColumn(string property) => $"{Alias}.{Column(property)}";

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

    /// <summary>Applies the value converter that the application may have given a property.</summary>
    public object Stored(string property, object value) =>
        entity.GetProperty(property).GetTypeMapping().Converter?.ConvertToProvider(value) ?? value;

    private static string DefaultLiteralOf(IProperty property) => property.GetRelationalTypeMapping()
        .GenerateSqlLiteral(property.ClrType == typeof(string) ? ""
            : property.ClrType == typeof(byte[]) ? Array.Empty<byte>() : property.Sentinel);

    private string Column(string property) => _sql.DelimitIdentifier(entity.GetProperty(property).GetColumnName());
}
