using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.Logging;

namespace FloodActors.EntityFrameworkCore;

/// <summary>Reports the rows that no relay will find, because they are saved elsewhere or not at all.</summary>
/// <param name="name">The context's name.</param>
/// <param name="logger">Receives the warnings.</param>
internal sealed class OutboxUsageChecker(string name, ILogger logger)
{
    private bool _hasWarnedOfConnection;

    /// <summary>The relay's <see cref="DatabaseAddress.Configured"/> address; null until the host starts.</summary>
    public DatabaseAddress? Configured { get; set; }

    /// <summary>The relay's <see cref="DatabaseAddress.Connected"/> address; null until the database answers.</summary>
    public DatabaseAddress? Connected { get; set; }

    /// <summary>
    /// Refuses a context that has selected another database, where no relay would find the row. Another connection
    /// string only gets a warning, because it may differ in nothing but its credentials.
    /// </summary>
    public void CheckBeforePublish(DbContext context)
    {
        if (Configured is not { } relayed) return;
        var used = DatabaseAddress.Configured(context);
        if (relayed.Name != "" && used.Name != ""
            && !used.Name.Equals(relayed.Name, StringComparison.OrdinalIgnoreCase))
            throw new InvalidOperationException(
                $"The outbox of {name} relays the database '{relayed.Name}', but this context uses '{used.Name}'. Give "
                + "each database its own context type and outbox.");
        WarnIfDifferent(used, relayed);
    }

    /// <summary>Checks the connection that a save has used. Its rows may be committed, so this never throws.</summary>
    public void CheckAfterSave(DbContext context)
    {
        if (Connected is { } relayed) WarnIfDifferent(DatabaseAddress.Connected(context), relayed);
    }

    public void ReportUnsavedRows() => logger.RowsNotSaved(name);

    private void WarnIfDifferent(DatabaseAddress used, DatabaseAddress relayed)
    {
        if (!used.Matches(relayed) && !Interlocked.Exchange(ref _hasWarnedOfConnection, true))
            logger.OtherConnection(name);
    }
}
