using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Metadata;

namespace FloodActors.EntityFrameworkCore;

/// <summary>The relay's statements that LINQ cannot express.</summary>
internal sealed class OutboxSql(DbContext context)
{
    /// <summary>The most rows for <see cref="KeepEachAsync"/>, which needs up to four parameters for each.</summary>
    public const int MaxCases = 250;

    private readonly TableSql _messages = new(context, context.Set<FloodOutboxMessage>().EntityType);
    private readonly TableSql _identity = new(context, context.Set<FloodOutboxIdentity>().EntityType);

    /// <inheritdoc cref="TableSql.NeedsIndexHint"/>
    public bool NeedsIndexHint => _messages.NeedsIndexHint;

    /// <summary>The properties that the application has added to the identity's table, and that need a value.</summary>
    public IEnumerable<IProperty> AddedIdentityProperties => _identity.AddedProperties;

    /// <inheritdoc cref="TableSql.ReadAsync"/>
    public Task<T> ReadAsync<T>(Func<IQueryable<FloodOutboxMessage>, Task<T>> query, CancellationToken cancellation) =>
        _messages.ReadAsync(context.Set<FloodOutboxMessage>(), query, cancellation);

    public Task<long?> FindIdentityAsync(CancellationToken cancellation) => _identity.ReadAsync(
        context.Set<FloodOutboxIdentity>(),
        rows => rows.Select(row => (long?)row.Value).SingleOrDefaultAsync(cancellation), cancellation);

    /// <summary>Avoids <c>SaveChanges</c>, whose overrides and interceptors may need a current user.</summary>
    public Task InsertIdentityAsync(long value, CancellationToken cancellation)
    {
        var statement = "INSERT " + _identity.IntoValues(
            (nameof(FloodOutboxIdentity.Id), "1"), (nameof(FloodOutboxIdentity.Value), $"{value}"));
        return context.Database.ExecuteSqlRawAsync(statement, cancellation);
    }

    public Task InsertAsync(FloodOutboxMessage row, CancellationToken cancellation) => _messages.InsertAsync(
        [
            (nameof(row.Topic), row.Topic), (nameof(row.CreatedAtUnixMs), row.CreatedAtUnixMs),
            (nameof(row.Kind), row.Kind), (nameof(row.Header), row.Header), (nameof(row.Body), row.Body),
            (nameof(row.KeptBy), row.KeptBy),
        ],
        cancellation);

    public Task<int> DeleteAsync(
        IEnumerable<FloodOutboxMessage> rows, FencingToken? token, CancellationToken cancellation) =>
        ExecuteAsync(_messages.HintedDelete, [], rows, token, cancellation);

    public Task<int> KeepAsync(
        IEnumerable<FloodOutboxMessage> rows, long relay, string? error, FencingToken? token,
        CancellationToken cancellation)
    {
        var set = $"SET {_messages.HintedColumn(nameof(FloodOutboxMessage.KeptBy))} = {{0}}, "
            + $"{_messages.HintedColumn(nameof(FloodOutboxMessage.Error))} = {(error is null ? "NULL" : "{1}")}";
        List<object> arguments = [_messages.Stored(nameof(FloodOutboxMessage.KeptBy), relay)];
        if (error is not null) arguments.Add(_messages.Stored(nameof(FloodOutboxMessage.Error), error));
        return ExecuteAsync(_messages.HintedUpdate(set), arguments, rows, token, cancellation);
    }

    /// <summary>Gives each row its own <see cref="FloodOutboxMessage.KeptBy"/>, in one statement.</summary>
    public Task<int> KeepEachAsync(
        IReadOnlyList<(FloodOutboxMessage Row, long Mark)> rows, string error, FencingToken? token,
        CancellationToken cancellation)
    {
        const string Id = nameof(FloodOutboxMessage.Id), KeptBy = nameof(FloodOutboxMessage.KeptBy);
        List<object> arguments = [];
        var cases = string.Concat(rows.Select(one => $"WHEN {Add(Id, one.Row.Id)} THEN {Add(KeptBy, one.Mark)} "));
        var set = $"SET {_messages.HintedColumn(KeptBy)} = CASE {_messages.HintedColumn(Id)} {cases}END, "
            + $"{_messages.HintedColumn(nameof(FloodOutboxMessage.Error))} = "
            + Add(nameof(FloodOutboxMessage.Error), error);
        return ExecuteAsync(_messages.HintedUpdate(set), arguments, rows.Select(one => one.Row), token, cancellation);

        string Add(string property, object value)
        {
            arguments.Add(_messages.Stored(property, value));
            return $"{{{arguments.Count - 1}}}";
        }
    }

    /// <summary>
    /// Runs a statement for the rows, which it selects like <see cref="OutboxTable.Matching"/>. Returns the number of
    /// changed rows.
    /// </summary>
    private async Task<int> ExecuteAsync(
        string statement, List<object> arguments, IEnumerable<FloodOutboxMessage> rows, FencingToken? token,
        CancellationToken cancellation)
    {
        var fence = token is null ? "" : $" AND {TokenCondition(token, arguments)}";
        var count = 0;
        foreach (var chunk in rows.Chunk(TableSql.MaxListLength))
        {
            List<object> parameters = [.. arguments];
            var whole = $"{statement} WHERE {In(nameof(FloodOutboxMessage.Id), row => row.Id)} "
                + $"AND {In(nameof(FloodOutboxMessage.CreatedAtUnixMs), row => row.CreatedAtUnixMs)}{fence}";
            count += await context.Database.ExecuteSqlRawAsync(whole, parameters, cancellation).ConfigureAwait(false);

            string In(string property, Func<FloodOutboxMessage, object> read)
            {
                var first = parameters.Count;
                parameters.AddRange(chunk.Select(read).Distinct().Select(value => _messages.Stored(property, value)));
                var placeholders = Enumerable.Range(first, parameters.Count - first).Select(index => $"{{{index}}}");
                return $"{_messages.HintedColumn(property)} IN ({string.Join(", ", placeholders)})";
            }
        }
        return count;
    }

    /// <summary>
    /// Returns an SQL condition that is true until the next holder of the outbox's lease replaces the token. Adds the
    /// condition's parameters to the arguments.
    /// </summary>
    private string TokenCondition(FencingToken token, List<object> arguments)
    {
        const string Name = nameof(FloodOutboxState.Name), Version = nameof(FloodOutboxState.Version);
        var state = new TableSql(context, context.Set<FloodOutboxState>().EntityType);
        return $"(SELECT {state.Column(Version)} FROM {state.Name} "
            + $"WHERE {state.Column(Name)} = {Add(Name, FencingToken.RowName)}) = {Add(Version, token.Version)}";

        string Add(string property, object value)
        {
            arguments.Add(state.Stored(property, value));
            return $"{{{arguments.Count - 1}}}";
        }
    }
}
