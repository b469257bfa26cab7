using System.Globalization;

namespace FloodActors.Deployments;

/// <summary>
/// Runs the cases of a theory concurrently. Deployments spend most of their time waiting, and xUnit runs the cases of
/// a class one at a time. <c>FLOOD_DEPLOYMENTS_PARALLEL</c> limits the running deployments.
/// </summary>
public sealed class DeploymentPool : IAsyncLifetime
{
    private static readonly SemaphoreSlim s_slots = new(
        Environment.GetEnvironmentVariable("FLOOD_DEPLOYMENTS_PARALLEL") is { Length: > 0 } count
            ? int.Parse(count, CultureInfo.InvariantCulture)
            : Math.Min((2 * Environment.ProcessorCount) + 1, 12));

    private Dictionary<string, Task<string?>>? _reports;
    private volatile bool _isDisposed;

    public Task InitializeAsync() => Task.CompletedTask;

    /// <summary>Waits for deployments whose cases a filter has excluded, so that no process outlives the run.</summary>
    public async Task DisposeAsync()
    {
        _isDisposed = true;
        await Task.WhenAny(Task.WhenAll(_reports?.Values.ToList() ?? []));
        await Worker.EndIdleAsync();
    }

    /// <summary>Queues all cases at the first call, and fails with the report of one.</summary>
    internal async Task CheckAsync(string name, IEnumerable<string> all, Func<string, Runner> create)
    {
        _reports ??= all.Prepend(name).Distinct().ToDictionary(one => one, one => RunAsync(() => create(one)));
        if (await _reports[name] is { } report) Assert.Fail(report);
    }

    private async Task<string?> RunAsync(Func<Runner> create)
    {
        await s_slots.WaitAsync().ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        try
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            await using var runner = create();
            return await runner.RunAsync();
        }
        finally
        {
            s_slots.Release();
        }
    }
}
