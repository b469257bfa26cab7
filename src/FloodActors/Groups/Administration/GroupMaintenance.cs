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

    /// <summary>Runs until the flood has ended.</summary>
    public static async Task RunAsync(Flood flood)
    {
        var retention = flood.Services.Retention;
        using var timer = new PeriodicTimer(Interval);
        _ = flood.Completion.ContinueWith(_ => timer.Dispose(), TaskScheduler.Default);
        while (await timer.WaitForNextTickAsync().ConfigureAwait(false))
        {
            try
            {
                await retention.UpdateOffsetsAsync().ConfigureAwait(false);
                foreach (var (topic, group) in await retention.FindUnsynchronizedAsync().ConfigureAwait(false))
                    await flood.Services.Administration(topic, group).SynchronizeStoreAsync().ConfigureAwait(false);
            }
            catch (ObjectDisposedException)
            {
                return;
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                retention.Warn(e.Message);
            }
        }
    }
}
