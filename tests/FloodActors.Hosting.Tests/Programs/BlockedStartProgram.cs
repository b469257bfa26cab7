using FloodActors;
using FloodActors.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Guides;

/// <summary>An application that opens a map during its start, without a cancellation token.</summary>
internal static class BlockedStartProgram
{
    public const string Name = "blocked-start";

    public static async Task Run(string[] args)
    {
        var builder = Host.CreateApplicationBuilder(args);
        builder.Services.AddFloodNode(builder.Configuration.GetSection("Flood")).AddHostedService<FlagLoader>();
        try
        {
            await builder.Build().RunAsync();
        }
        catch (OperationCanceledException e)
        {
            Console.WriteLine($"start cancelled: {e.Message}");
        }
    }

    private sealed class FlagLoader(Flood flood) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) =>
            flood.MapAsync<bool>("flags", CancellationToken.None);

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
