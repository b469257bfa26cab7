using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Storage;

namespace FloodActors.EntityFrameworkCore;

/// <summary>The relay's statements that LINQ cannot express.</summary>
internal sealed class OutboxSql(DbContext context)
{
    /// <summary>MariaDB turns a list of 1,000 values into a subquery, for which it scans the table again.</summary>
    private const int MaxListLength = 500;

    private readonly ISqlGenerationHelper _sql = context.GetService<ISqlGenerationHelper>();
    private readonly IEntityType _messages = context.Set<FloodOutboxMessage>().EntityType;
    private readonly IEntityType _identity = context.Set<FloodOutboxIdentity>().EntityType;

    /// <summary>
    /// True if a <c>DELETE</c> or <c>UPDATE</c> must be made to use the primary key. These databases prefer to scan a
    /// small table, and the scan waits for every row that an open transaction has inserted.
    /// </summary>
    public bool NeedsIndexHint => IsMySql || HasProvider("SqlServer");

    /// <summary>The properties that the application has added to the identity's table, and that need a value.</summary>
    public IEnumerable<IProperty> AddedIdentityProperties => _identity.GetProperties()
        .Where(property => property is { IsNullable: false, ValueGenerated: ValueGenerated.Never }
            && property.Name is not (nameof(FloodOutboxIdentity.Id) or nameof(FloodOutboxIdentity.Value)));

    private bool IsMySql => HasProvider("MySql");

    private string Alias => _sql.DelimitIdentifier("f");

    private string HintedTable =>
        $"{TableOf(_messages)} AS {Alias} {(IsMySql ? "FORCE INDEX (PRIMARY)" : "WITH (FORCESEEK)")}";

    /// <summary>Avoids <c>SaveChanges</c>, whose overrides and interceptors may need a current user.</summary>
    public Task InsertIdentityAsync(long value, CancellationToken cancellation)
    {
        var added = AddedIdentityProperties.ToList();
        string[] names =
            [nameof(FloodOutboxIdentity.Id), nameof(FloodOutboxIdentity.Value), .. added.Select(one => one.Name)];
        string[] values = ["1", $"{value}", .. added.Select(DefaultLiteralOf)];
        var columns = names.Select(name => _sql.DelimitIdentifier(_identity.GetProperty(name).GetColumnName()));
        var statement =
            $"INSERT INTO {TableOf(_identity)} ({string.Join(", ", columns)}) VALUES ({string.Join(", ", values)})";
        return context.Database.ExecuteSqlRawAsync(statement, cancellation);
    }

    public Task DeleteAsync(IEnumerable<FloodOutboxMessage> rows, CancellationToken cancellation) => ExecuteAsync(
        IsMySql ? $"DELETE {Alias} FROM {HintedTable}" : $"DELETE FROM {Alias} FROM {HintedTable}", [], rows,
        cancellation);

    public Task KeepAsync(
        IEnumerable<FloodOutboxMessage> rows, long relay, string? error, CancellationToken cancellation)
    {
        var set = $"SET {Column(nameof(FloodOutboxMessage.KeptBy))} = {{0}}, "
            + $"{Column(nameof(FloodOutboxMessage.Error))} = {(error is null ? "NULL" : "{1}")}";
        List<object> arguments = [Stored(nameof(FloodOutboxMessage.KeptBy), relay)];
        if (error is not null) arguments.Add(Stored(nameof(FloodOutboxMessage.Error), error));
        return ExecuteAsync(
            IsMySql ? $"UPDATE {HintedTable} {set}" : $"UPDATE {Alias} {set} FROM {HintedTable}", arguments, rows,
            cancellation);
    }

    private static string DefaultLiteralOf(IProperty property) => property.GetRelationalTypeMapping()
        .GenerateSqlLiteral(property.ClrType == typeof(string) ? ""
            : property.ClrType == typeof(byte[]) ? Array.Empty<byte>() : property.Sentinel);

    /// <summary>Runs a statement for the rows, which it selects like <see cref="OutboxTable.Matching"/>.</summary>
    private async Task ExecuteAsync(
        string statement, List<object> arguments, IEnumerable<FloodOutboxMessage> rows, CancellationToken cancellation)
    {
        foreach (var chunk in rows.Chunk(MaxListLength))
        {
            List<object> parameters = [.. arguments];
            var whole = $"{statement} WHERE {In(nameof(FloodOutboxMessage.Id), row => row.Id)} "
                + $"AND {In(nameof(FloodOutboxMessage.CreatedAtUnixMs), row => row.CreatedAtUnixMs)}";
            await context.Database.ExecuteSqlRawAsync(whole, parameters, cancellation).ConfigureAwait(false);

            string In(string property, Func<FloodOutboxMessage, object> read)
            {
                var first = parameters.Count;
                parameters.AddRange(chunk.Select(read).Distinct().Select(value => Stored(property, value)));
                var placeholders = Enumerable.Range(first, parameters.Count - first).Select(index => $"{{{index}}}");
                return $"{Column(property)} IN ({string.Join(", ", placeholders)})";
            }
        }
    }

    /// <summary>Applies the value converter that the application may have given a property.</summary>
    private object Stored(string property, object value) =>
        _messages.GetProperty(property).GetTypeMapping().Converter?.ConvertToProvider(value) ?? value;

    private bool HasProvider(string name) =>
        context.Database.ProviderName?.Contains(name, StringComparison.OrdinalIgnoreCase) == true;

    private string TableOf(IEntityType entity) => _sql.DelimitIdentifier(entity.GetTableName()!, entity.GetSchema());

    private string Column(string property) =>
        $"{Alias}.{_sql.DelimitIdentifier(_messages.GetProperty(property).GetColumnName())}";
}
