using FloodActors.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace FloodActors.Deployments;

/// <summary>Hosts a node of a <see cref="CommandRunner"/>.</summary>
internal static class CommandHostExtensions
{
    public static void AddNode(this HostApplicationBuilder builder, Dictionary<string, string> settings)
    {
        builder.Configuration.AddInMemoryCollection();
        var section = builder.Configuration.GetSection("Flood");
        foreach (var (key, value) in settings) section[key] = value;
        builder.Logging.AddFilter(typeof(HealthCheckService).Namespace, LogLevel.None);
        builder.Services.AddFloodNode(section).AddHealthChecks();
    }

    public static async Task ReportReadinessAsync(this IHost host)
    {
        var health = host.Services.GetRequiredService<HealthCheckService>();
        while (true)
        {
            var probe = (await health.CheckHealthAsync(check => check.Name == "flood-ready")).Entries.Single().Value;
            if (probe.Status == HealthStatus.Healthy) break;
            Report.Health(probe.Description);
            await Task.Delay(100);
        }
        Report.Ready();
    }
}
