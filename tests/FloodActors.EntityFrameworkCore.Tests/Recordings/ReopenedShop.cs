using System.Collections.Concurrent;
using Akka.Hosting;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using Xunit.Abstractions;

namespace FloodActors.EntityFrameworkCore.Tests.Recordings;

/// <summary>
/// The <see cref="RecordedShop"/> on the current build, with handlers that succeed. Its clocks show
/// <see cref="Recording.ReopenedAt"/>, so retention, TTLs and due times do not depend on the date of the test run.
/// </summary>
internal sealed class ReopenedShop : IAsyncDisposable
{
    private readonly Recording _recording;
    private readonly ITestOutputHelper _output;
    private readonly LogCollector _log = new();
    private readonly HashSet<WorkState> _released = [];
    private readonly IHost _host;
    private readonly IServiceScope _scope;

    private ReopenedShop(Recording recording, string folder, ITestOutputHelper output)
    {
        (_recording, _output, Clock) = (recording, output, new FakeTimeProvider(recording.ReopenedAt));
        var builder = RecordedShop.CreateBuilder(recording, folder, HandleAsync, akka => akka
            .AddSetup(new IsolationSetup(Clock, []) { KeepsStore = true })
            .AddHocon(SteadyScheduler.HoconAt(recording.ReopenedAt), HoconAddMode.Prepend));
        builder.Logging.AddProvider(_log);
        builder.Services.AddSingleton<IFloodCodec<Price>, ShortPriceCodec>();
        if (recording.Work.Exists(work => work.Topic == "shipments"))
            builder.Services.AddFloodConsumer<RecordedShop.Handler<Shipment>, Shipment>("shipments", "shipping");
        _host = builder.Build();
        _scope = _host.Services.CreateScope();
    }

    /// <summary>The clock of scheduled messages and recurring jobs.</summary>
    public FakeTimeProvider Clock { get; }

    public ConcurrentQueue<HandlerCall> Calls { get; } = new();

    public Flood Flood => Get<Flood>();

    public static async Task<ReopenedShop> StartAsync(Recording recording, string folder, ITestOutputHelper output)
    {
        var shop = new ReopenedShop(recording, folder, output);
        await shop._host.StartAsync();
        return shop;
    }

    public T Get<T>()
        where T : notnull => _scope.ServiceProvider.GetRequiredService<T>();

    /// <summary>
    /// Waits until the shop is idle. By then it must have handled, once each, the work in this state and in those of
    /// the earlier calls, and the occurrences that are due. It must have handled nothing else.
    /// </summary>
    public async Task ExpectAsync(WorkState state)
    {
        _released.Add(state);
        string[] expected =
        [
            .. _recording.Work.Where(work => _released.Contains(work.State)).Select(work => work.Name),
            .. _recording.RecurringJobs.Where(job => !job.HasRun && job.DueAt <= Clock.GetUtcNow())
                .Select(job => $"{job.Name} {job.DueAt:u}"),
        ];
        await Eventually.Holds(() => !expected.Except(Names()).Any(), $"the shop has handled the work that is {state}");
        await _host.Services.WhenFloodIdleAsync(Eventually.DefaultTimeout);
        Assert.Equal(expected.Order(), Names().Order());

        IEnumerable<string> Names() => Calls.Select(call => call.Name);
    }

    public async ValueTask DisposeAsync()
    {
        _scope.Dispose();
        await _host.StopAsync();
        _host.Dispose();
        _output.WriteLine($"Handled: {string.Join(", ", Calls.Select(call => $"{call.Name} ({call.Attempt})"))}");
        foreach (var warning in _log.Warnings) _output.WriteLine(warning);
    }

    private Task HandleAsync(HandlerCall call)
    {
        Calls.Enqueue(call);
        return Task.CompletedTask;
    }
}
