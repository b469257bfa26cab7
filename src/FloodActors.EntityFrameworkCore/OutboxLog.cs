using Microsoft.Extensions.Logging;

namespace FloodActors.EntityFrameworkCore;

/// <summary>The log messages of an outbox.</summary>
internal static partial class OutboxLog
{
    [LoggerMessage(
        LogLevel.Warning,
        "This instance cannot relay the outbox of {Context}, and retries with backoff. Committed rows are kept. "
            + "See the exception, and check that the database is reachable and has the outbox's tables")]
    public static partial void Failing(this ILogger logger, Exception exception, string context);

    [LoggerMessage(LogLevel.Information, "The outbox of {Context} has recovered")]
    public static partial void Recovered(this ILogger logger, string context);

    [LoggerMessage(
        LogLevel.Warning,
        "The outbox of {Context} keeps row {Id}, because its message was rejected. Further such rows are marked only "
            + "in the Error column. To retry them, set their KeptBy column to 0. The reason: {Reason}")]
    public static partial void RowRejected(this ILogger logger, string context, long id, string reason);

    [LoggerMessage(
        LogLevel.Warning,
        "The outbox of {Context} now deletes rows whose messages only this node has stored, because no peer has "
            + "confirmed them within half of flood.seen.max-count messages. Restore a second instance with a store")]
    public static partial void ReplicationWaived(this ILogger logger, string context);

    [LoggerMessage(
        LogLevel.Warning,
        "A scope has ended without saving the messages in its outbox, so they are not published. Unless the work was "
            + "abandoned on purpose, call SaveChangesAsync after PublishAsync, on the instance that the scope "
            + "resolves as {Context}. A context from a factory or from a second registration is another instance")]
    public static partial void RowsNotSaved(this ILogger logger, string context);

    [LoggerMessage(
        LogLevel.Warning,
        "A {Context} publishes with another connection string than the relay's. If that string selects another "
            + "database or schema, the rows are never published: give each one its own context type and outbox")]
    public static partial void OtherConnection(this ILogger logger, string context);
}
