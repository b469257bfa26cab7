using System.Data.Common;
using Microsoft.EntityFrameworkCore;

namespace FloodActors.EntityFrameworkCore;

/// <summary>The dialect of SQL Server and Azure SQL with Microsoft.Data.SqlClient.</summary>
internal sealed class SqlServerDialect : SqlDialect
{
    private const string DeadlockVictim = "1205";
    private const string SnapshotConflict = "3960";

    public override KeyHintSyntax KeyHint { get; } = new(
        "DELETE FROM {1} FROM {0} AS {1} WITH (FORCESEEK)", "UPDATE {1} {2} FROM {0} AS {1} WITH (FORCESEEK)");

    /// <summary>
    /// SqlClient does not reset a pooled connection's isolation level. The table hint overrides that level, and reads
    /// row versions if the database has <c>READ_COMMITTED_SNAPSHOT</c>.
    /// </summary>
    public override Task<T> ReadCommittedAsync<TRow, T>(
        TableSql table, DbSet<TRow> rows, Func<IQueryable<TRow>, Task<T>> query, CancellationToken cancellation) =>
        query(rows.FromSqlRaw(table.SelectAllWith("WITH (READCOMMITTED)")));

    /// <summary>A <c>SqlException</c> has no SQLSTATE, but has the server's error number in its data.</summary>
    public override bool IsContention(DbException error) =>
        error.Data["HelpLink.EvtID"] is DeadlockVictim or SnapshotConflict;
}
