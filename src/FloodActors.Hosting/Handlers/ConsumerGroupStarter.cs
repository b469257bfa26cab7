using Microsoft.Extensions.Logging;

namespace FloodActors.Hosting;

/// <summary>Joins a consumer group or singleton task in the background, and leaves it when the host stops.</summary>
internal static partial class ConsumerGroupStarter
{
    /// <summary>
    /// Starts joining the group, without waiting for the join to finish. Invalid arguments and settings throw
    /// immediately, so that the host fails to start.
    /// </summary>
    public static Task<StopHandler> StartAsync(
        Func<CancellationToken, Task<GroupConsumer>> join, string group, ILogger logger) =>
        JoinAsync(
            async cancellation => (await join(cancellation).ConfigureAwait(false)).StopAsync,
            e => LogJoinFailed(logger, e, UntrustedTextSanitizer.Escape(group)));

    /// <summary>Starts joining a singleton task as <see cref="StartAsync"/> joins a group.</summary>
    public static Task<StopHandler> StartSingletonAsync(
        Func<CancellationToken, Task<SingletonTask>> join, string name, ILogger logger) =>
        JoinAsync(
            async cancellation => (await join(cancellation).ConfigureAwait(false)).StopAsync,
            e => LogSingletonFailed(logger, e, UntrustedTextSanitizer.Escape(name)));

    private static async Task<StopHandler> JoinAsync(
        Func<CancellationToken, Task<StopHandler>> join, Action<Exception> logFailure)
    {
        var stopping = new CancellationTokenSource();
        var joining = join(stopping.Token);
        if (joining.IsFaulted) await joining.ConfigureAwait(false);
        var member = ObserveAsync(joining, logFailure);
        return async deadline =>
        {
            using (stopping)
            {
                if (!joining.IsCompleted) await stopping.CancelAsync().ConfigureAwait(false);
                if (await member.ConfigureAwait(false) is { } stop) await stop(deadline).ConfigureAwait(false);
            }
        };
    }

    private static async Task<StopHandler?> ObserveAsync(Task<StopHandler> joining, Action<Exception> logFailure)
    {
        try
        {
            return await joining.ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            // The application began to stop before the member had joined.
            return null;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            logFailure(e);
            return null;
        }
    }

    [LoggerMessage(
        LogLevel.Error,
        "This instance could not join the consumer group {Group} and handles none of its messages. Fix the cause and "
            + "restart the instance")]
    private static partial void LogJoinFailed(ILogger logger, Exception exception, string group);

    [LoggerMessage(
        LogLevel.Error, "This instance cannot run the singleton task {Name}. Fix the cause and restart the instance")]
    private static partial void LogSingletonFailed(ILogger logger, Exception exception, string name);
}
