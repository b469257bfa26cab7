using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Event;
using FloodActors;
using FloodActors.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using LogLevel = Microsoft.Extensions.Logging.LogLevel;

namespace Probes;

internal sealed record LogLine(string Category, LogLevel Level, string Text);

/// <summary>An application with <c>AddFloodNode</c> that records its log.</summary>
internal sealed class ProbeHost(IHost host, ConcurrentQueue<LogLine> log) : IAsyncDisposable
{
    public Flood Flood => host.Services.GetRequiredService<Flood>();

    public ActorSystem System => host.Services.GetRequiredService<ActorSystem>();

    public static async Task<ProbeHost> StartAsync(Action<HostApplicationBuilder> configure)
    {
        var log = new ConcurrentQueue<LogLine>();
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration["Flood:Port"] = "0";
        builder.Logging.AddProvider(new Recorder(log, ""));
        builder.Services.AddFloodNode(builder.Configuration.GetSection("Flood"));
        configure(builder);
        var host = builder.Build();
        await host.StartAsync();
        return new ProbeHost(host, log);
    }

    public async Task<LogLine> LineWithAsync(string text)
    {
        await Probe.WaitUntilAsync(() => log.Any(line => line.Text.Contains(text)));
        return log.First(line => line.Text.Contains(text));
    }

    public async Task<bool> HasWarnedAsync()
    {
        // Akka logs asynchronously and in order, so the marker follows every earlier warning.
        System.Log.Warning("marker");
        var marker = await LineWithAsync("marker");
        return log.TakeWhile(line => line != marker).Any(line => line.Level >= LogLevel.Warning);
    }

    public async ValueTask DisposeAsync()
    {
        await host.StopAsync();
        host.Dispose();
    }

    private sealed class Recorder(ConcurrentQueue<LogLine> log, string category) : ILoggerProvider, ILogger
    {
        public ILogger CreateLogger(string name) => new Recorder(log, name);

        public IDisposable? BeginScope<T>(T state) where T : notnull => null;

        public bool IsEnabled(LogLevel level) => true;

        public void Log<T>(LogLevel level, EventId id, T state, Exception? error, Func<T, Exception?, string> format) =>
            log.Enqueue(new LogLine(category, level, $"{format(state, error)} {error?.Message}"));

        public void Dispose()
        {
        }
    }
}
