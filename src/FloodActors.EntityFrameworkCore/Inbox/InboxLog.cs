using Microsoft.Extensions.Logging;

namespace FloodActors.EntityFrameworkCore;

/// <summary>The log messages of an inbox.</summary>
internal static partial class InboxLog
{
    [LoggerMessage(
        LogLevel.Warning,
        "The inbox of {Context} postpones message {MessageId} of '{Consumer}', because it could not insert the receipt "
            + "within {Timeout}. If this recurs, look for a frozen instance or a handler that ignores its "
            + "cancellation, and end its transaction. With SQLite, any long transaction has this effect")]
    public static partial void ReceiptHeld(
        this ILogger logger, string context, MessageId messageId, string consumer, TimeSpan timeout);

    [LoggerMessage(
        LogLevel.Error, "The inbox of {Context} has deleted the receipt of message {MessageId} of '{Consumer}'. {Why}")]
    public static partial void ReceiptRevoked(
        this ILogger logger, string context, string messageId, string consumer, string why);

    [LoggerMessage(
        LogLevel.Warning,
        "The inbox of {Context} cannot check that the failed attempt at message {MessageId} of '{Consumer}' has left "
            + "no receipt. If the handler runs SQL that commits, the retry may skip the rest of its work, so check "
            + "the message's effects")]
    public static partial void RevocationFailed(
        this ILogger logger, Exception exception, string context, string messageId, string consumer);

    [LoggerMessage(
        LogLevel.Debug,
        "The inbox of {Context} cannot reach the database after the failed attempt at message {MessageId} of "
            + "'{Consumer}'")]
    public static partial void RevocationSkipped(
        this ILogger logger, Exception exception, string context, string messageId, string consumer);

    [LoggerMessage(
        LogLevel.Warning,
        "A failed step of message {MessageId} of '{Name}' has made the inbox detach all entities of {Context}, "
            + "including some that were loaded outside the steps. If the handler catches the failure, its changes to "
            + "those are not saved. Load each entity inside the work that changes it, and record a failure with "
            + "ExecuteUpdateAsync")]
    public static partial void ContextCleared(
        this ILogger logger, Exception? exception, string context, MessageId messageId, string name);

    [LoggerMessage(
        LogLevel.Warning,
        "The inbox of {Context} cannot delete expired receipts, and tries again after a later step. The current step "
            + "has succeeded. See the exception, and check that the application may delete from the inbox's table")]
    public static partial void CleanUpFailed(this ILogger logger, Exception exception, string context);
}
