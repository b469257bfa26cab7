using System.Collections.Concurrent;
using System.Diagnostics;
using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using OpenTelemetry.Metrics;
using OpenTelemetry.Trace;
using static FloodActors.Hosting.Tests.TestHostHelpers;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests how a flood affects its host application: Akka settings, logging, telemetry and hardening.</summary>
public sealed class HostingTests
{
    [Fact]
    public async Task Quiet_option_applies_the_CLI_idle_settings_unless_the_application_overrides_them()
    {
        using var host = await Start("akka.remote.retry-gate-closed-for = 1s\n" + Remote, akka =>
            akka.WithFlood(o => o.Quiet = true));
        var config = host.Services.GetRequiredService<ActorSystem>().Settings.Config;
        Assert.Equal(
            (TimeSpan.FromMilliseconds(10), TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(1)),
            (config.GetTimeSpan("akka.scheduler.tick-duration"),
                config.GetTimeSpan("akka.remote.system-message-ack-piggyback-timeout"),
            config.GetTimeSpan("akka.remote.retry-gate-closed-for")));
        var program = Akka.Configuration.ConfigurationFactory.ParseString(
            await File.ReadAllTextAsync(Repository.PathOf("src/FloodActors.Host/host.conf")));
        foreach (var (key, value) in LowIdleCpuConfig.Config().AsEnumerable()
            .SelectMany(pair => Leaves(pair.Key, pair.Value)))
            Assert.Equal(program.GetString(key), value);
        await host.StopAsync();

        static IEnumerable<(string Key, string Value)> Leaves(string path, Akka.Configuration.Hocon.HoconValue value) =>
            value.IsObject()
            ? value.GetObject().Items.SelectMany(item => Leaves($"{path}.{item.Key}", item.Value))
            : [(path, value.GetString())];
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void AppContext_switch_sets_the_default_of_the_Quiet_option(bool enabled)
    {
        AppContext.SetSwitch(LowIdleCpuConfig.Switch, enabled);
        Assert.Equal(enabled, new FloodHostingOptions().Quiet);
        AppContext.SetSwitch(LowIdleCpuConfig.Switch, false);
    }

    [Theory]
    [InlineData("0.0.0.0", true), InlineData("", true), InlineData("127.0.0.1", false)]
    public async Task Undialable_hostname_logs_a_warning(string hostname, bool expectWarning)
    {
        var hocon = $$"""
            akka { loglevel = WARNING, stdout-loglevel = OFF, actor.provider = remote }
            akka.remote.dot-netty.tcp { hostname = "{{hostname}}", port = 0 }
            """;
        using var host = Build(hocon, akka => akka.WithFlood().ConfigureLoggers(setup => setup.ClearLoggers()));
        var system = host.Services.GetRequiredService<ActorSystem>();
        var lines = AkkaLogCollector.Of(system, typeof(Akka.Event.Warning)).Lines;
        await host.StartAsync();
        // Log events are ordered, so this marker arrives after all startup warnings.
        system.EventStream.Publish(new Akka.Event.Warning("test", typeof(HostingTests), "the end"));
        await Eventually.Holds(
            () => lines.Any(line => line.Contains("the end", StringComparison.Ordinal)),
            "the marker warning is logged");
        Assert.Equal(expectWarning, lines.Any(line => line.Contains("public-hostname", StringComparison.Ordinal)));
        await host.StopAsync();
    }

    [Fact]
    public async Task OpenTelemetry_receives_metrics_and_traces()
    {
        var metrics = new List<Metric>();
        // Tracing is process-wide, so tests that run in parallel add activities while this test reads them.
        var activities = new ConcurrentQueue<Activity>();
        using var host = await Start(Remote, akka => akka.WithFlood(), services => services.AddOpenTelemetry()
            .WithMetrics(m => m.AddFloodInstrumentation().AddInMemoryExporter(metrics))
            .WithTracing(t => t.AddFloodInstrumentation().AddProcessor(new ActivityCollector(activities))));
        Assert.IsType<Appended>(
            await host.Services.GetRequiredService<FloodHolderService>().Flood.AppendAsync("measured"));
        host.Services.GetRequiredService<MeterProvider>().ForceFlush();
        host.Services.GetRequiredService<TracerProvider>().ForceFlush();
        var points = new List<(long, string?)>();
        foreach (ref readonly var point in metrics.Single(m => m.Name == "flood.messages.appended").GetMetricPoints())
            foreach (var tag in point.Tags)
                if (tag.Key == "flood.name") points.Add((point.GetSumLong(), tag.Value?.ToString()));
        Assert.Contains((1, "flood"), points);
        // Traces use the same flood.name tag as metrics.
        Assert.Contains(
            activities, a => a.OperationName == "flood append" && a.GetTagItem("flood.name") is "flood");
        await host.StopAsync();
    }

    [Fact]
    public async Task Hardened_application_survives_hostile_messages_and_all_its_floods_accept_links()
    {
        using var host = await Start(Remote, akka =>
            akka.WithFlood(o => o.Hardened = true).WithFlood<PricesKey>(o => o.Name = "prices"));
        await using var stranger = UntrustedClient.Start();
        foreach (var message in HostileMessages.All(stranger.Find(AddressOf(host), "/system/flood", "hosted")))
            stranger.Find(AddressOf(host), "/system/flood", "hosted").Tell(message, ActorRefs.NoSender);

        var caller = Flood.Get(stranger.System);
        foreach (var flood in new[] { "flood", "flood-prices" })
            Assert.IsType<Connected>(await caller.ConnectAsync($"akka.tcp://hosted@{AddressOf(host)}/system/{flood}")
                .WaitAsync(Eventually.DefaultTimeout));
        await host.Services.GetRequiredService<FloodHolderService>().Flood.WhenConnectedAsync()
            .WaitAsync(Eventually.DefaultTimeout);
        await host.StopAsync();
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Hardened_flood_in_a_cluster_fails_startup(bool withCluster)
    {
        // The node never joins a cluster, so its coordinated shutdown waits until a phase times out.
        const string Hocon = Clustered + "\nakka.coordinated-shutdown.default-phase-timeout = 100ms";
        using var host = Build(Hocon, akka => _ = withCluster ? akka.WithClusteredFlood(o => o.Hardened = true)
            : akka.WithFlood(o => o.Hardened = true));
        var thrown = await Assert.ThrowsAnyAsync<Exception>(() => host.StartAsync());
        Assert.Contains("A system in a cluster cannot be hardened", thrown.ToString(), StringComparison.Ordinal);
    }

    private sealed class ActivityCollector(ConcurrentQueue<Activity> ended) : OpenTelemetry.BaseProcessor<Activity>
    {
        public override void OnEnd(Activity data) => ended.Enqueue(data);
    }
}
