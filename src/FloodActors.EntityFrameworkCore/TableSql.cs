using System.Data.Common;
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

    public bool IsMySql => HasProvider("MySql");

    public bool IsPostgres => HasProvider("Npgsql");

    public bool IsSqlite => HasProvider("Sqlite");

    /// <summary>
    /// True if a <c>DELETE</c> or <c>UPDATE</c> must be made to use the primary key. These databases prefer to scan a
    /// small table, and the scan waits for every row that an open transaction has inserted.
    /// </summary>
    public bool NeedsIndexHint => IsMySql || HasProvider("SqlServer");

    /// <summary>The properties that the application has added to the table, and that need a value.</summary>
    public IEnumerable<IProperty> AddedProperties => entity.GetProperties().Where(property =>
        property is { IsNullable: false, ValueGenerated: ValueGenerated.Never }
        && property.PropertyInfo?.DeclaringType != entity.ClrType);

    public string HintedDelete => IsMySql ? $"DELETE {Alias} FROM {Hinted}" : $"DELETE FROM {Alias} FROM {Hinted}";

    private string Name => _sql.DelimitIdentifier(entity.GetTableName()!, entity.GetSchema());

    private string Alias => _sql.DelimitIdentifier("f");

    private string Hinted => $"{Name} AS {Alias} {(IsMySql ? "FORCE INDEX (PRIMARY)" : "WITH (FORCESEEK)")}";

    public string HintedUpdate(string set) =>
        IsMySql ? $"UPDATE {Hinted} {set}" : $"UPDATE {Alias} {set} FROM {Hinted}";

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

    private bool HasProvider(string name) =>
        context.Database.ProviderName?.Contains(name, StringComparison.OrdinalIgnoreCase) == true;

    private string Column(string property) => _sql.DelimitIdentifier(entity.GetProperty(property).GetColumnName());
}
