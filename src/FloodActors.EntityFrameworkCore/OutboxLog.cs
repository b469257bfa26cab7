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
            + "database, or connect the instances")]
    public static partial void Contested(this ILogger logger, string context);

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
}
