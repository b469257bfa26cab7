using System.Diagnostics.Metrics;
using FloodActors.Diagnostics;
using FloodActors.Groups.Records;

namespace FloodActors.Groups;

/// <summary>The metrics and spans of one member. They use the library's meter and activity source.</summary>
internal sealed class GroupTelemetry(Flood flood, GroupDefinition definition)
{
    public static readonly Meter Meter = new(FloodDiagnostics.MeterName);

    private static readonly string[] Outcomes = ["succeeded", "failed", "cancelled", "postponed"];

    private static readonly Histogram<double> Duration = Meter.CreateHistogram<double>(
        "flood.group.call.duration", "s", "The duration of handler calls.", null,
        new InstrumentAdvice<double> { HistogramBucketBoundaries = [0.001, 0.005, 0.025, 0.1, 0.5, 1, 5, 30, 60,
            300] });

    private readonly KeyValuePair<string, object?>[] _tags =
    [
        .. Presence.ReachableNodesGauge.TagsOf(flood), new("flood.group", definition.Name),
        new("flood.topic", definition.Topic ?? ""),
    ];

    private readonly long[] _calls = new long[Outcomes.Length];
    private long _deadLettered;
    private long _evicted;
    private long _keyedValues;

    static GroupTelemetry()
    {
        Meter.CreateObservableCounter(
            "flood.group.calls",
            () => AllMembers.SelectMany(runner => Outcomes.Select((outcome, i) => new Measurement<long>(
                runner.Telemetry._calls[i], [.. runner.Telemetry._tags, new("outcome", outcome)]))),
            "{call}", "Handler calls that have ended, by outcome.");
        Counter("dead_lettered", "Messages that this member has dead-lettered.", member => member._deadLettered);
        Counter(
            "dead_letters_evicted", "Dead letters of a recurring job that this member has discarded for newer ones.",
            member => member._evicted);
        Counter(
            "ignored_keyed_values",
            "Values that were appended to the group's topic with a key. A group does not handle them: publish without "
            + "a key, and set OrderingKey.",
            member => member._keyedValues);
        Gauge("lag", "{message}", "Messages of the topic that no member has finished.", status => status.Lag);
        Gauge("in_flight", "{call}", "Handler calls that this member is running.", status => status.InFlight);
        Gauge("dead_letters", "{message}", "Messages in the group's dead-letter queue.", status => status.DeadLetters);
        Gauge("members", "{member}", "Members that this member can reach, including itself.",
            status => status.Members.Count);
        Gauge(
            "partitions", "{partition}", "Partitions that this member owns, of 256; 1 for a singleton's owner.",
            status => status.Members.Sum(member => member.IsSelf ? member.Partitions : 0));
        Gauge(
            "missing_voters", "{node}", "Voters of the quorum that this member cannot reach.",
            status => status.Quorum?.MissingVoters.Count ?? 0);
        // A pause counts at least one second, even if the clock of the node that requested it is ahead.
        Gauge(
            "paused", "s", "The time since an operator paused the group; 0 if it is not paused.",
            status => status.Pause is { } pause
                ? Math.Max(1, (long)(DateTimeOffset.UtcNow - pause.Since).TotalSeconds) : 0);
        Gauge("problems", "{problem}", "Reasons why this member is unhealthy.", status => status.Problems.Count);
    }

    /// <summary>The members on all nodes of this process.</summary>
    public static IEnumerable<GroupRunner> AllMembers => FloodDiagnostics.Services.SelectMany(node => node.Members.All);

    public KeyValuePair<string, object?>[] Tags => _tags;

    /// <summary>The attributes that a member adds to the span of a handler call.</summary>
    public KeyValuePair<string, object?>[] SpanTags =>
        field ??= definition.IsSingleton ? _tags : [.. _tags, new("messaging.consumer.group.name", definition.Name)];

    public void OnCallEnded(HandlerCallOutcome outcome, bool isCancelled, TimeSpan duration)
    {
        try
        {
            Duration.Record(duration.TotalSeconds, _tags);
        }
        // The application's meter listeners run here, and may throw anything.
        catch (Exception e)
        {
            flood.OnListenerFailed(e);
        }
        var name = outcome == HandlerCallOutcome.Succeeded ? "succeeded" : isCancelled ? "cancelled"
            : outcome == HandlerCallOutcome.Postponed ? "postponed" : "failed";
        Interlocked.Increment(ref _calls[Array.IndexOf(Outcomes, name)]);
    }

    public void OnDeadLettered() => Interlocked.Increment(ref _deadLettered);

    public void OnEvicted(int count) => Interlocked.Add(ref _evicted, count);

    public void OnKeyedValue() => Interlocked.Increment(ref _keyedValues);

    private static void Counter(string name, string description, Func<GroupTelemetry, long> read) =>
        Meter.CreateObservableCounter(
            $"flood.group.{name}",
            () => AllMembers.Select(one => new Measurement<long>(read(one.Telemetry), one.Telemetry._tags)),
            "{message}", description);

    private static void Gauge(string name, string unit, string description, Func<GroupStatus, long> read) =>
        Meter.CreateObservableGauge(
            $"flood.group.{name}",
            () => AllMembers.Select(one => new Measurement<long>(read(one.Status), one.Telemetry._tags)),
            unit, description);
}
