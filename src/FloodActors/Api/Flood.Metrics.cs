using FloodActors.Diagnostics;
using FloodActors.Subscriptions;

namespace FloodActors;

/// <content>Support for the Prometheus endpoint, the dashboard and the view of topics.</content>
public sealed partial class Flood
{
    /// <inheritdoc cref="NodeDiagnostics.PrepareScrape"/>
    internal Task<HashSet<string>> PrepareScrapeAsync() => Invoke(_ => _shared.Diagnostics!.PrepareScrape());

    /// <summary>Returns the node's statistics, and its counts of messages without the library's own records.</summary>
    internal Task<(FloodStats Stats, long Published, long Received)> ReadThroughputAsync() =>
        Invoke(node => (node.Stats(), _shared.Diagnostics!.Topics.Published, _shared.Diagnostics.Topics.Received));

    /// <summary>Copies the topic counters, and each subscriber's <see cref="Subscribers.CountDue"/>.</summary>
    internal Task<(TopicTraffic[] Topics, long Untracked, (SubscriberDeliverySink, long)[] Sinks)> ReadTopicsAsync() =>
        Invoke(node => (
            _shared.Diagnostics!.Topics.Snapshot(), _shared.Diagnostics.Topics.Untracked,
            _shared.Sinks.Where(sink => sink.IsListed)
                .Select(sink => (sink, node.State.Subscribers.CountDue(sink.State!))).ToArray()));
}
