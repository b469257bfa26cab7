using System.Collections;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.ChangeTracking;
using Microsoft.EntityFrameworkCore.Metadata;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Counts the rows that a save writes. Entities can share a row, and one entity can have rows in several tables.
/// </summary>
internal static class ChangedRowCounter
{
    private static readonly EqualityComparer<object?[]> SameValues = EqualityComparer<object?[]>.Create(
        StructuralComparisons.StructuralEqualityComparer.Equals,
        StructuralComparisons.StructuralEqualityComparer.GetHashCode);

    public static int Count(DbContext context) => context.ChangeTracker.Entries()
        .Where(entry => entry.State != EntityState.Unchanged)
        .SelectMany(ChangedTablesOf, RowOf).Distinct(SameValues).Count();

    /// <summary>An update of an entity with several tables writes only those that have a modified column.</summary>
    private static List<ITableMapping> ChangedTablesOf(EntityEntry entry)
    {
        var tables = entry.Metadata.GetTableMappings().ToList();
        return entry.State != EntityState.Modified || tables.Count == 1 ? tables
            : tables.FindAll(table => table.ColumnMappings.Any(column => entry.Property(column.Property).IsModified));
    }

    /// <summary>Returns the table and the key. The key of an entity in a JSON column begins with its row's.</summary>
    private static object?[] RowOf(EntityEntry entry, ITableMapping mapping) =>
    [
        mapping.Table,
        .. entry.Metadata.FindPrimaryKey()!.Properties.Take(mapping.Table.PrimaryKey?.Columns.Count ?? int.MaxValue)
            .Select(property => entry.CurrentValues[property]),
    ];
}
