using Microsoft.Extensions.Hosting;

namespace FloodActors.Deployments;

/// <summary>Starts as slowly as a database migration, and needs time to save its state when it stops.</summary>
internal sealed class SlowService : IHostedService
{
    private static volatile bool s_isRunning;

    public static bool IsRunning => s_isRunning;

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        await Task.Delay(TimeSpan.FromSeconds(2), cancellationToken);
        s_isRunning = true;
    }

    public Task StopAsync(CancellationToken cancellationToken)
    {
        s_isRunning = false;
        return Task.Delay(TimeSpan.FromSeconds(1), cancellationToken);
    }
}
