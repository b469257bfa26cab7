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
        "The outbox of {Context} cannot count its rows, so a backlog is not reported. The relay continues. See the "
            + "exception, and check the database's load and its statement timeout")]
    public static partial void MeasurementFailed(this ILogger logger, Exception exception, string context);

    [LoggerMessage(
        LogLevel.Warning,
        "Another flood uses the database of {Context}, such as a developer's copy of the service, or instances that "
            + "cannot reach this one. Each relay publishes messages of the other flood too. Give each flood its own "
            + "database, or link the instances with Flood:Seeds. If they cannot link, set KeepUntilFinished in "
            + "AddFloodOutbox")]
    public static partial void Contested(this ILogger logger, string context);

    [LoggerMessage(
        LogLevel.Warning,
        "The outbox of {Context} keeps row {Id}, because its message was rejected. Further such rows are marked only "
            + "in the Error column. To retry them, set their KeptBy column to 0. The reason: {Reason}")]
    public static partial void RowRejected(this ILogger logger, string context, long id, string reason);

    [LoggerMessage(
        LogLevel.Warning,
        "The outbox of {Context} keeps rows in its table until the node has room for them. {Reason}")]
    public static partial void RowsWait(this ILogger logger, string context, string reason);

    [LoggerMessage(
        LogLevel.Warning,
        "The outbox of {Context} now deletes rows whose messages only this node has stored, because no peer has "
            + "confirmed them within half of flood.seen.max-count messages. Restore a second instance with a store")]
    public static partial void ReplicationWaived(this ILogger logger, string context);

    [LoggerMessage(
        LogLevel.Warning,
        "A scope has ended without saving the messages in its outbox, so they are not published. Unless the work was "
            + "abandoned on purpose, call SaveChangesAsync after PublishAsync, on the instance that was passed to For "
            + "or that the scope resolves as {Context}. A SavedChanges interceptor runs too late to publish. If a "
            + "SaveChanges override has thrown because FloodOutboxMessage lacks a property, add that property to the "
            + "model after AddFloodOutbox()")]
    public static partial void RowsNotSaved(this ILogger logger, string context);

    [LoggerMessage(
        LogLevel.Warning,
        "A {Context} publishes with another connection string or schema than the relay's. If that selects another "
            + "table, the rows are never published: give each database or schema its own context type and outbox")]
    public static partial void OtherConnection(this ILogger logger, string context);

    [LoggerMessage(LogLevel.Information, "This instance now holds the lease of {Context}, and relays its outbox")]
    public static partial void LeaseAcquired(this ILogger logger, string context);

    [LoggerMessage(
        LogLevel.Information,
        "The instance {Holder} holds the lease of {Context}. This instance only writes rows until that one stops")]
    public static partial void LeaseAwaited(this ILogger logger, string holder, string context);

    [LoggerMessage(
        LogLevel.Warning,
        "This instance has lost the lease of {Context}, and no longer works for that database. Jobs that it was "
            + "running may run again. Check whether it was frozen or could not reach the database")]
    public static partial void LeaseLost(this ILogger logger, string context);

    [LoggerMessage(
        LogLevel.Warning,
        "This instance could not release the lease of {Context}, so another one must wait for it to expire. The "
            + "reason: {Reason}")]
    public static partial void ReleaseFailed(this ILogger logger, string context, string reason);

    [LoggerMessage(
        LogLevel.Warning,
        "This instance could not delete the latest finished rows of {Context}, so another flood may repeat their "
            + "work. The reason: {Reason}")]
    public static partial void LastSweepFailed(this ILogger logger, string context, string reason);

    [LoggerMessage(
        LogLevel.Information,
        "The outbox of {Context} publishes {Count} kept rows again, because this flood lacks them")]
    public static partial void RowsRestored(this ILogger logger, string context, long count);

    [LoggerMessage(
        LogLevel.Warning,
        "This instance skips the message of row {Id} of {Context}, because the row no longer exists. Another flood has "
            + "finished or cancelled that work, or somebody has deleted the row. Further such messages are logged at "
            + "the level Debug until the lease moves")]
    public static partial void FirstRowSkipped(this ILogger logger, long id, string context);

    [LoggerMessage(LogLevel.Debug, "This instance skips the message of the deleted row {Id} of {Context}")]
    public static partial void RowSkipped(this ILogger logger, long id, string context);

    [LoggerMessage(
        LogLevel.Warning,
        "This instance delays messages of the outbox of {Context}, because it cannot check their rows. It logs no "
            + "further such failure until a check succeeds. The reason: {Reason}")]
    public static partial void RowCheckFailed(this ILogger logger, string context, string reason);
}
