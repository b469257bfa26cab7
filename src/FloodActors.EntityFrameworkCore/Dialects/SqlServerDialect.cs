using System.Data.Common;

namespace FloodActors.EntityFrameworkCore;

/// <summary>The dialect of SQL Server and Azure SQL with Microsoft.Data.SqlClient.</summary>
internal sealed class SqlServerDialect : SqlDialect
{
    private const string DeadlockVictim = "1205";
    private const string SnapshotConflict = "3960";

    public override bool KeepsIsolationLevel => true;

    public override KeyHintSyntax KeyHint { get; } = new(
        "DELETE FROM {1} FROM {0} AS {1} WITH (FORCESEEK)", "UPDATE {1} {2} FROM {0} AS {1} WITH (FORCESEEK)");

    /// <summary>
    /// Recognises a deadlock or a snapshot conflict by the server's error number, because a <c>SqlException</c> has no
    /// SQLSTATE. The driver stores that number in the exception's data, under <c>HelpLink.EvtID</c>.
    /// </summary>
    public override bool IsContention(DbException error) =>
        error.Data["HelpLink.EvtID"] is DeadlockVictim or SnapshotConflict;
}
