using System.Data.Common;

namespace FloodActors.EntityFrameworkCore;

/// <summary>The dialect of MySQL with Oracle's driver, whose errors have a number but no SQLSTATE.</summary>
internal sealed class OracleMySqlDialect : MySqlDialect
{
    private const int Deadlock = 1213;

    /// <summary>MySQL's error numbers for a violated <c>NOT NULL</c>, unique or foreign key constraint.</summary>
    private static readonly int?[] ConstraintViolations = [1022, 1048, 1062, 1169, 1216, 1217, 1451, 1452, 1586];

    /// <summary>
    /// Also turns off the insert's command timeout, because a call of Oracle's driver hangs forever once that timeout
    /// has expired. The insert can wait for a lock that another transaction holds on the same receipt row. The driver
    /// ignores cancellation during that wait, so only the server's <c>innodb_lock_wait_timeout</c> limits it.
    /// </summary>
    public override void SetReceiptInsert(DbCommand command, string intoValues)
    {
        base.SetReceiptInsert(command, intoValues);
        command.CommandTimeout = 0;
    }

    public override bool IsContention(DbException error) => NumberOf(error) == Deadlock;

    public override bool MayHaveRolledBack(DbException error) => !ConstraintViolations.Contains(NumberOf(error));
}
