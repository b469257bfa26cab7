using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace FloodActors.Hosting.Tests;

/// <summary>Adds hosted services that run a test's code while the host starts or stops.</summary>
internal static class HostedSteps
{
    public static IServiceCollection AddStep(
        this IServiceCollection services, Func<Flood, Task>? start = null, Func<Flood, Task>? stop = null) =>
        services.AddSingleton<IHostedService>(provider => new Step(provider, start, stop));

    private sealed class Step(IServiceProvider services, Func<Flood, Task>? start, Func<Flood, Task>? stop)
        : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => RunAsync(start, cancellationToken);

        public Task StopAsync(CancellationToken cancellationToken) => RunAsync(stop, cancellationToken);

        private async Task RunAsync(Func<Flood, Task>? step, CancellationToken cancellation)
        {
            if (step is null) return;
            cancellation.ThrowIfCancellationRequested();
            await step(services.GetRequiredService<Flood>()).WaitAsync(Eventually.DefaultTimeout, cancellation);
        }
    }
}
