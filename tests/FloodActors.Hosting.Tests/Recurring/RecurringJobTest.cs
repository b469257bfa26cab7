using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Text.Json;
using Akka.Hosting;
using FloodActors.Hosting.Admin;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Time.Testing;

namespace FloodActors.Hosting.Tests;

/// <summary>Provides hosts and a handler for the tests of recurring jobs.</summary>
public abstract class RecurringJobTest : InFolder, IAsyncLifetime
{
    /// <summary>The start of the fake clock, a Friday.</summary>
    protected static readonly DateTimeOffset Noon = new(2027, 1, 1, 12, 0, 0, TimeSpan.Zero);

    private readonly List<IHost> _hosts = [];

    protected FakeTimeProvider Clock { get; } = new(Noon);

    /// <summary>The job's name is unique, because all tests of a process share the meter.</summary>
    protected string Name { get; } = $"report-{Guid.NewGuid():N}";

    protected string Topic => $"flood-recurring.{Name}";

    private protected LogCollector Log { get; set; } = new();

    /// <summary>The application of the hosts that start from now on; null for the test runner's.</summary>
    protected string? Application { get; set; }

    protected ConcurrentQueue<MessageContext<JobOccurrence>> Calls { get; } = [];

    protected Func<MessageContext<JobOccurrence>, Task> Work { get; set; } = _ => Task.CompletedTask;

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Task.WhenAll(_hosts.ToList().Select(StopAsync));

    protected static Flood FloodOf(IHost host) => host.Services.GetRequiredService<Flood>();

    /// <summary>Returns the jobs as the dashboard and the CLI get them.</summary>
    protected static async Task<List<JsonElement>> ListAsync(IHost host, string query = "")
    {
        var page = await RecurringJobView.ReadAsync(FloodOf(host), new ListQuery(query), default);
        return [.. JsonElement.Parse(AdminJson.BytesOf(page).Span).GetProperty("jobs").EnumerateArray()];
    }

    protected static async Task<string?> ResultAsync(IHost host) =>
        await ListAsync(host) is [var job] && job.TryGetProperty("lastRun", out var run) ? run.Text("result") : null;

    protected Task TriggerAsync(IHost host) => OperatorActions.RunAsync(
        FloodOf(host), OperatorActions.Trigger, JsonSerializer.SerializeToUtf8Bytes(new { job = Name }));

    /// <summary>Starts a host with a store on a port of its own. It registers the job unless cron is null.</summary>
    protected Task<IHost> StartNodeAsync(
        string name, string? peer, string? cron, RecurringJobOptions? options = null) => StartAsync(
        cron is null ? null : services => services.AddFloodRecurringJob<Report>(Name, cron, options),
        [
            ("Store:Path", Path.Combine(Folder, $"{name}.db")), ("NodeName", name), ("Port", "0"),
            ("PeerTimeout", "2m"),
            .. peer is null ? [] : new[] { ("Peers:0", peer) },
        ]);

    /// <summary>Starts a host with a fake clock. It has the store of the test's previous such host.</summary>
    protected Task<IHost> StartWithClockAsync(string? cron, RecurringJobOptions? options = null) =>
        StartAsync(
            cron is null ? null : services => services.AddFloodRecurringJob<Report>(Name, cron, options),
            akka => akka.AddSetup(new IsolationSetup(Clock, []) { KeepsStore = true }),
            [("Port", "0"), ("Store:Path", Path.Combine(Folder, "flood.db"))]);

    protected Task<IHost> StartAsync(Action<IServiceCollection>? register, params (string, string)[] settings) =>
        StartAsync(register, configureAkka: null, settings);

    private async Task<IHost> StartAsync(
        Action<IServiceCollection>? register, Action<AkkaConfigurationBuilder>? configureAkka,
        (string, string)[] settings)
    {
        var builder = TestHostBuilder.Create(Log);
        builder.Environment.ApplicationName = Application ?? builder.Environment.ApplicationName;
        builder.Services.AddSingleton(this)
            .AddFloodNode(TestHostHelpers.Configuration(settings), configureAkka: configureAkka);
        builder.Services.AddHealthChecks();
        register?.Invoke(builder.Services);
        var host = builder.Build();
        _hosts.Add(host);
        await host.StartAsync();
        return host;
    }

    protected Task AdvanceAsync(IHost host, TimeSpan time)
    {
        Clock.Advance(time);
        return host.Services.WhenFloodIdleAsync();
    }

    protected async Task StopAsync(IHost host)
    {
        _hosts.Remove(host);
        await host.StopAsync();
        host.Dispose();
    }

    /// <summary>Returns the job's <c>flood.recurring.overdue</c> on each instance that reports it.</summary>
    protected List<long> MeasureOverdue() => Measure("flood.recurring.overdue");

    protected List<long> Measure(string metric)
    {
        var values = new List<long>();
        using var meters = new MeterListener();
        meters.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Name == metric) meters.EnableMeasurementEvents(instrument);
        };
        meters.SetMeasurementEventCallback<long>((_, value, tags, _) =>
        {
            if (tags.ToArray().Contains(new("flood.group", Name))) values.Add(value);
        });
        meters.Start();
        meters.RecordObservableInstruments();
        return values;
    }

    protected sealed class Report(RecurringJobTest test) : IFloodHandler<JobOccurrence>
    {
        public Task HandleAsync(MessageContext<JobOccurrence> context)
        {
            test.Calls.Enqueue(context);
            return test.Work(context);
        }
    }
}
