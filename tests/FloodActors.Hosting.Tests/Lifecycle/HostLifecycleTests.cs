using System.Diagnostics;
using System.Text.RegularExpressions;
using Akka.Hosting;
using FloodActors;
using FloodActors.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Guides;

/// <summary>Runs several applications in sequence in one process, with the same port and the same store.</summary>
public sealed class HostLifecycleTests : InFolder
{
    private readonly int _port = FreePort.Next();

    public enum ShutdownKind
    {
        Stopped,
        StoppedDuringTheStart,
        Disposed,
    }

    [Theory]
    [InlineData(ShutdownKind.Stopped), InlineData(ShutdownKind.StoppedDuringTheStart),
        InlineData(ShutdownKind.Disposed)]
    public async Task Busy_application_can_be_stopped_and_started_repeatedly_without_warnings(ShutdownKind end)
    {
        var log = new LogCollector { MinLevel = LogLevel.Trace };
        for (var run = 0; run < 3; run++)
        {
            var host = Build(log);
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
        Assert.DoesNotContain(log.Entries, IsAlarm);
    }

    [UnixFact]
    public async Task System_starts_after_the_process_recovers_from_file_descriptor_exhaustion()
    {
        var (output, error) = await RunWithDescriptorLimit();
        // Rarely, the runtime itself needs a descriptor at that moment and aborts the process. Retry in that case.
        // Each thread that fails prints the line.
        for (var i = 0; i < 5 && Regex.IsMatch(error, @"\A(Out of memory\.\n*)+\z"); i++)
            (output, error) = await RunWithDescriptorLimit();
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
        var run = await Process.RunAndCaptureTextAsync("sh", shell);
        return (run.StandardOutput, run.StandardError);
    }

    private static bool IsAlarm(LogCollector.Entry entry) => entry.Level >= LogLevel.Warning
        || (entry.Text.Contains("was not delivered") && entry.Text.Contains("/system/flood"));

    private IHost Build(LogCollector log)
    {
        var builder = TestHostBuilder.Create();
        builder.Configuration.AddInMemoryCollection(new Dictionary<string, string?>
        {
            ["Flood:Store:Path"] = Path.Combine(Folder, "flood.db"),
            ["Flood:MessageId"] = "sequence",
        });
        builder.Services.AddLogging(logging => logging.AddProvider(log));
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
            var orders = flood.Topic<string>("orders");
            await using var billing = await orders.OnEachAsync(
                _ => Interlocked.Increment(ref _handled), new() { DurableName = "billing" });
            while (!stoppingToken.IsCancellationRequested) await orders.AppendAsync("order", CancellationToken.None);
        }
    }
}
