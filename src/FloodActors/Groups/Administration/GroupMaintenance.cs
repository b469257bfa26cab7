using System.Diagnostics;

namespace FloodActors.Groups;

/// <summary>
/// Keeps a node's store in step with the replicated state of the groups: it moves the offsets that protect their
/// messages, and replicates the retries and discards that were requested in the store.
/// </summary>
internal static class GroupMaintenance
{
    /// <summary>
    /// Much shorter than the minimum retention (<c>flood.store.keep-for</c>), so no message expires between two rounds.
    /// </summary>
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    /// <summary>The shortest pause between two rounds.</summary>
    private static readonly TimeSpan MinPause = TimeSpan.FromMilliseconds(20);

    /// <summary>Runs until the flood has ended. A new group or a growing backlog starts a round early.</summary>
    public static async Task RunAsync(Flood flood)
    {
        var retention = flood.Services.Retention;
        var due = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        flood.Tell((node, _) =>
        {
            node.State.Backlogs.MeasurementDue = Wake;
            node.State.Keys.WatchGroups(Wake);
            if (node.State.Keys.GroupChanges > 0) Wake();
        });
        _ = flood.Completion.ContinueWith(_ => Wake(), TaskScheduler.Default);
        while (!flood.Completion.IsCompleted)
        {
            await due.Task.WaitAsync(Interval).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            Volatile.Write(ref due, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
            var start = Stopwatch.GetTimestamp();
            try
            {
                await retention.UpdateOffsetsAsync().ConfigureAwait(false);
                foreach (var (topic, group) in await retention.FindUnsynchronizedAsync().ConfigureAwait(false))
                    await flood.Services.Administration(topic, group).SynchronizeStoreAsync().ConfigureAwait(false);
                if (retention.HasJobs) flood.Services.AnswerAboutJobs();
            }
            catch (ObjectDisposedException)
            {
                return;
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                retention.Warn(e.Message);
            }
            // Early rounds take at most a fifth of the time, however many groups there are.
            var pauseTicks = Math.Clamp(4 * Stopwatch.GetElapsedTime(start).Ticks, MinPause.Ticks, Interval.Ticks);
            await Task.Delay(TimeSpan.FromTicks(pauseTicks)).ConfigureAwait(false);
        }

        void Wake() => Volatile.Read(ref due).TrySetResult();
    }
}
