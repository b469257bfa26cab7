using System.Collections.Concurrent;
using System.Diagnostics;
using Akka.Hosting;
using FloodActors;
using FloodActors.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Guides;

/// <summary>Runs several applications in sequence in one process, with the same port and the same store.</summary>
public sealed class HostLifecycleTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("flood-").FullName;
    private readonly int _port = FreePort.Next();

    public enum ShutdownKind
    {
        Stopped,
        StoppedDuringTheStart,
        Disposed,
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData(ShutdownKind.Stopped), InlineData(ShutdownKind.StoppedDuringTheStart),
        InlineData(ShutdownKind.Disposed)]
    public async Task Busy_application_can_be_stopped_and_started_repeatedly_without_warnings(ShutdownKind end)
    {
        var alarms = new WarningCollector();
        for (var run = 0; run < 3; run++)
        {
            var host = Build(alarms);
            var busy = host.Services.GetServices<IHostedService>().OfType<BusyService>().Single();
            var start = host.StartAsync();
            if (end != ShutdownKind.StoppedDuringTheStart)
            {
                await start;
                await Eventually.Holds(() => busy.Handled > 10, "the service has handled ten messages");
            }
            if (end != ShutdownKind.Disposed) await host.StopAsync();
            await start;
            if (host is IAsyncDisposable disposable) await disposable.DisposeAsync();
        }
        Assert.True(alarms.Lines.IsEmpty, string.Join("\n", alarms.Lines));
    }

    [UnixFact]
    public async Task System_starts_after_the_process_recovers_from_file_descriptor_exhaustion()
    {
        var (output, error) = await RunWithDescriptorLimit();
        // Rarely, the runtime itself needs a descriptor at that moment and aborts the process. Retry in that case.
        for (var i = 0; i < 5 && error == "Out of memory.\n"; i++) (output, error) = await RunWithDescriptorLimit();
        Assert.Equal("", error);
        Assert.StartsWith("begins\nrefused: ", output, StringComparison.Ordinal);
        Assert.EndsWith("\nstarted\n", output, StringComparison.Ordinal);
    }

    private static async Task<(string Output, string Error)> RunWithDescriptorLimit()
    {
        string[] shell =
            ["-c", "ulimit -n 600 && exec \"$@\"", "sh", "dotnet",
                typeof(DescriptorExhaustionProgram).Assembly.Location,
                DescriptorExhaustionProgram.Name];
        using var process = Process.Start(new ProcessStartInfo("sh", shell)
        {
            RedirectStandardOutput = true, RedirectStandardError = true,
        })!;
        var error = process.StandardError.ReadToEndAsync();
        var output = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();
        return (output, await error);
    }

    private IHost Build(WarningCollector alarms)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddInMemoryCollection(new Dictionary<string, string?>
        {
            ["Flood:Store:Path"] = Path.Combine(_folder, "flood.db"),
            ["Flood:MessageId"] = "sequence",
        });
        builder.Services.AddLogging(logging => logging.AddProvider(alarms));
        builder.Services.AddAkka("flood", akka => akka
            .ConfigureLoggers(loggers =>
            {
                loggers.ClearLoggers();
                loggers.AddLoggerFactory();
            })
            .AddHocon($$"""
                akka { actor.provider = remote, stdout-loglevel = OFF }
                akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{_port}} }
                """, HoconAddMode.Prepend)
            .WithFlood(builder.Configuration.GetSection("Flood")));
        builder.Services.AddFlood().AddHostedService<BusyService>();
        return builder.Build();
    }

    /// <summary>A service that appends as fast as possible and consumes its own messages.</summary>
    private sealed class BusyService(Flood flood) : BackgroundService
    {
        private int _handled;

        public int Handled => Volatile.Read(ref _handled);

        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            await using var billing = await flood.Listen("billing", _ =>
            {
                Interlocked.Increment(ref _handled);
                return Task.CompletedTask;
            });
            while (!stoppingToken.IsCancellationRequested) await flood.AppendAsync("order");
        }
    }

    private sealed class WarningCollector : ILoggerProvider, ILogger
    {
        public ConcurrentQueue<string> Lines { get; } = [];

        public ILogger CreateLogger(string categoryName) => this;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception,
            Func<TState, Exception?, string> formatter)
        {
            var line = formatter(state, exception);
            var isLost = line.Contains("was not delivered", StringComparison.Ordinal)
                && line.Contains("/system/flood", StringComparison.Ordinal);
            if (logLevel >= LogLevel.Warning || isLost) Lines.Enqueue($"{logLevel}: {line} {exception}");
        }

        public void Dispose()
        {
        }
    }
}
