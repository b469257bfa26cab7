using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace FloodActors.Tests;

/// <summary>Builds the .NET hosts of tests.</summary>
public static class TestHostBuilder
{
    /// <summary>Creates a builder that reads no files or environment variables, and logs only to a collector.</summary>
    public static HostApplicationBuilder Create(LogCollector? log = null)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        if (log is not null) builder.Logging.AddProvider(log);
        return builder;
    }

    /// <summary>Makes a web application listen on a free loopback port, and removes its console log.</summary>
    public static T OnLoopback<T>(this T builder)
        where T : IHostApplicationBuilder
    {
        builder.Logging.ClearProviders();
        builder.Configuration["urls"] = "http://127.0.0.1:0";
        return builder;
    }

    public static async Task<IHost> BuildAndStartAsync(this HostApplicationBuilder builder)
    {
        var host = builder.Build();
        await host.StartAsync();
        return host;
    }
}
