using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Akka.Actor;
using FloodActors;
using FloodActors.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Probes;

/// <summary>The order of start and stop, timers, log categories and metrics of a hosted node.</summary>
internal static class HostingProbes
{
    private static readonly ConcurrentQueue<string> Events = new();

    public static async Task RunAsync()
    {
        var host = await ProbeHost.StartAsync(builder => builder.Services
            .AddSingleton<IHostedService>(services => new Neighbour("earlier", services.GetRequiredService<Flood>()))
            .AddFloodSubscriber<Handler, string>("notes")
            .AddSingleton<IHostedService>(services => new Neighbour("later", services.GetRequiredService<Flood>())));
        await host.Flood.Topic<string>("notes").PublishAsync("poison");
        await PrintLogAsync(host, "handler-failure", "poison");
        await host.Flood.Topic<int>("notes").PublishAsync(17);
        await PrintLogAsync(host, "undecodable", "codec");
        PrintMetrics();
        var scheduler = host.System.Scheduler;
        Probe.Print("timer/50ms", await IsPreciseAsync(scheduler) ? "precise" : "coarse");
        var (failures, hasRun) = (0, false);
        scheduler.Advanced.ScheduleRepeatedly(0, 10, () => throw new IOException($"timer failure {++failures}"));
        await host.LineWithAsync("timer failure");
        await DelayAsync(scheduler, 300);
        Probe.Print("timer/runs-of-failing-action", failures);
        scheduler.Advanced.ScheduleOnce(TimeSpan.FromHours(1), () => hasRun = true);

        var (flood, system) = (host.Flood, host.System);
        await host.DisposeAsync();
        await system.WhenTerminated;
        Probe.Print("timer/runs-at-termination", hasRun);
        Probe.Run("timer/after-termination", () => DelayAsync(scheduler, 1).IsCompleted);
        Probe.Print("lifecycle/end", (await flood.Completion).Cause);
        Probe.Print("lifecycle/order", Events.Where(text => !text.StartsWith("handled")));
        Probe.Print("lifecycle/first", Events.First());
        Probe.Print("lifecycle/handles-start-of-earlier-service", Events.Contains("handled earlier starts"));
    }

    private static async Task PrintLogAsync(ProbeHost host, string name, string text)
    {
        var line = await host.LineWithAsync(text);
        Probe.Print($"log/{name}/category", line.Category);
        Probe.Print($"log/{name}/level", line.Level);
    }

    private static void PrintMetrics()
    {
        var counters = new Dictionary<string, long>();
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (!instrument.Meter.Name.StartsWith("Flood")) return;
            Probe.Print($"metric/{instrument.Name}", $"{instrument.GetType().Name} {instrument.Unit}");
            if (instrument is ObservableCounter<long>) listener.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<long>((instrument, value, tags, _) =>
        {
            var name = $"{instrument.Name}({string.Join(',', tags.ToArray().Select(tag => tag.Key))})";
            counters[name] = counters.GetValueOrDefault(name) + value;
        });
        listener.Start();
        listener.RecordObservableInstruments();
        foreach (var (name, value) in counters) Probe.Print($"counter/{name}", value > 0);
    }

    /// <summary>
    /// A scheduler with a resolution of 250 ms never runs a timer more than four times in 500 ms. A busy machine can
    /// slow down a precise scheduler too, so the best of several attempts counts.
    /// </summary>
    private static async Task<bool> IsPreciseAsync(IScheduler scheduler)
    {
        for (var attempt = 0; attempt < 6; attempt++)
        {
            var runs = 0;
            var timer = new Cancelable(scheduler);
            scheduler.Advanced.ScheduleOnce(500, () => timer.Cancel());
            scheduler.Advanced.ScheduleRepeatedly(0, 50, () => runs++, timer);
            await Probe.WaitUntilAsync(() => timer.IsCancellationRequested);
            if (runs > 6) return true;
        }
        return false;
    }

    private static Task DelayAsync(IScheduler scheduler, int milliseconds)
    {
        var elapsed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        scheduler.Advanced.ScheduleOnce(milliseconds, elapsed.SetResult);
        return elapsed.Task;
    }

    private sealed class Handler : IFloodHandler<string>
    {
        public Task HandleAsync(MessageContext<string> context)
        {
            Events.Enqueue($"handled {context.Value}");
            return context.Value == "poison" ? throw new IOException("poison") : Task.CompletedTask;
        }
    }

    /// <summary>A service that publishes when it starts and stops. The later one also relies on the handler.</summary>
    private sealed class Neighbour(string name, Flood flood) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellation) => PublishAsync($"{name} starts");

        public Task StopAsync(CancellationToken cancellation) => PublishAsync($"{name} stops");

        private async Task PublishAsync(string text)
        {
            var result = await flood.Topic<string>("notes").AppendAsync(text);
            // The wait ends early if the handler runs. Otherwise it only gives a wrong call time to show.
            var isHandled = SpinWait.SpinUntil(
                () => Events.Contains($"handled {text}"), TimeSpan.FromSeconds(name == "later" ? 5 : 0.3));
            Events.Enqueue(text);
            Probe.Print($"lifecycle/{text}/publishes", result.GetType().Name);
            Probe.Print($"lifecycle/{text}/handler-runs", isHandled);
        }
    }
}
