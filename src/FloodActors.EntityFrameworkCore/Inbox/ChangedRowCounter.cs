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

    /// <summary>
    /// An update writes only the tables that have a modified column. A mapping does not list the columns of JSON and of
    /// complex properties, so a change to these counts for the entity's first table.
    /// </summary>
    private static IEnumerable<ITableMapping> ChangedTablesOf(EntityEntry entry)
    {
        var tables = entry.Metadata.GetTableMappings().ToList();
        if (entry.State != EntityState.Modified) return tables;
        var modified = tables.FindAll(
            table => table.ColumnMappings.Any(column => entry.Property(column.Property).IsModified));
        return modified.Count == 0 && HasUnlistedChange(entry) ? tables.Take(1) : modified;
    }

    private static bool HasUnlistedChange(EntityEntry entry) => entry.Metadata.IsMappedToJson()
        || entry.ComplexProperties.Any(one => one.IsModified) || entry.ComplexCollections.Any(one => one.IsModified);

    /// <summary>Returns the table and the key. The key of an entity in a JSON column begins with its row's.</summary>
    private static object?[] RowOf(EntityEntry entry, ITableMapping mapping) =>
    [
        mapping.Table,
        .. entry.Metadata.FindPrimaryKey()!.Properties.Take(mapping.Table.PrimaryKey?.Columns.Count ?? int.MaxValue)
            .Select(property => entry.CurrentValues[property]),
    ];
}
