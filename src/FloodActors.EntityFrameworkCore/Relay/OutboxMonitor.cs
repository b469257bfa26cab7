using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using FloodActors.Diagnostics;
using FloodActors.Together.Presence;
using Microsoft.Extensions.Logging;

namespace FloodActors.EntityFrameworkCore;

/// <summary>Reports an outbox's backlog and failures to the log, the health check and the metrics.</summary>
internal sealed class OutboxMonitor(string name, ILogger logger)
{
    /// <summary>The age of a waiting row at which the health check is degraded.</summary>
    private static readonly TimeSpan StallThreshold = TimeSpan.FromMinutes(1);

    private static readonly Meter Meter = new(FloodDiagnostics.MeterName);
    private static readonly ConcurrentDictionary<OutboxMonitor, KeyValuePair<string, object?>[]> Running = new();

    private string? _failure;
    private int _failureCount;

    static OutboxMonitor()
    {
        Gauge("waiting", "{row}", "Outbox rows that wait to be published or replicated.", one => one.Backlog?.Waiting);
        Gauge("age", "s", "The age of the oldest waiting outbox row.", one => one.Backlog?.Age.TotalSeconds);
        Gauge("rejected", "{row}", "Outbox rows whose messages the node has rejected.", one => one.Backlog?.Rejected);
        Gauge("failing", null, "1 while this instance cannot relay the outbox.", one => one._failure is null ? 0 : 1);
    }

    public ILogger Logger => logger;

    /// <summary>The latest measurement; null before the first.</summary>
    public OutboxBacklog? Backlog { get; set; }

    public string? FindProblem(bool isPaused) => (_failure, Backlog) switch
    {
        ({ } failure, _) => $"the outbox of {name} is failing: {failure}",
        (_, { } rows) when rows.Age >= StallThreshold && !isPaused =>
            $"the outbox of {name} has {Plural.Count(rows.Waiting, "waiting row")}, and the oldest is "
            + $"{rows.Age.TotalSeconds:F0} s old"
            + (rows.Unreplicated > 0 ? $"; published, but not yet in two stores: {rows.Unreplicated}" : ""),
        (_, { Rejected: > 0 } rows) =>
            $"the outbox of {name} has {Plural.Count(rows.Rejected, "rejected row")}; see the table's Error column",
        _ => null,
    };

    public void AddHealthData(Dictionary<string, object> data)
    {
        if (Backlog is not { } rows) return;
        data[$"outbox-{name}-waiting"] = rows.Waiting;
        data[$"outbox-{name}-age-seconds"] = (long)rows.Age.TotalSeconds;
        data[$"outbox-{name}-rejected"] = rows.Rejected;
    }

    public void StartMetrics(Flood flood) =>
        Running[this] = [.. ReachableNodesGauge.TagsOf(flood), new("flood.outbox", name)];

    public void StopMetrics() => Running.TryRemove(this, out _);

    /// <summary>Logs the first failure of an outage. Returns the number of consecutive failures.</summary>
    public int OnFailure(Exception exception)
    {
        _failure = UntrustedTextSanitizer.EscapeMessage(exception.GetBaseException().Message);
        var count = Interlocked.Increment(ref _failureCount);
        if (count == 1) logger.Failing(exception, name);
        return count;
    }

    public void OnSuccess()
    {
        _failure = null;
        if (Interlocked.Exchange(ref _failureCount, 0) > 0) logger.Recovered(name);
    }

    private static void Gauge(string suffix, string? unit, string description, Func<OutboxMonitor, double?> read) =>
        Meter.CreateObservableGauge(
            $"flood.outbox.{suffix}",
            () => from outbox in Running
                  let value = read(outbox.Key)
                  where value is not null
                  select new Measurement<double>(value.Value, outbox.Value),
            unit, description);
}
