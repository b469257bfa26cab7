using Akka.Event;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests the warnings about maps that are never disposed of, and singletons that are at once.</summary>
public sealed class LifetimeWarningTests : IAsyncLifetime
{
    private readonly LogCollector _log = new();
    private readonly IHost _host;

    public LifetimeWarningTests() => _host = new HostBuilder().ConfigureServices(services => services
        .AddLogging(logging => logging.AddProvider(_log))
        .AddFloodNode(TestHostHelpers.Configuration(("Isolated", "true"), ("Store:Path", "flood.db")))).Build();

    private Flood Flood => _host.Services.GetRequiredService<Flood>();

    public Task InitializeAsync() => _host.StartAsync();

    public async Task DisposeAsync()
    {
        await _host.StopAsync();
        _host.Dispose();
    }

    [Fact]
    public async Task Only_a_map_with_many_open_copies_causes_a_warning_and_only_one()
    {
        for (var i = 0; i < 40; i++)
        {
            await Flood.MapAsync<int>($"tenant-{i}");
            await using var disposedTwice = await Flood.MapAsync<int>("prices");
            await disposedTwice.DisposeAsync();
        }
        Assert.Empty(await WarningsAsync("AddFloodMap"));

        for (var i = 0; i < 40; i++) await Flood.MapAsync<int>("prices");

        Assert.Contains("'prices'", Assert.Single(await WarningsAsync("AddFloodMap")), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Singleton_that_is_disposed_of_at_once_causes_one_warning()
    {
        await Task.Run(async () =>
        {
            await using var poller = await Flood.RunSingletonAsync("poller", _ => Task.CompletedTask);
            await poller.DisposeAsync();
        });

        Assert.Contains("'poller'", Assert.Single(await WarningsAsync("AddFloodSingleton")), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Singleton_that_has_run_or_is_stopped_by_the_application_or_the_host_causes_no_warning()
    {
        var rounds = 0;
        await using (await Flood.RunSingletonAsync("ran", _ => Task.FromResult(Interlocked.Increment(ref rounds))))
        {
            var before = rounds;
            await Eventually.Holds(() => rounds > before + 1, "the task has run");
        }
        await using (var stopped = await Flood.RunSingletonAsync("stopped", _ => Task.CompletedTask))
            await stopped.StopAsync(CancellationToken.None);
        await using (await Flood.RunSingletonAsync("late", _ => Task.CompletedTask))
            _host.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();

        Assert.Empty(await WarningsAsync("AddFloodSingleton"));
    }

    /// <summary>Waits until the asynchronous log is written, and returns the warnings that contain a text.</summary>
    private async Task<IEnumerable<string>> WarningsAsync(string text)
    {
        var marker = Guid.NewGuid().ToString();
        Flood.Log.Warning(marker);
        await _log.ExpectAsync(marker);
        return _log.Warnings.Where(line => line.Contains(text, StringComparison.Ordinal));
    }
}
