using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.ChangeTracking;
using Microsoft.EntityFrameworkCore.Metadata;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Counts the rows that a save writes. Entities can share a row, and one entity can have rows in several tables.
/// </summary>
internal static class ChangedRowCounter
{
    public static int Count(DbContext context) => context.ChangeTracker.Entries()
        .Where(entry => entry.State != EntityState.Unchanged)
        .SelectMany(ChangedTablesOf, RowOf).Distinct().Count();

    /// <summary>
    /// An update writes only the tables that have a modified column. The mapping of an entity in a JSON column lists no
    /// columns. A complex property has mappings of its own. In a split entity, those do not say which table has its
    /// columns, so that change is not counted.
    /// </summary>
    private static IEnumerable<ITable> ChangedTablesOf(EntityEntry entry)
    {
        var mappings = entry.Metadata.GetTableMappings();
        if (entry.State == EntityState.Modified && !entry.Metadata.IsMappedToJson())
            mappings = mappings
                .Where(mapping => mapping.ColumnMappings.Any(column => entry.Property(column.Property).IsModified))
                .Concat(entry.ComplexProperties.Concat<MemberEntry>(entry.ComplexCollections)
                    .Where(member => member.IsModified).Select(member => (IComplexProperty)member.Metadata)
                    .SelectMany(property => property.ComplexType.GetTableMappings())
                    .Where(mapping => mapping.IsSplitEntityTypePrincipal != false));
        return mappings.Select(mapping => mapping.Table);
    }

    /// <summary>The key of an entity in a JSON column begins with its row's key.</summary>
    private static Row RowOf(EntityEntry entry, ITable table) => new(
        table,
        [
            .. entry.Metadata.FindPrimaryKey()!.Properties.Take(table.PrimaryKey?.Columns.Count ?? int.MaxValue)
                .Select(property => (property.GetKeyValueComparer(), entry.CurrentValues[property])),
        ]);

    /// <summary>Compares keys as EF Core does, because a key's class need not override <c>Equals</c>.</summary>
    private sealed record Row(ITable Table, (ValueComparer Comparer, object? Value)[] Key)
    {
        public bool Equals(Row? other) => Table == other?.Table
            && Key.Zip(other.Key).All(pair => pair.First.Comparer.Equals(pair.First.Value, pair.Second.Value));

        public override int GetHashCode() => Key.Aggregate(
            Table.GetHashCode(), (hash, part) => HashCode.Combine(hash, part.Comparer.GetHashCode(part.Value)));
    }
}
