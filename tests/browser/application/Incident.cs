using System.Collections.Concurrent;
using System.Diagnostics;
using FloodActors;
using FloodActors.Diagnostics;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;

/// <summary>
/// A service whose billing group has failed 5,000 orders for three causes, with a singleton task, maps and scheduled
/// messages. The test repairs it through <c>/repair</c>, and reads what the service itself sees from <c>/facts</c>.
/// </summary>
internal sealed class Incident
{
    private readonly ConcurrentDictionary<int, int> _declines = new();
    private readonly ConcurrentQueue<int> _billed = new();
    private volatile bool _isRepaired;
    private volatile bool _isReporting;
    private FloodMap<bool>? _flags;

    public Incident(WebApplication app)
    {
        app.Use((context, next) => context.Request.Headers["Role"] == "viewer" && context.Request.Method != "GET"
            ? Results.StatusCode(StatusCodes.Status403Forbidden).ExecuteAsync(context) : next(context));
        app.MapPost("/repair", () => _isRepaired = true);
        app.MapGet("/facts", () =>
            new { Billed = _billed.Order(), IsReporting = _isReporting, Flags = _flags?.ToDictionary() });
    }

    public async Task StartAsync(Flood flood)
    {
        using var tracing = new ActivityListener
        {
            ShouldListenTo = source => source.Name == "FloodActors",
            Sample = (ref _) => ActivitySamplingResult.AllDataAndRecorded,
        };
        ActivitySource.AddActivityListener(tracing);
        var orders = flood.Topic<Order>("orders");
        await orders.ConsumeAsync(
            "billing", Bill,
            new ConsumerOptions<Order> { MaxAttempts = 1, MaxConcurrency = 64, PauseAfterFailures = null });
        await flood.RunSingletonAsync("report", ReportAsync);
        using (new Activity("checkout").SetParentId("00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01").Start())
            await LargeData.RepeatAsync(5000, i => orders.PublishAsync(new Order(i, CustomerOf(i))));

        _flags = await flood.MapAsync<bool>("flags");
        await _flags.SetAsync("dark-mode", false);
        await _flags.SetAsync("new-checkout", false);
        var sessions = await flood.MapAsync<Order>("sessions");
        await LargeData.RepeatAsync(600, i => sessions.SetAsync($"session-{i:000}", new Order(i, CustomerOf(i))));
        await LargeData.RepeatAsync(120, i => flood.Topic<Order>("reminders").ScheduleAsync(
            new Order(i, CustomerOf(i)), DateTimeOffset.UtcNow.AddHours(i + 1), new() { Id = $"reminder-{i}" }));
    }

    private static string CustomerOf(int order) => order == 100 ? "Grace Hopper" : $"customer-{order % 700}";

    private Task Bill(MessageContext<Order> context)
    {
        var id = context.Value.Id;
        if (!_isRepaired) throw FailureOf(id);
        _billed.Enqueue(id);
        return Task.CompletedTask;
    }

    private Exception FailureOf(int id) =>
        id % 5 == 1 ? new TimeoutException($"The payment gateway timed out for order {id}.")
        : id % 50 != 0 ? new InvalidOperationException($"Order {id} has no billing address.")
        : new DeadLetterException($"The card was declined in call {_declines.AddOrUpdate(id, 1, (_, n) => n + 1)}.");

    private async Task ReportAsync(SingletonContext context)
    {
        _isReporting = true;
        try
        {
            await Task.Delay(Timeout.Infinite, context.Cancellation);
        }
        finally
        {
            _isReporting = false;
        }
    }
}
