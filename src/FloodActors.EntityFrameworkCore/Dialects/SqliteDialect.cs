using System.Data.Common;

namespace FloodActors.EntityFrameworkCore;

/// <summary>The dialect of SQLite with Microsoft.Data.Sqlite.</summary>
internal sealed class SqliteDialect : SqlDialect
{
    public override bool HasOneWriter => true;

    public override bool RefusesSecondRollback => true;

    public override void SetReceiptInsert(DbCommand command, string intoValues) =>
        command.CommandText = $"INSERT {intoValues} ON CONFLICT DO NOTHING";
}
