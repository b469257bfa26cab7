namespace FloodActors.Hosting;

/// <summary>
/// A replicated map as a service; see <see cref="FloodMapHosting.AddFloodMap"/>. Every call waits for the node's
/// initial sync, so a key never appears to be missing because the node has just started. Afterwards, reads are local
/// and complete synchronously. A read reflects every value that the node had received before the call.
/// </summary>
/// <remarks>A call that still waits when the host stops throws <see cref="OperationCanceledException"/>.</remarks>
/// <typeparam name="T">The type of the values. All readers share a value, so do not change one in place.</typeparam>
public interface IFloodMap<T>
{
    /// <summary>Returns the value of a key, or the default of <typeparamref name="T"/> if the key has none.</summary>
    /// <param name="key">The key.</param>
    /// <param name="cancellation">Cancels the wait for the initial sync.</param>
    ValueTask<T?> GetValueOrDefaultAsync(string key, CancellationToken cancellation = default);

    /// <summary>Returns all keys and values as a dictionary that stays up to date. Nothing is copied.</summary>
    /// <param name="cancellation">Cancels the wait for the initial sync.</param>
    ValueTask<IReadOnlyDictionary<string, T>> GetAllAsync(CancellationToken cancellation = default);

    /// <inheritdoc cref="FloodMap{T}.SetAsync(string, T, MapWriteOptions?, CancellationToken)"/>
    Task SetAsync(string key, T value, MapWriteOptions? options = null, CancellationToken cancellation = default);

    /// <inheritdoc cref="FloodMap{T}.RemoveAsync"/>
    Task RemoveAsync(string key, CancellationToken cancellation = default);
}
