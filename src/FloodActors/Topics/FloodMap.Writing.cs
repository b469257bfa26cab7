using System.Runtime.CompilerServices;

namespace FloodActors;

/// <content>Writes to the map.</content>
public sealed partial class FloodMap<T>
{
    /// <summary>
    /// Sets the value of a key on every node. Concurrent writes to a key converge, and the last writer wins. The task
    /// completes when this map shows the value or a later one.
    /// </summary>
    /// <param name="key">The key, at most 128 bytes of UTF-8.</param>
    /// <param name="value">The value.</param>
    /// <param name="cancellation">Cancels the wait. The value may still be set.</param>
    /// <exception cref="FloodRejectedException">
    /// The write was rejected, for example because the node's limit of keys was reached.
    /// </exception>
    public Task SetAsync(string key, T value, CancellationToken cancellation = default) =>
        SetAsync(key, value, null, cancellation);

    /// <inheritdoc cref="SetAsync(string, T, CancellationToken)"/>
    /// <param name="key">The key, at most 128 bytes of UTF-8.</param>
    /// <param name="value">The value.</param>
    /// <param name="options">The value's time to live, and the durability to wait for.</param>
    /// <param name="cancellation">Cancels the wait. The value may still be set.</param>
    /// <exception cref="FloodDurabilityException">The requested durability was not reached.</exception>
    [OverloadResolutionPriority(1)] // makes a call that passes `new() { ... }` bind to this overload
    public Task SetAsync(string key, T value, MapWriteOptions? options, CancellationToken cancellation = default)
    {
        var append = new AppendOptions { Key = key, Lifetime = options?.TimeToLive, Until = options?.Durability };
        return WriteAsync(key, () => Topic.WriteAsync(value, append, cancellation), cancellation);
    }

    /// <summary>Removes a key on every node. The task completes when this map shows the removal.</summary>
    /// <param name="key">The key. It is not an error if the key has no value.</param>
    /// <param name="cancellation">Cancels the wait. The key may still be removed.</param>
    /// <exception cref="FloodRejectedException">The removal was rejected.</exception>
    public Task RemoveAsync(string key, CancellationToken cancellation = default) =>
        WriteAsync(key, () => Topic.RemoveAsync(key).OrThrow(), cancellation);

    private async Task WriteAsync(string key, Func<Task> append, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(key);
        // Inside a Changed handler, do not wait for the map to show the write. The map is not updated until the handler
        // returns, so waiting would deadlock.
        var isInHandler = _sink.IsRaisingChanged;
        using var write = _sink.Writes.Begin(key);
        await CancellableWait.Run(append, cancellation).ConfigureAwait(false);
        if (isInHandler) return;
        var flood = Topic.Flood;
        try
        {
            var change = await flood.Invoke(node => node.State.Keys.EntryOf(Topic.Name, key)?.Change ?? 0)
                .WaitAsync(cancellation).ConfigureAwait(false);
            await Task.WhenAny(write.WhenApplied(change), flood.Completion).WaitAsync(cancellation)
                .ConfigureAwait(false);
        }
        catch (ObjectDisposedException)
        {
            // The node accepted the write and then ended, so the map no longer changes.
        }
    }
}
