using Microsoft.Extensions.Logging;

namespace FloodActors.EntityFrameworkCore;

/// <summary>The log messages of an outbox.</summary>
internal static partial class OutboxLog
{
    [LoggerMessage(
        LogLevel.Warning,
        "This instance cannot relay the outbox of {Context}, and retries with backoff. Committed rows are kept. "
            + "Check that the database is reachable and has the outbox's tables")]
    public static partial void Failing(this ILogger logger, Exception exception, string context);

    [LoggerMessage(LogLevel.Information, "The outbox of {Context} has recovered")]
    public static partial void Recovered(this ILogger logger, string context);

    [LoggerMessage(
        LogLevel.Warning,
        "The outbox of {Context} keeps row {Id}, because its message was rejected: {Reason} The Error column marks "
            + "all such rows. They are tried again when the relay restarts, or when you set their KeptBy to 0")]
    public static partial void RowRejected(this ILogger logger, string context, long id, string reason);

    [LoggerMessage(
        LogLevel.Warning,
        "The outbox of {Context} now deletes rows whose messages only this node has stored, because no peer has "
            + "confirmed them within half of flood.seen.max-count messages. Restore a second instance with a store")]
    public static partial void ReplicationWaived(this ILogger logger, string context);

    [LoggerMessage(
        LogLevel.Warning,
        "A scope has ended without saving the messages in its outbox, so they are not published. Unless the work was "
            + "abandoned on purpose, call SaveChangesAsync on the scope's {Context} after PublishAsync")]
    public static partial void RowsNotSaved(this ILogger logger, string context);
}
