using Microsoft.Extensions.Logging;

namespace FloodActors.Hosting;

/// <summary>Joins a consumer group in the background, and leaves it when the host stops.</summary>
internal static partial class ConsumerGroupStarter
{
    /// <summary>
    /// Starts joining the group, without waiting for the join to finish. Invalid arguments and settings throw
    /// immediately, so that the host fails to start.
    /// </summary>
    public static async Task<StopHandler> StartAsync(
        Func<CancellationToken, Task<GroupConsumer>> join, string group, ILogger logger)
    {
        var stopping = new CancellationTokenSource();
        var joining = join(stopping.Token);
        if (joining.IsFaulted) await joining.ConfigureAwait(false);
        var member = ObserveAsync(joining, group, logger);
        return async deadline =>
        {
            using (stopping)
            {
                if (!joining.IsCompleted) await stopping.CancelAsync().ConfigureAwait(false);
                if (await member.ConfigureAwait(false) is { } consumer)
                    await consumer.StopAsync(deadline).ConfigureAwait(false);
            }
        };
    }

    private static async Task<GroupConsumer?> ObserveAsync(Task<GroupConsumer> joining, string group, ILogger logger)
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
            LogJoinFailed(logger, e, UntrustedTextSanitizer.Escape(group));
            return null;
        }
    }

    [LoggerMessage(
        LogLevel.Error,
        "This instance could not join the consumer group {Group} and handles none of its messages. Fix the cause and "
            + "restart the instance")]
    private static partial void LogJoinFailed(ILogger logger, Exception exception, string group);
}
