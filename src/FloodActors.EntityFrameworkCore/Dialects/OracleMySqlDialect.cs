using System.Data.Common;

namespace FloodActors.EntityFrameworkCore;

/// <summary>The dialect of MySQL with Oracle's driver, whose errors have a number but no SQLSTATE.</summary>
internal sealed class OracleMySqlDialect : MySqlDialect
{
    private const int Deadlock = 1213;

    /// <summary>The errors for a null value, a duplicate key and a foreign key.</summary>
    private static readonly int?[] ConstraintViolations = [1022, 1048, 1062, 1169, 1216, 1217, 1451, 1452, 1586];

    /// <summary>
    /// Turns off the insert's command timeout, because the driver never returns after such a timeout. The driver also
    /// ignores a cancellation while the insert waits for a lock, so the server's <c>innodb_lock_wait_timeout</c> is
    /// what limits that wait.
    /// </summary>
    public override void SetReceiptInsert(DbCommand command, string intoValues)
    {
        base.SetReceiptInsert(command, intoValues);
        command.CommandTimeout = 0;
    }

    public override bool IsContention(DbException error) => NumberOf(error) == Deadlock;

    public override bool MayHaveRolledBack(DbException error) => !ConstraintViolations.Contains(NumberOf(error));
}
