using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using FloodActors.Diagnostics;
using FloodActors.Presence;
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
    private string? _measurementFailure;
    private OutboxBacklog? _backlog; // the latest measurement; null before the first, and after a failed one

    static OutboxMonitor()
    {
        Gauge("waiting", "{row}", "Outbox rows that wait to be published or replicated.", one => one._backlog?.Waiting);
        Gauge("age", "s", "The age of the oldest waiting outbox row.", one => one._backlog?.Age.TotalSeconds);
        Gauge("rejected", "{row}", "Outbox rows whose messages the node has rejected.", one => one._backlog?.Rejected);
        Gauge("failing", null, "1 while this instance cannot relay the outbox.", one => one._failure is null ? 0 : 1);
        Gauge("contested", null, "1 while another flood uses the outbox's database.", one => one.IsContested ? 1 : 0);
        Gauge("kept", "{row}", "Published outbox rows whose work is not finished.", one => one.KeptRows?.Count);
        Meter.CreateObservableGauge(
            "flood.outbox.awaited",
            () => from outbox in Running
                  from awaited in outbox.Key.KeptRows?.Groups ?? []
                  select new Measurement<double>(
                      awaited.Rows,
                      [.. outbox.Value, new("flood.topic", awaited.Topic), new("flood.group", awaited.Name)]),
            "{row}", "Kept outbox rows that a consumer group has not finished.");
    }

    public ILogger Logger => logger;

    /// <summary>The relay's detector; null while the relay does not run on this instance.</summary>
    public ForeignRowDetector? ForeignRows { get; set; }

    /// <summary>
    /// The latest report on the rows that are published, but stay in the table until their messages are handled. It is
    /// null unless the outbox has <c>KeepUntilFinished</c> and this instance holds the <see cref="OutboxLease"/>, the
    /// database lease that a relay needs with that option.
    /// </summary>
    public KeptRowReport? KeptRows { get; set; }

    private bool IsContested => ForeignRows?.IsContested == true;

    public string? FindProblem(bool isPaused) => (_failure, _measurementFailure, _backlog) switch
    {
        ({ } failure, _, _) => $"the outbox of {name} is failing: {failure}",
        _ when IsContested =>
            $"the outbox of {name} has rows of another flood that uses the same database; give each flood its own, "
            + "link the instances with Flood:Seeds, or set KeepUntilFinished",
        (_, { } failure, _) => $"the outbox of {name} cannot be measured: {failure}",
        (_, _, { Cause: { } cause } rows) =>
            $"the outbox of {name} has no room for {(rows.IsPartial ? "at least " : "")}"
            + $"{Plural.Count(rows.WithoutRoom, "waiting row")}. {UntrustedTextSanitizer.EscapeMessage(cause)}",
        (_, _, { } rows) when rows.Age >= StallThreshold && !isPaused =>
            $"the outbox of {name} has {(rows.IsPartial ? "at least " : "")}"
            + $"{Plural.Count(rows.Waiting, "waiting row")}, and the oldest is {rows.Age.TotalSeconds:F0} s old"
            + (rows.Unreplicated > 0 ? $"; published, but not yet in two stores: {rows.Unreplicated}" : ""),
        (_, _, { Rejected: > 0 } rows) =>
            $"the outbox of {name} has {Plural.Count(rows.Rejected, "rejected row")}; see the table's Error column",
        _ => KeptRows?.Problem is { } problem ? $"the outbox of {name} {problem}" : null,
    };

    public void AddHealthData(Dictionary<string, object> data)
    {
        if (KeptRows is { } kept) data[$"outbox-{name}-kept"] = kept.Count;
        if (_backlog is not { } rows) return;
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
        _failure = Describe(exception);
        var count = Interlocked.Increment(ref _failureCount);
        if (count == 1) logger.Failing(exception, name);
        return count;
    }

    public void OnSuccess()
    {
        _failure = null;
        if (Interlocked.Exchange(ref _failureCount, 0) > 0) logger.Recovered(name);
    }

    public void OnMeasured(OutboxBacklog backlog) => (_backlog, _measurementFailure) = (backlog, null);

    /// <summary>Logs the first of consecutive failed measurements.</summary>
    public void OnMeasurementFailed(Exception exception)
    {
        if (_measurementFailure is null) logger.MeasurementFailed(exception, name);
        (_backlog, _measurementFailure) = (null, Describe(exception));
    }

    public static string Describe(Exception exception) =>
        UntrustedTextSanitizer.EscapeMessage(exception.GetBaseException().Message);

    private static void Gauge(string suffix, string? unit, string description, Func<OutboxMonitor, double?> read) =>
        Meter.CreateObservableGauge(
            $"flood.outbox.{suffix}",
            () => from outbox in Running
                  let value = read(outbox.Key)
                  where value is not null
                  select new Measurement<double>(value.Value, outbox.Value),
            unit, description);
}
