using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using FloodActors.Nodes;

namespace FloodActors.Diagnostics;

/// <summary>
/// The library's meter and activity source. Counters are read from the nodes at collection time, and histograms and
/// activities are recorded only while a listener is attached, so unused diagnostics have no cost.
/// </summary>
/// <remarks>
/// Every measurement and activity has two tags: <c>flood.name</c> is the name of the flood's actor (<c>flood</c>, or
/// <c>flood-NAME</c> for a named flood), and <c>flood.node</c> is the node name. <c>docs/reference/metrics.md</c>
/// describes each metric. <see cref="CounterInfo.All"/> lists the counters.
/// </remarks>
internal static class FloodDiagnostics
{
    /// <summary>The name of the <see cref="Meter"/>.</summary>
    public const string MeterName = "FloodActors";

    /// <summary>
    /// The name of the <see cref="ActivitySource"/>: <c>flood append</c> (producer) and <c>flood deliver</c>
    /// (consumer).
    /// </summary>
    public const string ActivitySourceName = "FloodActors";

    internal const string NameTag = "flood.name";
    internal const string NodeTag = "flood.node";
    internal const string PeerTag = "flood.peer";
    internal const string SubscriberTag = "flood.subscriber";
    internal const string TopicTag = "flood.topic";
    internal const string VersionTag = "flood.version";
    internal const string ReasonTag = "reason";

    private static readonly ConcurrentDictionary<NodeDiagnostics, byte> Nodes = new();

    internal static readonly string? Version = typeof(FloodDiagnostics).Assembly.GetName().Version?.ToString(3);

    private static readonly Meter? Meter = Create(() => new Meter(MeterName, Version));

    /// <summary>
    /// The first exception that an application listener threw while an instrument or the activity source was created.
    /// The affected metrics or activities are unavailable.
    /// </summary>
    internal static Exception? Failure { get; private set; }

    internal static ActivitySource? Source { get; } = Create(() => new ActivitySource(ActivitySourceName, Version));

    internal static Histogram<int>? Hops { get; } = Create(() => Meter?.CreateHistogram<int>(
        "flood.delivery.hops", "{hop}", "Number of links that a received message crossed.", null,
        new InstrumentAdvice<int> { HistogramBucketBoundaries = [1, 2, 3, 4, 5, 6, 8, 10, 15, 20] }));

    internal static Histogram<double>? DeliveryTime { get; } = Create(() => Meter?.CreateHistogram<double>(
        "flood.delivery.duration", "s",
        "Latency from append (origin's clock) to delivery (local clock). Only for origins with flood.trace = on.",
        null,
        new InstrumentAdvice<double>
        {
            HistogramBucketBoundaries =
                [0.0005, 0.001, 0.002, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300],
        }));

    internal static Histogram<int>? WindowUsed { get; } = Create(() => Meter?.CreateHistogram<int>(
        "flood.window.used", "By",
        "Unacknowledged bytes in flight on a link, sampled four times a second; flood.window is the limit.",
        null,
        new InstrumentAdvice<int>
        {
            HistogramBucketBoundaries = [0, 1024, 16384, 65536, 131072, 262144, 393216, 524288, 1048576, 4194304],
        }));

    private static readonly Instrument[] Gauges = Create(CreateInstruments) ?? [];

    /// <summary>True if the activity source has listeners.</summary>
    internal static bool IsTraced => Source?.HasListeners() == true;

    /// <summary>
    /// True if a metrics listener has enabled any gauge. Only then do nodes take periodic snapshots of their gauge
    /// values.
    /// </summary>
    internal static bool WantsGauges => Array.Exists(Gauges, static gauge => gauge.Enabled);

    /// <summary>The services of this process's running nodes.</summary>
    internal static IEnumerable<FloodServices> Services =>
        Nodes.Keys.Select(node => node.Services).OfType<FloodServices>();

    internal static void Add(NodeDiagnostics node) => Nodes.TryAdd(node, 0);

    internal static void Remove(NodeDiagnostics node) => Nodes.TryRemove(node, out _);

    /// <summary>
    /// Creates an instrument or source, and catches exceptions from the application's listeners, which run during
    /// creation.
    /// </summary>
    private static T? Create<T>(Func<T?> create)
        where T : class
    {
        try
        {
            return create();
        }
        catch (Exception e)
        {
            Failure ??= e;
            return null;
        }
    }

    private static Instrument[] CreateInstruments()
    {
        if (Meter is null) return [];
        foreach (var metric in CounterInfo.All.GroupBy(counter => counter.Metric))
        {
            var parts = metric.ToArray();
            Meter.CreateObservableCounter(
                metric.Key, () => Each(node => node.Counts(parts)), parts[0].Unit, parts[0].Description);
        }
        Meter.CreateObservableCounter(
            "flood.messages.spared", () => Each(node => node.Spared()), "{message}",
            "Messages announced to peers by id and never requested.");
        Meter.CreateObservableCounter(
            "flood.messages.mismatched", () => Each(node => node.Mismatched()), "{message}",
            "JSON messages delivered with default values, because their members do not fit the subscriber's type.");
        Meter.CreateObservableCounter(
            "flood.messages.fallback", () => Each(node => node.CodecFallbacks.Fallbacks()), "{message}",
            "Messages read in the default format, because they were written without the subscriber's codec.");
        Meter.CreateObservableCounter(
            "flood.messages.ambiguous", () => Each(node => node.CodecFallbacks.Ambiguous()), "{message}",
            "JSON messages that have one value with the subscriber's codec, and another in the default format.");
        Meter.CreateObservableCounter(
            "flood.baggage.dropped", () => Each(node => node.BaggageDropped()), "{message}",
            "Messages published or forwarded without the members of their trace baggage that did not fit.");
        Meter.CreateObservableCounter(
            "flood.publish.wait_time", () => Nodes.Keys.SelectMany(node => node.PublishWaitTime()), "s",
            "Time that publishers have waited for slow readers, summed over all calls.");
        Meter.CreateObservableCounter(
            "flood.appends.rejected", () => Each(node => node.RejectedAppends()), "{message}",
            "Appends not accepted, by reason.");
        return
        [
            Gauge("flood.peers", "{peer}", "Links that are up.", gauges => gauges.Peers),
            Gauge("flood.log.messages", "{message}", "Messages in the in-memory log.", gauges => gauges.LogMessages),
            Gauge("flood.log.bytes", "By", "Size of the in-memory log.", gauges => gauges.LogBytes),
            Gauge(
                "flood.log.retained_bytes", "By",
                "Bytes retained beyond the log for lagging peers and subscribers; flood.max-lag is the limit.",
                gauges => gauges.RetainedBytes),
            Gauge("flood.seen", "{id}", "Ids (content) or origins (sequence) in the deduplication window.",
                gauges => gauges.Seen),
            Gauge(
                "flood.keys.kept", "{key}", "Keys in memory; flood.keys.limit is the maximum.", gauges => gauges.Keys),
            Gauge("flood.keys.limit", "{key}", "flood.keys.max-count.", gauges => gauges.KeysLimit),
            Gauge("flood.appends.waiting", "{message}", "Appends queued for the node.", gauges =>
                gauges.AppendsWaiting),
            Gauge(
                "flood.reassembly.bytes", "By",
                "Bytes reserved for partly received messages; flood.reassembly-bytes is the limit.",
                gauges => gauges.ReassemblyBytes),
            StoreGauge("flood.store.bytes", "By", "Size of the node's store.", store => store.Bytes),
            StoreGauge(
                "flood.store.age", "s", "Age of the oldest message in the store.",
                store => store.Oldest is { } oldest ? (long)(DateTimeOffset.UtcNow - oldest).TotalSeconds : 0),
            StoreGauge(
                "flood.store.unsaved", "{message}", "Messages that are not in the store yet.", store => store.Unsaved),
            StoreGauge(
                "flood.store.behind", "s", "How long the oldest message that is not in the store yet has been waiting.",
                store => (long)store.Behind.TotalSeconds),
            StoreGauge(
                "flood.store.failing", "{store}", "1 while store writes are failing, otherwise 0.",
                store => store.Failure is null ? 0 : 1),
            ScheduleGauge(
                "flood.schedule.waiting", "{message}", "Messages in the schedule.", schedule => schedule.Waiting),
            ScheduleGauge(
                "flood.schedule.usage", "{share}", "Share of the schedule's limit in use; at 1, it refuses messages.",
                schedule => schedule.Usage),
            ScheduleGauge(
                "flood.schedule.overdue", "s", "How long the oldest due message has stayed in the schedule.",
                schedule => Math.Floor(schedule.Overdue.TotalSeconds)),
            ScheduleGauge(
                "flood.schedule.unreplicated", "{message}",
                "Scheduled messages that no other store has, although other stores exist.",
                schedule => schedule.Unreplicated),
            Meter.CreateObservableGauge(
                "flood.store.backlog_usage", () => Nodes.Keys.SelectMany(node => node.Backlogs()), "{share}",
                "Share of a topic's room in the store that its largest backlog uses; at 1, it refuses messages."),
            Meter.CreateObservableGauge(
                "flood.tls.remaining", () => Each(node => node.Certificate(tls => (long)tls.Remaining.TotalSeconds)),
                "s", "Time until the node's TLS certificate, or an authority above it, expires."),
            Meter.CreateObservableGauge(
                "flood.tls.expiring", () => Each(node => node.Certificate(tls => tls.IsExpiring ? 1 : 0)),
                "{certificate}", "1 while the renewal of a TLS certificate is overdue, otherwise 0."),
            Meter.CreateObservableGauge(
                "flood.info", () =>
                    Each(node => node.Info()), "{node}", "Always 1; the tag flood.version gives the library version."),
            Meter.CreateObservableGauge(
                "flood.subscriber.behind", () => Each(node => node.SubscribersBehind()), "{message}",
                "Messages that a durable subscription has not handled."),
            SubscriberGauge(
                "flood.subscriber.age", "s", "Age of a durable subscription's oldest unhandled message.",
                subscriber => subscriber.Oldest is { } oldest
                    ? Math.Max(0, (long)(DateTimeOffset.UtcNow - oldest).TotalSeconds) : 0),
            SubscriberGauge(
                "flood.subscriber.running", "s", "Time that a durable subscription has spent on its current message.",
                subscriber => (long)subscriber.Running.TotalSeconds),
            SubscriberGauge(
                "flood.subscriber.set_aside", "{message}", "Messages in a durable subscription's dead-letter queue.",
                subscriber => subscriber.SetAside),
            Meter.CreateObservableGauge(
                "flood.peer.behind", () => Each(node => node.Behind()), "{message}",
                "Log messages that a peer has not yet acknowledged."),
            Meter.CreateObservableGauge(
                "flood.validator.running", () => Each(node => node.ValidatorRunning()), "s",
                "Duration of the current validator call once it exceeds a second; otherwise 0."),
        ];
    }

    private static ObservableGauge<long> Gauge(
        string name, string unit, string description, Func<NodeGauges, long> read) =>
        Meter!.CreateObservableGauge(name, () => Each(node => node.Gauge(read)), unit, description);

    private static ObservableGauge<long> StoreGauge(
        string name, string unit, string description, Func<StoreStats, long> read) =>
        Meter!.CreateObservableGauge(name, () => Each(node => node.Store(read)), unit, description);

    private static ObservableGauge<double> ScheduleGauge(
        string name, string unit, string description, Func<ScheduleGauges, double> read) =>
        Meter!.CreateObservableGauge(
            name, () => Nodes.Keys.SelectMany(node => node.Schedule(read)), unit, description);

    private static ObservableGauge<long> SubscriberGauge(
        string name, string unit, string description, Func<NamedSubscriber, long> read) =>
        Meter!.CreateObservableGauge(name, () => Each(node => node.Subscribers(read)), unit, description);

    private static IEnumerable<Measurement<long>> Each(Func<NodeDiagnostics, IEnumerable<Measurement<long>>> read) =>
        Nodes.Keys.SelectMany(read);
}
