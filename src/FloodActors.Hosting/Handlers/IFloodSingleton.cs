namespace FloodActors.Hosting;

/// <summary>
/// A task that runs on one instance at a time, and is resolved from a new dependency injection scope for each run.
/// Register it with <see cref="FloodHandlerHosting.AddFloodSingleton"/>.
/// </summary>
public interface IFloodSingleton
{
    /// <summary>
    /// Waits until there is something to do, and does it. The next run starts 100 ms after this one has completed, or
    /// with backoff after an exception.
    /// </summary>
    Task RunAsync(SingletonContext context);
}
