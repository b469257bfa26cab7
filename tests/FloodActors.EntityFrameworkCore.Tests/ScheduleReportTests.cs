using System.Diagnostics;
using System.Diagnostics.Metrics;
using FloodActors.Compatibility;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Xunit.Abstractions;

namespace FloodActors.EntityFrameworkCore.Tests;

/// <summary>What the metrics and the health check say about the schedule, also beside the baseline.</summary>
public sealed class ScheduleReportTests(ITestOutputHelper output) : OutboxTest
{
    private static readonly DateTimeOffset Never = DateTimeOffset.MaxValue;

    [Fact, Trait("Tier", "Integration")]
    public async Task Nearly_full_schedule_degrades_the_health_check()
    {
        var shop = await Build(["NodeName=crowded", "MaxMessageSize=2MiB"]).StartAsync();
        var (files, mebibyte) = (shop.Flood.Topic<byte[]>("files"), new byte[1 << 20]);
        for (var i = 0; i < 230; i++) await files.ScheduleAsync(mebibyte, Never);
        await shop.WaitForHealthAsync(HealthStatus.Healthy);
        var id = await files.ScheduleAsync(mebibyte, Never);
        await shop.WaitForHealthAsync(HealthStatus.Degraded, "the schedule is 90% full");
        await WaitForGaugeAsync("crowded", "usage", usage => usage is > 0.9 and < 0.91);
        await shop.Flood.CancelScheduledAsync("files", id);
        await shop.WaitForHealthAsync(HealthStatus.Healthy);
    }

    [Fact]
    public async Task Metrics_count_the_waiting_messages_and_the_age_of_a_rejected_one()
    {
        var shop = await Build(["NodeName=measured"], services => services.Configure<FloodHostingOptions>(
            options => options.Configure = settings => settings with { Validator = new FloodLimits { MaxSize = 10 } }))
            .StartAsync();
        var notes = shop.Flood.Topic<string>("notes");
        await notes.ScheduleAsync("waiting", Never);
        await WaitForGaugeAsync("measured", "waiting", count => count == 1);
        await WaitForGaugeAsync("measured", "overdue", seconds => seconds == 0);
        await WaitForGaugeAsync("measured", "unreplicated", count => count == 0);
        await shop.Log.ExpectAsync(await notes.ScheduleAsync("more than ten bytes", DateTimeOffset.MinValue));
        await WaitForGaugeAsync("measured", "overdue", seconds => seconds is > 0 and < 3600);
    }

    [BaselineFact]
    [Trait("Tier", "Integration")]
    [Trait("Stage", "Compatibility")]
    public async Task Node_of_the_baseline_keeps_the_schedule_and_confirms_due_messages()
    {
        var shop = await Build(["Topics:0=ticks: store = off", "LeaveTimeout=1s"]).StartAsync();
        await using var old = await StartBaselineAsync(shop);
        var notes = shop.Flood.Topic<string>("notes");
        await notes.ScheduleAsync("waiting", Never, new() { Durability = DurabilityLevel.OnPeers(1) });
        await shop.CommitAsync("committed");
        await WaitUntilEmptyAsync();
        await notes.ScheduleAsync("due", DateTimeOffset.UtcNow);
        await shop.ExpectAsync("committed", "due");
        await shop.WaitForHealthAsync(HealthStatus.Healthy);
    }

    private static async Task WaitForGaugeAsync(string node, string name, Func<double, bool> isExpected)
    {
        var holds = false;
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Name == $"flood.schedule.{name}") listener.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<long>((_, value, tags, _) => Record(value, tags));
        listener.SetMeasurementEventCallback<double>((_, value, tags, _) => Record(value, tags));
        listener.Start();
        await Eventually.Holds(
            () =>
            {
                listener.RecordObservableInstruments();
                return holds;
            },
            $"flood.schedule.{name} has the expected value");

        void Record(double value, ReadOnlySpan<KeyValuePair<string, object?>> tags) =>
            holds |= tags.ToArray().Contains(new("flood.node", node)) && isExpected(value);
    }

    private async Task<ChildProcess> StartBaselineAsync(Instance peer)
    {
        var cli = await Baseline.CliAsync();
        string[] command =
            [cli, "run", "--port", "0", "--store", $"{Folder}/old.db", "--peer", $"127.0.0.1:{peer.Port}"];
        var start = new ProcessStartInfo("dotnet", command) { WorkingDirectory = Folder };
        var process = new ChildProcess(start, output.WriteLine, output.WriteLine);
        await Eventually.HoldsAsync(async () => (await peer.Flood.StatsAsync()).Peers == 1, "the nodes are linked");
        return process;
    }
}
