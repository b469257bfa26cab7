using System.Data.Common;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using FloodActors.Groups.Records;
using Microsoft.EntityFrameworkCore;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// The decoded value and the version of a <see cref="FloodOutboxState"/> row. Both are null if the row does not exist.
/// </summary>
internal readonly record struct Versioned<T>(T? Value, long? Version);

/// <summary>Reads the rows of <see cref="FloodOutboxState"/>, and changes them by compare-and-swap.</summary>
internal sealed class OutboxStateTable(DbContext context)
{
    private readonly TableSql _sql = new(
        context,
        context.Model.FindEntityType(typeof(FloodOutboxState)) ?? throw new FloodConfigurationException(
            $"The outbox of {context.GetType().Name} has {nameof(FloodOutboxOptions.KeepUntilFinished)}, which needs "
            + "another table. Call modelBuilder.AddFloodOutboxState() in OnModelCreating, and add a migration."));

    public async Task<Versioned<T>> ReadAsync<T>(string name, JsonTypeInfo<T> type, CancellationToken cancellation)
    {
        var row = await _sql.ReadAsync(
            context.Set<FloodOutboxState>(), rows => rows.SingleOrDefaultAsync(one => one.Name == name, cancellation),
            cancellation).ConfigureAwait(false);
        try
        {
            return row is null ? default : new(JsonSerializer.Deserialize(row.Value, type), row.Version);
        }
        catch (JsonException e)
        {
            throw new InvalidDataException($"The row '{name}' of {_sql.Name} is damaged. Delete it. {e.Message}");
        }
    }

    /// <summary>
    /// Writes a row if its version is still <c>expected</c>, or inserts the row if <c>expected</c> is null. Returns the
    /// new version, which is a random number, or null if another writer came first.
    /// </summary>
    public async Task<long?> TryWriteAsync<T>(
        string name, long? expected, T value, JsonTypeInfo<T> type, CancellationToken cancellation)
    {
        var (json, version) = (JsonSerializer.Serialize(value, type), Random.Shared.NextInt64());
        if (expected is { } old)
        {
            var count = await context.Set<FloodOutboxState>().IgnoreQueryFilters()
                .Where(row => row.Name == name && row.Version == old)
                .ExecuteUpdateAsync(
                    set => set.SetProperty(row => row.Value, json).SetProperty(row => row.Version, version),
                    cancellation).ConfigureAwait(false);
            return count == 0 ? null : version;
        }
        try
        {
            await _sql.InsertAsync(
                [
                    (nameof(FloodOutboxState.Name), name), (nameof(FloodOutboxState.Version), version),
                    (nameof(FloodOutboxState.Value), json),
                ],
                cancellation).ConfigureAwait(false);
            return version;
        }
        catch (DbException)
        {
            // Another instance may have inserted the row first.
            if ((await ReadAsync(name, type, cancellation).ConfigureAwait(false)).Version is null) throw;
            return null;
        }
    }
}

/// <summary>
/// Serializes the JSON values of the <see cref="FloodOutboxState"/> rows. These values stay in the database across
/// upgrades, so later releases must be able to read their format.
/// </summary>
[JsonSerializable(typeof(LeaseHolder))]
[JsonSerializable(typeof(List<RememberedGroup>))]
[JsonSerializable(typeof(JobScheduleDto))]
[JsonSourceGenerationOptions(RespectRequiredConstructorParameters = true, RespectNullableAnnotations = true)]
internal sealed partial class OutboxStateJson : JsonSerializerContext;
