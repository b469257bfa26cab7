using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using Akka.Event;
using FloodActors.Actors;
using FloodActors.Nodes;
using FloodActors.Remoting.Sockets;
using FloodActors.Retention;

namespace FloodActors.Diagnostics;

/// <summary>A snapshot of a node's gauges, published by its actor and read by collectors on other threads.</summary>
internal sealed record NodeGauges(
    int Peers, int LogMessages, long LogBytes, long RetainedBytes, int Seen, int AppendsWaiting, long ReassemblyBytes,
    KeyValuePair<string, long>[] Behind, StoreStats? Store, int Keys, int KeysLimit);

/// <summary>
/// Supplies one node's metrics and traces. The application's metric and activity listeners run on the node's thread, so
/// their exceptions are caught: each is counted, and only the first is logged.
/// </summary>
internal sealed class NodeDiagnostics(
    string name, Node node, RejectedAppendCounters rejectedAppends, Func<FloodServices?> services,
    TimedValidatorDecorator? validator,
    ILoggingAdapter log)
{
    /// <summary>The start of Linux's ephemeral port range. Other systems start higher.</summary>
    private const int FirstEphemeralPort = 32_768;

    /// <summary>
    /// The metric tag used for all peers whose address has an ephemeral port, to keep the number of time series
    /// bounded. See <see cref="IsTransientPeer"/>.
    /// </summary>
    private const string TransientPeerTag = "guest";

    /// <summary>Bounds the memory and the log when a wildcard subscription receives many topics.</summary>
    private const int MaxLoggedMismatches = 100;

    /// <summary>The schedule's gauges are sampled less often than others, because a sample may scan it.</summary>
    private const long ScheduleSampleMs = 1000;

    private static readonly RejectReason[] RejectReasons = Enum.GetValues<RejectReason>();

    private readonly TagList _tags = new(
        [new(FloodDiagnostics.NameTag, name), new(FloodDiagnostics.NodeTag, node.Name)]);
    private readonly SubscriberGauges _subscribers = new(services);

    /// <inheritdoc cref="Actors.FloodFacadeState.Services"/>
    public FloodServices? Services => services();
    private readonly AccidentalNetworkMergeDetector _mergeDetector = new(node, log);
    private readonly ConcurrentDictionary<(string? Topic, Type Type), bool> _loggedMismatches = new();
    private NodeGauges? _gauges;
    private ScheduleGauges? _schedule;
    private TopicBacklog[] _backlogs = [];
    private long _nextScheduleSampleAt = long.MinValue;
    private long _mismatched;
    private long _baggageDropped;
    private long _spared;
    private int _failures;
    private int _loggedRejections; // one bit per RejectReason
    private bool _loggedSubscriberLag;
    private bool _loggedPeerLag;
    private bool _loggedReservedViolation;

    public TopicCaseWarning TopicCase { get; } = new(log);

    public TopicCounters Topics => field ??= new TopicCounters(TopicCase.CheckTopic);

    /// <summary>
    /// Adds this node to the process-wide meter, and logs any failure to create the metrics or the activity source.
    /// </summary>
    public void Start()
    {
        FloodDiagnostics.Add(this);
        if (FloodDiagnostics.Failure is { } failure) OnListenerFailed(failure);
    }

    /// <summary>
    /// Takes a snapshot of the gauge values, for metric collectors on other threads. The node's actor calls this
    /// method.
    /// </summary>
    public void Publish()
    {
        var state = node.State;
        var behind = state.Peers.Select(
            peer => KeyValuePair.Create(peer.Id, state.Log.Next - peer.Cursor.Acked)).ToArray();
        Volatile.Write(ref _gauges, new NodeGauges(
            state.Peers.Count(peer => peer.Connected), state.Log.Count, state.Log.DataBytes,
            state.Retention.LagBytes, state.SeenCount,
            node.AppendProcessor.Count, node.Reassembly.Reserved, behind, node.Store(), state.Keys.UserCount,
            node.Settings.KeysMaxCount));
        _subscribers.Publish(node);
        if (node.At.Now < _nextScheduleSampleAt) return;
        _nextScheduleSampleAt = node.At.Now + ScheduleSampleMs;
        Volatile.Write(ref _schedule, node.ScheduleMonitor.Measure());
        Volatile.Write(ref _backlogs, [.. state.Backlogs.All]);
    }

    /// <summary>Takes the first sample of the gauges if necessary, and returns the peer tags in use.</summary>
    public HashSet<string> PrepareScrape()
    {
        if (_gauges is null) Publish();
        return [TransientPeerTag, .. node.State.Peers.Select(peer => peer.Link?.Node?.NodeName ?? peer.Id)];
    }

    /// <summary>
    /// Logs warnings about slow consumers, accidentally merged networks and dropped records, which might otherwise go
    /// unnoticed. The node's actor calls this method periodically.
    /// </summary>
    public void LogWarnings()
    {
        LogFirstLag();
        _mergeDetector.Check();
        if (_loggedReservedViolation || node.State.Validation.FirstReservedViolation is not { } violation) return;
        _loggedReservedViolation = true;
        log.Warning(
            "A record from {Origin} was dropped: {Reason}. Further occurrences are counted as ignored messages "
                + "and not logged", violation.Origin, violation.Reason);
    }

    /// <summary>
    /// Warns the first time that a slow subscriber misses messages, and the first time that a slow peer does. The loss
    /// could otherwise go unnoticed: a stalled subscriber may never process its lag event, and a peer cannot detect the
    /// gap.
    /// </summary>
    private void LogFirstLag()
    {
        var counters = node.State.Counters;
        if (!_loggedPeerLag && counters.Skipped > 0)
        {
            _loggedPeerLag = true;
            log.Warning(
                "A peer was disconnected or is too slow, and may lack {Count} messages that are no longer "
                    + "retained. The event PeerLagged names the peer. Further occurrences are counted and published as "
                    + "events, and not logged", counters.Skipped);
        }
        if (_loggedSubscriberLag || counters.SubscriberSkipped + counters.EventsLost == 0) return;
        _loggedSubscriberLag = true;
        log.Warning(
            "A callback or subscriber is too slow or did not resume, and {Count} messages and events were skipped for "
                + "it. Further occurrences are counted and reported to the subscriber, and not logged",
            counters.SubscriberSkipped + counters.EventsLost);
    }

    /// <summary>
    /// Logs the first rejected append for each reason, because callers may ignore the result. Thread-safe.
    /// </summary>
    public void LogFirstRejection(FloodRejection rejection)
    {
        var bit = 1 << (int)rejection.Reason;
        if ((Volatile.Read(ref _loggedRejections) & bit) != 0) return;
        if ((Interlocked.Or(ref _loggedRejections, bit) & bit) != 0) return;
        // It is normal for a service to keep appending during shutdown, so that case is not a warning.
        log.Log(
            rejection.Reason == RejectReason.Leaving ? LogLevel.InfoLevel : LogLevel.WarningLevel, null,
            "An append was rejected; further rejections for this reason are counted and not logged: {Reason}",
            rejection.Message);
    }

    /// <summary>
    /// Counts a message whose members do not fit a subscriber's type, and logs the first for each topic and type.
    /// Thread-safe.
    /// </summary>
    public void OnSchemaMismatch(FloodMessage message, Type type, string reason)
    {
        Interlocked.Increment(ref _mismatched);
        if (_loggedMismatches.ContainsKey((message.Topic, type)) || _loggedMismatches.Count >= MaxLoggedMismatches
            || !_loggedMismatches.TryAdd((message.Topic, type), true))
            return;
        log.Warning(
            "A message from {Origin} in the topic '{Topic}' does not fit {Type}: {Reason}. It is delivered with "
                + "default values for the missing members. Keep the old name of a renamed member with "
                + "[JsonPropertyName], list related types on a base type, and give unrelated types their own topics. "
                + "Further occurrences are counted in flood.messages.mismatched and not logged",
            message.Origin, message.Topic, type, reason);
    }

    public PublisherThrottle? Throttle { get; init; }

    public IEnumerable<Measurement<double>> PublishWaitTime() => [new(Throttle?.Waited.TotalSeconds ?? 0, _tags)];

    public IEnumerable<Measurement<long>> Mismatched() => [new(Volatile.Read(ref _mismatched), _tags)];

    public CodecFallbackReporter CodecFallbacks =>
        field ?? Interlocked.CompareExchange(ref field, new(_tags, log), null) ?? field;

    /// <summary>Counts a message that lacks members of its baggage, and logs the first. Thread-safe.</summary>
    public void OnBaggageDropped(int bytes)
    {
        if (Interlocked.Increment(ref _baggageDropped) > 1) return;
        log.Warning(
            "A message was published without its trace baggage's longest members, because {Bytes} bytes do not fit in "
                + "the message header. Shorten the baggage. Further occurrences are counted in "
                + "flood.baggage.dropped and not logged", bytes);
    }

    public IEnumerable<Measurement<long>> BaggageDropped() => [new(Volatile.Read(ref _baggageDropped), _tags)];

    // The counters are read without a lock. That is safe because only the node's actor writes them, and each write is
    // atomic.
    public IEnumerable<Measurement<long>> Counts(CounterInfo[] counters) => counters.Select(counter =>
        counter.Reason is null
            ? new Measurement<long>(counter.Read(node.State.Counters), _tags)
            : Of(counter.Read(node.State.Counters), counter.Reason));

    public IEnumerable<Measurement<long>> Spared()
    {
        // Report the highest value so far, because a counter metric must never decrease. The underlying value counts
        // messages of which a peer was sent only the id, and falls when the peer then requests the payload.
        _spared = Math.Max(_spared, node.State.Counters.Spared);
        return [new Measurement<long>(_spared, _tags)];
    }

    public IEnumerable<Measurement<long>> RejectedAppends() =>
        RejectReasons.Select(reason => Of(rejectedAppends.Of(reason), reason.ToString()));

    public IEnumerable<Measurement<long>> Gauge(Func<NodeGauges, long> read) =>
        Volatile.Read(ref _gauges) is { } gauges ? [new Measurement<long>(read(gauges), _tags)] : [];

    /// <summary>
    /// Returns the measurement for one of the store's statistics, or no measurement if the node has no store.
    /// </summary>
    public IEnumerable<Measurement<long>> Store(Func<StoreStats, long> read) =>
        Volatile.Read(ref _gauges) is { Store: { } store } ? [new Measurement<long>(read(store), _tags)] : [];

    public IEnumerable<Measurement<double>> Schedule(Func<ScheduleGauges, double> read) =>
        Volatile.Read(ref _schedule) is { } schedule ? [new Measurement<double>(read(schedule), _tags)] : [];

    public IEnumerable<Measurement<double>> Backlogs() => Volatile.Read(ref _backlogs).Select(backlog =>
        new Measurement<double>(
            backlog.Usage, [.. _tags, new("flood.group", backlog.Group), new("flood.topic", backlog.Topic)]));

    /// <summary>
    /// Reads a gauge for each of the most delayed durable subscriptions, as selected by <see cref="SubscriberGauges"/>.
    /// </summary>
    public IEnumerable<Measurement<long>> Subscribers(Func<NamedSubscriber, long> read) =>
        _subscribers.Each(_tags, read);

    public IEnumerable<Measurement<long>> SubscribersBehind() => _subscribers.Behind(_tags);

    public CertificateExpiryMonitor? CertificateExpiry { get; init; }

    public IEnumerable<Measurement<long>> Certificate(Func<CertificateExpiryMonitor, long> read) =>
        CertificateExpiry is null ? [] : [new(read(CertificateExpiry), _tags)];

    public IEnumerable<Measurement<long>> Info() =>
        [new(1, With(FloodDiagnostics.VersionTag, FloodDiagnostics.Version))];

    public IEnumerable<Measurement<long>> Behind() =>
        Volatile.Read(ref _gauges) is { } gauges
            ? gauges.Behind.GroupBy(peer => IsTransientPeer(peer.Key) ? TransientPeerTag : peer.Key, peer => peer.Value)
                .Select(peer => new Measurement<long>(peer.Max(), With(FloodDiagnostics.PeerTag, peer.Key)))
            : [];

    /// <summary>
    /// Returns how many seconds the current validator call has been running. This bypasses the gauge snapshot, which
    /// the node's actor cannot update while it is blocked in that call.
    /// </summary>
    public IEnumerable<Measurement<long>> ValidatorRunning() =>
        validator is null ? [] : [new Measurement<long>((long)(validator.Running?.Duration.TotalSeconds ?? 0), _tags)];

    /// <summary>
    /// Records delivery metrics and traces for the received messages, from the given position to the end of the log.
    /// </summary>
    public void Delivered(long from)
    {
        if (!HasListeners(out var traced)) return;
        try
        {
            for (var position = from; position < node.State.Log.Next; position++)
                Record(node.State.Log[position], traced);
        }
        catch (Exception e)
        {
            OnListenerFailed(e);
        }
    }

    /// <summary>Records delivery metrics and traces for a received update of a key.</summary>
    public void Delivered(FloodMessage message)
    {
        if (!HasListeners(out var traced)) return;
        try
        {
            Record(message, traced);
        }
        catch (Exception e)
        {
            OnListenerFailed(e);
        }
    }

    private static bool HasListeners(out bool traced)
    {
        traced = FloodDiagnostics.IsTraced;
        return traced || FloodDiagnostics.Hops is { Enabled: true }
            || FloodDiagnostics.DeliveryTime is { Enabled: true };
    }

    /// <summary>Counts messages that retention deleted before a subscription or group had handled them.</summary>
    public void CountLost(SubscriberMissed missed) =>
        CountForSubscriber(() => SubscriberCounter.Lost, missed.Subscriber, missed.Topic, missed.Count);

    /// <summary>Counts a postponed message of a durable subscription. May be called on any thread.</summary>
    public void CountPostponed(string subscriber, string? topic) =>
        CountForSubscriber(() => SubscriberCounter.Postponed, subscriber, topic, 1);

    // The first use of a counter calls the application's meter listeners, which may throw.
    private void CountForSubscriber(Func<SubscriberCounter> counter, string subscriber, string? topic, long amount)
    {
        try
        {
            counter().Add(this, _tags, subscriber, topic, amount);
        }
        catch (Exception e)
        {
            OnListenerFailed(e);
        }
    }

    /// <summary>Records how many bytes are in flight on the link to a peer.</summary>
    public void WindowUsed(int bytes, string peer)
    {
        if (FloodDiagnostics.WindowUsed is not { Enabled: true } histogram) return;
        try
        {
            histogram.Record(bytes, With(FloodDiagnostics.PeerTag, IsTransientPeer(peer) ? TransientPeerTag : peer));
        }
        catch (Exception e)
        {
            OnListenerFailed(e);
        }
    }

    private void Record(FloodMessage message, bool traced)
    {
        FloodDiagnostics.Hops?.Record(message.Hops, _tags);
        if (message.Header is null) return;
        // Skip negative latencies, which result from clock skew between the nodes. Smaller skews cannot be detected.
        if (MessageHeader.AppendedAt(message.Header) is { } appended && message.ReceivedTicks >= appended)
            FloodDiagnostics.DeliveryTime?.Record(new TimeSpan(message.ReceivedTicks - appended).TotalSeconds, _tags);
        if (traced && message.Trace is { } trace && !ReservedTopics.Has(message.Header)) Trace(message, trace);
    }

    private void Trace(FloodMessage message, ActivityContext parent)
    {
        using var activity = MessagingSpans.StartDeliver(message.Topic, parent);
        if (activity is not { IsAllDataRequested: true }) return;
        Tag(activity);
        activity.SetTag(FloodDiagnostics.PeerTag, message.From);
        activity.SetTag("flood.origin", message.Origin);
        activity.SetTag("flood.hops", message.Hops);
        activity.SetTag(MessagingSpans.MessageIdTag, message.Id.ToString());
    }

    /// <summary>Adds the tags that identify the flood and the node.</summary>
    public void Tag(Activity activity)
    {
        foreach (var (key, value) in _tags) activity.SetTag(key, value);
        activity.SetTag(MessagingSpans.ClientIdTag, node.Name);
    }

    /// <summary>
    /// Counts an exception from one of the application's metric or trace listeners, and logs only the first such
    /// exception. Thread-safe.
    /// </summary>
    public void OnListenerFailed(Exception e)
    {
        node.State.Counters.CountListenerFailure();
        if (Interlocked.Exchange(ref _failures, 1) == 0)
            log.Error(
                e,
                "A listener of this application's metrics or activities threw; delivery continues. "
                + "Further failures are only counted");
    }

    private Measurement<long> Of(long value, string reason) => new(value, With(FloodDiagnostics.ReasonTag, reason));

    /// <summary>
    /// True if the peer's id is an address with an ephemeral port. Such an id changes at every start, so using it as a
    /// tag would create an unbounded number of time series.
    /// </summary>
    internal static bool IsTransientPeer(string peer) =>
        HostPort.TryParse(peer, 1, out var address, out _) && address.Port >= FirstEphemeralPort;

    private TagList With(string tag, string? value)
    {
        var tags = _tags;
        tags.Add(tag, value);
        return tags;
    }
}
