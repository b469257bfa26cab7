namespace FloodActors.Hosting;

/// <summary>
/// Holds a host's only copy of a map. The map opens with the host, so that its first reader does not depend on the
/// peers still being reachable, or earlier if a service uses it. Resolving this service starts no node.
/// </summary>
internal sealed class HostedMap<T>(IServiceProvider services, Func<FloodTopic<T>> findTopic)
    : OrderedHostedService(services, stopsLast: true), IFloodMap<T>, IDisposable
{
    private readonly Lazy<Task<FloodMap<T>>> _map = new(() => OpenAsync(findTopic()));

    public async ValueTask<T?> GetValueOrDefaultAsync(string key, CancellationToken cancellation = default) =>
        (await GetAllAsync(cancellation).ConfigureAwait(false)).GetValueOrDefault(key);

    public async ValueTask<IReadOnlyDictionary<string, T>> GetAllAsync(CancellationToken cancellation = default) =>
        await _map.Value.WaitAsync(cancellation).ConfigureAwait(false);

    public async Task SetAsync(
        string key, T value, MapWriteOptions? options = null, CancellationToken cancellation = default)
    {
        var map = await _map.Value.WaitAsync(cancellation).ConfigureAwait(false);
        await map.SetAsync(key, value, options, cancellation).ConfigureAwait(false);
    }

    public async Task RemoveAsync(string key, CancellationToken cancellation = default)
    {
        var map = await _map.Value.WaitAsync(cancellation).ConfigureAwait(false);
        await map.RemoveAsync(key, cancellation).ConfigureAwait(false);
    }

    /// <summary>Throws for an invalid name or a missing flood, but does not wait for the initial sync.</summary>
    public override Task StartAsync(CancellationToken cancellationToken) =>
        _map.Value.IsFaulted ? _map.Value : Task.CompletedTask;

    /// <summary>Closes the map, which matters if the node outlives the host, as a test's node can.</summary>
    public void Dispose()
    {
        if (_map.IsValueCreated) _ = CloseAsync(_map.Value);
    }

    /// <summary>Leaves the map open for the services and handlers that stop later.</summary>
    protected override Task StopAfterWebServerAsync(CancellationToken deadline) => Task.CompletedTask;

    private static async Task<FloodMap<T>> OpenAsync(FloodTopic<T> topic)
    {
        try
        {
            return await topic.OpenUpToDateMapAsync().ConfigureAwait(false);
        }
        catch (ObjectDisposedException e)
        {
            throw new OperationCanceledException($"The node stopped before it had loaded the map '{topic.Name}'.", e);
        }
    }

    private static async Task CloseAsync(Task<FloodMap<T>> opening)
    {
        // Ignore a failure to open the map, because each call that used the map has already thrown it.
        await ((Task)opening).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (opening.IsCompletedSuccessfully) await opening.Result.DisposeAsync().ConfigureAwait(false);
    }
}
